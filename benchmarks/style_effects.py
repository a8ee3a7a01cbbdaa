"""Count how often each plan style produces the situations that it is meant to, on the references of the suites.

    python benchmarks/style_effects.py [--runs 10] [--style STYLE] [NAME ...]

A name is a suite, SUITE=FILE or a built-in system; the default is all suites. Each line gives the successful and the
planned attempts at one situation, according to the full traces of the fault phases. A situation is not listed if the
plans make no attempt at it, for example because the fault budget does not allow it.
"""

from __future__ import annotations

import argparse
import sys
from collections import defaultdict
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final, NamedTuple
from unittest.mock import patch

from upheld.claims.conformance.catalog import all_suites
from upheld.claims.registry import BUILT_IN, Registry, load
from upheld.harness.campaigns.run_group import RunGroup
from upheld.harness.plan import LEADER, Fault, Plan, PlannedOperation
from upheld.harness.simulator.run import run_plan
from upheld.harness.styles import STORE_STYLES
from upheld.harness.styles.calibration import fault_phase
from upheld.harness.styles.draft import Draft
from upheld.histories.event import Kind

sys.path.append(str(Path(__file__).resolve().parent))
from rounds import find_groups

READS: Final = frozenset({"get", "get-local", "read", "learn"})


class Arrival(NamedTuple):
    """The delivery of a message between two nodes."""

    sender: str
    receiver: str
    sent_ns: int
    at_ns: int
    is_copy: bool


class StyledRun:
    """The fault phase of a run, and what the style added to its plan."""

    def __init__(self, group: RunGroup, plan: Plan, draft: Draft) -> None:
        self.plan, self.draft = plan, draft
        self.run = run_plan(fault_phase(plan), group.system, trace="full")
        self.trace = self.run.evidence.trace
        self.faults = [each for each in draft.faults if each not in draft.plan.faults]
        clients = {each.client for each in draft.plan.operations}
        self.requests = [each for each in plan.operations if each.client not in clients]
        self.arrivals = list(self._find_arrivals())
        self._is_read = group.system.variant(plan.variant).is_read

    def _find_arrivals(self) -> Iterator[Arrival]:
        sends = {note.facts[0]: note for note in self.trace.of_kind("send") if note.is_transport}
        delivered = set()
        for note in self.trace.of_kind("deliver"):
            if note.is_transport:
                send = sends[note.facts[0]]
                if {send.node, note.node}.issubset(self.draft.nodes):
                    yield Arrival(send.node, note.node, send.time, note.time, note.facts[0] in delivered)
                delivered.add(note.facts[0])

    def is_read(self, operation: PlannedOperation) -> bool:
        return self._is_read(operation) if self._is_read else operation.action in READS

    def span(self, fault: Fault) -> range:
        """Return the times at which a timed fault is active."""
        at_ns = fault.at_ns or 0
        return range(at_ns, self.draft.heal_ns if fault.undo_after_ns is None else at_ns + fault.undo_after_ns)

    def isolations(self) -> Iterator[tuple[str, range]]:
        """Yield the node and the times of each timed partition that cuts off one node."""
        for fault in self.faults:
            if fault.sides and fault.mode == "drop" and fault.at_ns is not None and len(fault.sides[-1]) == 1:
                (node,) = fault.sides[-1]
                if node == LEADER:
                    leaders = [note.node for note in self.trace.of_kind("leads") if note.time < fault.at_ns]
                    node = leaders[-1] if leaders else self.draft.nodes[0]
                yield node, self.span(fault)


# --- situations: each yields whether it occurred, once for each attempt


def outage_has_effect(run: StyledRun) -> Iterator[bool]:
    for kind in {each.fault for each in run.faults} & {"partition", "crash", "pause"}:
        yield bool(run.run.fired.get(kind))


def event_triggers_fault(run: StyledRun) -> Iterator[bool]:
    if any(each.on for each in run.faults):
        yield any(run.plan.faults[index].on for index in run.run.began_ns)


def selected_kind_is_stopped(run: StyledRun) -> Iterator[bool]:
    if cuts := [each for each in run.faults if each.messages]:
        yield any(
            note.time in run.span(cut) and f"{note.node}>{note.facts[1]!s}" in cut.cut and note.facts[2] in cut.messages
            for note in run.trace.of_kind("send")
            if note.is_transport
            for cut in cuts
        )


def message_is_a_timeout_late(run: StyledRun) -> Iterator[bool]:
    if any(each.fault == "delay" for each in run.faults):
        yield any(each.at_ns - each.sent_ns > run.draft.unit_ns for each in run.arrivals)


