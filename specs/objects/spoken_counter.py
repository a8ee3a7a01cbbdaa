"""A counter whose clients have their own words for what they do to it, some of which answer with the sum."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import accumulate
from typing import ClassVar, Literal, NamedTuple, Self

from ...histories.event import MISSING, Missing
from ...histories.values import Value
from ..model import ActsAs, Call
from .counter import NEAR, integer


class Word(NamedTuple):
    """What an action does to a counter.

    Attributes:
        sign: 1 where it adds, -1 where it subtracts, 0 where it only looks.
        answers: with the sum `before` or `after` that, or with `nothing`.
    """

    sign: int
    answers: Literal["before", "after", "nothing"]


class SpokenCounter:
    """A counter with actions such as `get_and_increment`: they count by their argument, or by 1 where there is none.

    Args:
        words: what each action does.
        initial: the sum at first; MISSING means 0, unless the header of a history says otherwise.
    """

    name: ClassVar = "counter"
    adds_up: ClassVar = True

    def __init__(self, words: Mapping[str, Word], initial: Value | Missing = MISSING) -> None:
        self._words, self._initial = words, initial
        self.actions = frozenset(words)
        self.acknowledgements = {action: None for action, word in words.items() if word.answers == "nothing"}

    @property
    def acts_as(self) -> ActsAs | None:
        """It gives out tickets where everybody who counts by one is told the sum before that."""
        known = {(1, "before"): "take", (0, "before"): "look", (0, "after"): "look"}
        words = {action: known.get((word.sign, word.answers), "") for action, word in self._words.items()}
        return None if self.initial() or "" in words.values() else ActsAs("tickets", words)

    def starting(self, value: Value) -> Self:
        """The same counter, beginning with that sum unless it was told with which."""
        return type(self)(self._words, value) if isinstance(self._initial, Missing) else self

    def initial(self) -> int:
        """The sum before anything happened."""
        return 0 if isinstance(self._initial, Missing) else integer(self._initial)

    def examine(self, call: Call) -> None:
        """What it counts by is an integer."""
        self._change(call)

    def step(self, state: int, call: Call) -> Iterator[tuple[int, Value]]:
        """The sum afterwards, and the answer."""
        after = state + self._change(call)
        yield after, {"before": state, "after": after, "nothing": None}[self._words[call.action].answers]

    def is_pure(self, call: Call, result: Value) -> bool:  # noqa: ARG002  # the contract's; a look changes nothing
        """Whoever only looks changes nothing."""
        return not self._words[call.action].sign

    def meets(self, call: Call, result: Value) -> Iterator[int]:
        """An answer tells the sum before it."""
        word = self._words[call.action]
        if word.answers != "nothing" and type(result) is int:
            yield result - (self._change(call) if word.answers == "after" else 0)

    def may_begin(self, told: Sequence[tuple[Call, Value | Missing]]) -> Iterator[int]:
        """What the first answer leaves, less what was counted before it, or by operations that ended near it."""
        sums = [0, *accumulate(self._change(call) for call, _ in told)]
        for at, (call, result) in enumerate(told):
            for seen in () if isinstance(result, Missing) else self.meets(call, result):
                yield from (seen - counted for counted in sums[max(0, at - NEAR) : at + NEAR])
                return

    def puts(self, call: Call) -> tuple[Value, ...]:  # noqa: ARG002  # the contract's
        """Nothing that an answer shows by itself."""
        return ()

    def shows(self, call: Call, result: Value) -> tuple[Value, ...]:  # noqa: ARG002  # the contract's
        """A sum does not show what was counted."""
        return ()

    def explain(self, state: int, call: Call) -> str:  # noqa: ARG002  # it holds the same for every call
        """The sum, in words."""
        return f"the counter holds {state}"

    def _change(self, call: Call) -> int:
        sign = self._words[call.action].sign
        return sign if not sign or call.argument is None else sign * integer(call.argument)
