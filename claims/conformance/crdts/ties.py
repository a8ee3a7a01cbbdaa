"""Runs with a slowed clock, in which the timestamps of a library tie.

Edits are usually tens of milliseconds apart, so two edits of one replica seldom get the same timestamp. Some plans
therefore slow the clocks that the library reads. The clocks never stop, so an edit that has seen another still gets a
later reading, and the two tie only if the library rounds them.

A library may resolve a tie in any way, even against the later edit, as long as its replicas agree.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from msgspec.structs import replace

from ....checkers.verdict import RunChecker, Verdict, conclude
from ....harness.plan import CLOCK_SLOWDOWN, Disk, Plan
from ....harness.randomness import SeededRng, stream
from ....harness.simulator.clock import EPOCH_NS
from ....histories.errors import UsageError
from ....histories.evidence import Evidence
from ....impl.node import MS, Clock

SLOWDOWN: Final = 1_000
SLOWED_RATE: Final = 0.125

SYNC_NS: Final = 2 * MS
"""A replica syncs after each edit. This keeps its edits two slowed microseconds apart, which `time.time` can resolve."""


@dataclass(frozen=True)
class SlowedClock:
    """A view of a clock in which time passes more slowly. Unlike drift, it also covers the client's copies of replicas."""

    clock: Clock
    slowdown: int

    def monotonic_ns(self) -> int:
        return self.clock.monotonic_ns() // self.slowdown

    def wall_ns(self) -> int:
        return EPOCH_NS + (self.clock.wall_ns() - EPOCH_NS) // self.slowdown


def draw_slowdown(plan: Plan) -> Plan:
    """Return the plan with a slowed clock for some seeds, unless it already has the setting."""
    if CLOCK_SLOWDOWN in plan.settings:
        return plan
    if SeededRng(stream(plan.seed, "setting", CLOCK_SLOWDOWN)).random() >= SLOWED_RATE:
        return plan
    return replace(plan, settings={**plan.settings, CLOCK_SLOWDOWN: SLOWDOWN}, disks={"*": Disk(sync_ns=SYNC_NS)})


def read_slowdown(settings: Mapping[str, Any]) -> int:
    """Return the factor by which a plan's settings slow the clock, or 1.

    Raises:
        UsageError: The factor is invalid.
    """
    slowdown = settings.get(CLOCK_SLOWDOWN, 1)
    if not isinstance(slowdown, int) or not 1 <= slowdown <= SLOWDOWN:
        raise UsageError(f"the plan's setting `{CLOCK_SLOWDOWN}` is {slowdown!r}; use an integer from 1 to {SLOWDOWN}")
    return slowdown


def _slowdown_of(evidence: Evidence) -> int:
    extra: Any = evidence.history.header.extra
    return read_slowdown(extra.get("settings", {}))


def describe_slowdown(evidence: Evidence) -> Iterator[str]:
    """Yield a line for the explanation of a failure, if its clock was slowed."""
    slowdown = _slowdown_of(evidence)
    if slowdown > 1:
        yield f"The clock was slowed {slowdown:,} times in this run, so edits may fall in the same millisecond."


@dataclass(frozen=True)
class UnlessSlowed:
    """Wraps a checker whose verdict can depend on the winner of a tie."""

    checker: RunChecker

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return the checker's verdict, or a vacuous one if the clock was slowed."""
        if _slowdown_of(evidence) > 1:
            return conclude(vacuous="the clock was slowed, and any edit may win a tie", checker="crdt-ties")
        return self.checker(evidence)
