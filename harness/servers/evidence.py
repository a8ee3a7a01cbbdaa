"""Coverage entries for the faults and the nodes of a run: did each fault take effect, and did each server stay up?"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

import networkx as nx

from ...checkers.advice import Advice
from ...histories.coverage import CoverageEntry, Treatment
from ...histories.event import Kind, Operation
from ..clients.client_verdicts import format_seconds
from .data_flow import DataFlow
from .explain import format_call, format_fault
from .faults import REACH_THE_SERVER, STOPPING, name_files
from .nemesis import InjectedFault
from .network import Effect, affected_links
from .node import LiveNode
from .run import LiveRun

FAKETIME_HINT: Final = (
    "it runs under libfaketime, with which some programs hang or crash, such as those that use jemalloc; "
    "try without clock faults"
)

_NAME_THE_NODE: Final = "if the client asked another node, return upheld.Answer(result, node) from it"


def fault_entries(
    run: LiveRun, operations: Sequence[Operation], flow: DataFlow, required: Mapping[str, str]
) -> Iterator[CoverageEntry]:
    """Yield an entry for each kind of fault that was requested or injected.

    Args:
        run: The finished run.
        operations: Its operations, in order of invocation.
        flow: The values that they wrote and saw.
        required: The kinds that must take effect, each with the reason why it could not be injected, or "".
    """
    network, bypass = run.targets.network, run.targets.network.bypass_remedy
    times = [each.invoked_ns or 0 for each in operations]
    for kind in dict.fromkeys([*required, *(each.name for each in run.faults)]):
        own = [each for each in run.faults if each.name == kind]
        problems: list[tuple[str, Advice]] = []
        for injected in own:
            since_ns, until_ns = injected.in_force_ns
            begun = operations[bisect_right(times, since_ns) : bisect_left(times, until_ns)]
            during = [each for each in begun if each.outcome is Kind.OK and (each.completed_ns or 0) < until_ns]
            if injected.effect.is_contradicted:
                problems.append((injected.effect.detail, Advice(injected.effect.remedy)))
            elif answer := _answer_while_stopped(injected, during, run.faults):
                problems.append((answer, Advice(f"{_NAME_THE_NODE}; {REACH_THE_SERVER}")))
            elif crossing := _crossing(injected, during, flow, run.targets.nodes):
                problems.append((crossing, replace(bypass, ending=f"{bypass.ending}; {_NAME_THE_NODE}")))
        problems += _untested_data([each.effect for each in own])
        fired = sum(each.effect.fired for each in own)
        if not fired and not any(each.effect.was_all_synced for each in own):
            cause = why_no_effect(own[-1]) if own else required[kind] or "the plan does not contain it"
            problems.append((f"never took effect: {cause}", Advice("")))
        reason, remedy = problems[0] if problems else ("took effect" if fired else "found nothing unsynced", Advice(""))
        treatment: Treatment = "unchecked" if problems else "checked"
        yield _with_remedy(remedy, kind="fault", name=kind, treatment=treatment, reason=reason, count=fired)
    if network.bypasses:
        reason = f"{network.bypasses[0]}, so network faults do not affect it"
        yield _with_remedy(bypass, kind="run", name="bypass", treatment="unchecked", reason=reason)


def _untested_data(effects: Sequence[Effect]) -> Iterator[tuple[str, Advice]]:
    """Yield what none of the power losses of a run could test."""
    lost = {name for each in effects for name in each.lost_files}
    if kept := sorted({name for each in effects for name in each.kept_files} - lost):
        reason = f"{name_files(kept)} had changes that may not have been synced, but could not be undone"
        yield reason, Advice("lazyfs can undo changes to files, but not to directories")
    if effects and all(each.doubt for each in effects):
        yield f"may not have tested any write: {effects[-1].doubt}", Advice("")


def _with_remedy(remedy: Advice, **fields: Any) -> CoverageEntry:
    return CoverageEntry(remedy=remedy.render(), keyword_remedy=remedy.render("python"), **fields)


def why_no_effect(injected: InjectedFault) -> str:
    """Return why a fault did not fire."""
    if injected.effect.detail:
        return injected.effect.detail
    if injected.fault.fault.startswith("clock"):
        return "no server read the time through libfaketime; statically linked and Go programs never do"
    return "no process of the server was reached" if injected.fault.fault in STOPPING else "no traffic was affected"


def _answer_while_stopped(injected: InjectedFault, during: Sequence[Operation], faults: Sequence[InjectedFault]) -> str:
    nodes = set(injected.fault.nodes if injected.fault.fault in STOPPING else ())
    for other in faults if injected.fault.fault == "pause" else ():
        is_overlapping = other.begin_ns < injected.end_ns and injected.begin_ns < other.end_ns
        if is_overlapping and other.fault.fault in STOPPING - {"pause"}:  # it runs briefly to shut down or start
            nodes -= set(other.fault.nodes)
    for each in during:
        if each.node in nodes:
            state = "paused" if injected.fault.fault == "pause" else "down"
            time = format_seconds(each.completed_ns or 0)
            return f"{each.node} answered {format_call(each)} at {time}, while it should have been {state}"
    return ""


def _crossing(injected: InjectedFault, during: Sequence[Operation], flow: DataFlow, nodes: Collection[str]) -> str:
    """Describe a value that was written and seen during a partition, on nodes between which no path was left."""
    fault = injected.fault
    if fault.fault != "partition" or fault.mode == "slow":
        return ""
    graph: nx.DiGraph[str] = nx.complete_graph(list(nodes), nx.DiGraph)
    graph.remove_edges_from(affected_links(fault, nodes))
    unreachable = {node: set(nodes) - nx.descendants(graph, node) - {node} for node in nodes}
    for read in during:
        for write in filter(None, map(flow.writers.get, flow.seen_by(read))):
            is_during = injected.in_force_ns[0] < (write.invoked_ns or 0) < (read.completed_ns or 0)
            if is_during and write.outcome is Kind.OK and read.node in unreachable.get(write.node or "", ()):
                return (
                    f"data crossed the {format_fault(fault)}: at {format_seconds(read.completed_ns or 0)}, "
                    f"{format_call(read)} on {read.node} saw {format_call(write)} on {write.node}"
                )
    return ""


def node_entries(run: LiveRun) -> Iterator[CoverageEntry]:
    """Yield an entry for the servers that used too much memory, that exited, and that did not come back."""
    nodes = list(run.targets.nodes.values())
    for node in nodes:
        node.is_running()
    if killed := [node for node in nodes if node.has_reached_limit]:
        yield _node_entry("memory", killed, killed[0].memory_problem, "if that much is normal, raise `memory`")
    if exited := [node for node in nodes if any(not each.excused_by for each in node.exits)]:
        yield _node_entry("exits", exited, "exited unexpectedly", "see the end of the log below")
    closed = [run.targets.nodes[name] for name in run.closed_nodes]
    if closed := [node for node in closed if not node.may_exit_after]:
        yield _node_entry("restarts", closed, "accepted no connection after the faults", "raise `recovery`")


def _node_entry(name: str, nodes: Sequence[LiveNode], event: str, remedy: str) -> CoverageEntry:
    reason = f"{', '.join(node.server.name for node in nodes)} {event}"
    remedy = f"{remedy}; {FAKETIME_HINT}" if nodes[0].clock else remedy
    return CoverageEntry(kind="run", name=name, treatment="unchecked", reason=reason, remedy=remedy)
