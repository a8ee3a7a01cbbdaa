"""Replay of all saved failures of a store."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import msgspec
from msgspec.structs import replace

from ..checkers.verdict import Refuted, Undecided, Upheld, verdict_name
from ..harness.campaigns.nearby import NearbyResult, explain_nearby, is_replay_name
from ..harness.campaigns.outdated import Outdated, explain_outdated
from ..harness.campaigns.store import Store, classify_run
from ..harness.world import PLAN_FILES, ReplayOptions, SavedRun, load_world
from ..histories.errors import UpheldError, UsageError
from ..histories.truth import require_upheld
from ..usercode.ownership import display_path
from .exhaustive.world import ScheduleReplayResult
from .replay import ReplayResult

REAL_TIME_WORLDS: Final = frozenset({"servers", "sql"})
"""The worlds that need real servers, and whose runs are not a function of their plans."""


class FailureReplay(msgspec.Struct, frozen=True, kw_only=True):
    """The outcome of replaying one saved failure.

    Attributes:
        run: The run's name in the store, as `<system>/<run>`.
        folder: The run's folder.
        outcome: `upheld`, `refuted`, `undecided`, `error` or `skipped`.
        reason: The error, or why the run was skipped, or "".
        nearby: The result of the nearby search, or None if there was none or the world does not report one.
        outdated: Why the absence of the failure is no pass, or None.
        is_witness: Whether the run was skipped as the witness of a *sometimes* claim.
    """

    run: str
    folder: Path
    outcome: str
    reason: str = ""
    nearby: NearbyResult | None = None
    outdated: Outdated | None = None
    is_witness: bool = False

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        return require_upheld(self.outcome, self.reason, *explain_nearby(self.nearby), *explain_outdated(self.outdated))


def verdict_of_replay(result: Any) -> str:
    """Return the name of the overall verdict in the result of any deterministic world's `replay`."""
    verdict = result if isinstance(result, Upheld | Refuted | Undecided) else result.verdict
    return verdict if isinstance(verdict, str) else verdict_name(verdict)


def require_store(store: Path) -> None:
    """Raise `UsageError` if a store that the user named does not exist, so that a mistyped name does not pass."""
    if not store.is_dir():
        raise UsageError(f"the store {display_path(store)} is not a directory; name one in which runs were saved")


def replay_failures(options: ReplayOptions, *, trust: bool = True) -> Iterator[FailureReplay]:
    """Replay each failure in `options.store`. The runs that replays saved are not failures of their own.

    Without `trust`, a run that needs the user's consent is an error.
    """
    options = dataclasses.replace(options, saves_copy=False)
    for folder in Store(options.store).folders(*PLAN_FILES):
        if is_replay_name(folder.name):
            continue
        entry = FailureReplay(run=f"{folder.parent.name}/{folder.name}", folder=folder, outcome="skipped")
        try:
            run = SavedRun.open(folder)
            if classify_run(folder) == "witness":
                yield _skip_witness(entry)
            elif run.was_killed:
                yield replace(entry, reason="it was killed, and may hang again; replay it by name")
            elif "refuted" in run.known_world().summarize(run).verdicts.values():
                yield _replay(entry, run, dataclasses.replace(options, untrusted=None if trust else run.plan_file))
        except UpheldError as error:
            yield replace(entry, outcome="error", reason=str(error))
        if options.control and options.control.stopped_by:
            return


def _skip_witness(entry: FailureReplay) -> FailureReplay:
    return replace(entry, reason="it is the witness of a `sometimes` claim, not a failure", is_witness=True)


def _replay(entry: FailureReplay, run: SavedRun, options: ReplayOptions) -> FailureReplay:
    if run.world in REAL_TIME_WORLDS:
        return replace(entry, reason="it needs real servers; replay it by name")
    result = load_world(run.world, options.modules).replay(run.plan_file, options)
    result = result.replayed if isinstance(result, ScheduleReplayResult) else result
    if isinstance(result, ReplayResult):
        if all(row.kind == "sometimes" for row in result.results):
            return _skip_witness(entry)  # an earlier release did not save the kind
        if result.differs:
            return replace(entry, outcome="error", reason="the run differs although the code is unchanged")
    nearby = getattr(result, "nearby", None)
    return replace(entry, outcome=verdict_of_replay(result), nearby=nearby, outdated=getattr(result, "outdated", None))
