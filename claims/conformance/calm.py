"""The claim `settles`, which the suites for replicated logs and for stores share."""

from __future__ import annotations

from collections.abc import Callable
from itertools import groupby
from typing import Any, Final

from ...checkers.runs.calm import Settles
from ...checkers.verdict import Upheld, Verdict
from ...histories.coverage import CoverageEntry
from ...histories.evidence import Evidence
from ...histories.trace import Note
from ..claim import Trials
from ..parameters import setting
from .implementation import Implementation
from .stores.common import RANDOM
from .stores.timing import SUITE_SETTINGS, longest_timeout_ns, settings_of, timeouts_ns
from .suite import SuiteClaim
lazy from ...checkers.coverage import add_entries
lazy from ...checkers.grouping import group_by
lazy from . import raft_plans, raft_risks, recovery

NO_LEADER: Final = CoverageEntry(
    kind="caveat", name="not tested: whether leadership settles, because no node reports a leader", treatment="ignored"
)


def new_terms(evidence: Evidence) -> list[Note]:
    """Return the first `leads` note of each term."""
    return [notes[0] for notes in group_by(evidence.trace.of_kind("leads"), lambda note: note.facts).values()]


def new_primaries(evidence: Evidence) -> list[Note]:
    """Return the `leads` notes that change the primary. A primary may renew its own epoch at will."""
    return [next(notes) for _, notes in groupby(new_terms(evidence), lambda note: note.node)]


def _claim(prefix: str, trials: Trials, unless: str = "") -> SuiteClaim:
    return SuiteClaim(
        id=f"{prefix}.settles",
        kind="eventually",
        statement="In a calm period, any reported leader stays in place, and the requests of a lone client succeed.",
        by=trials,
        bound="the time to recover from the faults",
        not_applicable=unless,
        without_runs="no run had a calm end with delays far below the timeouts; try more --runs",
    )


def _heartbeat_slack_ns(evidence: Evidence) -> int:
    """Return how late a heartbeat may be. Half is left for nodes that measure time in ticks."""
    return (setting(evidence, "election_min_ns") - setting(evidence, "heartbeat_ns")) // 2


def log_settles_claim(prefix: str, trials: Callable[..., Trials], **options: Any) -> SuiteClaim:
    """Return the claim for a store on a replicated log. The options are those of `Settles`."""
    checker = Settles(
        bound=raft_plans.recovery_bound_ns,
        period=raft_risks.longest_election_ns,
        shortest=_heartbeat_slack_ns,
        counts=raft_risks.must_succeed,
        **options,
    )

    def check(evidence: Evidence) -> Verdict:
        verdict = checker(evidence)
        lacks_notes = isinstance(verdict, Upheld) and "elections" in options and not checker.elections(evidence)
        return add_entries(verdict, [NO_LEADER]) if lacks_notes else verdict

    return _claim(prefix, trials(check))


def store_settles_claim(
    prefix: str, system: str, implementation: Implementation, workload: str = RANDOM, **options: Any
) -> SuiteClaim:
    """Return the claim for a store of any other kind. The options are those of `Settles`."""
    checker = Settles(
        bound=recovery.recovery_bound_ns,
        period=lambda evidence: longest_timeout_ns(settings_of(evidence)),
        shortest=lambda evidence: min(timeouts_ns(settings_of(evidence)), default=0),
        **options,
    )
    declared = {*implementation.settings, *implementation.ranges} - SUITE_SETTINGS
    unless = "" if any(name.endswith("_ns") for name in declared) else "list the nodes' timeouts in `settings`"
    return _claim(prefix, Trials(checker, system=system, workload=workload, faults="storm"), unless)
