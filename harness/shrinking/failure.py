"""The failure being shrunk, the constraints on smaller plans, and the interface of shrinking passes.

A smaller plan must preserve the preconditions of the claim. For example, a cluster that had no time to recover does not
violate a liveness claim.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable
from dataclasses import dataclass
from functools import cached_property
from typing import Final, Literal, NamedTuple, TypeAlias, get_args

from msgspec.structs import replace

from ...checkers.runs.timeline import Timeline
from ...checkers.runs.unread import call_of
from ...checkers.verdict import Refuted
from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.trace import EARLY_DEADLINE, PROPERTY, Note
from ...histories.values import identity
from ...impl.node import SECOND
from ...specs.workloads.cell_calls import READS
from ..faults.infrastructure import may_hit
from ..faults.nodes import TAKING_DOWN
from ..plan import Plan, PlannedOperation
from ..simulator.run import Run
from ..system import System


@dataclass(frozen=True, kw_only=True)
class Preconditions:
    """The preconditions that a plan must keep during shrinking.

    Attributes:
        sizes: The allowed cluster sizes. Empty means any size.
        recovery_ns: The minimum times from the heal to the quiet phase, and from there to the final phase.
        reads_all: Whether the final phase must read every node that has not crashed permanently.
        keeps_majority: Whether the nodes that crash permanently must remain a minority.
        heals_links: Whether delivery overrides must not affect a message after the heal. Only a run can show this.
        crash_limits: The result of `kept_crash_limits` must include these. Only a run can show this.
        pinned_phases: The result of `find_pinned_phases` must include these.
        has_equal_targets: Whether the workload may send any call to any node that it contacts.
        infrastructure: The nodes that faults may affect only through the network.
    """

    sizes: frozenset[int] = frozenset()
    recovery_ns: tuple[int, int] = (0, 0)
    reads_all: bool = False
    keeps_majority: bool = False
    heals_links: bool = False
    crash_limits: frozenset[str] = frozenset()
    pinned_phases: frozenset[str] = frozenset()
    has_equal_targets: bool = False
    infrastructure: tuple[str, ...] = ()

    def allows(self, plan: Plan) -> bool:
        """Return whether `plan` meets all preconditions."""
        return (
            (not self.sizes or plan.nodes in self.sizes)
            and all(
                actual_ns >= required_ns
                for actual_ns, required_ns in zip(recovery_ns(plan), self.recovery_ns, strict=True)
            )
            and (not self.reads_all or reads_all(plan))
            and (not self.keeps_majority or keeps_majority(plan))
            and (not self.pinned_phases or self.pinned_phases <= find_pinned_phases(plan))
            and not any(may_hit(fault, self.infrastructure) for fault in plan.faults)
        )


NO_PRECONDITIONS: Final = Preconditions()
"""No preconditions."""


def allowed_sizes(sizes: tuple[int, ...], plan: Plan) -> frozenset[int]:
    """Return the sizes that shrinking may use: the plan's own, and the system's sizes above one."""
    return frozenset({plan.nodes, *(size for size in sizes if size > 1)})


def recovery_ns(plan: Plan) -> tuple[int, int]:
    """Return the times from the heal to the quiet phase, and from there to the final phase."""
    phases = plan.phases
    return phases.quiet_ns - phases.heal_ns, phases.final_ns - phases.quiet_ns


def keeps_majority(plan: Plan) -> bool:
    """Return whether a majority of the initial nodes never crashes permanently."""
    return 2 * len(plan.forsaken) < plan.nodes


def find_pinned_phases(plan: Plan) -> frozenset[str]:
    """Return the parts of a plan in which each client stays at one node: "all", "before the final phase", or neither.

    Some workloads pin their clients only until the final reads, which visit every node.
    """
    early = [each for each in plan.operations if each.at_ns < plan.phases.final_ns]
    parts = {"all": plan.operations, "before the final phase": early}
    return frozenset(name for name, operations in parts.items() if not find_move(operations))


def find_move(operations: Iterable[PlannedOperation]) -> str:
    """Return the first move of a client, as in "from n1 to n2", or ""."""
    homes: dict[int, str] = {}
    for operation in operations:
        home = homes.setdefault(operation.client, operation.node)
        if operation.node != home:
            return f"from {home} to {operation.node}"
    return ""


def find_spared(plan: Plan, system: System) -> tuple[str, ...]:
    """Return the infrastructure nodes that no fault of a plan may hit. A script can hit them on purpose."""
    nodes = system.variant(plan.variant).infrastructure
    return tuple(node for node in nodes if not any(may_hit(fault, [node]) for fault in plan.faults))


def kept_crash_limits(run: Run, system: System) -> frozenset[str]:
    """Return the names of the system's limits on crashes that the run keeps.

    It keeps `never_crash` if no fault crashed one of those nodes. It keeps a `crashed_max` of "minority" if a majority
    of the other nodes was up at all times before the heal.
    """
    plan, timeline, kept = run.plan, Timeline(run.evidence), set()
    protected = system.variant(plan.variant).never_crash
    if protected and not any(each.kind in TAKING_DOWN and each.target in protected for each in timeline.faults):
        kept.add("never_crash")
    if system.budget.crashed_max == "minority":
        crashable = [node for node in plan.node_ids if node not in protected]
        if 2 * timeline.most_down(plan.phases.heal_ns - 1, ignored=protected) < len(crashable):
            kept.add("crashed_max")
    return frozenset(kept)


def reads_all(plan: Plan) -> bool:
    """Return whether the final phase has an operation for every surviving node."""
    targets = {operation.node for operation in plan.operations if operation.at_ns >= plan.phases.final_ns}
    return targets >= set(plan.node_ids) - set(plan.forsaken)


class Span(NamedTuple):
    """An interval of virtual time, with both ends."""

    start_ns: int
    end_ns: int

    def overlaps(self, other: Span) -> bool:
        return self.start_ns <= other.end_ns and other.start_ns <= self.end_ns


Relevance: TypeAlias = Literal["counterexample", "write", "key", "any", "probe"]
"""How an operation relates to a failure, from the closest on.

