"""Checkers for the availability and consistency of CAP.

Availability is defined as in Gilbert and Lynch, "Brewer's conjecture and the feasibility of consistent, available,
partition-tolerant web services" (2002), section 2.2: every request received by a non-failing node gets a response. A
finite history needs a time bound for this. Only `ok` counts as a response. That includes a rejection that depends on
the state, such as insufficient funds, but not "not the leader".
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import Any, Final, Literal, TypeAlias

from ..checkers.assess import check_linearizability
from ..checkers.runs.notes import milliseconds
from ..checkers.runs.requests import UNAVAILABLE_OUTCOMES, NodeRequest, RequestTable, classify_requests
from ..checkers.runs.timeline import FOREVER, Partition
from ..checkers.runs.unknown_faults import describe_unknown
from ..checkers.verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, undecided_on
from ..histories.event import Kind
from ..histories.evidence import Evidence
from ..histories.history import History
from ..specs.model import Model
from .parameters import client_timeout_ns

RULE: Final = "Availability requires every request for a live node to succeed within the bound."


@dataclass(frozen=True, kw_only=True)
class Availability:
    """Checks that every request for a live node completes with `ok` within a time bound.

    An operation is a request for the node that it names. Operations without a node or a time are ignored, as are
    unanswered requests whose node crashes or pauses in the meantime. The verdict is undecided if a client times out, or
    the history ends, before the bound, or if a fault with unknown effects may have halted the node. Times are taken as
    recorded, even if the clock error is known.

    Attributes:
        bound_ns: The maximum response time.
        partitioned: Whether to check only requests made during a partition.
        nodes: All nodes; by default those that the history names.
    """

    bound_ns: int
    partitioned: bool = False
    nodes: tuple[str, ...] = ()

    def check(self, history: History, /) -> Verdict:
        """Return the verdict on a history."""
        if history.header.clocks > 1 and history.header.clock_error_ns is None:
            reason = (
                "not applicable: the times come from several clocks with unknown error, so requests cannot be matched "
                "to partitions; set clock_error_ns in the header"
            )
            return undecided_on(history, reason, checker="availability")
        return self.verdict(classify_requests(history, bound_ns=self.bound_ns, nodes=self.nodes))

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return the verdict on the history of a run."""
        return self.check(evidence.history)

    def verdict(self, table: RequestTable) -> Verdict:
        """Return the verdict on classified requests. A missing response is reported before an error or a late one."""
        requests = [each for each in table.requests if each.cut is not None or not self.partitioned]
        details: dict[str, Any] = {
            "checker": "availability",
            "method": "response times",
            "operations": len(requests),
            "evidence": {"bound_ns": self.bound_ns, "rows": [row.to_json() for row in table.rows]},
            "notes": (f"{table.unplaced} operations have no node or no time",) if table.unplaced else (),
        }
        unexplained = [request for request in requests if not request.possible_halts]
        for outcome in ("unanswered", "refused", "late"):
            failed = next((request for request in unexplained if request.outcome == outcome), None)
            if failed is not None:
                return Refuted(self._explain(failed, table), **details)
        for request in requests:
            if request.outcome in UNAVAILABLE_OUTCOMES:
                violation = f"the {request.outcome} request to {request.node} ({request.operation})"
                return Undecided(describe_unknown(violation, request.possible_halts), **details)
        inconclusive = [request for request in requests if request.outcome in {"given-up", "not-due"}]
        if inconclusive:
            first = inconclusive[0]
            cause = "the client timed out" if first.outcome == "given-up" else "the history ended"
            subject = f"{len(inconclusive)} requests" if len(inconclusive) > 1 else "1 request"
            reason = (
                f"{subject} got no response but waited less than the bound of {milliseconds(self.bound_ns)}: "
                f"{cause} {milliseconds(first.waited_ns)} after {first.operation} was sent to {first.node}"
            )
            return Undecided(reason, **details)
        if not any(request.outcome == "answered" for request in requests):
            when = " during a partition" if self.partitioned else ""
            reason = f"nothing to check: no live node owed a response{when}"
            return Undecided(reason, is_vacuous=True, **details)
        return Upheld(**details)

    def _explain(self, request: NodeRequest, table: RequestTable) -> Anomaly:
        operation, bound = request.operation, milliseconds(self.bound_ns)
        took_ns = (operation.completed_ns or 0) - (operation.invoked_ns or 0)
        outcome = {
            "unanswered": f"got no response in {bound}",
            "refused": f"failed after {milliseconds(request.waited_ns)}",
            "late": f"took {milliseconds(took_ns)}, over the limit of {bound}",
        }
        during = "A" if request.cut is None else "During a partition, a"
        explanation = (
            f"{during} request for live node {request.node} {outcome[request.outcome]}:",
            f"  {operation}",
            f"It was invoked at {milliseconds(operation.invoked_ns or 0)}{self._describe_partition(request, table)}.",
            RULE,
        )
        return Anomaly(request.outcome, explanation, operations=(operation,))

    @staticmethod
    def _describe_partition(request: NodeRequest, table: RequestTable) -> str:
        if request.cut is None:
            return ", when there was no partition"
        return f". {_describe_isolation(request, table.cuts[request.cut])}"


def check_availability(evidence: Evidence) -> Verdict:
    """Check that every request for a live node succeeded within the client timeout."""
    return Availability(bound_ns=client_timeout_ns(evidence), nodes=evidence.trace.nodes)(evidence)


Preserved: TypeAlias = Literal["consistency", "availability", "both", "neither", "undecided"]


