"""What an operation may answer when others are all there was: what makes a counter-example, and what it proves."""

from __future__ import annotations

from collections.abc import Collection, Hashable, Sequence
from typing import Any

import msgspec

from ...histories.event import Missing
from ...histories.values import Value, identity
from ...specs.model import Call
from .engine import Searcher
from .prefix import ASKED, Part, Prefix
from .prepare import Forms
from .transitions import Transitions


class Answer(msgspec.Struct, frozen=True):
    """What the operation may answer, and why: what the object holds, in its own words, or else the code of that state."""

    value: Value
    why: str | int


class Outlook(msgspec.Struct, frozen=True):
    """What may come of an operation.

    Attributes:
        answers: the answers that it may give; none where it is impossible whatever it answers.
        reasons: where there is none: why not, for each state that it meets.
    """

    answers: tuple[Answer, ...] = ()
    reasons: tuple[str | int, ...] = ()

    @property
    def told(self) -> frozenset[Hashable]:
        """What two sets of operations must have in common to prove the same.

        An answer that shows what is there is enough. Where it is only null, true or false, it must be for the same reason.
        """
        return frozenset([*map(_told, self.answers), *self.reasons])

    def allows(self, value: Value | Missing) -> bool:
        """Whether the operation may answer so."""
        return identity(value) in {identity(answer.value) for answer in self.answers}


def _told(answer: Answer) -> Hashable:
    return identity(answer.value), None if shows(answer.value) else answer.why


def shows(answer: Value) -> bool:
    """Whether an answer is more than yes, no or nothing."""
    return not isinstance(answer, bool | None)


class Remembering:
    """The transitions of an object that remembers what the operation `ASKED` answered.

    A model with `accepts` mostly cannot say what it may answer; there the operation is impossible, and what it meets is told.

    Its states are pairs of a state and that answer; a state by its code, the answer by its number, 0 before it is given.
    """

    def __init__(self, transitions: Transitions, forms: Forms, call: Call) -> None:
        self._transitions, self._call, self._asked = transitions, call, forms.code(ASKED)
        self._enumerates = not hasattr(forms.model, "accepts") or getattr(forms.model, "steps_tell", False)
        self._explain = getattr(forms.model, "explain", None)
        self._pairs: list[tuple[int, int]] = []
        self._codes: dict[tuple[int, int], int] = {}
        self._answers: list[Answer] = []
        self._numbers: dict[Hashable, int] = {}

    def starts(self, states: Sequence[int]) -> list[int]:
        """The codes of the pairs to begin with."""
        return [self._code(state, 0) for state in states]

    def __call__(self, code: int, form: int) -> tuple[int, ...]:
        """Every pair that may follow."""
        state, answered = self._pairs[code]
        if form != self._asked:
            return tuple([self._code(after, answered) for after in self._transitions(state, form)])
        if answered:
            return ()
        found = self._transitions.answers(state, self._call) if self._enumerates else []
        why = self._why(state)
        return tuple(dict.fromkeys(self._code(after, self._number(Answer(value, why))) for after, value in found))

    def outlook(self, ends: Sequence[int]) -> Outlook:
        """What these pairs have in common."""
        numbers = sorted({answered for _, answered in map(self._pairs.__getitem__, ends)} - {0})
        if numbers:
            return Outlook(answers=tuple(self._answers[number - 1] for number in numbers))
        return Outlook(reasons=tuple(dict.fromkeys(map(self._why, sorted({self._pairs[code][0] for code in ends})))))

    def _why(self, state: int) -> str | int:
        return state if self._explain is None else str(self._explain(self._transitions.state(state), self._call))

    def _code(self, state: int, answered: int) -> int:
        pair = (state, answered)
        code = self._codes.setdefault(pair, len(self._pairs))
        if code == len(self._pairs):
            self._pairs.append(pair)
        return code

    def _number(self, answer: Answer) -> int:
        number = self._numbers.setdefault(_told(answer), len(self._answers) + 1)
        if number > len(self._answers):
            self._answers.append(answer)
        return number


class Asker:
    """Finds out what the last operation of a prefix may answer."""

    def __init__(self, prefix: Prefix, last: Part, forms: Forms, engine: Searcher, starts: Sequence[int]) -> None:
        self.prefix, self.last, self._engine = prefix, last, engine
        self._step = Remembering(engine.transitions, forms, forms[last.form].call)
        self._starts = self._step.starts(starts)

    def ask(self, kept: Collection[Part], *, steps_max: int) -> tuple[Outlook | None, int]:
        """The outlook when `kept` is all that was done besides, and the steps that it took.

        None where the steps ran out, or what is kept is impossible by itself.
        """
        shard = self.prefix.asking(kept, self.last)
        found = self._engine.search_by(self._step, self._starts, shard, steps_max=steps_max)
        stuck: Any = None if found.stuck is None else int(shard.invocation[found.stuck])
        is_possible = found.decided and stuck in {-1, self.last.operation.invocation}
        return self._step.outlook(found.ends) if is_possible else None, found.steps
