"""The text of an explanation: the expected result, the actual result, and the operations that prove the difference."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import takewhile
from typing import Any, Final, cast

from ....histories.event import MISSING, Kind, Missing, Operation
from ....histories.history import History
from ....histories.values import Value, identity, same, to_json
from ....specs.model import (
    Model,
    acknowledgements,
    adds_up,
    append_actions,
    get_state_after,
    is_by_process,
    is_cell,
    is_pure,
    put_by,
    shown_by,
)
from ..assumptions import UNSEEN
from ..formatting import NAMES_MAX, format_operations, join_names
from ..prepare import SignatureTable, call_of, result_of
from ..search.backend import Backend
from .allowed import AllowedResults, is_informative_value
from .pending import PendingEffect, allowed_for_last, pending_effects
from .prefix import Part
from .shrink import Counterexample

SOURCES_MAX: Final = 12
"""Maximum number of elements of a result, and of their writers, that are listed."""

TEXT_MAX: Final = 200
"""Maximum length in characters of a result that is printed in full."""

CALL_MAX: Final = 30
"""Maximum length of an argument list that a sentence repeats. A longer call is identified by its process."""

AGAIN: Final = " again"

PARTICIPLES: Final[Mapping[str, str]] = {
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
"""The past participle for each action that adds a value. The default is `written`."""


def describe_counterexample(
    history: History, signatures: SignatureTable, example: Counterexample, backend: Backend, unseen_until: int
) -> Sequence[str]:
    """Return the summary sentence, the counterexample's operations in invocation order, and any conclusion.

    Operations up to position `unseen_until` were not searched. They may allow other results, but not the actual one.
    """
    text = _Text(history, signatures.model, example)
    lines = text.lines(pending_effects(example, signatures, backend))
    if example.allowed_results is not None and (
        unseen_until < 0 or text.determines_state(text.predecessor(), unseen_until)
    ):
        return _capitalize(text.expectation(example.allowed_results)), *lines
    return _capitalize(text.format_impossible()), *lines, *text.reason(allowed_for_last(example, signatures, backend))


def _capitalize(sentence: str) -> str:
    """Capitalize a sentence, unless it starts with the name of an action."""
    return f"T{sentence[1:]}" if sentence.startswith("the ") else sentence


class _Text:
    def __init__(self, history: History, model: Model[Any], example: Counterexample) -> None:
        self.history, self.model, self.example = history, model, example
        self.last = example.last.operation
        self.result = result_of(history, model, self.last)
        self.others = [part for part in example.selected if part is not example.last]

    def lines(self, pending: Iterable[PendingEffect]) -> list[str]:
        """Return the operation lines. Long lists of writers are folded, entirely so if the violation is a missing element."""
        sources = self.example.sources
        hidden = sources[:-NAMES_MAX] if len(sources) > SOURCES_MAX else ()
        hidden = sources if len(sources) > NAMES_MAX and self.lacks(self.predecessor()) else hidden
        folded = {part.operation.invocation for part in hidden}
        folded &= {part.operation.invocation for part in self.others if part.operation.outcome is not Kind.FAIL}
        lines = [f"  {len(folded)} operations that wrote what was read, and"] if folded else []
        shown = [part.operation for part in self.example.selected if part.operation.invocation not in folded]
        return lines + format_operations(
            shown, self.model, {each.part.operation.invocation: self.effect(each) for each in pending}
        )

    def lacks(self, operation: Operation | None) -> bool:
        """Return whether the result is a list that lacks an element added by `operation`."""
        if operation is None or not isinstance(self.result, tuple):
            return False
        shown = [*map(identity, shown_by(self.model, call_of(self.model, self.last), self.result))]
        put = map(identity, put_by(self.model, call_of(self.model, operation)))
        return shown == [*map(identity, self.result)] and any(each not in shown for each in put)

    def effect(self, effect: PendingEffect) -> str:
        """Describe what a pending operation must or may have done."""
        allowed_results, usual = (
            effect.allowed_results,
            acknowledgements(self.model).get(effect.part.operation.action, MISSING),
        )
        results = [] if allowed_results is None else _format_results(each.value for each in allowed_results.results)
        returned = (
            f", and returned {_join_alternatives(results)}" if results and results != [_format_value(usual)] else ""
        )
        return f"it {'must' if effect.is_needed else 'may'} have taken effect{returned}"

    def opening(self) -> str:
        """Return an opening such as `After write(7) returned, `."""
        after = self.predecessor()
        return "" if after is None else f"After {self.format_call(after)} {self.format_return(after)}, "

    def expectation(self, allowed_results: AllowedResults) -> str:
        """Return the sentence that states the allowed results and the actual one."""
        allowed, opening = (
            [each.value for each in allowed_results.results],
            f"{self.opening()}{self.format_call(self.last)}",
        )
        lacking, _ = _differences(allowed, self.result)
        if lacking and isinstance(self.result, tuple) and len(self.result) > SOURCES_MAX:
            return f"{opening} must show {lacking[-1]}; it returned {len(self.result)} elements without it."
        if not allowed:
            must = f"is not possible{_format_reason(allowed_results)}"
        else:
            results = _format_results(allowed)
            why = _format_reason(allowed_results) if any(isinstance(each, bool) for each in allowed) else ""
            overlapping = self.format_overlaps(self.predecessor()) if len(results) > 1 else ""
            must = f"must return {self.bound(allowed) or _join_alternatives(results)}{overlapping}{why}"
        return f"{opening} {must}; it {self.format_return(self.last, whole=True)}{self.origin(self.result)}."

    def reason(self, allowed_results: AllowedResults | None) -> Iterator[str]:
        """Yield a line on why the listed operations rule out the result, if that is not obvious."""
        if allowed_results is None or self.origin(self.result):
            return
        allowed = [each.value for each in allowed_results.results]
        lacking, extra = _differences(allowed, self.result)
        if lacking or extra:
            shown = (
                f"{verb} show {join_names(elements)}"
                for verb, elements in (("must", lacking), ("cannot", extra))
                if elements
            )
            yield f"Given these operations, it {', and '.join(shown)}"
        elif isinstance(self.result, bool) or not is_cell(self.model):
            must = (
                f"must return {self.bound(allowed) or _join_alternatives(_format_results(allowed))}"
                if allowed
                else "is not possible"
            )
            yield f"Given these operations, it {must}{_format_reason(allowed_results)}"

    def determines_state(self, operation: Operation | None, since: int) -> bool:
        """Return whether `operation` was invoked after position `since` and determines the state by itself."""
        state_after = get_state_after(self.model)
        if operation is None or state_after is None or operation.began < since:
            return False
        result = cast("Value", result_of(self.history, self.model, operation))
        return bool([*state_after(call_of(self.model, operation), result)])

    def format_impossible(self) -> str:
        """Return the sentence that says the result is impossible, for cases in which the allowed results are unknown."""
        origin, returned = self.origin(self.result), self.format_return(self.last, whole=True)
        if origin not in {"", AGAIN}:
            return f"{self.format_call(self.last)} {returned}{origin}."
        what = f"{returned.removeprefix('returned')}{origin}"
        return f"{self.opening()}{self.format_call(self.last)} cannot return{what}, but it did."

    def bound(self, allowed: Sequence[Any]) -> str:
        """Return a phrase such as `at least 7` if a sum has many allowed values and the result is outside their range."""
        result: Any = self.result
        is_sum = adds_up(self.model) and all(type(each) is int for each in (*allowed, result))
        if not is_sum or len(allowed) <= NAMES_MAX or min(allowed) < result < max(allowed):
            return ""
        return f"at least {min(allowed)}" if result < min(allowed) else f"at most {max(allowed)}"

    def predecessor(self) -> Operation | None:
        """Return the latest operation that completed before the last one, preferring one that is not merely a writer."""
        completed = [
            part for part in self.others if part.operation.outcome is Kind.OK and part.operation.precedes(self.last)
        ]
        sources = self.example.sources
        latest = max(completed, key=lambda part: (part not in sources, part.operation.ended), default=None)
        return None if latest is None else latest.operation

    def format_return(self, operation: Operation, *, whole: bool = False) -> str:
        """Return `returned` and the result, omitting an acknowledgment and, unless `whole`, an echo of the argument."""
        result = result_of(self.history, self.model, operation)
        is_long = len(_format_value(result)) > CALL_MAX and isinstance(operation.argument, tuple)
        repeats = not whole and isinstance(result, tuple) and (is_long or same(result, operation.argument))
        if isinstance(result, Missing) or repeats:
            return "returned"  # a transaction's result repeats its argument
        is_acknowledgment = result is None and operation.action in acknowledgements(self.model)
        return "returned" if is_acknowledgment else f"returned {_format_value(result)}"

    def format_overlaps(self, after: Operation | None) -> str:
        """Name the concurrent operations that make several results possible."""
        operations = [part.operation for part in self.others if self.example.prefix.includes(part)]
        concurrent = [each for each in operations if each is not after and not each.precedes(self.last)]
        if concurrent:
            return f" ({self.format_calls(concurrent)} overlapped it)"
        earlier = [each for each in operations if after is not None and each is not after and not each.precedes(after)]
        return (
            f" ({self.format_calls(earlier)} overlapped {self.format_call(after)})"
            if after is not None and earlier
            else ""
        )

    def format_calls(self, operations: Sequence[Operation]) -> str:
        """Join calls as `write(1) and write(2)`."""
        return join_names([*map(self.format_call, operations)])

    def origin(self, result: Value | Missing) -> str:
        """Return a phrase about the origin of the result, if that is anomalous."""
        if isinstance(result, Missing) or not is_informative_value(result):
            return ""
        if [identity(each) for each in shown_by(self.model, call_of(self.model, self.last), result)] != [
            identity(result)
        ]:
            return ""
        prefix = self.example.prefix
        writers = [part for part in self.others if self.puts(part, result)]
        if any(map(prefix.includes, writers)):
            return AGAIN if self.was_taken(result) else ""
        for part in writers:
            if part.began_by(prefix.position):
                return f", and {self.format_call(part.operation)} had failed"
            return f" before {self.format_call(part.operation)} began"
        if self.was_taken(result):
            return AGAIN
        participles = [PARTICIPLES[action] for action in self.model.actions if action in PARTICIPLES]
        return f", which no operation had {participles[0] if len(participles) == 1 else 'written'}"

    def was_taken(self, result: Value) -> bool:
        """Return whether another operation already returned this result and changed the object by doing so."""
        call = call_of(self.model, self.last)
        return not is_pure(self.model, call, result) and any(
            part.operation.action == self.last.action
            and part.ended_by(self.example.prefix.position)
            and same(result_of(self.history, self.model, part.operation), result)
            for part in self.others
        )

    def puts(self, part: Part, value: Value) -> bool:
        """Return whether the operation writes this value."""
        call, result = call_of(self.model, part.operation), result_of(self.history, self.model, part.operation)
        if not isinstance(result, Missing) and is_pure(self.model, call, result):
            return False
        if call.action in append_actions(self.model) and isinstance(value, str) and call.argument:
            return value.endswith(str(call.argument))
        return identity(value) in map(identity, put_by(self.model, call))

    def format_call(self, operation: Operation) -> str:
        """Format a call as `write(7)`, with its process if the model distinguishes processes."""
        arguments = [_format_value(part) for part in (operation.key, operation.argument) if part is not None]
        by = f" by process {operation.process}" if is_by_process(self.model) else ""
        if isinstance(operation.argument, tuple) and sum(map(len, arguments)) > CALL_MAX:
            return f"the {operation.action} of process {operation.process}"
        return f"{operation.action}({', '.join(arguments)}){by}"


def _format_reason(allowed_results: AllowedResults) -> str:
    """Describe the object's state if no result shows it. A prefix or suffix that all reasons share is printed once."""
    distinct = dict.fromkeys((*allowed_results.reasons, *(each.reason for each in allowed_results.results)))
    reasons = [each.split(" ") for each in distinct if isinstance(each, str)]
    if not 0 < len(reasons) <= NAMES_MAX or any(is_informative_value(each.value) for each in allowed_results.results):
        return ""
    opening = _common_prefix([each[:-1] for each in reasons])
    closing = _common_prefix([each[: len(opening) : -1] for each in reasons])[::-1]
    words = " ".join(
        (
            *opening,
            _join_alternatives([" ".join(each[len(opening) : len(each) - len(closing)]) for each in reasons]),
            *closing,
        )
    )
    return f", since {words}" if len(reasons) == 1 or len(words) <= TEXT_MAX else ""


