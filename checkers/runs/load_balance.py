"""Load balance: no node answers much more than its part, nor takes in every update."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable
from dataclasses import dataclass
from typing import ClassVar

from ...histories.event import Kind
from ...histories.evidence import Evidence
from ...histories.values import identity
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .notes import merged_updates

METHOD = "counts"


@dataclass(frozen=True, kw_only=True)
class BalancedRequests:
    """With n healthy nodes, none answers more than 2/n of these operations.

    Clients that go round the nodes do so each for itself, and begin wherever they like: so one more is allowed for each of
    them. One that goes on as a new process, after a request that got no answer, begins anew. This is for runs in which all nodes
    stay up.

    Attributes:
        actions: those of the operations that are counted.
    """

    actions: frozenset[str]
    name: ClassVar[str] = "shared-work"

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """The verdict on the node that answered most."""
        answered = [
            operation
            for operation in evidence.history.operations
            if operation.action in self.actions and operation.outcome is Kind.OK and operation.node is not None
        ]
        nodes, clients = len(evidence.trace.nodes), len({operation.process for operation in answered})
        most = 2 * len(answered) / max(1, nodes) + clients
        if most >= len(answered):
            reason = f"nothing to judge: {len(answered)} operations are too few for {nodes} nodes and {clients} clients"
            return Undecided(reason, is_vacuous=True, checker=self.name, method=METHOD)
        counts = Counter(str(operation.node) for operation in answered)
        node, count = counts.most_common(1)[0]
        told = {"answered": dict(sorted(counts.items())), "most": most}
        if count <= most:
            return Upheld(checker=self.name, method=METHOD, operations=len(answered), evidence=told)
        story = (
            f"Of {len(answered)} operations, {node} answered {count}; there are {nodes} nodes",
            f"Each may answer twice its part, and one more for each client: {most:.1f}",
        )
        mine = tuple(operation for operation in answered if operation.node == node)
        return Refuted(
            Anomaly("one-does-it-all", story, operations=mine), checker=self.name, method=METHOD, evidence=told
        )


class BalancedUpdates:
    """With n nodes, one of them at least takes in no more than 2/n of the updates that any of them notes as `merged`."""

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """The verdict on the node that took in least."""
        taken: dict[str, set[Hashable]] = {node: set() for node in evidence.trace.nodes}
        for note in evidence.trace.of_kind("merged"):
            taken.setdefault(note.node, set()).update(map(identity, merged_updates(note)))
        updates, nodes = len(set().union(*taken.values())), len(taken)
        if nodes < 3 or not updates:
            reason = f"nothing to judge: {updates} updates of {nodes} nodes"
            return Undecided(reason, is_vacuous=True, checker="shared-updates", method=METHOD)
        shares = {node: len(mine) for node, mine in taken.items()}
        least = min(shares.values())
        if least * nodes <= 2 * updates:
            return Upheld(checker="shared-updates", method=METHOD, operations=updates, evidence={"taken": shares})
        story = (
            f"There were {updates} updates, and each of {nodes} nodes took in {least} at least",
            f"Twice a fair part is {2 * updates / nodes:.1f}",
        )
        return Refuted(Anomaly("each-does-it-all", story), checker="shared-updates", method=METHOD)
