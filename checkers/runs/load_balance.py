"""Load balance checkers: no node serves far more than its share of requests, and updates are not applied everywhere."""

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
    """Checks that none of n healthy nodes serves more than 2/n of the operations.

    Each client does its own round robin from an arbitrary node, so one extra operation is allowed per client. A client
    that continues as a new process after a timeout counts as a new client. Use this checker only on runs in which all
    nodes stay up.

    Attributes:
        actions: The actions to count.
    """

    actions: frozenset[str]
    name: ClassVar[str] = "shared-work"

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Check the node that served the most operations."""
        completed = [
            operation
            for operation in evidence.history.operations
            if operation.action in self.actions and operation.outcome is Kind.OK and operation.node is not None
        ]
        nodes, clients = len(evidence.trace.nodes), len({operation.process for operation in completed})
        limit = 2 * len(completed) / max(1, nodes) + clients
        if limit >= len(completed):
            reason = (
                f"nothing to check: {len(completed)} operations are too few for {nodes} nodes and {clients} clients"
            )
            return Undecided(reason, is_vacuous=True, checker=self.name, method=METHOD)
        counts = Counter(str(operation.node) for operation in completed)
        node, count = counts.most_common(1)[0]
        stats = {"answered": dict(sorted(counts.items())), "most": limit}
        if count <= limit:
            return Upheld(checker=self.name, method=METHOD, operations=len(completed), evidence=stats)
        others = ", ".join(f"{each} {counts[each] or 'none'}" for each in evidence.trace.nodes if each != node)
        explanation = (
            f"{node} served {count} of {len(completed)} operations, {others}.",
            f"No node may serve more than {int(limit)}: twice an equal share, plus one per client.",
        )
        served = tuple(operation for operation in completed if operation.node == node)
        return Refuted(
            Anomaly("one-does-it-all", explanation, operations=served),
            checker=self.name,
            method=METHOD,
            evidence=stats,
        )


class BalancedUpdates:
    """Checks that at least one of n nodes applies no more than 2/n of all updates in `merged` notes."""

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Check the node that applied the fewest updates."""
        applied: dict[str, set[Hashable]] = {node: set() for node in evidence.trace.nodes}
        for note in evidence.trace.of_kind("merged"):
            applied.setdefault(note.node, set()).update(map(identity, merged_updates(note)))
        updates, nodes = len(set().union(*applied.values())), len(applied)
        if nodes < 3 or not updates:
            reason = f"nothing to check: {updates} updates on {nodes} nodes"
            return Undecided(reason, is_vacuous=True, checker="shared-updates", method=METHOD)
        shares = {node: len(ids) for node, ids in applied.items()}
        least = min(shares.values())
        if least * nodes <= 2 * updates:
            return Upheld(checker="shared-updates", method=METHOD, operations=updates, evidence={"taken": shares})
        explanation = (
            f"Each of the {nodes} nodes applied at least {least} of the {updates} updates",
            f"The limit is {2 * updates / nodes:.1f}: twice an equal share",
        )
        return Refuted(Anomaly("each-does-it-all", explanation), checker="shared-updates", method=METHOD)
