"""Checkers for what clients are promised: which requests are refused, and which node serves the others."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass
from typing import Any

from ..checkers.runs.timeline import FOREVER, Period, Timeline, is_during
from ..checkers.verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, conclude
from ..histories.event import Kind, Operation
from ..histories.evidence import Evidence
from ..histories.history import History
from .cited_operations import anomaly_from_operations, asked_node


@dataclass(frozen=True, kw_only=True)
class Refusals:
    """Checks that no request with `must_accept` fails, and that none with `must_refuse` succeeds. Any may time out."""

    must_accept: Callable[[Operation], bool] = lambda _: False
    must_refuse: Callable[[Operation], bool] = lambda _: False

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return the verdict on the first request that was wrongly accepted or refused."""
        for each in evidence.history.operations:
            if each.outcome is Kind.OK and self.must_refuse(each):
                return refute("refusals", "invalid-request-accepted", "An invalid request was accepted:", each)
            if each.outcome is Kind.FAIL and self.must_accept(each):
                return refute("refusals", "valid-request-refused", f"A valid request was refused ({each.error}):", each)
        return conclude(checker="refusals")


def check_home_node(evidence: Evidence) -> Verdict:
    """Check that a request is served by the node that it names, or else by the node of the client's last request."""
    homes: dict[object, str | None] = {}
    for each in evidence.history.operations:
        home = asked_node(each, evidence.history) or homes.get(each.process) or each.node
        homes[each.process] = home
        if each.outcome is Kind.OK and each.node != home:
            return refute("home-node", "wrong-node", f"{each.node} served a request for {home}:", each)
    return conclude(checker="home-node")


@dataclass(frozen=True, kw_only=True)
class HandledLocally:
    """Checks that a node handles the operations sent to it, without rejecting or forwarding them. Takes O(n) time.

    Pending operations are ignored, because the node may have been down. A node may refuse from the start of its
    `service-partition` until the recovery is over.

    Attributes:
        actions: The actions that every node must accept.
    """

    actions: Collection[str]

    def check(self, history: History, /) -> Verdict:
        """Check the history. Return Refuted for the first operation that was rejected or forwarded."""
        requests = [
            (operation, node)
            for operation in history.operations
            if operation.action in self.actions and (node := history[operation.invocation].node) is not None
        ]
        details: dict[str, Any] = {
            "checker": "taken-where-asked",
            "method": "comparison of the requested and responding nodes",
            "operations": len(requests),
            "evidence": {"nodes": len({node for _, node in requests})},
        }
        timeline = Timeline(Evidence(history))
        final_ns = timeline.begin_ns("final") or FOREVER
        cuts = [each for each in timeline.faults if each.kind == "service-partition"]
        for operation, node in requests:
            excused = [Period(each.time.begin_ns, final_ns - 1) for each in cuts if each.target == node]
            if operation.outcome is Kind.FAIL and not is_during(operation, excused):
                return Refuted(_explain_not_local("refused", operation, node, f"{node} rejected it"), **details)
            if operation.outcome is Kind.OK and operation.node != node:
                return Refuted(
                    _explain_not_local("taken-elsewhere", operation, node, f"{operation.node} responded instead"),
                    **details,
                )
        if not any(operation.outcome is Kind.OK for operation, _ in requests):
            return Undecided("no operation sent to a specific node succeeded", is_vacuous=True, **details)
        return Upheld(**details)


def _explain_not_local(kind: str, operation: Operation, node: str, outcome: str) -> Anomaly:
    return Anomaly(
        kind=kind,
        explanation=(f"This operation was sent to {node}:", f"  {operation}", outcome),
        operations=(operation,),
    )


def refute(checker: str, kind: str, headline: str, *operations: Operation) -> Verdict:
    """Return a refutation that lists these operations with their nodes and times."""
    return conclude(anomaly_from_operations(kind, headline, operations), checker=checker)
