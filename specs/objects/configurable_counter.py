"""The model of a counter with configurable actions, some of which return the sum."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import accumulate
from typing import ClassVar, Literal, NamedTuple, Self

from ...histories.event import MISSING, Missing
from ...histories.values import Value
from ..model import ActsAs, Call
from ..renamed import AliasedModel
from .counter import NEARBY_UPDATES_MAX, integer


class CounterAction(NamedTuple):
    """The meaning of one action of a counter.

    Attributes:
        sign: 1 if the action adds, -1 if it subtracts, and 0 if it only reads.
        returns: Whether it returns the sum `before` the change, the sum `after` it, or `nothing`.
    """

    sign: int
    returns: Literal["before", "after", "nothing"]


class ConfigurableCounter(AliasedModel):
    """A counter with actions such as `get_and_increment`, which change it by their argument (default 1).

    Args:
        words: The meaning of each action.
        initial: The initial sum. Default: from the history's header, or 0.
    """

    name: ClassVar = "counter"
    adds_up: ClassVar = True

    def __init__(self, words: Mapping[str, CounterAction], initial: Value | Missing = MISSING) -> None:
        self._words, self._initial = words, initial
        self.actions = frozenset(words)
        self.acknowledgements = {action: None for action, word in words.items() if word.returns == "nothing"}

    @property
    def acts_as(self) -> ActsAs | None:
        """The declaration that selects the ticket monitor, if every update is a fetch-and-add."""
        known = {(1, "before"): "take", (0, "before"): "look", (0, "after"): "look"}
        words = {action: known.get((word.sign, word.returns), "") for action, word in self._words.items()}
        return None if self.initial() or "" in words.values() else ActsAs("tickets", words)

    def with_initial(self, value: Value) -> Self:
        return type(self)(self._words, value) if isinstance(self._initial, Missing) else self

    def initial(self) -> int:
        return 0 if isinstance(self._initial, Missing) else integer(self._initial)

    def validate(self, call: Call) -> None:
        self._change(call)

    def step(self, state: int, call: Call) -> Iterator[tuple[int, Value]]:
        after = state + self._change(call)
        yield after, {"before": state, "after": after, "nothing": None}[self._words[call.action].returns]

    def is_pure(self, call: Call, result: Value) -> bool:  # noqa: ARG002
        return not self._words[call.action].sign

    def states_before(self, call: Call, result: Value) -> Iterator[int]:
        word = self._words[call.action]
        if word.returns != "nothing" and type(result) is int:
            yield result - (self._change(call) if word.returns == "after" else 0)

    def may_begin(self, operations: Sequence[tuple[Call, Value | Missing]]) -> Iterator[int]:
        """Yield the first observed sum minus the changes before it, allowing for operations that completed near it."""
        sums = [0, *accumulate(self._change(call) for call, _ in operations)]
        for at, (call, result) in enumerate(operations):
            for seen in () if isinstance(result, Missing) else self.states_before(call, result):
                yield from (
                    seen - counted for counted in sums[max(0, at - NEARBY_UPDATES_MAX) : at + NEARBY_UPDATES_MAX]
                )
                return

    def puts(self, call: Call) -> tuple[Value, ...]:  # noqa: ARG002
        return ()

    def shows(self, call: Call, result: Value) -> tuple[Value, ...]:  # noqa: ARG002
        return ()

    def explain(self, state: int, call: Call) -> str:  # noqa: ARG002
        return f"the counter holds {state}"

    def _change(self, call: Call) -> int:
        sign = self._words[call.action].sign
        return sign if not sign or call.argument is None else sign * integer(call.argument)
