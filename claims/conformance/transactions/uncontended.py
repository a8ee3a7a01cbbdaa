"""The claim that a transaction commits if nothing interferes with it, with its workload and its checker.

Every other claim about transactions allows aborts, so a store that aborts them all would satisfy it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import count
from typing import Any, Final, NamedTuple, TypeAlias

from msgspec.structs import replace

from ....checkers.assess import Consistent
from ....checkers.runs.deadline import is_cut_off, waited_ns
from ....checkers.runs.delays import delays_of
from ....checkers.runs.notes import milliseconds
from ....checkers.runs.timeline import Timeline
from ....checkers.verdict import Anomaly, Refuted, Verdict, conclude
from ....harness.plan import Link, Phases, Plan, PlannedOperation
from ....harness.randomness import SeededRng, stream
from ....harness.system import Stage
from ....harness.timing import plan_delays
from ....harness.workloads import spread
from ....histories.event import Kind, Operation
from ....histories.evidence import Evidence
from ....impl.node import Rng
from ...claim import Trials
from ...clients import Refusals
from ...combinators import with_further_check
from ...parameters import USUAL_FAULTS
from ..stores.timing import settings_of
from ..suite import SuiteClaim
from .workloads import Steps

WORKLOAD: Final = "uncontended"
TRANSACTIONS: Final = 12
"""The number of transactions in each of the two parts of a run."""
KEYS: Final = 4
MALFORMED: Final = ((), 7, (("r", 0, 1),), (("r", 0, None), ("erase", 0, None)), (("w", "x", 1),))


class Pace(NamedTuple):
    """The times that a store needs between transactions that must not interfere.

    Attributes:
        vote_ns: How long a coordinator waits for votes.
        settling_ns: The time after which an abandoned transaction holds no locks.
        idle_ns: The same for a completed transaction, besides the time for messages and syncs.
        gap_ns: The planned time between the starts of two transactions.
    """

    vote_ns: int
    settling_ns: int
    idle_ns: int
    gap_ns: int


Pacing: TypeAlias = Callable[[Mapping[str, Any]], Pace]
"""Returns the pace for the settings of a run."""


def _on_distinct_keys(keys: range, values: Iterator[int], rng: Rng) -> Steps:
    """Return a transaction that reads a key, and then reads and writes any others."""
    first, *others = rng.shuffled(keys)[: 1 + rng.below(len(keys))]
    return ("r", first, None), *(("w", key, next(values)) if rng.below(3) else ("r", key, None) for key in others)


@dataclass(frozen=True)
class Uncontended:
    """Transactions at one coordinator: first under faults in half of the runs, then one at a time on a fast network.

    Attributes:
        pacing: The times between the transactions.
        draw: Returns the steps of a transaction, given the keys and the unused values.
        malformed: Whether a malformed transaction is sent, too.
    """

    pacing: Pacing
    draw: Callable[[range, Iterator[int], Rng], Steps] = _on_distinct_keys
    malformed: bool = False
    minimum: Mapping[str, int] = field(default_factory=dict)

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """Return the transactions of the fault phase."""
        times_ns = spread(rng, TRANSACTIONS, stage.begin_ns, stage.heal_ns)
        return self._plan(times_ns, rng.choice(stage.nodes), count(1), rng)

    def adjust(self, plan: Plan, _kinds: Sequence[str], /) -> Plan:
        """Add a final phase that begins once the earlier transactions have been decided everywhere."""
        rng = SeededRng(stream(plan.seed, WORKLOAD))
        plan, coordinator = replace(plan, links={"*": Link()}, disks={}), rng.choice(plan.node_ids)
        if rng.happens(1, 2):
            plan = replace(plan, faults=(), operations=(), phases=Phases(), style="")
        heal_ns, timeout_ns = plan.phases.heal_ns, plan.client_timeout_ns
        _, settling_ns, _, gap_ns = self.pacing(plan.settings)
        final_ns = heal_ns + (timeout_ns + settling_ns + plan_delays(plan)["lingering_ns"] if heal_ns else 0) + gap_ns
        end_ns = final_ns + TRANSACTIONS * gap_ns
        coordinator = plan.operations[0].node if plan.operations else coordinator
        later = self._plan(range(final_ns, end_ns, gap_ns), coordinator, count(TRANSACTIONS * KEYS), rng)
        if self.malformed:
            later.append(PlannedOperation(1, final_ns, "txn", argument=rng.choice(MALFORMED)))
        phases = Phases(heal_ns, heal_ns, final_ns, end_ns + timeout_ns)
        return replace(plan, operations=(*plan.operations, *later), phases=phases)

    def _plan(self, times_ns: Sequence[int], node: str, values: Iterator[int], rng: Rng) -> list[PlannedOperation]:
        return [
            PlannedOperation(0, at_ns, "txn", None, self.draw(range(KEYS), values, rng), node) for at_ns in times_ns
        ]


def _uncontended(timeline: Timeline, pace: Pace) -> Iterator[Operation]:
    """Yield the transactions that overlap no other, and begin after earlier ones and faults have had time to settle."""
    evidence = timeline.evidence
    delays, operations = delays_of(evidence), list(evidence.history.operations)
    quiet_ns = (timeline.heal_ns or 0) + delays.lingering_ns + pace.settling_ns if timeline.faults else 0
    for each, following in zip(operations, [*operations[1:], None], strict=False):
        begin_ns = each.invoked_ns or 0
        end_ns = begin_ns + waited_ns(each, timeline)
        if begin_ns >= quiet_ns and (following is None or (following.invoked_ns or 0) >= end_ns):
            yield each
        quiet_ns = max(
            quiet_ns, end_ns + (pace.settling_ns if each.is_pending else pace.idle_ns) + 2 * delays.round_trip_ns
        )


def check_uncontended_commit(pacing: Pacing, evidence: Evidence) -> Verdict:
    """Check that uncontended transactions commit. If all of a run's are, each must also see the writes before it."""
    malformed = (each for each in evidence.history.operations if each.argument in MALFORMED)
    evidence = Evidence(evidence.history.without(malformed), evidence.trace)
    timeline, round_trip_ns, checker = Timeline(evidence), delays_of(evidence).round_trip_ns, "commits-uncontended"
    pace = pacing(settings_of(evidence))
    if 2 * round_trip_ns >= pace.vote_ns or timeline.removed:
        return conclude(vacuous="nothing to check: a shard may miss the vote timeout", checker=checker)
    bound_ns = 20 * round_trip_ns
    required = [each for each in _uncontended(timeline, pace) if not is_cut_off(each, bound_ns, timeline)]
    if failed := next((each for each in required if each.outcome is not Kind.OK), None):
        when = "after the recovery from faults" if timeline.faults else "and without faults"
        outcome = failed.error or ("it was aborted" if failed.outcome is Kind.FAIL else "its outcome is unknown")
        explanation = (
            f"A transaction that ran alone {when} did not commit ({outcome}):",
            f"  at {milliseconds(failed.invoked_ns or 0)}: {failed}",
        )
        return Refuted(Anomaly("not-committed", explanation, operations=(failed,)), checker=checker)
    if len(required) == len(evidence.history.operations):
        verdict = Consistent("isolation.serializable.strict").check(evidence.history)
        if isinstance(verdict, Refuted):
            return verdict
    vacuous = "" if required else "nothing to check: no transaction ran alone"
    return conclude(vacuous=vacuous, checker=checker, operations=len(required))


def uncontended_claim(prefix: str, system: str, pacing: Pacing) -> SuiteClaim:
    """Return the claim `PREFIX.commits_uncontended`."""
    checker = with_further_check(
        partial(check_uncontended_commit, pacing), Refusals(must_refuse=lambda op: op.argument in MALFORMED)
    )
    return SuiteClaim(
        id=f"{prefix}.commits_uncontended",
        statement="A transaction that runs alone commits, if there are no faults or the store has recovered from them.",
        by=Trials(checker, system=system, workload=WORKLOAD, faults=",".join(sorted(USUAL_FAULTS))),
    )
