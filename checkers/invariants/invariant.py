"""What checkers of invariants share: rules that one pass over a history decides, with no search.

Each checker states its rule and its cost; n is the number of events. A pending operation may have taken effect at any time
after its invocation, or never; a failed one has not. A checker refutes only what no such choice explains.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar, Final

from ...histories.errors import MalformedHistory
from ...histories.event import Kind, Missing, Operation
from ...histories.history import History
from ...histories.values import Value, identity, to_json
from ..minimal import minimal_history, with_the_world
from ..verdict import Anomaly, Undecided, Verdict, conclude

REDUCED_MAX: Final = 200
"""The history of an anomaly of more operations is not made minimal: that takes time in their square.

Nor does it get more than these to say where what it shows came from: nobody would read them.
"""

QUOTED_MAX: Final = 12
"""A story quotes no more operations than this: the first ones, and the last."""


@dataclass(frozen=True, kw_only=True)
class Look:
    """What one pass over a history found.

    Attributes:
        anomaly: the first breach of the rule, if there is one.
        doubt: why nobody knows, if so.
        judged: how many observations could have been a breach; where there is none, the verdict is vacuous.
        evidence: counts.
        notes: what a reader must know.
    """

    anomaly: Anomaly | None = None
    doubt: str = ""
    judged: int = 0
    evidence: Mapping[str, Any] = field(default_factory=dict)
    notes: tuple[str, ...] = ()


class Invariant(ABC):
    """A checker that needs no search.

    Attributes:
        name: of the checker, in kebab case.
        rule: what it holds histories to; stories end with it.
        judges: what a history must have for it to judge anything.
    """

    name: ClassVar[str]
    rule: ClassVar[str]
    judges: ClassVar[str]

    @property
    def needs_real_time(self) -> bool:
        """Whether the rule speaks of what came first."""
        return True

    def check(self, history: History, /) -> Verdict:
        """The verdict; the same for the same history, everywhere.

        Raises:
            MalformedHistory: an operation does not say what an operation of its action says.
        """
        about: dict[str, Any] = {"checker": self.name, "method": "one pass", "notes": history.remarks}
        if self.needs_real_time and not history.header.tells_real_time:
            reason = (
                "not applicable: the times come from several clocks of unknown error, so nobody knows what came first"
            )
            return Undecided(reason, **about)
        look = self.look(history)
        about |= {
            "operations": len(history.pairing),
            "evidence": {"judged": look.judged, **look.evidence},
            "notes": (*history.remarks, *look.notes),
        }
        anomaly = None if look.anomaly is None else self._minimal(history, look.anomaly)
        vacuous = "" if look.judged else f"nothing was proven: the history has no {self.judges}"
        return conclude(anomaly, doubt=look.doubt, vacuous=vacuous, **about)

    @abstractmethod
    def look(self, history: History) -> Look:
        """What one pass over the history finds."""

    def shows(self, history: History, kind: str) -> bool:
        """Whether the history has an anomaly of that kind."""
        found = self.look(history).anomaly
        return found is not None and found.kind == kind

    def _minimal(self, history: History, anomaly: Anomaly) -> Anomaly:
        """The anomaly, with the fewest of its operations that show it by themselves."""

        def fails(smaller: History) -> bool:
            return self.shows(smaller, anomaly.kind)

        shown = [each for each in anomaly.operations if each not in anomaly.beside]
        parts = (history.only(shown), with_the_world(history, shown))  # what has to be in the end needs its phases
        excerpt = next(filter(fails, parts), None)
        if excerpt is None:
            return anomaly
        if len(anomaly.operations) <= REDUCED_MAX:
            excerpt = minimal_history(excerpt, fails)
        sources = tuple(self.sources(history, excerpt.operations))
        told = history.only((*excerpt.operations, *anomaly.beside, *(sources if len(sources) <= REDUCED_MAX else ())))
        return replace(anomaly, history=told if fails(told) else excerpt)

    def sources(self, history: History, operations: Sequence[Operation]) -> Iterable[Operation]:  # noqa: ARG002
        """Who brought in what these operations show: without them each of these things would seem to come from nowhere."""
        return ()

    def breach(
        self, kind: str, headline: str, *operations: Operation, beside: Beside | None = None, more: Iterable[str] = ()
    ) -> Anomaly:
        """An anomaly that is told by its operations, and by those beside them that explain it."""
        quoted = [f"  {quote(operation)}" for operation in operations]
        if len(quoted) > QUOTED_MAX:
            quoted[QUOTED_MAX - 1 : -1] = [f"  and {len(quoted) - QUOTED_MAX} more"]
        others = () if beside is None else beside.operations
        known = {operation.invocation for operation in operations}
        return Anomaly(
            kind,
            (headline, *quoted, *(() if beside is None else beside.story()), *more, self.rule),
            operations=(*operations, *(each for each in others if each.invocation not in known)),
            beside=tuple(each for each in others if each.invocation not in known),
        )


@dataclass(frozen=True)
class Beside:
    """Operations that explain an anomaly, though it does not rest on them: what is said of them, and of those left out."""

    headline: str
    operations: Sequence[Operation]
    more: str = ""

    def story(self) -> Iterator[str]:
        """The lines that tell them."""
        yield self.headline
        yield from (f"  {quote(operation)}" for operation in self.operations)
        if self.more:
            yield f"  {self.more}"


def quote(operation: Operation) -> str:
    """An operation with the events that it is made of, so that a reader sees what came first."""
    until = f" to {operation.completion}" if operation.completion is not None else ""
    return f"event{'s' if until else ''} {operation.invocation}{until}, {operation}"


def named(history: History, actions: Collection[str]) -> list[Operation]:
    """The operations of these actions that may have taken effect."""
    return [each for each in history.operations if each.action in actions and each.outcome is not Kind.FAIL]


def answered(history: History, *actions: str) -> list[Operation]:
    """The operations of these actions that were answered."""
    return [each for each in history.operations if each.action in actions and each.outcome is Kind.OK]


def ended(operation: Operation) -> int:
    """When an operation that was answered ended."""
    assert operation.ended is not None, "it was answered"
    return operation.ended


def refused(history: History, actions: Collection[str], read: Operation, value: Value) -> Beside | None:
    """Who asked for what was read, and was refused, although it may have taken effect."""
    failed = [
        each
        for each in history.operations
        if each.outcome is Kind.FAIL
        and each.action in actions
        and identity((each.key, None if isinstance(each.argument, Missing) else each.argument))
        == identity((read.key, value))
    ]
    return Beside("It was asked for, and failed:", failed[:QUOTED_MAX]) if failed else None


def place_of(operation: Operation) -> str:
    """` of "x"`, or nothing where there is only one object."""
    return "" if operation.key is None else f" of {to_json(operation.key)}"


def result_of(operation: Operation, history: History, what: str) -> Value:
    """What an answered operation answered.

    Raises:
        MalformedHistory: it does not say.
    """
    if isinstance(operation.result, Missing):
        raise malformed(operation, history, f"does not say {what}")
    return operation.result


def integer(value: Value | Missing, operation: Operation, history: History, what: str) -> int:
    """A value that has to be an integer.

    Raises:
        MalformedHistory: it is none.
    """
    if type(value) is not int:
        raise malformed(operation, history, f"does not give {what} as an integer")
    return value


def malformed(operation: Operation, history: History, why: str, *, hint: str = "") -> MalformedHistory:
    """The complaint about an operation, with its place."""
    at = operation.invocation if operation.completion is None else operation.completion
    return MalformedHistory(f"{operation} {why}", field="value", hint=hint, **history.where(at))


def moments(operations: Sequence[Operation]) -> Iterator[tuple[bool, Operation]]:
    """Each beginning (True) and end (False) of these operations in real-time order, in O(n log n).

    Where one ends as another begins, the beginning comes first: neither precedes the other.
    """
    places = [(operation.began, 0, number) for number, operation in enumerate(operations)]
    places += [(each.ended, 1, number) for number, each in enumerate(operations) if each.ended is not None]
    places.sort()
    return ((is_end == 0, operations[number]) for _, is_end, number in places)


def with_largest_before(
    operations: Sequence[Operation], size: Callable[[Operation], Any]
) -> Iterator[tuple[Operation, Operation]]:
    """Pairs of the largest operation that had ended when another began, and that other one. O(n log n)."""
    largest: Operation | None = None
    for begins, operation in moments(operations):
        if not begins:
            largest = operation if largest is None or size(operation) > size(largest) else largest
        elif largest is not None:
            yield largest, operation
