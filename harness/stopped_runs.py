"""The verdict of a run that an interrupt or the time limit has stopped."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from time import monotonic
from typing import Final, TypeVar

from ..checkers.verdict import Refuted, Undecided, Verdict, finding_fields
from ..histories.coverage import CoverageEntry
from ..usercode.stopping import RunControl
from ..usercode.time_limits import TimeUp, time_limit

T = TypeVar("T")

UNFINISHED: Final = CoverageEntry(kind="run", name="stopped", treatment="unchecked", reason="the plan was not finished")

GRACE_S: Final = 5.0
"""The time that checking may take after a run was stopped."""

GRACE_SHARE: Final = 0.1
"""The share of the test's time that checking may take instead, if that is longer."""


def check_after_stop(check: Callable[[], T], control: RunControl, grace_factor: int = 1) -> T | None:
    """Return the result of `check`, or None if it takes too long or is interrupted."""
    grace_s = max(grace_factor * GRACE_S, GRACE_SHARE * (monotonic() - control.started_s))
    with control.stoppable(enforces_limit=False), suppress(TimeUp), time_limit(grace_s):
        return check()
    return None


def stopped_verdict(verdict: Verdict, control: RunControl) -> Verdict:
    """Return a refutation unchanged, and any other verdict as undecided, without the notes that assume a whole run."""
    if isinstance(verdict, Refuted):
        return verdict
    coverage = verdict.coverage if UNFINISHED in verdict.coverage else verdict.coverage.with_entries([UNFINISHED])
    return Undecided(control.reason, **finding_fields(verdict, notes=(), coverage=coverage))
