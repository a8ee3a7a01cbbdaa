"""The text of an explanation: the expected result, the actual result, and the operations that prove the difference."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final, cast

from ....histories.event import Kind, Missing, Operation
from ....histories.history import History
from ....histories.text import escape
from ....histories.values import Value, identity, same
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
from ..formatting import NAMES_MAX, OperationListing, join_names
from ..prepare import call_of, result_of
from .allowed import AllowedResults, is_informative_value
from .background import Background
from .commentary import format_conclusions, format_omissions, format_row_remarks
from .forced import Forced
from .prefix import Part
from .results import differences, first_differences, format_reason, format_results, format_value, join_alternatives
from .shrink import Counterexample

SOURCES_MAX: Final = 12
"""Maximum number of elements of a result, and of their writers, that are listed."""

PRESENT_MAX: Final = 6
"""If a result lacks an element, the maximum number of writers of its other elements that are listed."""

CALL_MAX: Final = 30
"""Maximum length of an argument list that a sentence repeats. A longer call is identified by its process."""

AGAIN: Final = " again"
INITIAL_VALUE: Final = ", the initial value"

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
    history: History,
    model: Model[Any],
    example: Counterexample,
    forced: Forced,
    background: Background,
    rejected: Operation | None,
) -> Iterator[str]:
    """Yield the summary sentence, the table of operations, and any conclusion.

    The summary names the allowed results only if the operations that are not listed allow no others.

    Args:
        history: The searched history.
        model: Its model.
        example: The counterexample.
        forced: The statements that hold for the whole history.
        background: Further operations to list.
        rejected: A rejected attempt to write the value that was read, which is listed too.
    """
    text, allowed, unseen = _Text(history, model, example), example.allowed_results, forced.unseen
    pending_omitted = example.pending_removed + unseen.pending
    is_determined = not pending_omitted and (
        unseen.until < 0 or text.determines_state(text.predecessor(), unseen.until)
    )
    if allowed is not None and (is_determined or forced.confirms(allowed)):
        summary, reason = text.expectation(forced.narrowed(allowed, background.parts)), []
    else:
        by_listed = forced.allowed_by_listed()
        summary, reason = text.format_impossible(by_listed), [*text.reason(by_listed)]
    yield _capitalize(summary)
    folded = text.folded_writers()
    operations = {part.operation.invocation: part.operation for part in (*example.selected, *background.parts)}
    operations |= {} if rejected is None else {rejected.invocation: rejected}
    listing = OperationListing([each for index, each in operations.items() if index not in folded], model)
    remarks = format_row_remarks(model, example, forced, background)
    yield from (
        *([f"  {len(folded):,} operations that wrote what was read, and"] if folded else []),
        *listing.lines(history, remarks, summary=" ".join((*text.focus, summary))),
        *reason,
        *format_conclusions(history, model, example, background, rejected, listing.numbers),
        *format_omissions(example, background, forced.count_pending(operations) if pending_omitted else 0),
    )


def _capitalize(sentence: str) -> str:
    """Capitalize a sentence, unless it starts with the name of an action."""
    return f"T{sentence[1:]}" if sentence.startswith("the ") else sentence


class _Text:
    def __init__(self, history: History, model: Model[Any], example: Counterexample) -> None:
        self.history, self.model, self.example = history, model, example
        self.last = example.last.operation
        self.result = result_of(history, model, self.last)
        self.others = [part for part in example.selected if part is not example.last]
        self.focus: list[str] = []
        """The elements in which the result differs from the allowed ones, as JSON."""

    def folded_writers(self) -> set[int]:
        """Return the writers that get no row: most of a long list, and all of it if the violation is a missing element."""
        sources = self.example.sources
        hidden = sources[:-NAMES_MAX] if len(sources) > SOURCES_MAX else ()
        hidden = sources if len(sources) > PRESENT_MAX and self.lacks(self.predecessor()) else hidden
        in_question = {*self.focus}
        return {
            part.operation.invocation
            for part in hidden
            if part.operation.outcome is not Kind.FAIL and format_value(part.operation.argument) not in in_question
        }

    def focus_on_difference(self, allowed: Sequence[Any]) -> None:
        """Keep visible the parts of a long result that distinguish it from the allowed ones."""
        lacking, extra = differences(allowed, self.result)
        self.focus = [*lacking[-1:], *extra[:1]] or first_differences(allowed, self.result)

    def lacks(self, operation: Operation | None) -> bool:
        """Return whether the result is a list that lacks an element added by `operation`."""
        if operation is None or not isinstance(self.result, tuple):
            return False
        shown = [*map(identity, shown_by(self.model, call_of(self.model, self.last), self.result))]
        put = map(identity, put_by(self.model, call_of(self.model, operation)))
        return shown == [*map(identity, self.result)] and any(each not in shown for each in put)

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
        lacking, _ = differences(allowed, self.result)
        self.focus_on_difference(allowed)
        if lacking and isinstance(self.result, tuple) and len(self.result) > SOURCES_MAX:
            return f"{opening} must show {lacking[-1]}; it returned {len(self.result):,} elements without it."
        if not allowed:
            must = f"is not possible{format_reason(allowed_results)}"
        else:
            results = format_results(allowed, self.focus)
            why = format_reason(allowed_results) if any(isinstance(each, bool) for each in allowed) else ""
            overlapping = self.format_overlaps(self.predecessor()) if len(results) > 1 else ""
            must = f"must return {self.bound(allowed) or join_alternatives(results)}{overlapping}{why}"
        return f"{opening} {must}; it {self.format_return(self.last, whole=True)}{self.origin(self.result)}."

    def reason(self, allowed_results: AllowedResults | None) -> Iterator[str]:
        """Yield a line on why the listed operations rule out the result, if that is not obvious."""
        if allowed_results is None or self.origin(self.result) not in {"", INITIAL_VALUE}:
            return
        allowed = [each.value for each in allowed_results.results]
        lacking, extra = differences(allowed, self.result)
        if lacking or extra:
            shown = (
                f"{verb} show {join_names(elements)}"
                for verb, elements in (("must", lacking), ("cannot", extra))
                if elements
            )
            yield f"Given only these operations, it {', and '.join(shown)}."
        else:
            must = (
                f"must return {self.bound(allowed) or join_alternatives(format_results(allowed, self.focus))}"
                if allowed
                else "is not possible"
            )
            yield f"Given only these operations, it {must}{format_reason(allowed_results)}."

    def determines_state(self, operation: Operation | None, since: int) -> bool:
        """Return whether `operation` was invoked after position `since` and determines the state by itself."""
        state_after = get_state_after(self.model)
        if operation is None or state_after is None or operation.began < since:
            return False
        result = cast("Value", result_of(self.history, self.model, operation))
        return bool([*state_after(call_of(self.model, operation), result)])

    def format_impossible(self, by_listed: AllowedResults | None) -> str:
        """Return the sentence that says the result is impossible, for cases in which the allowed results are unknown."""
        self.focus_on_difference([] if by_listed is None else [each.value for each in by_listed.results])
        origin, returned = self.origin(self.result), self.format_return(self.last, whole=True)
        if origin not in {"", AGAIN, INITIAL_VALUE}:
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
        is_long = len(format_value(result)) > CALL_MAX and isinstance(operation.argument, tuple)
        repeats = not whole and isinstance(result, tuple) and (is_long or same(result, operation.argument))
        if isinstance(result, Missing) or repeats:
            return "returned"  # a transaction's result repeats its argument
        is_acknowledgment = result is None and operation.action in acknowledgements(self.model)
        return "returned" if is_acknowledgment else f"returned {format_value(result, self.focus)}"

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
            if part.operation.outcome is Kind.FAIL:
                return f", which only {self.format_call(part.operation)} tried to write, and that failed"
            return f" before {self.format_call(part.operation)} began"
        if self.was_taken(result):
            return AGAIN
        if is_cell(self.model) and same(self.model.initial(), result):
            return INITIAL_VALUE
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
        arguments = [format_value(part) for part in (operation.key, operation.argument) if part is not None]
        process = escape(str(operation.process))
        by = f" by process {process}" if is_by_process(self.model) else ""
        if isinstance(operation.argument, tuple) and sum(map(len, arguments)) > CALL_MAX:
            return f"the {escape(operation.recorded_action)} of process {process}"
        return f"{escape(operation.recorded_action)}({', '.join(arguments)}){by}"
