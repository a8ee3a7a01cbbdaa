"""Short fixed runs that check that a service works without faults, and measure its timing.

The timers that a program sets say little: many poll a clock, or set long timeouts that never expire. So the time scale
comes from what clients see after the start, and after the restart of a node.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from statistics import median_high
from typing import Final, NamedTuple

from msgspec.structs import replace

from ....histories.errors import PlanError
from ....histories.event import Kind, Operation
from ....histories.text import escape
from ....histories.trace import Note
from ....impl.node import MS, SECOND
from ...plan import Fault, Phases, Plan, PlannedOperation, write_plan
from ...simulator.node_errors import first_programming_error
from ...simulator.run import Run
from ..diagnostics import describe_unreachable, describe_waiting
from ..localhost import LISTENED, MISDIALED
from ..transport import splits_writes

STARTUP_WAITS_NS: Final = (50 * MS, SECOND, 4 * SECOND, 12 * SECOND, 40 * SECOND)
ALL_DOWN_WAIT_NS: Final = 4 * SECOND
"""If every node still crashes after this wait, none is waiting for another, and more restarts only delay the error."""
RECOVERY_WAITS_NS: Final = (SECOND, 8 * SECOND, 32 * SECOND)
POLLS: Final = 8
TIMEOUT_NS: Final = 2 * SECOND
DOWNTIME_NS: Final = 100 * MS
CALM_SCALES: Final = 8
"""The length of the run that looks for misdialed peers, in time scales. It is about that of the longest usual run."""

USUAL_ADVICE: Final = "Check `start`, `perform` and `actions`. If the service needs longer to start, set `time_scale`"
COMMAND_ADVICE: Final = (
    "Check the command and the client, and list what it supports in `actions`. If the program has fixed ports, set "
    "`port`. If it needs longer to start, set `time_scale`"
)
SPLIT_ADVICE: Final = (
    "It works if no TCP write arrives in two parts. One read may return part of a message, so read until it is complete. "
    "To look for other bugs first, set `split_writes=False`"
)


class ServiceTiming(NamedTuple):
    """The time until a service first answers, the latency of its slowest action, and its time scale."""

    startup_ns: int
    latency_ns: int
    scale_ns: int


@dataclass(frozen=True, kw_only=True)
class Probe:
    """Measures one configuration of a service.

    Attributes:
        run: Runs a plan, and takes the keyword `trace`.
        plan: A plan without operations or faults.
        samples: A few operations of each action.
        targets: The nodes that clients contact.
        scale_ns: The time scale that the user gave, or 0.
        advice: What to check if the service does not work for an unknown reason.
    """

    run: Callable[..., Run]
    plan: Plan
    samples: Sequence[PlannedOperation]
    targets: Sequence[str]
    scale_ns: int
    advice: str

    def start_up(self) -> Run:
        """Try the samples on each node, later and later, until each action succeeds. Return the last run."""
        longer = [2 * self.scale_ns] if 2 * self.scale_ns > STARTUP_WAITS_NS[-1] else []
        for wait_ns in (*STARTUP_WAITS_NS, *longer):
            operations = [
                replace(each, client=0, at_ns=wait_ns, node=node) for node in self.targets for each in self.samples
            ]
            run = self._run(operations, max(TIMEOUT_NS, wait_ns // 4))
            if first_programming_error(run.errors) or not (self._failing_actions(run) or _down_nodes(run)):
                break
            if wait_ns >= ALL_DOWN_WAIT_NS and len(_down_nodes(run)) == self.plan.nodes and not self.scale_ns:
                break
        return run

    def measure(self, crashable: Sequence[str]) -> ServiceTiming:
        """Return the timing of the service, or raise `UsageError` if it does not work without faults."""
        run = self.start_up()
        if error := first_programming_error(run.errors):
            raise _plan_error(error.explain("in a run without faults"), run)
        if self._failing_actions(run) or _down_nodes(run):
            raise _plan_error(self._explain(run), run)
        succeeded = _succeeded(run)
        by_action = [[each for each in succeeded if each.action == sample.action] for sample in self.samples]
        startup_ns = max(group[0].completed_ns or 0 for group in by_action)
        latency_ns = max(
            median_high((op.completed_ns or 0) - (op.invoked_ns or 0) for op in group) for group in by_action
        )
        timing = ServiceTiming(startup_ns, latency_ns, self.scale_ns or max(SECOND, startup_ns, 4 * latency_ns))
        serving = dict.fromkeys(str(each.node) for each in by_action[0])
        restarted = () if self.scale_ns else dict.fromkeys((*crashable[:1], *crashable[-1:]))
        scale_ns = max([timing.scale_ns, *(self._recovery_ns(node, serving, timing) for node in restarted)])
        return timing._replace(scale_ns=scale_ns)

    def observe_ports(self, timing: ServiceTiming) -> list[Note]:
        """Return the ports on which machines listen without faults, and those of their own that they dial in vain."""
        if self.plan.nodes == 1:
            return []
        operations = [
            replace(each, client=0, at_ns=timing.startup_ns, node=node)
            for node in self.targets
            for each in self.samples
        ]
        last = replace(operations[0], at_ns=timing.startup_ns + CALM_SCALES * timing.scale_ns)
        run = self._run([*operations, last], TIMEOUT_NS + timing.latency_ns)
        notes = (each for each in run.evidence.diagnostics if each.kind in {LISTENED, MISDIALED})
        distinct = {(each.node, each.kind, each.facts): each for each in notes}
        return list(distinct.values())

    def uncontacted_nodes(self, timing: ServiceTiming) -> list[str]:
        """Return the nodes to which a connected client sends nothing, although its operation names them."""
        timeout_ns = TIMEOUT_NS + timing.latency_ns
        second_ns = timing.startup_ns + 2 * timeout_ns
        operations = [
            replace(self.samples[0], client=client, node=node, at_ns=at_ns)
            for at_ns in (timing.startup_ns, second_ns)
            for client, node in enumerate(self.targets)
        ]
        sends = self._run(operations, timeout_ns, trace="full").evidence.trace.of_kind("send")
        links = {(note.node, note.facts[1]) for note in sends if note.time >= second_ns}
        return [node for client, node in enumerate(self.targets) if (f"c{client}", node) not in links]

    def _recovery_ns(self, restarted: str, serving: Collection[str], timing: ServiceTiming) -> int:
        """Return the time from a restart until the nodes that served clients do so again, or 0 if they never do."""
        crash = Fault(fault="crash", nodes=(restarted,), at_ns=timing.startup_ns, undo_after_ns=DOWNTIME_NS)
        up_ns = timing.startup_ns + DOWNTIME_NS
        for wait_ns in RECOVERY_WAITS_NS:
            polls = [
                replace(self.samples[0], client=client, node=node, at_ns=up_ns + wait_ns * (number + 1) // POLLS)
                for client, node in enumerate(serving)
                for number in range(POLLS)
            ]
            run = self._run(polls, TIMEOUT_NS + timing.latency_ns, crash)
            first_ns = {each.node: each.completed_ns or 0 for each in reversed(_succeeded(run))}
            if len(first_ns) == len(serving):
                return max(first_ns.values()) - up_ns
        return 0

    def _run(
        self, operations: Sequence[PlannedOperation], timeout_ns: int, *faults: Fault, trace: str = "notes"
    ) -> Run:
        last_ns = max(each.at_ns for each in operations)
        phases = Phases(last_ns, last_ns, last_ns, last_ns + (len(operations) + 1) * timeout_ns)
        return self.run(
            replace(
                self.plan, operations=tuple(operations), faults=faults, phases=phases, client_timeout_ns=timeout_ns
            ),
            trace=trace,
        )

    def _failing_actions(self, run: Run) -> list[str]:
        return sorted({each.action for each in self.samples} - {each.action for each in _succeeded(run)})

    def _works_without_splits(self, plan: Plan) -> bool:
        """Return whether this plan splits TCP writes, and the service works if it does not."""
        if plan.whole_writes or not splits_writes(plan.seed):
            return False
        run = self.run(replace(plan, whole_writes=True))
        return not (self._failing_actions(run) or _down_nodes(run))

    def _explain(self, run: Run) -> str:
        actions = self._failing_actions(run)
        failed = [each for each in run.evidence.history.operations if each.action in actions]
        errors = Counter(str(each.error) for each in failed)
        problem = f"{' and '.join(actions)} never succeeded" if actions else f"{_down_nodes(run)[0]} keeps crashing"
        lines = [
            f"{problem} without faults, even {run.plan.phases.final_ns / SECOND:g} s after the start",
            *(f"The most common error: {text}" for text, _ in errors.most_common(1)),
            *(describe_waiting(failed[-1], run.evidence) if failed else ()),
            *(f"{each.node} raised {each.site}: {each.message}".removesuffix(": ") for each in run.errors[:3]),
            SPLIT_ADVICE if self._works_without_splits(run.plan) else describe_unreachable(run.evidence) or self.advice,
        ]
        return "\n".join(map(escape, lines))


def _plan_error(message: str, run: Run) -> PlanError:
    """Return the error for a service that does not work. Its plan is saved if the run shows a mistake in the code."""
    error = PlanError(message)
    if any(each.is_failure for each in run.errors):
        error.plan = write_plan(run.plan)
    return error


def _succeeded(run: Run) -> list[Operation]:
    return [each for each in run.evidence.history.operations if each.outcome is Kind.OK]


def _down_nodes(run: Run) -> list[str]:
    latest = {note.node: note.kind for note in run.evidence.trace.of_kind("crash", "restart")}
    return [node for node in run.plan.node_ids if latest.get(node) == "crash"]
