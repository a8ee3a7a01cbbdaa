"""Checkers for reads from replicas: availability without the primary, search/get agreement, and no client crashes."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from itertools import pairwise
from typing import Any, ClassVar

from ....checkers.grouping import by_session
from ....checkers.runs.deadline import Bound, nanoseconds
from ....checkers.runs.monitor import SafetyProperty
from ....checkers.runs.notes import anomaly_from_notes, milliseconds, quote
from ....checkers.runs.timeline import FOREVER, Timeline
from ....checkers.verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from ....histories.event import Kind, Operation
from ....histories.evidence import Evidence
from ....histories.trace import LIFECYCLE, Note, Trace
from ....histories.values import identity, to_json


class AvailableWithoutPrimary:
    """Checks that an operation invoked while the primary is down and a majority is up succeeds within the bound.

    The primary is the last node to note `leads`. It counts as down from its crash until the next `leads` note. Use
    this checker only on runs whose only faults are crashes.

    Attributes:
        actions: The actions that need no primary. Operations with an argument (a staleness bound) are ignored.
        bound: The maximum response time.
    """

    name: ClassVar[str] = "answers-without-primary"

    def __init__(self, *, actions: frozenset[str], bound: Bound) -> None:
        self.actions, self.bound = actions, bound

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return Refuted for the first operation that does not succeed in time."""
        bound_ns, until_ns = nanoseconds(self.bound, evidence), Timeline(evidence).ended_ns
        checked = 0
        for operation, crash in self._required_operations(evidence, bound_ns):
            waited_ns = min(operation.completed_ns or until_ns, until_ns) - (operation.invoked_ns or 0)
            succeeded = operation.outcome is Kind.OK and waited_ns <= bound_ns
            checked += succeeded
            if not succeeded and (operation.outcome is Kind.FAIL or waited_ns >= bound_ns):
                invoked, waited = milliseconds(operation.invoked_ns or 0), milliseconds(waited_ns)
                explanation = (
                    "The primary is down and a majority of nodes is up:",
                    quote(crash),
                    f"This operation, invoked at {invoked}, had not succeeded after {waited} (limit: {milliseconds(bound_ns)}):",
                    f"  {operation}",
                )
                anomaly = Anomaly("unanswered", explanation, operations=(operation,), facts=(crash,))
                return Refuted(anomaly, checker=self.name, method="response times")
        if not checked:
            reason = "nothing to check: no request was made while the primary was down and a majority was up"
            return Undecided(reason, is_vacuous=True, checker=self.name, method="response times")
        return Upheld(checker=self.name, method="response times", operations=checked, evidence={"bound_ns": bound_ns})

    def _required_operations(self, evidence: Evidence, bound_ns: int) -> Iterator[tuple[Operation, Note]]:
        """Yield each operation invoked during a primary outage, with the crash, if a majority was up for the whole bound."""
        trace = evidence.trace
        outages, down = list(_outages(trace)), Timeline(evidence).down
        for operation in evidence.history.operations:
            invoked_ns = operation.invoked_ns or 0
            crash = next((crash for crash, outage_end_ns in outages if crash.time <= invoked_ns < outage_end_ns), None)
            if crash is None or operation.action not in self.actions or operation.argument is not None:
                continue
            down_count = sum(
                any(interval.overlaps(invoked_ns, invoked_ns + bound_ns) for interval in down[node])
                for node in trace.nodes
            )
            if 2 * down_count < len(trace.nodes):
                yield operation, crash


def _outages(trace: Trace) -> Iterator[tuple[Note, int]]:
    """Yield each crash of a primary with the time of the next `leads` note."""
    primary, crash = "", None
    for note in trace.of_kind("leads", "crash"):
        if note.kind == "leads":
            if crash is not None:
                yield crash, note.time
            primary, crash = note.node, None
        elif note.node == primary and crash is None:
            crash = note
    if crash is not None:
        yield crash, FOREVER


