"""What readers of replicas are owed: an answer while the primary is down, the same by key and by search, and none that ends them."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from itertools import pairwise
from typing import Any, ClassVar

from ....checkers.grouping import by_session
from ....checkers.runs.deadline import Bound, nanoseconds
from ....checkers.runs.monitor import SafetyProperty
from ....checkers.runs.notes import milliseconds, quote, tell
from ....checkers.runs.timeline import FOR_EVER, Timeline
from ....checkers.verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from ....histories.event import Kind, Operation
from ....histories.evidence import Evidence
from ....histories.trace import LIFECYCLE, Note, Trace
from ....histories.values import identity, to_json


class AnswersWithoutPrimary:
    """An operation that begins when the primary is down, and most nodes are up, is answered within the bound.

    The primary is who noted `leads` last; it is down from its crash until somebody leads again. This is for runs in which
    nothing but crashes happens to the system.

    Attributes:
        actions: those of the operations that need no primary; what has an argument asks for more, and is left aside.
        bound: how long an answer may take.
    """

    name: ClassVar[str] = "answers-without-primary"

    def __init__(self, *, actions: frozenset[str], bound: Bound) -> None:
        self.actions, self.bound = actions, bound

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Refuted by the first operation that nobody answered in time."""
        bound_ns, until_ns = nanoseconds(self.bound, evidence), Timeline(evidence).ended_ns
        judged = 0
        for operation, crash in self._owed(evidence, bound_ns):
            waited_ns = min(operation.completed_ns or until_ns, until_ns) - (operation.invoked_ns or 0)
            is_answered = operation.outcome is Kind.OK and waited_ns <= bound_ns
            judged += is_answered
            if not is_answered and (operation.outcome is Kind.FAIL or waited_ns >= bound_ns):
                began, waited = milliseconds(operation.invoked_ns or 0), milliseconds(waited_ns)
                story = (
                    "The primary is down, and most nodes are up:",
                    quote(crash),
                    f"This began at {began}, and had no answer for {waited}; one may take {milliseconds(bound_ns)}:",
                    f"  {operation}",
                )
                anomaly = Anomaly("unanswered", story, operations=(operation,), facts=(crash,))
                return Refuted(anomaly, checker=self.name, method="times of answers")
        if not judged:
            reason = "nothing to judge: nobody asked while the primary was down, and most nodes were up"
            return Undecided(reason, is_vacuous=True, checker=self.name, method="times of answers")
        return Upheld(checker=self.name, method="times of answers", operations=judged, evidence={"bound_ns": bound_ns})

    def _owed(self, evidence: Evidence, bound_ns: int) -> Iterator[tuple[Operation, Note]]:
        """The operations that began while the primary was down, with its crash, where most nodes were up all the time."""
        trace = evidence.trace
        outages, down = list(_outages(trace)), Timeline(evidence).down
        for operation in evidence.history.operations:
            began_ns = operation.invoked_ns or 0
            crash = next((crash for crash, back_ns in outages if crash.time <= began_ns < back_ns), None)
            if crash is None or operation.action not in self.actions or operation.argument is not None:
                continue
            missing = sum(any(time.meets(began_ns, began_ns + bound_ns) for time in down[node]) for node in trace.nodes)
            if 2 * missing < len(trace.nodes):
                yield operation, crash


def _outages(trace: Trace) -> Iterator[tuple[Note, int]]:
    """Each crash of a primary, and when somebody led again."""
    primary, crash = "", None
    for note in trace.of_kind("leads", "crash"):
        if note.kind == "leads":
            if crash is not None:
                yield crash, note.time
            primary, crash = note.node, None
        elif note.node == primary and crash is None:
            crash = note
    if crash is not None:
        yield crash, FOR_EVER


class SearchMatchesGet:
    """A `search` and a `get` of one session, one after the other at one node whose state does not change, agree.

    A `get` answers with the thing of its key, which begins with its name, or with null; a search with all things whose
    name holds its word, in any case, each with its key before it. The notes `state` tell when the state of a node changes.
    """

    name: ClassVar[str] = "search-matches-get"

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Refuted by the first pair that does not agree."""
        judged = 0
        for search, get in _pairs(evidence):
            judged += 1
            differs = _difference(search, get)
            if differs:
                first, second = sorted((search, get), key=lambda operation: operation.began)
                story = (
                    f"One session asks {get.node} twice, and the state of {get.node} does not change in between:",
                    *(f"  {operation}" for operation in (first, second)),
                    differs,
                )
                anomaly = Anomaly("search-differs", story, operations=(first, second))
                return Refuted(anomaly, checker=self.name, method="neighbours in a session")
        if not judged:
            reason = "nothing to judge: no search next to a get at a node that stayed as it was"
            return Undecided(reason, is_vacuous=True, checker=self.name, method="neighbours in a session")
        return Upheld(checker=self.name, method="neighbours in a session", operations=2 * judged)


def _pairs(evidence: Evidence) -> Iterator[tuple[Operation, Operation]]:
    """Each search with the get before or after it, answered by one node that noted no change since the first began."""
    changes = _changes(evidence.trace)
    for mine in by_session(evidence.history.operations):
        for one, other in pairwise(mine):
            times = changes.get(one.node or "", [])
            since, until = one.invoked_ns or 0, other.completed_ns or 0
            if (
                {one.action, other.action} == {"get", "search"}
                and one.outcome is other.outcome is Kind.OK
                and one.node == other.node
                and bisect_left(times, since) == bisect_right(times, until)
            ):
                yield (one, other) if one.action == "search" else (other, one)


def _changes(trace: Trace) -> dict[str, list[int]]:
    """When the state of each node changed."""
    found: dict[str, list[int]] = {}
    for note in trace.of_kind("state", *LIFECYCLE):
        found.setdefault(note.node, []).append(note.time)
    return found


def _difference(search: Operation, get: Operation) -> str:
    """In what the two do not agree, if so."""
    word, key, thing = str(search.key), to_json(get.key), get.result
    listed: Any = search.result
    found = next((each for each in listed if identity(each[0]) == identity(get.key)), None)
    is_meant = isinstance(thing, tuple) and word.lower() in str(thing[0]).lower()
    if found is None:
        return f"The search does not find {key}, whose name holds {to_json(word)}" if is_meant else ""
    if identity(found[1:]) != identity(thing):
        return f"They show {key} in two states"
    return "" if is_meant else f"The search finds {key}, whose name does not hold {to_json(word)}"


class ClientsSurvive(SafetyProperty):
    """No client crashes: faults hit nodes, so whoever else crashes does so by its own code.

    This is for clusters that nobody joins.
    """

    name = "clients-survive"
    looks_at = ("crash",)
    heeds = frozenset({"crash"})

    def observe(self, note: Note, /) -> Anomaly | None:
        """Take in a note."""
        self.judged += note.kind == "crash"
        if note.kind != "crash" or note.node in self.nodes:
            return None
        return tell(
            "client-crashed", f"{note.node} is a client, and crashes:", note, because="No answer ends a client."
        )
