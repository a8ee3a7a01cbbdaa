"""The option `--histories` of `upheld run` and `conform`, and its output."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Annotated, Any, Final, TypeAlias

lazy from rich.console import Group, RenderableType

from .output import Output
from .parameters import Option
lazy from ..claims.built_in import find_recorded_claim
lazy from ..claims.check_options import find_check_options
lazy from ..harness.campaigns.campaign import Campaign
lazy from ..harness.campaigns.history_folder import HistoryFolder, KeptHistories
lazy from ..harness.modules import names_built_in
lazy from ..histories.text import counted
lazy from ..platforms import shell
lazy from ..reports.summaries import format_names
lazy from ..reports.text import command_line, unwrapped

HistoriesOption: TypeAlias = Annotated[
    Path | None,
    Option(metavar="FOLDER", help="Keep the whole history of every run here, named after its outcome."),
]

CLAIMS_SHOWN_MAX: Final = 3

MISSING_REASONS: Final = {
    "killed": "a killed run returns no history",
    "resumed": "to run those seeds again, omit --results",
}


def open_histories(path: Path | None) -> HistoryFolder | None:
    """Return the folder for the option's value, or raise `UsageError` if it cannot be written."""
    return None if path is None else HistoryFolder(path)


def report_histories(output: Output, histories: HistoryFolder | None) -> dict[str, Any]:
    """Show what was kept and how to check it, and return the fields to add to the JSON result."""
    if histories is None:
        return {}
    rows = []
    for campaign, kept in histories.kept.items():
        claims = campaign.group.claims
        options = _list_check_options(campaign) if kept.outcomes else {}
        shown = {claim: _format_check(kept.folder, each) for claim, each in options.items()}
        output.show(partial(_render, kept, claims, shown))
        # Without options, the command decides all claims at once.
        checks = {claim: _format_check(kept.folder, each or ["--claim", claim]) for claim, each in options.items()}
        folder = str(kept.folder.absolute())
        rows.append(
            {"folder": folder, "claims": claims, "outcomes": kept.outcomes, "missing": kept.missing, "checks": checks}
        )
    return {"histories": rows}


def _list_check_options(campaign: Campaign) -> dict[str, list[str]]:
    """Return the options with which `check` decides each claim. A built-in claim needs none."""
    group = campaign.group
    is_suite = group.system.variant(group.variant).suite is not None
    found: dict[str, list[str]] = {}
    for claim, prop in campaign.properties.items():
        if claim in campaign.notes.absent:
            continue
        if is_suite or (names_built_in(group.origin) and find_recorded_claim(claim, group.system.name, None)):
            found[claim] = []
        elif not prop.is_sometimes and (options := find_check_options(prop.checker)):
            found[claim] = options
    return found


def _format_check(folder: Path, options: Sequence[str]) -> str:
    if str(folder).startswith("-"):  # It would be read as an option.
        folder = folder.absolute()
    return shell.join(["upheld", "check", str(folder), *options])


def _render(kept: KeptHistories, claims: Sequence[str], checks: dict[str, str]) -> RenderableType:
    counts = ", ".join(f"{count:,} {outcome}" for outcome, count in sorted(kept.outcomes.items()))
    lines = [unwrapped(f"histories in {kept.folder}: {counts or 'none'}")]
    lines.append(unwrapped(f"    tested only for {format_names(claims, CLAIMS_SHOWN_MAX)}"))
    for cause, count in kept.missing.items():
        lines.append(unwrapped(f"    missing: {counted(count, f'{cause} run')}; {MISSING_REASONS[cause]}"))
    for command in dict.fromkeys(checks.values()):
        decided = format_names([claim for claim in checks if checks[claim] == command], CLAIMS_SHOWN_MAX)
        lines += [unwrapped(f"check them for {decided}:"), command_line(command)]
    return Group(*lines)
