"""Elements that wait: the first one in comes out first, or the last one does."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import ClassVar, Final, Self, TypeAlias

from ...histories.errors import MalformedHistory
from ...histories.event import MISSING, Missing
from ...histories.values import Value, identity, to_json
from ..model import ActsAs, AsRow, Call

Waiting: TypeAlias = tuple[Value, ...]

IN_WORDS_OF_QUEUES: Final = {"enqueue": "add", "dequeue": "take", "peek": "look"}
"""What the actions of queues are called where it is decided without a search what containers did."""


class Queue:
    """First in, first out: `enqueue` adds its argument, `dequeue` takes the element that waits longest, and `peek` shows it.

    The last two answer null where none waits.

    Args:
        initial: the elements at first, as an array; MISSING means none, unless the header of a history says otherwise.
    """

    name: ClassVar = "queue"
    actions: ClassVar = frozenset({"enqueue", "dequeue", "peek"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"enqueue": None}
    ends: ClassVar[Mapping[str, int]] = {"enqueue": 1, "dequeue": 0, "peek": 0}

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        if not isinstance(initial, Missing | tuple):
            raise MalformedHistory(f"a {self.name} starts with an array of elements, and {to_json(initial)} is none")
        self._initial = initial

    @property
    def acts_as(self) -> ActsAs | None:
        """It is decided without a search where nothing waits at first."""
        return self._kind(IN_WORDS_OF_QUEUES)

    @property
    def as_row(self) -> AsRow | None:
        """Where elements come and go, if none waits at first."""
        return None if self.initial() else AsRow(self.ends)

    def _kind(self, words: Mapping[str, str]) -> ActsAs | None:
        return None if self.initial() else ActsAs(self.name, words)

    def starting(self, value: Value) -> Self:
        """The same queue, holding these elements at first unless it was told what it holds."""
        return type(self)(value) if isinstance(self._initial, Missing) else self

    def initial(self) -> Waiting:
        """The elements that wait before anything happened."""
        return () if isinstance(self._initial, Missing) else self._initial

    def examine(self, call: Call) -> None:
        """Null is no element: it is the answer where none waits."""
        if call.action in self.acknowledgements and call.argument is None:
            raise MalformedHistory(
                f"{call.action} adds an element, and null is none",
                field="value",
                hint="Add what null cannot be taken for",
            )

    def step(self, state: Waiting, call: Call) -> Iterator[tuple[Waiting, Value]]:
        """What waits afterwards, and the answer."""
        if call.action in self.acknowledgements:
            yield self._with(state, call.argument), None
        elif state:
            for place in self._next(state):
                yield state if call.action == "peek" else (*state[:place], *state[place + 1 :]), state[place]
        else:
            yield state, None

    def together(self, state: Waiting, calls: Sequence[Call]) -> Iterator[tuple[Waiting, Sequence[Value]]]:
        """Where that is allowed, takes at the same moment all get the same element."""
        if all(call.action == calls[0].action and call.action not in self.acknowledgements for call in calls):
            yield from ((after, [element] * len(calls)) for after, element in self.step(state, calls[0]))

    def _with(self, state: Waiting, element: Value) -> Waiting:
        return (*state, element)

    def _next(self, state: Waiting) -> Iterator[int]:  # noqa: ARG002  # for others it depends on what waits
        """The places of the elements that may come out next."""
        yield 0

    def is_pure(self, call: Call, result: Value) -> bool:
        """To look changes nothing, nor does finding nothing."""
        return call.action == "peek" or (call.action not in self.acknowledgements and result is None)

    def may_begin(self, told: Sequence[tuple[Call, Value | Missing]]) -> Iterator[Waiting]:
        """What was taken and nobody had added, in the order in which it came out."""
        added = {identity(call.argument) for call, _ in told if call.action in self.acknowledgements}
        taken = [result for call, result in told if call.action not in {*self.acknowledgements, "peek"}]
        yield self._from_the_start(
            tuple(each for each in taken if not isinstance(each, Missing | None) and identity(each) not in added)
        )

    def _from_the_start(self, taken: Waiting) -> Waiting:
        return taken

    def puts(self, call: Call) -> tuple[Value, ...]:
        """The element that is added."""
        return (call.argument,) if call.action in self.acknowledgements else ()

    def shows(self, call: Call, result: Value) -> tuple[Value, ...]:
        """The element that is taken."""
        return () if call.action in self.acknowledgements or result is None else (result,)

    def leaves(self, call: Call, result: Value) -> Iterator[Waiting]:
        """Where somebody finds nothing, nothing waits."""
        if call.action not in self.acknowledgements and result is None and None not in self.initial():
            yield ()

    def explain(self, state: Waiting, call: Call) -> str:  # noqa: ARG002  # it holds the same for every call
        """What waits, in words."""
        return f"the {self.name} holds {to_json(state)}"


class Stack(Queue):
    """Last in, first out: `push` adds its argument, `pop` takes the element that was added last, and `peek` shows it.

    The last two answer null where there is none.
    """

    name: ClassVar = "stack"
    actions: ClassVar = frozenset({"push", "pop", "peek"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"push": None}
    ends: ClassVar[Mapping[str, int]] = dict.fromkeys(actions, 1)

    @property
    def acts_as(self) -> ActsAs | None:
        """It is decided without a search where nothing lies there at first."""
        return self._kind({"push": "add", "pop": "take", "peek": "look"})

    def _next(self, state: Waiting) -> Iterator[int]:
        yield len(state) - 1

    def _from_the_start(self, taken: Waiting) -> Waiting:
        return taken[::-1]
