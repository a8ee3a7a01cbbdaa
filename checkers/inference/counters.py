"""Inference of counters from action names such as `incr`, `value` and `get_and_increment`."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final, Literal

from ...histories.columnar.columns import ABSENT
from ...histories.columnar.matching import READS
from ...histories.event import MISSING, Missing
from ...histories.values import Map, Value
from ...specs.objects.configurable_counter import ConfigurableCounter, CounterAction
from ...specs.objects.counter import Counter
from .decisions import Decision, Unclear, checked, ignored, interpreted
from .fields import account_for_fields
from .grammar import KEY, VALUE, field, is_success_status, payload
from .names import plain_name
from .requests import KEY_FROM_ARGUMENT, envelope_fields
from .results import set_aside_results
from .view import NOTHING, OperationView
from .workloads import Alternative, KnownWorkload
lazy from ..invariants import Counter as CounterChecker

READ_NAMES: Final = frozenset(
    {"read", "get", "value", "count", "current", "total", "load", "fetch", "balance", "sum", "int-value", "long-value"}
)
INCREMENT_NAMES: Final = frozenset(
    {"add", "increment", "inc", "incr", "increase", "incrby", "incr-by", "increment-by", "deposit", "hit"}
)
DECREMENT_NAMES: Final = frozenset(
    {"subtract", "sub", "decrement", "dec", "decr", "decrease", "decrby", "decr-by", "decrement-by", "withdraw"}
)

_AMBIGUOUS_NAMES: Final = frozenset({"add", "read", "get", "load", "fetch"})
"""Action names that sets and registers also use."""

_UNANSWERED_READ: Final = "record a read that got no answer as a fail"

_NAME_FIELDS: Final = (*KEY, "counter", "name", "id", "account")
_AMOUNT_FIELDS: Final = (*VALUE, "by", "n", "count")


def infer_counter(view: OperationView, declared: Counter | None = None) -> KnownWorkload | None:
    """Interpret the operations of counters, or return None if the history is about something else.

    Args:
        view: The operations.
        declared: The counter model that the user or the header selected, if any.

    Raises:
        Unclear: A result is ambiguous.
    """
    meanings = _parse_actions(view, is_declared=declared is not None)
    if meanings is None or not _extract_keys(view, meanings):
        return None
    reads = [action for action, meaning in meanings.items() if not meaning.sign]
    interpret_sums(view, reads)
    is_code = _always_return_one_code(view, meanings)
    with_sums = [action for action, each in meanings.items() if _returns_sums(view, action, each, is_code=is_code)]
    may_shrink = any(meaning.sign < 0 for meaning in meanings.values()) or any(
        isinstance(amount, int) and amount <= 0 for amount in view.distinct_arguments(*meanings)
    )
    is_before = {action: not may_shrink and 0 in view.distinct_results(action) for action in with_sums}
    initial = MISSING if declared is None or not declared.initial() else declared.initial()

    def counter(*, is_opposite: bool) -> ConfigurableCounter:
        returns: dict[str, Literal["before", "after"]] = {
            action: "before" if each != is_opposite else "after" for action, each in is_before.items()
        }
        refined = {
            action: each._replace(returns=returns.get(action, each.returns)) for action, each in meanings.items()
        }
        return ConfigurableCounter(refined, initial)

    for action, meaning in meanings.items():
        _record_meaning(view, action, meaning, returns_sums=action in with_sums)
    workload = KnownWorkload(
        "counter", "treated as a counter: clients increment and read a number", model=counter(is_opposite=False)
    )
    if with_sums and may_shrink:
        note = "treated as a counter whose updates return the sum before the change"
        return workload._replace(alternative=Alternative(counter(is_opposite=True), note=note))
    if (
        declared is not None
        or len(reads) > 1
        or with_sums
        or any(each.sign and each.returns != "nothing" for each in meanings.values())
    ):
        return workload
    increments, decrements = (
        tuple(action for action, meaning in meanings.items() if meaning.sign == sign) for sign in (1, -1)
    )
    return workload._replace(checker=CounterChecker(adds=increments, subtracts=decrements, read=(*reads, "read")[0]))


def interpret_sums(view: OperationView, reads: Sequence[str]) -> None:
    """Turn results such as `"2"` into numbers, and a read of null, which found no counter yet, into 0."""
    texts = view.distinct(view.result[view.has_type(view.result, str)])
    if numbers := {code: int(str(each)) for code, each in texts.items() if _is_numeral(each)}:
        rows = view.among(view.result, numbers) & (view.result != view.key) & (view.result != view.raw_argument)
        rows |= view.among(view.result, numbers) & view.has_action(*reads)
        decision = interpreted("result", "the text is treated as a number")
        view.apply(decision, rows, result=view.translate(view.result, numbers))
    if type(None) not in view.results(*reads):
        return
    rows = view.has_action(*reads) & view.has_type(view.result, type(None))
    if view.header.nil_read == "unknown":  # The checkers skip these reads, but only under their standard names.
        view.apply(ignored("result", "null is unknown"), rows & ~view.has_action(*READS), action=MISSING)
    else:
        decision = interpreted("result", "null is treated as 0, the sum of an absent counter", _UNANSWERED_READ)
        view.apply(decision, rows, result=view.column_of(rows, [0]))


def _read_types(view: OperationView, reads: Sequence[str]) -> frozenset[type]:
    """Return the types of the results of the reads, without `str` if every text is a numeral."""
    types = view.results(*reads)
    if str in types and all(_is_numeral(each) for each in view.distinct_results(*reads) if type(each) is str):
        return types - {str}
    return types


def _is_numeral(value: Value) -> bool:
    return isinstance(value, str) and re.fullmatch(r"0|-?[1-9][0-9]{0,18}", value) is not None


def _record_meaning(view: OperationView, action: str, meaning: CounterAction, *, returns_sums: bool) -> None:
    rows = view.has_action(action)
    if not view.had_action(action).any():  # the user has named it
        return
    reason = f"treated as {({0: 'a read', 1: 'an increment', -1: 'a decrement'})[meaning.sign]}"
    reason += f" that returns the sum {meaning.returns} it" if meaning.sign and meaning.returns != "nothing" else ""
    view.apply(Decision("action", action, "interpreted", reason, f"to override, pass --actions {action}=ACTION"), rows)
    view.apply(checked("result", "it is treated as the sum"), rows & view.is_ok & returns_sums)


def _parse_actions(view: OperationView, *, is_declared: bool) -> Mapping[str, CounterAction] | None:
    """Return the meaning of each action, or None if one is not a counter action or none is specific to counters."""
    names = {action: plain_name(action) for action in sorted(view.actions)}
    meanings = {action: each for action, name in names.items() if (each := parse_counter_action(name)) is not None}
    reads = [action for action, meaning in meanings.items() if not meaning.sign]
    plain_names = {*names.values()}
    if len(meanings) < len(names) or plain_names <= {"add", "read"} or (len(reads) == len(names) and not is_declared):
        return None
    is_ambiguous = plain_names <= _AMBIGUOUS_NAMES and int not in view.results(*reads) and not is_declared
    return meanings if _read_types(view, reads) <= NOTHING | {int} and not is_ambiguous else None


def parse_counter_action(name: str) -> CounterAction | None:
    """Parse an action name: `get-and-increment` returns the old sum, `increment-and-get` the new, `increment` nothing."""
    first, _, second = (
        name.replace("fetch-add", "fetch-and-add").replace("fetch-sub", "fetch-and-sub").partition("-and-")
    )
    if not second:
        return (
            CounterAction(0, "after")
            if name in READ_NAMES
            else None
            if not _sign(name)
            else CounterAction(_sign(name), "nothing")
        )
    if first in READ_NAMES and _sign(second):
        return CounterAction(_sign(second), "before")
    return CounterAction(_sign(first), "after") if _sign(first) and second in {*READ_NAMES, "return"} else None


def _sign(name: str) -> int:
    return (name in INCREMENT_NAMES) - (name in DECREMENT_NAMES)


def _extract_keys(view: OperationView, meanings: Mapping[str, CounterAction]) -> bool:
    """Move counter names from arguments to keys. Return False if an argument is neither a name nor an amount."""
    requests: dict[str, dict[int, tuple[Value, Value]]] = {}
    for action, meaning in meanings.items():
        requests[action] = {}
        for code, recorded in view.distinct(view.argument[view.has_action(action)]).items():
            if (request := _split_argument(recorded, meaning)) is None:
                return False
            if request[1] is not recorded:
                requests[action][code] = request
    for action, parsed in requests.items():
        if not parsed:
            continue
        rows = view.has_action(action) & view.among(view.argument, parsed)
        keys = view.translate(
            view.argument, {code: MISSING if key is None else key for code, (key, _) in parsed.items()}
        )
        amounts = view.translate(view.argument, {code: amount for code, (_, amount) in parsed.items()})
        named = rows & (keys != ABSENT)
        if (conflicts := named & view.has_value(view.key) & (keys != view.key)).any():
            raise Unclear(f"{view.example(conflicts)} names a counter other than its key; record only one of them")
        view.apply(KEY_FROM_ARGUMENT, named, key=keys, argument=amounts)
        decision = interpreted("argument", "the amount is taken from it", "to override, record the amount alone")
        view.apply(decision, rows & ~named, argument=amounts)
        account_for_fields(view, rows, "request", envelope_fields)
    return True


def _split_argument(recorded: Value, meaning: CounterAction) -> tuple[Value, Value] | None:
    """Split an argument into the counter's name and the amount. Either may be None."""
    match recorded:
        case None | () | "":
            return None, None
        case str(key) | (str(key),):
            return key, None
        case (str(key), int(amount)) if meaning.sign:
            return key, amount
        case int(amount) | (int(amount),) if meaning.sign and not isinstance(amount, bool):
            return None, amount
        case Map():
            return _split_fields(recorded)
    return None


