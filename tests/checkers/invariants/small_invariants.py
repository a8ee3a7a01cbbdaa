"""Small histories, drawn at random, and what every refutation must show."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from hypothesis import strategies as st
from trace_tables import outcome

from upheld.checkers.invariants import Invariant
from upheld.checkers.operation_table import format_places
from upheld.checkers.verdict import Refuted, Verdict
from upheld.histories.event import MISSING, Event, Kind, Operation
from upheld.histories.history import History
from upheld.histories.notation import render

Request = tuple[str, Any, Any]
"""An action, its key and its argument."""


@st.composite
def histories(
    draw: st.DrawFn,
    requests: st.SearchStrategy[Request],
    answer: Callable[[Request], st.SearchStrategy[Any]],
    size: int = 12,
) -> History:
    """Histories of three clients, of whom each does one thing at a time; some operations fail or stay pending."""
    events: list[Event] = []
    process, busy = [0, 1, 2], [None, None, None]
    for _ in range(draw(st.integers(0, size))):
        client = draw(st.integers(0, 2))
        about: dict[str, Any] = {"process": process[client], "session": client, "node": f"n{client}"}
        request: Any = busy[client]
        if request is None:
            request = draw(requests)
            busy[client] = request
            events.append(_event(Kind.INVOKE, request, request[2], about))
            continue
        kind = draw(st.sampled_from((Kind.OK, Kind.OK, Kind.OK, Kind.FAIL, Kind.INFO)))
        events.append(_event(kind, request, draw(answer(request)) if kind is Kind.OK else MISSING, about))
        busy[client] = None
        process[client] += 3 * (kind is Kind.INFO)
    return History.of_events(events)


def _event(kind: Kind, request: Request, value: Any, about: dict[str, Any]) -> Event:
    return Event(kind=kind, action=request[0], key=request[1], value=value, **about)


def judged(checker: Invariant, history: History) -> str:
    """`upheld`, `undecided`, or the kind of the anomaly, whose evidence is looked at, too."""
    verdict = checker.check(history)
    if isinstance(verdict, Refuted):
        shows_its_evidence(checker, verdict, history)
    return outcome(verdict)


def shows_its_evidence(checker: Invariant, verdict: Verdict, history: History) -> None:
    """A refutation quotes its operations, and they alone, or fewer, are refuted.

    Of its history none can be left out but those that explain it, and those that brought in what others show.
    """
    assert isinstance(verdict, Refuted)
    anomaly = verdict.anomaly
    assert set(anomaly.operations) <= set(history.operations)
    places = format_places([(each.invocation, each.completion) for each in anomaly.operations], None)
    assert all(any(f"  {place} " in f"{line} " for line in anomaly.explanation) for place in places)
    assert checker.rule in anomaly.explanation[-2:]
    smaller = anomaly.history
    assert smaller is not None, str(anomaly)
    assert checker.shows(smaller, anomaly.kind), render(smaller)
    assert set(anomaly.beside) <= set(smaller.operations)
    explaining = {*anomaly.beside, *checker.sources(history, smaller.operations)}
    shown = [each for each in smaller.operations if each in anomaly.operations and each not in anomaly.beside]
    assert set(checker.sources(history, shown)) <= set(smaller.operations)
    for operation in set(smaller.operations) - explaining if len(smaller.operations) > 1 else ():
        assert not checker.shows(smaller.without([operation]), anomaly.kind), render(smaller)


def ok(history: History, action: str) -> Sequence[Operation]:
    """The answered operations of an action."""
    return [each for each in history.operations if each.action == action and each.outcome is Kind.OK]


def possible(history: History, action: str) -> Sequence[Operation]:
    """The operations of an action that may have taken effect."""
    return [each for each in history.operations if each.action == action and each.outcome is not Kind.FAIL]


def may_precede(first: Operation, second: Operation) -> bool:
    """Whether the first may have taken effect when the second had not ended."""
    return not second.precedes(first)
