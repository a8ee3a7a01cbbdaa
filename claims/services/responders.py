"""Adapts a check of convergence to clients that do not simply ask the node that they are given.

Such a check compares replicas, and assumes that a delete removes what its replica has seen. The history names the last
node that answered each call. That is not enough in three cases:

- Several targets answered one call, so it is unknown which of them had the result.
- Another target answered the final reads of a target, whose state was therefore never seen.
- A target is a directory, such as Sentinel, and sent the client on to a node outside `targets`. The directory then
  stands for that node.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final

from msgspec.structs import replace

from ...checkers.convergence.final_reads import FinalReads
from ...checkers.runs.unread import call_of
from ...checkers.verdict import Refuted, Undecided, Upheld, Verdict, finding_fields, is_vacuous
from ...harness.services.description.definition import Service
from ...harness.services.diagnostics import RESPONDERS, machine_of
from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.history import History
from ..cited_operations import asked_node

ADVICE: Final = "Let `perform` ask only the node that it is given,\nor list the nodes that serve reads in `targets`"


def check_by_replica(check: Callable[[Evidence], Verdict], evidence: Evidence, service: Service) -> Verdict:
    """Return the verdict of a check of convergence, unless it rests on a guess at the replica that a call reached."""
    verdict = check(evidence)
    if is_vacuous(verdict):
        return verdict
    history = evidence.history
    responders = _find_responders(evidence, service)
    if isinstance(verdict, Refuted):
        # As a replica of its own, a group of nodes is not assumed to have seen what any one of them has.
        groups = {each: "+".join(nodes) for each, nodes in responders.items() if len(nodes) > 1}
        if not groups or isinstance(check(_with_nodes(evidence, groups)), Refuted):
            return verdict
        reason = f"the result depends on which of several nodes has served a call\n{ADVICE}"
        return Undecided(reason, **finding_fields(verdict))
    if node := _find_bypassed(history, responders):
        reason = f"{node} did not answer every final read by itself, so its state is unknown\n{ADVICE}"
        return Undecided(reason, **finding_fields(verdict))
    if isinstance(verdict, Undecided):
        asked = {each: asked_node(each, history) for each in responders if each.node not in responders[each]}
        if asked and isinstance(by_target := check(_with_nodes(evidence, asked)), Upheld):
            return by_target
    return verdict


def _find_responders(evidence: Evidence, service: Service) -> dict[Operation, list[str]]:
    """Return the targets that sent data during each successful call."""
    targets = service.targets or evidence.trace.nodes
    several = {(note.node, note.time): note.facts for note in evidence.diagnostics if note.kind == RESPONDERS}
    responders = {}
    for each in evidence.history.operations:
        if each.outcome is Kind.OK:
            nodes = several.get((machine_of(each), each.completed_ns or 0), [each.node])
            responders[each] = [str(node) for node in nodes if node in targets]
    return responders


def _find_bypassed(history: History, responders: Mapping[Operation, list[str]]) -> str | None:
    """Return a target that left one of its final reads to other targets, or shared it with them."""
    finals = FinalReads(history)
    reads = {each: nodes for each, nodes in responders.items() if nodes and each in finals}
    answered = {(nodes[0], call_of(each)) for each, nodes in reads.items() if len(nodes) == 1}
    asked = ((asked_node(each, history), call_of(each)) for each in reads)
    return next((node for node, call in asked if (node, call) not in answered), None)


def _with_nodes(evidence: Evidence, nodes: Mapping[Operation, str | None]) -> Evidence:
    """Return the evidence in which these nodes have answered these calls."""
    history = evidence.history
    by_completion = {each.completion: node for each, node in nodes.items()}
    events = [replace(event, node=by_completion.get(event.index, event.node)) for event in history]
    return replace(evidence, history=History.of_events(events, header=history.header))