- `counterexample`: it belongs to it, or is a final read with which the counterexample compares one.
- `write`, `key`: it is a write, or a read, of a key of the counterexample. Without one, all operations count as writes.
- `any`: it is another ordinary operation.
- `probe`: it was made in the phase `probes`, and would disturb the final reads if it came earlier.
"""


class Call(NamedTuple):
    """An operation that a client invoked.

    Attributes:
        planned: The operation to plan for it, at the time of that invocation.
        ended_ns: The time of its outcome, or else of the end of the run.
        is_ok: Whether it succeeded.
        relevance: How it relates to the failure.
    """

    planned: PlannedOperation
    ended_ns: int
    is_ok: bool
    relevance: Relevance

    @property
    def span(self) -> Span:
        return Span(self.planned.at_ns, self.ended_ns)

    @property
    def is_needed(self) -> bool:
        return self.relevance == "counterexample"


@dataclass(frozen=True)
class Failure:
    """A run that shows the failure being shrunk.

    Attributes:
        run: The failing run.
        at_ns: The time by which the anomaly is complete. The rest of the run is not needed.
        retrace: Repeats the run with a full trace, or None if that is not possible.
        preconditions: The preconditions that a smaller plan must keep.
        counterexample: The invocation indices of the anomaly's operations.
        site: The result of `cited_site`, which a smaller plan must keep.
        recovery_ns: The time in which the system should get over a fault.
    """

    run: Run
    at_ns: int
    retrace: Callable[[], Run] | None = None
    preconditions: Preconditions = NO_PRECONDITIONS
    counterexample: frozenset[int] = frozenset()
    site: str = ""
    recovery_ns: int = SECOND

    @property
    def plan(self) -> Plan:
        return self.run.plan

    @property
    def is_about_property(self) -> bool:
        """Whether a service's `always` or `eventually` has revealed it, so that no call needs to."""
        return any(note.facts[0] == self.site for note in self.run.evidence.trace.of_kind(PROPERTY) if self.site)

    @cached_property
    def calls(self) -> list[Call]:
        """The operations of the run, in the order of their invocations."""
        operations = (each for each in self.run.evidence.history.operations if isinstance(each.process, int))
        pairs = list(zip(self.run.invoked, operations, strict=True))
        final_ns = self.plan.phases.final_ns
        final = [(planned, each) for planned, each in pairs if planned.at_ns >= final_ns and not planned.probe]
        # One final read alone cannot show that replicas disagree.
        served = (each for _, each in final if each.outcome is Kind.OK)
        compared = {call_of(each) for each in served if each.invocation in self.counterexample}
        needed = set(self.counterexample)
        if any(self.preconditions.recovery_ns):
            needed.update(each.invocation for _, each in final if call_of(each) in compared)
        keys = {identity(each.key) for _, each in pairs if each.invocation in needed}

        def relate(planned: PlannedOperation, operation: Operation) -> Relevance:
            if operation.invocation in needed:
                return "counterexample"
            if planned.probe:
                return "probe"
            if keys and identity(operation.key) not in keys:
                return "any"
            return "key" if keys and operation.action in READS else "write"

        return [
            Call(
                planned=replace(planned, at_ns=each.invoked_ns or 0, probe="", attempt_of=0),
                ended_ns=each.completed_ns or self.run.ended_ns,
                is_ok=each.outcome is Kind.OK,
                relevance=relate(planned, each),
            )
            for planned, each in pairs
        ]

    def select_calls(self, least: Relevance) -> list[Call]:
        """Return the calls that relate to the failure at least this closely."""
        order = get_args(Relevance)
        return [each for each in self.calls if order.index(each.relevance) <= order.index(least)]


def anomaly_time_ns(verdict: Refuted, run: Run) -> int:
    """Return the time of the last event in the anomaly."""
    times = [note.time for note in verdict.anomaly.facts]
    times += [at for op in verdict.anomaly.operations for at in (op.invoked_ns, op.completed_ns) if at is not None]
    return max(times, default=run.ended_ns)


def cited_site(verdict: Refuted) -> str:
    """Return the type and location of the exception that a service's anomaly reports, or "" if there is none.

    For `always` and `eventually`, it is the line at which the function failed.
    """
    anomaly = verdict.anomaly
    kinds = {"crash"} if anomaly.kind == "keeps-crashing" else {"raised", PROPERTY}
    return next((str(note.facts[0]) for note in anomaly.facts if note.kind in kinds and note.facts), "")


def with_early_deadline(evidence: Evidence) -> Evidence:
    """Return the evidence of a service, marked so that its recovery deadline is the start of the quiet phase."""
    return replace(evidence, diagnostics=(*evidence.diagnostics, Note(0, "", EARLY_DEADLINE)))


Proposals: TypeAlias = Generator[Plan, bool]
Simplify: TypeAlias = Callable[[Failure], Proposals]
"""A shrinking pass. `harness.shrinking.shrink` describes how the shrinker drives it."""


def descend_greedily(plan: Plan, simpler: Callable[[Plan], Iterable[Plan]]) -> Generator[Plan, bool, Plan]:
    """Repeatedly move to the first simpler plan that still fails, and return the last one."""
    while True:
        for candidate in simpler(plan):
            if (yield candidate):
                plan = candidate
                break
        else:
            return plan
