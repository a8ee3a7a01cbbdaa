"""Decides which replica a call of a service has reached, since a client need not ask only the node that it is given.

A check of convergence compares replicas, and assumes that a delete removes what its replica has seen. The history names
the last node that answered, which is not enough if several did. A node outside `targets` does not count as another
replica: it may be the database to which a target has sent the client.
"""

from __future__ import annotations

from collections.abc import Sequence

from msgspec.structs import replace

from ...harness.services.definition import Service
from ...harness.services.diagnostics import RESPONDERS, machine_of
from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.history import History
from ..cited_operations import asked_node


def with_all_responders(evidence: Evidence, service: Service) -> Evidence:
    """Return the evidence in which a result that several targets have contributed to is from a node such as `n1+n2`."""
    targets = service.targets or evidence.trace.nodes
    responders = {
        (note.node, note.time): [str(node) for node in note.facts if node in targets]
        for note in evidence.diagnostics
        if note.kind == RESPONDERS
    }
    history = evidence.history
    names = {}
    for each in history.operations if responders else ():
        nodes = responders.get((machine_of(each), each.completed_ns or 0), [])
        if len(nodes) > 1:
            names[each.completion] = "+".join(nodes)
    if not names:
        return evidence
    events = [replace(event, node=names.get(event.index, event.node)) for event in history]
    return replace(evidence, history=History.of_events(events, header=history.header))


def why_bypassed(final: Sequence[Operation], history: History) -> str:
    """Return a reason if the client left the final reads of some target to other targets, or else "".

    `history` is from the result of `with_all_responders`.
    """
    asked = {asked_node(each, history) for each in final}
    succeeded = [each for each in final if each.outcome is Kind.OK]
    answered = {each.node for each in succeeded}
    for each in succeeded:
        node = asked_node(each, history)
        is_from_targets = asked.issuperset(str(each.node).split("+"))
        if node not in answered and is_from_targets:
            return (
                f"{node} answered no final read by itself, so its state is unknown; "
                "let the client ask only the node that it is given, or list the nodes that serve reads in `targets`"
            )
    return ""