def _split_fields(recorded: Map) -> tuple[Value, Value] | None:
    fields = payload(recorded)
    key, amount = field(fields, _NAME_FIELDS), field(fields, _AMOUNT_FIELDS)
    if len(fields) > (not isinstance(key, Missing)) + (not isinstance(amount, Missing)):
        return None
    return None if isinstance(key, Missing) else key, None if isinstance(amount, Missing) else amount


def _always_return_one_code(view: OperationView, meanings: Mapping[str, CounterAction]) -> bool:
    """Return whether the only number that updates return is 0, or is 1, which may be a status or a count of rows."""
    updates = (action for action, meaning in meanings.items() if meaning.sign)
    return [each for each in view.distinct_results(*updates) if type(each) is int] in ([0], [1])


def _returns_sums(view: OperationView, action: str, meaning: CounterAction, *, is_code: bool) -> bool:
    """Return whether an update returns sums although its name does not say so. Otherwise set its results aside."""
    if not meaning.sign or meaning.returns != "nothing":
        return False
    selected = view.has_action(action) & view.has_value(view.result) & (view.raw_result != view.raw_argument)
    recorded = [*view.distinct(view.result[selected]).values()]
    is_status = len(recorded) == 1 and is_success_status(recorded[0]) and selected.sum() > 1
    if recorded and not is_status and not is_code and all(type(value) is int for value in recorded):
        return True
    set_aside_results(view, action, remedy="if it is the sum, record it as a number")
    return False
