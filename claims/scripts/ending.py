"""The ending of a script: the time that the nodes get to recover, and the final reads.

A system declares neither, so both come from a plan of its campaign, whose final reads are given the script's keys.
`SimulatedCluster.finish` performs the ending as ordinary steps, and marks its phases.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cached_property
from itertools import count, pairwise, product
from typing import Final

from msgspec.structs import replace

from ...checkers.convergence.final_reads import FinalReads, mark_settled_reads
from ...checkers.convergence.quiescence import DECLARED
from ...checkers.grouping import group_by
from ...checkers.runs.timeline import FOREVER, Timeline
from ...harness.plan import Plan, PlannedOperation
from ...harness.services.campaign.tactics import planner_of
from ...harness.services.deadline import DEADLINE_FACTOR, RECOVERY_BOUND
from ...harness.services.description.properties import numbers_calls
from ...harness.services.machines.run import FINAL_WRITER
from ...harness.services.plans.operations import FINAL_ATTEMPTS, SCRIPT_PROBE_KEY
from ...harness.services.plans.planner import Planner
from ...harness.swarm import RECOVERY_NS
from ...harness.system import System
from ...harness.timing import plan_delays
from ...histories.event import PHASES, Event, Kind, Operation
from ...histories.evidence import Evidence
from ...histories.history import History
from ...histories.values import Value, freeze, identity, to_json
from ...specs.workloads.containers import ContainerWorkload
from ...specs.workloads.locks import LockWorkload
from .arguments import campaign_plan
from .properties import find_failure_times, without_outdated_results
from .services import targets_of, without_final_writes
from .updates import CALL_EFFECTS, calls_of, writes_of

FINISH_FIRST: Final = "call cluster.finish() before the check"


@dataclass(frozen=True)
class Ending:
    """The ending that a campaign would give to the script with this plan."""

    plan: Plan
    system: System

    @property
    def recovery_ns(self) -> int:
        """The time after the last fault and update within which the replicas must converge."""
        plan = self.plan
        # The heal in a script's plan is its end, but a delayed message lingers from the end of the faults.
        healed_ns = max(((fault.at_ns or 0) + (fault.undo_after_ns or 0) for fault in plan.faults), default=0)
        delays = plan_delays(replace(plan, phases=replace(plan.phases, heal_ns=healed_ns)))
        return int(plan.settings.get("recovery_ns") or RECOVERY_NS) + delays["lingering_ns"]

    @property
    def heal_ns(self) -> int:
        """The least length of the heal phase."""
        return 0

    @property
    def quiet_ns(self) -> int:
        """The length of the quiet phase."""
        phases = self._campaign.phases
        return max(self.recovery_ns, phases.final_ns - phases.heal_ns)

    def plan_reads(self, history: History) -> Iterator[PlannedOperation]:
        """Yield the reads to make at each node. Their `at_ns` is the pause before them, which allows for read repair."""
        keys = _written_keys(history.operations)  # a refused update may have left its value behind
        last_ns = self._campaign.phases.final_ns
        for alike in group_by(self._campaign_reads, lambda read: (read.at_ns, read.action)).values():
            first = alike[0]
            if first.action == "txn" and keys:
                reads = [replace(first, argument=tuple(("r", key, None) for key in keys))]
            elif first.key is not None and keys:
                reads = [replace(first, key=key) for key in keys]
            else:
                reads = list({identity(freeze((each.key, each.argument))): each for each in alike}.values())
            for read in reads:
                yield replace(read, at_ns=first.at_ns - last_ns)
                last_ns = first.at_ns

    def plan_writes(self) -> list[PlannedOperation]:
        """Return the calls that follow the reads, with their clients and nodes."""
        return []

    def plan_attempts(self) -> list[list[PlannedOperation]]:
        """Return the attempts at each call that replaces the reads. They end at the first success."""
        return []

    def is_reached(self, evidence: Evidence) -> bool:
        """Return whether the run is in a final phase, and has had no fault or update since that began."""
        timeline = Timeline(evidence)
        final = timeline.phases.get("final")
        if final is None or timeline.events[-1].index > final.index:
            return False
        calls = calls_of(without_final_writes(evidence, self.system))
        return all(self._is_read(call) for call in calls if call.invocation > final.index)

    def without_outdated_phases(self, evidence: Evidence) -> Evidence:
        """Return the evidence without the endings after which the script went on. All events keep their indices."""
        history = evidence.history
        outdated = [event.index for event in history.of(PHASES) if event.action != "storm"]
        if self.is_reached(evidence):
            outdated = outdated[: -len(DECLARED)]
        if not outdated:
            return evidence
        events = [replace(event, action="storm") if event.index in outdated else event for event in history]
        return replace(evidence, history=History.of_events(events, header=history.header))

    def mark_settled(self, history: History) -> History:
        """Return the history in which the reads that follow the last fault and update by `recovery_ns` are final."""
        last_call = max((call.invocation for call in history.operations), default=0)
        if any(event.index > last_call for event in history.nemesis()):  # `mark_settled_reads` would ignore that fault
            return history
        return mark_settled_reads(history, self.recovery_ns)

    def with_implied_phases(self, evidence: Evidence) -> Evidence | None:
        """Return the evidence as if `finish` had made its settled reads, or None without any. Indices change."""
        history = evidence.history
        finals = FinalReads(self.mark_settled(history))
        first = next((call.invocation for call in calls_of(evidence) if call in finals), None)
        if first is None:
            return None
        change = max((index for index in self._find_changes(evidence) if index < first), default=0)
        heal = Event(process=PHASES, kind=Kind.INFO, action="heal", time=history[change].time)
        final = replace(heal, action="final", time=history[first].time)
        events = list(history)
        events.insert(first, final)
        events[change + 1 : change + 1] = [heal, replace(heal, action="quiet")]
        return replace(evidence, history=History.of_events(events, header=history.header))

    def find_earlier_ends(self, evidence: Evidence) -> Iterator[int]:
        """Yield the last instant of each period that may have final reads, and after which the script went on."""
        history = evidence.history
        least_ns = ending_of(replace(self.plan, faults=()), self.system).recovery_ns  # a delay may have come later
        for begin, end in pairwise(self._find_changes(evidence)):
            settled_ns = (history[begin].time or 0) + least_ns
            has_late_read = end > begin + 1 and (history[end - 1].time or 0) >= settled_ns
            if has_late_read or history[begin].action == "final":
                yield (history[end].time or 0) - 1

    def _find_changes(self, evidence: Evidence) -> list[int]:
        """Return the indices of the events that begin or end a phase, a fault or an update, in order."""
        indices = [event.index for event in Timeline(evidence).events]
        for call in calls_of(evidence):
            if not self._is_read(call):
                indices += [each for each in (call.invocation, call.completion) if each is not None]
        return sorted(indices)

    def describe_unread(self, history: History) -> str:
        """Name a node that has answered no final read of an updated key, or return "" if there is none."""
        finals = FinalReads(history)
        answered = {(each.node, each.key) for each in history.operations if each.outcome is Kind.OK and each in finals}
        joined = [fault.joins for fault in self.plan.faults if fault.joins]
        removed = Timeline(Evidence(history)).removed
        updates = [each for each in history.operations if each.outcome is not Kind.FAIL and not self._is_read(each)]
        for key in _written_keys(updates) or [None]:
            for node in targets_of(self.system) or (*self.plan.node_ids, *joined):
                if node not in removed and answered.isdisjoint([(node, key), (node, None)]):
                    return f"{node} answered no final read" + ("" if key is None else f" of {to_json(key)}")
        return ""

    def _is_read(self, call: Operation) -> bool:
        """Return whether a call is a standard read, or has the custom action and the argument of a final read."""
        alike = (read for read in self._campaign_reads if read.action == call.action != "txn")
        return not writes_of(call) or any(freeze(read.argument) == call.argument for read in alike)

    @cached_property
    def _campaign(self) -> Plan:
        plan = self.plan
        return campaign_plan(self.system, plan.variant, plan.nodes, plan.settings) or Plan(system=plan.system)

    @cached_property
    def _campaign_reads(self) -> list[PlannedOperation]:
        """The final reads of the campaign, in order. Its final phase may go on with writes that probe availability."""
        final_ns = self._campaign.phases.final_ns
        final = [each for each in self._campaign.operations if each.at_ns >= final_ns and not each.probe]
        probes_ns = min((each.at_ns for each in final if self._is_known_update(each)), default=FOREVER)
        early = [each for each in final if each.at_ns == final_ns or each.at_ns < probes_ns]
        return sorted((each for each in early if not self._is_known_update(each)), key=lambda read: read.at_ns)

    def _is_known_update(self, operation: PlannedOperation) -> bool:
        if not writes_of(operation):
            return False
        is_read = self.system.variant(self.plan.variant).is_read
        return not is_read(operation) if is_read else operation.action in {*CALL_EFFECTS.updates, "cas", "txn"}


@dataclass(frozen=True)
class ServiceEnding(Ending):
    """The ending for a service. Its final reads wait for the recovery deadline, as in a run that a campaign repeats."""

    planner: Planner

    @property
    def recovery_ns(self) -> int:
        return int(self.plan.settings.get(RECOVERY_BOUND, RECOVERY_NS))

    @property
    def heal_ns(self) -> int:
        return self.recovery_ns // DEADLINE_FACTOR

    @property
    def quiet_ns(self) -> int:
        """The time until the deadline, which the checker derives from the length of the heal phase."""
        assert self.plan.script is not None
        began_ns = dict(self.plan.script.phases)
        return (DEADLINE_FACTOR - 1) * (began_ns["quiet"] - began_ns["heal"])

    def plan_reads(self, history: History) -> Iterator[PlannedOperation]:
        """Yield the reads. A container is drained as if no removal had taken effect."""
        workload = self.planner.model_workload
        rounds = 1
        if isinstance(workload, ContainerWorkload):
            rounds += sum(each.action in workload.write_actions for each in history.operations)
        for _ in range(rounds):
            yield from super().plan_reads(history)

    def plan_writes(self) -> list[PlannedOperation]:
        """Return each kind of write for each node, if the service must recover and has a key to spare."""
        return [replace(each, client=FINAL_WRITER) for each in self.planner.plan_final_writes(self.plan)]

    def plan_attempts(self) -> list[list[PlannedOperation]]:
        """Return each action of an application for each target, with new numbers.

        They have a key of their own, because another call with a key of the script could repair its damage.
        """
        service = self.planner.service
        if not numbers_calls(service):
            return []
        used = (each.argument for each in self.plan.operations if isinstance(each.argument, int))
        numbers = count(1 + max(used, default=0))
        calls = []
        for action, node in product(service.actions, service.targets or self.plan.node_ids):
            call = PlannedOperation(FINAL_WRITER, 0, action, SCRIPT_PROBE_KEY, node=node)
            calls.append([replace(call, argument=next(numbers)) for _ in range(FINAL_ATTEMPTS)])
        return calls

    def without_outdated_phases(self, evidence: Evidence) -> Evidence:
        return without_outdated_results(super().without_outdated_phases(evidence))

    def find_earlier_ends(self, evidence: Evidence) -> Iterator[int]:
        yield from super().find_earlier_ends(evidence)
        yield from find_failure_times(evidence)

    def _is_known_update(self, operation: PlannedOperation) -> bool:
        workload = self.planner.model_workload
        if isinstance(workload, LockWorkload) or operation.undoes or numbers_calls(self.planner.service):
            return True
        if workload is None or operation.action == "txn":
            return super()._is_known_update(operation)
        return operation.action in workload.write_actions


def _written_keys(calls: Iterable[Operation]) -> list[Value]:
    return list(dict.fromkeys(key for call in calls for key, _ in writes_of(call) if key is not None))


def ending_of(plan: Plan, system: System) -> Ending:
    """Return the ending for the script with this plan."""
    planner = planner_of(system)
    return ServiceEnding(plan, system, planner) if planner else Ending(plan, system)