def _common_prefix(sentences: Sequence[Sequence[str]]) -> list[str]:
    """Return the longest common prefix of lists of words."""
    return [words[0] for words in takewhile(lambda words: len({*words}) == 1, zip(*sentences, strict=False))]


def _differences(allowed: Sequence[Any], result: Any) -> tuple[list[str], list[str]]:
    """Return the elements that all allowed lists have and the result lacks, and those that only the result has."""
    if not allowed or not all(isinstance(each, tuple) for each in (*allowed, result)):
        return [], []
    shown, others = {*map(identity, result)}, [{*map(identity, each)} for each in allowed]
    lacking, extra = set.intersection(*others) - shown, shown.difference(*others)
    return (
        [_format_value(each) for each in allowed[0] if identity(each) in lacking],
        [_format_value(each) for each in result if identity(each) in extra],
    )


def _format_results(results: Iterable[Any]) -> list[str]:
    """Format the distinct results, sorted if they are integers."""
    distinct = [*{identity(each): each for each in results}.values()]
    return [*map(_format_value, sorted(distinct) if all(type(each) is int for each in distinct) else distinct)]


def _format_value(value: Any) -> str:
    if value is UNSEEN:
        return "another value"
    text = "nothing" if isinstance(value, Missing) else to_json(value)
    return text if len(text) <= TEXT_MAX else f"{text[: TEXT_MAX // 2]} ... {text[-TEXT_MAX // 4 :]}"


def _join_alternatives(names: Sequence[str]) -> str:
    """Join names as `1`, `1 or 2`, or `1, 2 or one of 5 others`."""
    others = len(names) - NAMES_MAX
    shown = [*names[:NAMES_MAX], f"one of {others} others"] if others > 1 else names
    return shown[0] if len(shown) == 1 else f"{', '.join(shown[:-1])} or {shown[-1]}"