@dataclass(frozen=True, kw_only=True)
class CapResult:
    """The CAP properties that a system preserved in one history.

    Attributes:
        preserved: `consistency` (CP), `availability` (AP), `neither`, `undecided`, or `both`, which requires a history
            without a partition.
        reason: Why it is undecided, if it is.
        consistency: The linearizability verdict.
        availability: The availability verdict. If there was a partition, it covers only the requests made during one.
        request_table: The outcome of each request, by side of the partition.
    """

    preserved: Preserved
    reason: str
    consistency: Verdict
    availability: Verdict
    request_table: RequestTable

    @property
    def name(self) -> str:
        """`CP` or `AP` if that applies and there was a partition; otherwise the value of `preserved`."""
        short = {"consistency": "CP", "availability": "AP"}
        return short.get(self.preserved, self.preserved) if self.request_table.cuts else self.preserved


def cap(
    history: History, model: Model[Any] | str | None = None, *, bound_ns: int, nodes: Sequence[str] = ()
) -> CapResult:
    """Determine whether a history preserves consistency, availability, both or neither.

    No system preserves both if clients use both sides of a partition (Gilbert and Lynch, theorem 1). A history that
    seems to do so is undecided: it lacks a write on one side and a read of the same data on the other.

    Args:
        history: The history, with partitions as events of the process `nemesis`.
        model: The sequential model, as in `Linearizable`.
        bound_ns: The maximum response time.
        nodes: All nodes; by default those that the history names.
    """
    table = classify_requests(history, bound_ns=bound_ns, nodes=nodes)
    consistency = check_linearizability(history, model)
    availability = Availability(bound_ns=bound_ns, partitioned=bool(table.cuts)).verdict(table)
    has_partition = any(event.action == "partition" for event in history.of("nemesis"))
    preserved, reason = _classify(
        consistency, availability, has_partition=has_partition, has_known_sides=bool(table.cuts)
    )
    return CapResult(
        preserved=preserved, reason=reason, consistency=consistency, availability=availability, request_table=table
    )


def _classify(
    consistency: Verdict, availability: Verdict, *, has_partition: bool, has_known_sides: bool
) -> tuple[Preserved, str]:
    match consistency, availability:
        case (Undecided(reason=reason), _):
            return "undecided", f"consistency: {reason}"
        case (_, Undecided(reason=reason)):
            return "undecided", f"availability: {reason}"
        case (Upheld(), Upheld()) if has_partition and not has_known_sides:
            return "undecided", "the history has a partition that separates no known nodes; pass the list of nodes"
        case (Upheld(), Upheld()) if has_partition:
            reason = "despite a partition, no response was stale or missing"
            return "undecided", f"the experiment was defective: {reason}"
        case (Upheld(), Upheld()):
            return "both", ""
        case (Upheld(), _):
            return "consistency", ""
        case (_, Upheld()):
            return "availability", ""
    return "neither", ""


# --- CP behavior: no operation completes on a side of a partition that has no quorum

QUORUM_RULE: Final = (
    "A node without a quorum must reject or block requests, because it cannot see what the other side commits."
)


@dataclass(frozen=True, kw_only=True)
class UnavailableWithoutQuorum:
    """Checks that no node completes an operation with `ok` while a partition separates it from a majority.

    Only operations invoked during the partition count. The partition must be total and symmetric, with each client on
    the side of its node; a client that reaches both sides could collect a quorum itself.

    Attributes:
        actions: The actions to check; all if empty.
    """

    actions: Collection[str] = ()

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return Refuted for the first operation that completed without a quorum."""
        nodes = evidence.trace.nodes
        table = classify_requests(evidence.history, bound_ns=FOREVER, nodes=nodes)
        minority_requests = [
            each
            for each in table.requests
            if each.cut is not None
            and 2 * len(each.side) <= len(nodes)
            and (not self.actions or each.operation.action in self.actions)
        ]
        details: dict[str, Any] = {"checker": "silent-without-quorum", "method": "sides of partitions"}
        if not minority_requests:
            reason = "nothing to check: no request went to a node without a quorum"
            return Undecided(reason, is_vacuous=True, **details)
        for each in minority_requests:
            partition = table.cuts[each.cut or 0]
            if each.operation.outcome is Kind.OK and (each.operation.completed_ns or 0) < partition.end_ns:
                return Refuted(
                    _explain_no_quorum(each, len(nodes), partition), operations=len(minority_requests), **details
                )
        return Upheld(operations=len(minority_requests), **details)


def describe_reachability(request: NodeRequest) -> str:
    """Describe a node's side of the partition, as in `n2 could reach only n1 and n3`."""
    others = [node for node in request.side if node != request.node]
    return f"{request.node} could reach {'only ' + ' and '.join(others) if others else 'no other node'}"


def _describe_isolation(request: NodeRequest, partition: Partition) -> str:
    return (
        f"From {milliseconds(partition.begin_ns)} to {milliseconds(partition.end_ns)}, {describe_reachability(request)}"
    )


def _explain_no_quorum(request: NodeRequest, node_count: int, partition: Partition) -> Anomaly:
    operation, side = request.operation, f"{len(request.side)} of {node_count} nodes"
    explanation = (
        f"During a partition, {request.node} served a request without a quorum (its side had {side}):",
        f"  {operation}",
        f"It completed at {milliseconds(operation.completed_ns or 0)}. {_describe_isolation(request, partition)}.",
        QUORUM_RULE,
    )
    return Anomaly("answered-without-quorum", explanation, operations=(operation,))
