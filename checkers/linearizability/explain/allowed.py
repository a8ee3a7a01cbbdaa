"""The results that an operation may return after a given set of other operations."""

from __future__ import annotations

from collections.abc import Collection, Hashable, Sequence
from typing import Any

import msgspec

from ....histories.event import Missing
from ....histories.values import Value, identity
from ....specs.model import Call, get_accepts, get_explain, steps_tell
from ..prepare import SignatureTable
from ..search.backend import Backend
from ..transitions import Transitions
from .prefix import QUERY, Part, Prefix


class AllowedResult(msgspec.Struct, frozen=True):
    """An allowed result, with the model's description of the state that allows it, or else that state's code."""

    value: Value
    reason: str | int


class AllowedResults(msgspec.Struct, frozen=True):
    """The results that an operation may return.

    Attributes:
        results: The allowed results. Empty if the operation is impossible regardless of its result.
        reasons: If no result is allowed, the reason for each state that the operation can meet.
    """

    results: tuple[AllowedResult, ...] = ()
    reasons: tuple[str | int, ...] = ()

    @property
    def key(self) -> frozenset[Hashable]:
        """The key that two sets of operations must share to prove the same thing.

        A result that shows a value identifies itself. For null, true and false, the reason must match too.
        """
        return frozenset([*map(_result_key, self.results), *self.reasons])

    def allows(self, value: Value | Missing) -> bool:
        """Return whether `value` is an allowed result."""
        return identity(value) in {identity(result.value) for result in self.results}


def _result_key(result: AllowedResult) -> Hashable:
    return identity(result.value), None if is_informative_value(result.value) else result.reason


def is_informative_value(result: Value) -> bool:
    """Return whether a result is a value other than true, false or null."""
    return not isinstance(result, bool | None)


class RecordingTransitions:
    """Transitions that also record the result of the `QUERY` operation.

    A state is a pair of a state code and a result number, which is 0 until the operation has run. Most models with
    `accepts` cannot enumerate results. For them the operation is impossible, and the states that it meets are reported.
    """

    def __init__(self, transitions: Transitions, signatures: SignatureTable, call: Call) -> None:
        self._transitions, self._call, self._query = transitions, call, signatures.code(QUERY)
        self._enumerates = get_accepts(signatures.model) is None or steps_tell(signatures.model)
        self._explain = get_explain(signatures.model)
        self._pairs: list[tuple[int, int]] = []
        self._codes: dict[tuple[int, int], int] = {}
        self._results: list[AllowedResult] = []
        self._numbers: dict[Hashable, int] = {}

    def starts(self, states: Sequence[int]) -> list[int]:
        """Return the codes of the initial pairs."""
        return [self._code(state, 0) for state in states]

    def __call__(self, code: int, signature: int) -> tuple[int, ...]:
        """Return the codes of the possible next pairs."""
        state, result_number = self._pairs[code]
        if signature != self._query:
            return tuple([self._code(after, result_number) for after in self._transitions(state, signature)])
        if result_number:
            return ()
        outcomes = self._transitions.results(state, self._call) if self._enumerates else []
        reason = self._describe_state(state)
        return tuple(
            dict.fromkeys(self._code(after, self._number(AllowedResult(value, reason))) for after, value in outcomes)
        )

    def allowed_results(self, final_pairs: Sequence[int]) -> AllowedResults:
        """Return the results recorded in these final pairs, or the reasons why there are none."""
        numbers = sorted({result_number for _, result_number in map(self._pairs.__getitem__, final_pairs)} - {0})
        if numbers:
            return AllowedResults(results=tuple(self._results[number - 1] for number in numbers))
        return AllowedResults(
            reasons=tuple(
                dict.fromkeys(map(self._describe_state, sorted({self._pairs[code][0] for code in final_pairs})))
            )
        )

    def _describe_state(self, state: int) -> str | int:
        return state if self._explain is None else str(self._explain(self._transitions.state(state), self._call))

    def _code(self, state: int, result_number: int) -> int:
        pair = (state, result_number)
        code = self._codes.setdefault(pair, len(self._pairs))
        if code == len(self._pairs):
            self._pairs.append(pair)
        return code

    def _number(self, result: AllowedResult) -> int:
        number = self._numbers.setdefault(_result_key(result), len(self._results) + 1)
        if number > len(self._results):
            self._results.append(result)
        return number


class ResultFinder:
    """Determines the allowed results of the last operation of a prefix."""

    def __init__(
        self, prefix: Prefix, last: Part, signatures: SignatureTable, backend: Backend, starts: Sequence[int]
    ) -> None:
        self.prefix, self.last, self._backend = prefix, last, backend
        self._step = RecordingTransitions(backend.transitions, signatures, signatures[last.signature].call)
        self._starts = self._step.starts(starts)

    def find(self, selected: Collection[Part], *, steps_max: int) -> tuple[AllowedResults | None, int]:
        """Return the allowed results if `selected` are the only other operations, and the number of steps used.

        The first value is None if the step limit was reached, or if those operations have no linearization themselves.
        """
        subhistory = self.prefix.query_subhistory(selected, self.last)
        result = self._backend.search_by(self._step, self._starts, subhistory, steps_max=steps_max)
        stuck: Any = None if result.stuck_at is None else int(subhistory.invocation[result.stuck_at])
        is_possible = result.decided and stuck in {-1, self.last.operation.invocation}
        return self._step.allowed_results(result.stuck_states) if is_possible else None, result.steps
