"""A counter-example in words: what must have been answered, what was, and the operations that say so."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

import msgspec

from ...histories.event import MISSING, Kind, Missing, Operation
from ...histories.history import History
from ...histories.values import Value, identity, same, to_json
from ...specs.model import Model, acknowledgements, is_pure, member, put_by, shown_by
from .outlook import shows
from .outside import UNSEEN
from .prefix import Part
from .prepare import answer_of, call_of
from .reduce import Counterexample
from .transitions import Transitions

LINES_MAX: Final = 40
"""How many operations a story tells one by one."""

NAMES_MAX: Final = 3
"""How many answers or operations a sentence names."""

SOURCES_MAX: Final = 12
"""So many elements of an answer are told, and so many who wrote them."""

TEXT_MAX: Final = 200
"""How long an answer may be that a sentence tells in full."""

AGAIN: Final = " again"

DONE: Final[Mapping[str, str]] = {
    "acquire": "acquired",
    "add": "added",
    "append": "appended",
    "enqueue": "enqueued",
    "propose": "proposed",
    "push": "pushed",
    "put": "put there",
    "send": "sent",
    "set": "set",
}
"""What has been done to a value, by action; it is `written` otherwise."""


def story_of(
    history: History, model: Model[Any], example: Counterexample, transitions: Transitions, unseen_until: int
) -> Sequence[str]:
    """One sentence, and the operations of the counter-example in the order in which they began.

    Operations that were not searched with it, up to the place `unseen_until`, may allow other answers, though not the one given.
    """
    story = _Story(history, model, example, transitions)
    return story.sentence(unseen_until), *shortened(story.lines())


def shortened(lines: Sequence[str]) -> list[str]:
    """The lines, or the last of them where there are too many to read."""
    left = len(lines) - LINES_MAX
    return list(lines) if left <= 0 else [f"  {left} operations, and then", *lines[left:]]


class _Story:
    def __init__(self, history: History, model: Model[Any], example: Counterexample, transitions: Transitions) -> None:
        self.history, self.model, self.example, self.transitions = history, model, example, transitions
        self.last = example.last.operation
        self.others = [part for part in example.kept if part is not example.last]

    def lines(self) -> list[str]:
        """The operations; of many that only wrote what was read, the last few."""
        sources = self.example.sources
        folded = {part.operation.invocation for part in sources[:-NAMES_MAX] if len(sources) > SOURCES_MAX}
        folded &= {part.operation.invocation for part in self.others if part.operation.outcome is not Kind.FAIL}
        lines = [f"  {len(folded)} operations that wrote what was read, and"] if folded else []
        return lines + [
            f"  {self.line(part.operation)}" for part in self.example.kept if part.operation.invocation not in folded
        ]

    def line(self, operation: Operation) -> str:
        """An operation as it stands in the history, with its acknowledgement spelt out."""
        if operation.outcome is Kind.OK:
            operation = msgspec.structs.replace(operation, result=answer_of(self.history, self.model, operation))
            if operation.result is None and operation.action in acknowledgements(self.model):
                return f"{msgspec.structs.replace(operation, result=MISSING)} -> ok"
        return str(operation)

    def sentence(self, unseen_until: int) -> str:
        """What must have been answered, and what was."""
        outlook, answer = self.example.outlook, answer_of(self.history, self.model, self.last)
        after = self.after()
        opening = "" if after is None else f"After {self.called(after)} {self.returned(after)}, "
        returned = f"it {self.returned(self.last, whole=True)}{self.origin(answer)}"
        if outlook is None or not (unseen_until < 0 or self.tells_state(after, unseen_until)):
            return self.impossible(opening, answer)
        if missing := _missing([each.value for each in outlook.answers], answer):
            return f"{opening}{self.called(self.last)} must show {missing}."
        if not outlook.answers:
            must = f"is not possible{self.because(outlook.states)}"
        else:
            answers = list({identity(each.value): _short(each.value) for each in outlook.answers}.values())
            says_why = any(isinstance(each.value, bool) for each in outlook.answers)
            why = self.because([each.state for each in outlook.answers]) if says_why else ""
            which = self.bound([each.value for each in outlook.answers], answer) or _either(answers)
            must = f"must return {which}{self.overlapping(after) if len(answers) > 1 else ''}{why}"
        return f"{opening}{self.called(self.last)} {must}; {returned}."

    def tells_state(self, operation: Operation | None, since: int) -> bool:
        """Whether an operation began after that place, and what was before it makes no difference."""
        leaves = member(self.model, "leaves")
        if operation is None or leaves is None or operation.began < since:
            return False
        return bool([*leaves(call_of(self.model, operation), answer_of(self.history, self.model, operation))])

    def impossible(self, opening: str, answer: Value | Missing) -> str:
        """What cannot have been answered, where nobody knows all that can."""
        origin, returned = self.origin(answer), self.returned(self.last, whole=True)
        if origin not in {"", AGAIN}:
            return f"{self.called(self.last)} {returned}{origin}."
        return (
            f"{opening}{self.called(self.last)} cannot return{returned.removeprefix('returned')}{origin}, but it did."
        )

    def bound(self, allowed: Sequence[Any], answer: Any) -> str:
        """`at least 7`, where a sum may be many and was answered with less than all of them, or with more."""
        is_sum = getattr(self.model, "adds_up", False) and all(type(each) is int for each in (*allowed, answer))
        if not is_sum or len(allowed) <= NAMES_MAX or min(allowed) < answer < max(allowed):
            return ""
        return f"at least {min(allowed)}" if answer < min(allowed) else f"at most {max(allowed)}"

    def after(self) -> Operation | None:
        """The latest of the operations that had ended; one that only wrote what was read is the last choice."""
        ended = [
            part for part in self.others if part.operation.outcome is Kind.OK and part.operation.precedes(self.last)
        ]
        sources = self.example.sources
        latest = max(ended, key=lambda part: (part not in sources, part.operation.ended), default=None)
        return None if latest is None else latest.operation

    def returned(self, operation: Operation, *, whole: bool = False) -> str:
        """`returned`, and what, where that is more than an acknowledgement; `whole`: also what only repeats the question."""
        answer = answer_of(self.history, self.model, operation)
        repeats = not whole and isinstance(answer, tuple) and same(answer, operation.argument)
        if isinstance(answer, Missing) or repeats:
            return "returned"  # a transaction that only writes repeats itself
        is_silent = answer is None and operation.action in acknowledgements(self.model)
        return "returned" if is_silent else f"returned {_short(answer)}"

    def because(self, states: Iterable[int]) -> str:
        """What the object holds, where the answer does not say it."""
        explain = getattr(self.model, "explain", None)
        if explain is None:
            return ""
        call = call_of(self.model, self.last)
        words = [str(explain(self.transitions.state(state), call)) for state in states]
        return f", since {_either(list(dict.fromkeys(words)))}" if words else ""

    def overlapping(self, after: Operation | None) -> str:
        """Which operations leave it open what must be returned."""
        operations = [part.operation for part in self.others if self.example.prefix.holds(part)]
        beside = [each for each in operations if each is not after and not each.precedes(self.last)]
        if beside:
            return f" ({self.several(beside)} overlapped it)"
        earlier = [each for each in operations if after is not None and each is not after and not each.precedes(after)]
        return f" ({self.several(earlier)} overlapped {self.called(after)})" if after is not None and earlier else ""

    def several(self, operations: Sequence[Operation]) -> str:
        """`write(1) and write(2)`."""
        names = [self.called(operation) for operation in operations[:NAMES_MAX]]
        more = len(operations) - len(names)
        return " and ".join([*names, f"{more} more"] if more else names)

    def origin(self, answer: Value | Missing) -> str:
        """Where the answer came from, where that is odd."""
        if isinstance(answer, Missing) or not shows(answer):
            return ""
        if [identity(each) for each in shown_by(self.model, call_of(self.model, self.last), answer)] != [
            identity(answer)
        ]:
            return ""
        prefix = self.example.prefix
        wrote = [part for part in self.others if self.puts(part, answer)]
        if any(map(prefix.holds, wrote)):
            return AGAIN if self.was_taken(answer) else ""
        for part in wrote:
            if part.began_by(prefix.place):
                return f", and {self.called(part.operation)} had failed"
            return f" before {self.called(part.operation)} began"
        if self.was_taken(answer):
            return AGAIN
        done = [DONE[action] for action in self.model.actions if action in DONE]
        return f", which nobody had {done[0] if len(done) == 1 else 'written'}"

    def was_taken(self, answer: Value) -> bool:
        """Whether another operation had this answer, and changed the object by it."""
        call = call_of(self.model, self.last)
        return not is_pure(self.model, call, answer) and any(
            part.operation.action == self.last.action
            and part.ended_by(self.example.prefix.place)
            and same(answer_of(self.history, self.model, part.operation), answer)
            for part in self.others
        )

    def puts(self, part: Part, answer: Value) -> bool:
        """Whether an operation writes that value."""
        call, result = call_of(self.model, part.operation), answer_of(self.history, self.model, part.operation)
        if not isinstance(result, Missing) and is_pure(self.model, call, result):
            return False
        if call.action in getattr(self.model, "appends", ()) and isinstance(answer, str) and call.argument:
            return answer.endswith(str(call.argument))
        return identity(answer) in map(identity, put_by(self.model, call))

    def called(self, operation: Operation) -> str:
        """`write(7)`; with the process where the object knows who asks."""
        arguments = [_short(part) for part in (operation.key, operation.argument) if part is not None]
        by = f" by process {operation.process}" if getattr(self.model, "by_process", False) else ""
        return f"{operation.action}({', '.join(arguments)}){by}"


def _missing(allowed: Sequence[Any], answer: Any) -> str:
    """Which element a long answer lacks that all allowed ones have; "" where that is not what is wrong."""
    if not allowed or not all(isinstance(each, tuple) for each in (*allowed, answer)) or len(answer) <= SOURCES_MAX:
        return ""
    lacking = set.intersection(*({*map(identity, each)} for each in allowed)) - {*map(identity, answer)}
    first = [_short(each) for each in allowed[0] if identity(each) in lacking][-1:]
    return f"{first[0]}; it returned {len(answer)} elements without it" if first else ""


def _short(value: Any) -> str:
    if value is UNSEEN:
        return "another value"
    text = "nothing" if isinstance(value, Missing) else to_json(value)
    return text if len(text) <= TEXT_MAX else f"{text[: TEXT_MAX // 2]} ... {text[-TEXT_MAX // 4 :]}"


def _either(names: Sequence[str]) -> str:
    """`1`, `1 or 2`, `1, 2 or one of 5 others`."""
    others = len(names) - NAMES_MAX
    told = [*names[:NAMES_MAX], f"one of {others} others"] if others > 1 else names
    return told[0] if len(told) == 1 else f"{', '.join(told[:-1])} or {told[-1]}"
