"""The output of `upheld conform`: the verdict, the distinct failures, and the claims of each tier."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from rich.console import Group, RenderableType
from rich.text import Text

from ..claims.applicability import NotApplicable, describe_missing
from ..claims.cap.classes import CLAIM_PREFIX, CapOutcome
from ..claims.conformance.catalog import suite_named
from ..claims.conformance.suite import TIERS
from ..claims.results import describe_policies
from ..claims.suite_runs import SuiteResult
from ..harness.campaigns.runner import EXITED_FIRST
from ..histories.text import counted, escape
from ..usercode.ownership import display_path
from .code_coverage import unreached_in_goroutines, unreached_in_program, unreached_lines
from .diagnosis import render_diagnosis
from .distinct import render_distinct
from .summaries import format_names, render_next, render_remarks
from .text import SIGNS, STYLES, Headed, Indented, indented, tally, verdict_word
lazy from .findings import group_by_reason


def render_suite(result: SuiteResult, *, has_details: bool = False, in_test: bool = False) -> RenderableType:
    """Render the result of `upheld conform`, or of a pytest test.

    After a failure, the tiers and the remarks on what was not tested appear only with `has_details`.
    """
    first = next((each for each in result.failures if not each.is_known), None)
    has_exited = any(group.cut_short == EXITED_FIRST for group in result.groups)
    counts = tally(row.verdict for row in result.claims) if result.claims else "no claim tested"
    counts += f", {len(result.not_applicable)} not applicable" if result.not_applicable else ""
    if known := sum(each.is_known for each in result.failures):
        counts += f", apart from {counted(known, 'known failure')}"
    subject = result.implementation if result.is_program else display_path(result.implementation)
    head = Text.assemble(verdict_word(result.verdict), "  ", (escape(subject), "bold"))
    # The claim about snapshots includes invariants, and what clients see of it has claims of its own.
    internal = (*result.notes, "raft.snapshots") if result.is_lab else tuple(result.notes)
    parts: list[RenderableType] = [
        Headed(head, f"suite {result.suite}: {'stopped at the first failure' if has_exited else counts}"),
        *render_distinct(result, internal, states_harm=result.is_lab, has_details=has_details),
        *render_diagnosis(result, has_details=has_details, in_test=in_test),
    ]
    if caution := _describe_reliance_on_notes(result, has_details=has_details):
        parts.append(Text(escape(caution), style="yellow"))
    if first is not None and result.verdict == "refuted" and not has_details:
        parts += _render_unlisted(result)
        parts += render_remarks(result.claims, has_details=False)
    else:
        if not has_exited:
            parts += _render_claims(result, has_advice=first is None)  # it would distract from a failure
        parts += [Text(escape(remark), style="yellow") for remark in result.remarks]
    if first is not None:
        parts.append(render_next(first.plan, has_details=has_details, in_test=in_test))
    elif not (has_details or in_test):
        parts.append(Text("next: --details shows the evidence for each claim", style="dim"))
    return Group(*parts)


def _render_unlisted(result: SuiteResult) -> Iterator[RenderableType]:
    """Name the refuted claims that no failure lists, such as one that was refuted without runs."""
    listed = {claim for each in result.failures if not each.is_known for claim in (each.claim, *each.consequences)}
    if others := [row.id for row in result.claims if row.verdict == "refuted" and row.id not in listed]:
        yield Text(escape(f"also refuted: {format_names(others)}"))


def _render_claims(result: SuiteResult, *, has_advice: bool) -> list[RenderableType]:
    parts = [part for tier in TIERS for part in _tier(tier, result)]
    for row in result.claims:
        if row.verdict == "upheld" and "policies" in row.evidence:
            parts.append(Text(escape(f"{row.id}: {describe_policies(row.evidence['policies'])}")))
        if row.verdict == "upheld" and row.id.startswith(CLAIM_PREFIX):
            outcome = CapOutcome.from_evidence(row.evidence)
            parts.append(Text(f"CAP experiment: {outcome.describe()} in {row.evidence['partitions']} partitions"))
    undecided = [row for row in result.claims if row.verdict == "undecided"]
    for reason, rows in group_by_reason(undecided).items():
        opening, *rest = reason.split("\n")
        parts.append(_line("undecided", f"{format_names(row.id for row in rows)}: {opening}"))
        parts += [indented(rest)] if rest and has_advice else []
    parts += render_remarks(result.claims, has_details=True)
    if result.verdict == "upheld":
        suite = suite_named(result.suite)
        if suite.not_tested_in_program:
            limit = suite.not_tested_in_program if result.is_program else suite.not_simulated
            unreached = [f"not tested: {limit}"]
        elif not result.is_program:
            unreached = unreached_lines(result.code, result.groups, suite.not_simulated)
        elif result.has_goroutines:
            unreached = unreached_in_goroutines(result.groups)
        else:
            unreached = unreached_in_program(result.groups, suite.not_simulated)
        parts += [Text(escape(line), style="yellow") for line in unreached]
    if result.skipped:
        parts.append(Text(f"skipped: {format_names(result.skipped)}", style="dim"))
    if faults := sorted({kind for row in result.claims for kind, count in row.faults.items() if count}):
        parts.append(Text(f"faults injected: {', '.join(faults)}", style="dim"))
    return parts


def _describe_reliance_on_notes(result: SuiteResult, *, has_details: bool) -> str:
    """Return a line that names the notes behind the verdict if only white-box claims are refuted, or else ""."""
    refuted = [row.id for row in result.claims if row.verdict == "refuted"]
    if result.is_lab or not refuted or not all(name in result.notes for name in refuted):
        return ""
    kinds = dict.fromkeys(f"`{kind}`" for name in refuted for kind in result.notes[name])
    has_black_box = any(row.id not in result.notes and row.runs for row in result.claims)
    # The user should look at the notes first only if they are written by hand, and the clients saw nothing wrong.
    if not has_details and (result.is_log or not has_black_box):
        return ""
    opening = "Clients saw nothing wrong in these runs, so the" if has_black_box else "The"
    if result.is_log:
        return (
            f"{opening} verdict rests on the reported state. A late or wrong report can refute correct code; "
            "docs/suites/raft-log.md says when to report."
        )
    return (
        f"{opening} verdict rests on the note{'s' * (len(kinds) > 1)} {', '.join(kinds)}. A missing or wrong note "
        f"can refute correct code; docs/suites/{suite_named(result.suite).page}.md says when to record each."
    )


def _tier(tier: str, result: SuiteResult) -> Iterator[RenderableType]:
    rows = [row for row in result.claims if result.tiers[row.id] == tier]
    others = [each for each in result.not_applicable if each.tier == tier]
    if rows or others:
        yield Text(f"{tier} tier", style="bold")
    if refuted := [row.id for row in rows if row.verdict == "refuted"]:
        yield _line("refuted", ", ".join(refuted), indent=2)
    if excused := [row.id for row in rows if row.verdict == "upheld" and row.runs_known]:
        yield Indented([f"! {', '.join(excused)}: refuted only in runs with a known failure"], "yellow", by=2)
    if upheld := [row for row in rows if row.verdict == "upheld" and not row.runs_known]:
        runs = min((row.runs for row in upheld if row.runs and row.kind != "sometimes"), default=0)
        evidence = f" (at least {counted(runs, 'run')} each)" if runs else ""
        yield _line("upheld", ", ".join(row.id for row in upheld) + evidence, indent=2)
    if undecided := [row.id for row in rows if row.verdict == "undecided"]:
        yield _line("undecided", ", ".join(undecided), indent=2)
    yield from _not_applicable(others, merges_notes=not rows and not result.is_log)


def _not_applicable(claims: Sequence[NotApplicable], *, merges_notes: bool) -> Iterator[Indented]:
    """Yield one line for each reason. With `merges_notes`, all missing notes are one reason."""
    all_missing = describe_missing(kind for each in claims for kind in each.missing_notes) if merges_notes else ""
    by_reason: dict[str, list[str]] = {}
    for each in claims:
        by_reason.setdefault((each.missing_notes and all_missing) or each.reason, []).append(each.id)
    for reason, names in by_reason.items():
        yield Indented([f"- {', '.join(names)}: not applicable; {reason}"], by=2)


def _line(verdict: str, text: str, *, indent: int = 0) -> Indented:
    return Indented([f"{SIGNS[verdict]} {text}"], STYLES[verdict], by=indent)
