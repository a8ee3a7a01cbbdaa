"""The trace mapping from the CAP experiment to a register under a partition. It needs the history of the run."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ...histories.event import Kind
from ...histories.evidence import Evidence
from ...histories.history import History
from ...histories.session_names import client_of_session
from ...histories.values import Value
from ..protocols.consistent_register import ConsistentRegister
from ..protocols.partitioned_register import PartitionedRegister, State
from ..protocols.rules import SpecStep, step
from .notes import DEFAULT_NODES, NoteEvent, nodes_of

__all__ = ["ExperimentHistory"]


class ExperimentHistory:
    """A mapping of the partition, the write on one side of it, and the read on the other side.

    Args:
        register: The variant of the register.
        results: The result of the action `read` before and after the write.
        nodes: The node names.
    """

    def __init__(
        self, register: type[PartitionedRegister], results: tuple[Value, Value], nodes: Sequence[str] = DEFAULT_NODES
    ) -> None:
        self.results, self.nodes = results, list(nodes)
        self.protocol = register(nodes=len(nodes), writes=1)

    def from_evidence(self, evidence: Evidence) -> Iterator[NoteEvent]:
        """Yield the nodes, the partition, the operations and the heal; only the nodes if the run is no experiment."""
        history = evidence.history
        yield {"kind": "header", "nodes": evidence.trace.nodes}
        if not _is_experiment(history, evidence.trace.nodes):
            return
        operations = {each.completion: each for each in history.operations}
        for event in history:
            if event.action in {"partition", "heal"} and not event.is_client:
                yield {"kind": event.action, "time": event.time, "sides": event.value}
            elif operation := operations.get(event.index):
                is_served = operation.outcome is Kind.OK
                kind = "read" if operation.action == "read" else "write"
                result = {"result": operation.result} if is_served and kind == "read" else {}
                yield {"kind": kind if is_served else "unserved", "time": event.time, "node": operation.node, **result}

    def starting(self, event: NoteEvent) -> ExperimentHistory:
        return ExperimentHistory(type(self.protocol), self.results, nodes_of(event))

    def steps(self, event: NoteEvent, state: State) -> Iterator[SpecStep | Sequence[SpecStep]]:
        """Yield the step of an event. A consistent register's client may time out while the majority elects a leader."""
        match event["kind"]:
            case "partition":
                (side,) = (side for side in event["sides"] if self.nodes[0] not in side)
                yield step("partition", frozenset(self.nodes.index(node) for node in side if node in self.nodes))
            case "heal":
                yield step("heal")
            case "write" | "read":
                yield step(event["kind"], self.nodes.index(event["node"]))
            case "unserved":
                node = self.nodes.index(event["node"])
                is_slow = isinstance(self.protocol, ConsistentRegister) and self.protocol.may_serve(state, node)
                yield [] if is_slow else step("refuse", node)
            case _:
                yield []

    def expected_fields(self, event: NoteEvent, state: State) -> Mapping[str, Any]:
        if event["kind"] != "read":
            return {}
        return {"result": self.results[self.protocol.latest_value(state, self.nodes.index(event["node"]))]}


def _is_experiment(history: History, nodes: Sequence[str]) -> bool:
    """Return whether the only fault is a partition, during which one side writes at most once and the other side reads.

    The protocol's operations are atomic, so it does not describe other runs. Shrinking an experiment can produce one.
    """
    faults: Any = history.of("nemesis")
    if [each.action for each in faults] != ["partition", "undo-partition"] or not history.operations:
        return False
    begin, end = faults
    sides = begin.value
    if len(sides) != 2 or not all(isinstance(side, tuple) and set(side) & set(nodes) for side in sides):
        return False
    for operation in history.operations:
        is_during = begin.index < operation.invocation < (operation.completion or end.index) < end.index
        side = sides[operation.action == "read"]
        if not is_during or not {operation.node, f"c{client_of_session(operation.session)}"} <= set(side):
            return False
    return set(nodes) <= {*sides[0], *sides[1]} and sum(each.action != "read" for each in history.operations) <= 1
