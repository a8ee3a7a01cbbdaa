"""A counter-example in words: what must have been answered, what was, and the operations that say so."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import takewhile
from typing import Any, Final

from ...histories.event import MISSING, Kind, Missing, Operation
from ...histories.history import History
from ...histories.values import Value, identity, same, to_json
from ...specs.model import Model, acknowledgements, is_pure, member, put_by, shown_by
from .engine import Searcher
from .fates import Unanswered, fates, own_outlook
from .lines import NAMES_MAX, lines_of, several
from .outlook import Outlook, shows
from .outside import UNSEEN
from .prefix import Part
from .prepare import Forms, answer_of, call_of
from .reduce import Counterexample

SOURCES_MAX: Final = 12
"""So many elements of an answer are told, and so many who wrote them."""

TEXT_MAX: Final = 200
"""How long an answer may be that a sentence tells in full."""

CALL_MAX: Final = 30
"""How long a list of arguments may be that a sentence repeats; else it says whose call that was."""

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
    history: History, forms: Forms, example: Counterexample, engine: Searcher, unseen_until: int
) -> Sequence[str]:
    """One sentence, the operations of the counter-example in the order in which they began, and what follows from them.

    Operations that were not searched with it, up to the place `unseen_until`, may allow other answers, though not the one given.
    """
    story = _Story(history, forms.model, example)
    lines = story.lines(fates(example, forms, engine))
    if example.outlook is not None and (unseen_until < 0 or story.tells_state(story.after(), unseen_until)):
        return _capital(story.demand(example.outlook)), *lines
    return _capital(story.impossible()), *lines, *story.reason(own_outlook(example, forms, engine))


def _capital(sentence: str) -> str:
    """The name of an action stays as it is spelt."""
    return f"T{sentence[1:]}" if sentence.startswith("the ") else sentence


class _Story:
    def __init__(self, history: History, model: Model[Any], example: Counterexample) -> None:
        self.history, self.model, self.example = history, model, example
        self.last = example.last.operation
        self.answer = answer_of(history, model, self.last)
        self.others = [part for part in example.kept if part is not example.last]

    def lines(self, unanswered: Iterable[Unanswered]) -> list[str]:
        """The operations; of many that only wrote what was read the last few, and none where it is about what was not."""
        sources = self.example.sources
        unsaid = sources[:-NAMES_MAX] if len(sources) > SOURCES_MAX else ()
        unsaid = sources if len(sources) > NAMES_MAX and self.lacks(self.after()) else unsaid
        folded = {part.operation.invocation for part in unsaid}
        folded &= {part.operation.invocation for part in self.others if part.operation.outcome is not Kind.FAIL}
        lines = [f"  {len(folded)} operations that wrote what was read, and"] if folded else []
        told = [part.operation for part in self.example.kept if part.operation.invocation not in folded]
        return lines + lines_of(
            told, self.model, {each.part.operation.invocation: self.fate(each) for each in unanswered}
        )

    def lacks(self, operation: Operation | None) -> bool:
        """Whether the answer is a list of elements, without one that this operation put there."""
        if operation is None or not isinstance(self.answer, tuple):
            return False
        shown = [*map(identity, shown_by(self.model, call_of(self.model, self.last), self.answer))]
        put = map(identity, put_by(self.model, call_of(self.model, operation)))
        return shown == [*map(identity, self.answer)] and any(each not in shown for each in put)

    def fate(self, fate: Unanswered) -> str:
        """What an operation that nobody answered must have done, or may have."""
        outlook, usual = fate.outlook, acknowledgements(self.model).get(fate.part.operation.action, MISSING)
        answers = [] if outlook is None else _named(each.value for each in outlook.answers)
        returned = f", and returned {_either(answers)}" if answers and answers != [_short(usual)] else ""
        return f"it {'must' if fate.is_needed else 'may'} have taken effect{returned}"

    def opening(self) -> str:
        """`After write(7) returned, `."""
        after = self.after()
        return "" if after is None else f"After {self.called(after)} {self.returned(after)}, "

    def demand(self, outlook: Outlook) -> str:
        """What must have been answered, and what was."""
        allowed, opening = [each.value for each in outlook.answers], f"{self.opening()}{self.called(self.last)}"
        lacking, _ = _differences(allowed, self.answer)
        if lacking and isinstance(self.answer, tuple) and len(self.answer) > SOURCES_MAX:
            return f"{opening} must show {lacking[-1]}; it returned {len(self.answer)} elements without it."
        if not allowed:
            must = f"is not possible{_because(outlook)}"
        else:
            answers = _named(allowed)
            why = _because(outlook) if any(isinstance(each, bool) for each in allowed) else ""
            overlapping = self.overlapping(self.after()) if len(answers) > 1 else ""
            must = f"must return {self.bound(allowed) or _either(answers)}{overlapping}{why}"
        return f"{opening} {must}; it {self.returned(self.last, whole=True)}{self.origin(self.answer)}."

    def reason(self, outlook: Outlook | None) -> Iterator[str]:
        """Why the operations of the story do not allow the answer, where that takes a second look."""
        if outlook is None or self.origin(self.answer):
            return
        allowed = [each.value for each in outlook.answers]
        lacking, besides = _differences(allowed, self.answer)
        if lacking or besides:
            shown = (f"{verb} show {several(some)}" for verb, some in (("must", lacking), ("cannot", besides)) if some)
            yield f"By these operations it {', and '.join(shown)}"
        elif isinstance(self.answer, bool) or not getattr(self.model, "is_cell", False):
            must = f"must return {self.bound(allowed) or _either(_named(allowed))}" if allowed else "is not possible"
            yield f"By these operations it {must}{_because(outlook)}"

    def tells_state(self, operation: Operation | None, since: int) -> bool:
        """Whether an operation began after that place, and what was before it makes no difference."""
        leaves = member(self.model, "leaves")
        if operation is None or leaves is None or operation.began < since:
            return False
        return bool([*leaves(call_of(self.model, operation), answer_of(self.history, self.model, operation))])

    def impossible(self) -> str:
        """What cannot have been answered, where nobody knows all that can."""
        origin, returned = self.origin(self.answer), self.returned(self.last, whole=True)
        if origin not in {"", AGAIN}:
            return f"{self.called(self.last)} {returned}{origin}."
        what = f"{returned.removeprefix('returned')}{origin}"
        return f"{self.opening()}{self.called(self.last)} cannot return{what}, but it did."

    def bound(self, allowed: Sequence[Any]) -> str:
        """`at least 7`, where a sum may be many and was answered with less than all of them, or with more."""
        answer: Any = self.answer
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
        is_long = len(_short(answer)) > CALL_MAX and isinstance(operation.argument, tuple)
        repeats = not whole and isinstance(answer, tuple) and (is_long or same(answer, operation.argument))
        if isinstance(answer, Missing) or repeats:
            return "returned"  # a transaction repeats itself
        is_silent = answer is None and operation.action in acknowledgements(self.model)
        return "returned" if is_silent else f"returned {_short(answer)}"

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
        return several([*map(self.called, operations)])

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
        if isinstance(operation.argument, tuple) and sum(map(len, arguments)) > CALL_MAX:
            return f"the {operation.action} of process {operation.process}"
        return f"{operation.action}({', '.join(arguments)}){by}"


def _because(outlook: Outlook) -> str:
    """What the object holds, where no answer shows it; words that all reasons begin or end with are said once."""
    told = dict.fromkeys((*outlook.reasons, *(each.why for each in outlook.answers)))
    reasons = [each.split(" ") for each in told if isinstance(each, str)]
    if not 0 < len(reasons) <= NAMES_MAX or any(shows(each.value) for each in outlook.answers):
        return ""
    opening = _common([each[:-1] for each in reasons])
    closing = _common([each[: len(opening) : -1] for each in reasons])[::-1]
    words = " ".join(
        (*opening, _either([" ".join(each[len(opening) : len(each) - len(closing)]) for each in reasons]), *closing)
    )
    return f", since {words}" if len(reasons) == 1 or len(words) <= TEXT_MAX else ""


def _common(sentences: Sequence[Sequence[str]]) -> list[str]:
    """The words that all of them begin with."""
    return [words[0] for words in takewhile(lambda words: len({*words}) == 1, zip(*sentences, strict=False))]


def _differences(allowed: Sequence[Any], answer: Any) -> tuple[list[str], list[str]]:
    """Of answers that are lists: the elements that all allowed ones have and this one lacks, and those that it alone has."""
    if not allowed or not all(isinstance(each, tuple) for each in (*allowed, answer)):
        return [], []
    shown, others = {*map(identity, answer)}, [{*map(identity, each)} for each in allowed]
    lacking, besides = set.intersection(*others) - shown, shown.difference(*others)
    return (
        [_short(each) for each in allowed[0] if identity(each) in lacking],
        [_short(each) for each in answer if identity(each) in besides],
    )


def _named(answers: Iterable[Any]) -> list[str]:
    """Each answer once; numbers in their order."""
    distinct = [*{identity(each): each for each in answers}.values()]
    return [*map(_short, sorted(distinct) if all(type(each) is int for each in distinct) else distinct)]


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