class SearchMatchesGet:
    """Checks that consecutive `search` and `get` operations of a session agree if the node's state did not change.

    A `get` returns null or the item, a tuple that starts with its name. A `search` returns all items whose name
    contains the word, ignoring case, each prefixed with its key. State changes are read from the `state` notes.
    """

    name: ClassVar[str] = "search-matches-get"

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return Refuted for the first pair that disagrees."""
        checked = 0
        for search, get in _pairs(evidence):
            checked += 1
            mismatch = _describe_mismatch(search, get)
            if mismatch:
                first, second = sorted((search, get), key=lambda operation: operation.began)
                explanation = (
                    f"One session queries {get.node} twice, with no state change in between:",
                    *(f"  {operation}" for operation in (first, second)),
                    mismatch,
                )
                anomaly = Anomaly("search-differs", explanation, operations=(first, second))
                return Refuted(anomaly, checker=self.name, method="consecutive operations of a session")
        if not checked:
            reason = "nothing to check: no search was adjacent to a get at a node whose state did not change"
            return Undecided(reason, is_vacuous=True, checker=self.name, method="consecutive operations of a session")
        return Upheld(checker=self.name, method="consecutive operations of a session", operations=2 * checked)


def _pairs(evidence: Evidence) -> Iterator[tuple[Operation, Operation]]:
    """Yield each search with an adjacent get, if one node served both and its state did not change meanwhile."""
    changes = _state_change_times(evidence.trace)
    for session in by_session(evidence.history.operations):
        for first, second in pairwise(session):
            times = changes.get(first.node or "", [])
            since_ns, until_ns = first.invoked_ns or 0, second.completed_ns or 0
            if (
                {first.action, second.action} == {"get", "search"}
                and first.outcome is second.outcome is Kind.OK
                and first.node == second.node
                and bisect_left(times, since_ns) == bisect_right(times, until_ns)
            ):
                yield (first, second) if first.action == "search" else (second, first)


def _state_change_times(trace: Trace) -> dict[str, list[int]]:
    """Return the times at which each node's state changed."""
    times: dict[str, list[int]] = {}
    for note in trace.of_kind("state", *LIFECYCLE):
        times.setdefault(note.node, []).append(note.time)
    return times


def must_find(word: str, item: object) -> bool:
    """Return whether this is a whole word of the item's name, ignoring case."""
    return isinstance(item, tuple) and word.lower() in str(item[0]).lower().split()


def may_find(word: str, item: object) -> bool:
    """Return whether this is any part of the item's name. The guide's catalog finds those, and the reference does not."""
    return isinstance(item, tuple) and word.lower() in str(item[0]).lower()


def _describe_mismatch(search: Operation, get: Operation) -> str:
    """Describe how the two results disagree, or return "" if they agree."""
    word, key, item = str(search.key), to_json(get.key), get.result
    results: Any = search.result
    search_hit = next((each for each in results if identity(each[0]) == identity(get.key)), None)
    if search_hit is None:
        return f"The search misses {key}, whose name contains {to_json(word)}" if must_find(word, item) else ""
    if identity(search_hit[1:]) != identity(item):
        return f"The search and the get return different values for {key}"
    return "" if may_find(word, item) else f"The search returns {key}, whose name does not contain {to_json(word)}"


class ClientsSurvive(SafetyProperty):
    """No client crashes. Faults are injected only into nodes, so a client crash is caused by the client's own code.

    Use this checker only on clusters that no node joins.
    """

    name = "clients-survive"
    required_notes = ("crash",)
    observed_notes = frozenset({"crash"})

    def observe(self, note: Note, /) -> Anomaly | None:
        """Report a crash of any process that is not a node."""
        self.checked += note.kind == "crash"
        if note.kind != "crash" or note.node in self.nodes:
            return None
        return anomaly_from_notes(
            "client-crashed", f"Client {note.node} crashes:", note, because="A response must not crash the client."
        )