def old_message_reaches_isolated_node(run: StyledRun) -> Iterator[bool]:
    for node, span in run.isolations():
        old = (each for each in run.arrivals if each.at_ns - each.sent_ns > run.draft.unit_ns // 2)
        yield any(each.receiver == node and each.at_ns in span for each in old)


def old_message_reaches_restarted_node(run: StyledRun) -> Iterator[bool]:
    if "delivery-after-restart" in run.draft.kinds and any(each.mode == "replay" for each in run.faults):
        yield any(
            each.receiver == crash.node and each.sent_ns < crash.time < each.at_ns
            for crash in run.trace.of_kind("crash")
            for each in run.arrivals
        )


def replay_delivers(run: StyledRun) -> Iterator[bool]:
    for index, at_ns in run.run.began_ns.items():
        if (fault := run.plan.faults[index]).mode == "replay":
            copies = (each for each in run.arrivals if each.is_copy and 0 <= each.at_ns - at_ns < run.draft.unit_ns)
            yield any(not fault.nodes or LEADER in fault.nodes or each.receiver in fault.nodes for each in copies)


def reader_reads_written_key(run: StyledRun) -> Iterator[bool]:
    writes = [each for each in run.plan.operations if not run.is_read(each) and each not in run.requests]
    for request in run.requests:
        keys = [each.key for each in writes if each.at_ns < request.at_ns]
        yield run.is_read(request) and (request.key is None or request.key in keys)


def others_take_writes(run: StyledRun) -> Iterator[bool]:
    _, span = next(run.isolations())
    succeeded = (each for each in run.run.evidence.history.operations if each.outcome is Kind.OK)
    yield any(each.action not in READS and (each.invoked_ns or 0) in span for each in succeeded)


def write_precedes_rest(run: StyledRun) -> Iterator[bool]:
    if run.requests:
        succeeded = (each for each in run.run.evidence.history.operations if each.outcome is Kind.OK)
        yield any((each.invoked_ns or 0) >= run.requests[0].at_ns for each in succeeded)


OLD_MESSAGES: Final = (old_message_reaches_isolated_node, old_message_reaches_restarted_node, replay_delivers)
SITUATIONS: Final[dict[str, tuple[Callable[[StyledRun], Iterator[bool]], ...]]] = {
    "dense": (outage_has_effect, replay_delivers),
    "rare-events": (event_triggers_fault, replay_delivers),
    "between-syncs": (event_triggers_fault, replay_delivers),
    "slow-input": (old_message_reaches_isolated_node, reader_reads_written_key),
    "message-kinds": (selected_kind_is_stopped,),
    "late-messages": (message_is_a_timeout_late,),
    "replayed-messages": (*OLD_MESSAGES, reader_reads_written_key, event_triggers_fault),
    "rounds": (outage_has_effect, replay_delivers),
    "long-isolation": (*OLD_MESSAGES, reader_reads_written_key, others_take_writes),
    "last-restart": (write_precedes_rest, old_message_reaches_restarted_node, replay_delivers),
}


def measure(group: RunGroup, style: str, seeds: range) -> dict[str, list[bool]]:
    """Return the outcomes of the attempts at each situation of a style."""
    outcomes = defaultdict(list)
    for seed in seeds:
        with patch.object(Draft, "finish", autospec=True, side_effect=Draft.finish) as finish:
            plan = group.plans.draw(seed, style=style)
        if plan.style:
            run = StyledRun(group, plan, *finish.call_args.args)
            for situation in SITUATIONS[style]:
                for has_occurred in situation(run):
                    outcomes[situation.__name__].append(has_occurred)
    return outcomes


def main() -> None:
    """Run the command line."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help="suites or systems (default: all suites)")
    parser.add_argument("--runs", type=int, default=10, help="runs of each style")
    parser.add_argument("--style", action="append", choices=SITUATIONS, help="a style to measure (default: all)")
    options = parser.parse_args()
    built_in = Registry(tuple(map(load, BUILT_IN)))
    for name in options.names or all_suites():
        for group in find_groups(name, built_in):
            is_store = group.system.variant(group.variant).is_read is not None
            for style in options.style or SITUATIONS:
                if is_store or style not in STORE_STYLES:
                    for situation, outcomes in measure(group, style, range(options.runs)).items():
                        print(f"{name} {group.workload} {style} {situation} {sum(outcomes)} of {len(outcomes)}")


if __name__ == "__main__":
    main()
