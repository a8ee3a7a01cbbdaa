"""Inference of counters from action names such as `incr`, `value` and `get_and_increment`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

import numpy as np

from ...histories.columnar.columns import ABSENT
from ...histories.event import MISSING, Missing
from ...histories.history import History
from ...histories.values import Map, Value
from ...specs.objects.configurable_counter import ConfigurableCounter, CounterAction
from ...specs.objects.counter import Counter
from .grammar import KEY, VALUE, field, payload
from .names import plain_name
from .results import is_acknowledgement
from .revision import Revision, Unclear
from .shapes import NOTHING, Shapes
from .workloads import KnownWorkload

READ_NAMES: Final = frozenset({"read", "get", "value", "count", "current", "total", "load", "fetch", "balance"})
INCREMENT_NAMES: Final = frozenset(
    {"add", "increment", "inc", "incr", "increase", "incrby", "increment-by", "deposit", "hit"}
)
DECREMENT_NAMES: Final = frozenset(
    {"subtract", "sub", "decrement", "dec", "decr", "decrease", "decrby", "decrement-by", "withdraw"}
)

_AMBIGUOUS_NAMES: Final = frozenset({"add", "read", "get", "load", "fetch"})
"""Action names that sets and registers also use."""

_NAME_FIELDS: Final = (*KEY, "counter", "name", "id", "account")
_AMOUNT_FIELDS: Final = (*VALUE, "by", "n", "count")


def infer_counter(history: History, declared: Counter | None = None) -> tuple[History, KnownWorkload] | None:
    """Return the normalized history and its workload, or None if the history is not about counters.

    Args:
        history: The recorded history.
        declared: The counter model that the user or the header selected, if any.

    Raises:
        Unclear: A result is ambiguous.
    """
    meanings = parse_counter_actions(Shapes(history), is_declared=declared is not None)
    if meanings is None:
        return None
    revision = Revision(history)
    if not _extract_keys(revision, meanings):
        return None
    meanings = {action: _refine_by_results(revision, action, meaning) for action, meaning in meanings.items()}
    normalized, note = revision.history(), "treated as a counter: clients increment and read a number"
    reads = [action for action, meaning in meanings.items() if not meaning.sign]
    model = ConfigurableCounter(meanings, MISSING if declared is None or not declared.initial() else declared.initial())
    if (
        declared is not None
        or len(reads) > 1
        or any(meaning.sign and meaning.returns != "nothing" for meaning in meanings.values())
    ):
        return normalized, KnownWorkload("counter", note, model=model)
    from ..invariants import Counter as CounterChecker  # noqa: PLC0415  # slow to import, and rarely needed

    increments, decrements = (
        tuple(action for action, meaning in meanings.items() if meaning.sign == sign) for sign in (1, -1)
    )
    return normalized, KnownWorkload(
        "counter",
        note,
        model=model,
        checker=CounterChecker(adds=increments, subtracts=decrements, read=(*reads, "read")[0]),
    )


def parse_counter_actions(shapes: Shapes, *, is_declared: bool) -> Mapping[str, CounterAction] | None:
    """Return the meaning of each action, or None if one is not a counter action or none is specific to counters."""
    names = {action: plain_name(action) for action in sorted(shapes.actions)}
    meanings = {action: _parse_action(name) for action, name in names.items()}
    reads = [action for action, meaning in meanings.items() if meaning is not None and not meaning.sign]
    plain_names = {*names.values()}
    if plain_names <= {"add", "read"} or (len(reads) == len(meanings) and not is_declared):
        return None
    result_types = shapes.results(*reads)
    if not result_types <= NOTHING | {int} or (
        plain_names <= _AMBIGUOUS_NAMES and int not in result_types and not is_declared
    ):
        return None
    parsed = {action: meaning for action, meaning in meanings.items() if meaning is not None}
    return parsed if len(parsed) == len(meanings) else None


def _parse_action(name: str) -> CounterAction | None:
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


def _extract_keys(revision: Revision, meanings: Mapping[str, CounterAction]) -> bool:
    """Move counter names from arguments to keys. Return False if an argument is neither a name nor an amount."""
    for action, meaning in meanings.items():
        selected = revision.has_action(action)
        parts = {
            code: _split_argument(recorded, meaning)
            for code, recorded in revision.distinct(revision.argument[selected])
        }
        parsed = {code: part for code, part in parts.items() if part is not None}
        if len(parsed) < len(parts):
            return False
        arguments, keys = revision.argument, {code: key for code, (key, _) in parsed.items() if key is not None}
        revision.key = revision.substitute(revision.key, selected, arguments, keys)
        revision.argument = revision.substitute(
            arguments, selected, arguments, {code: amount for code, (_, amount) in parsed.items()}
        )
        revision.has_keys |= bool(keys)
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


def _refine_by_results(revision: Revision, action: str, meaning: CounterAction) -> CounterAction:
    """Refine the meaning of an update by its results: numbers are sums, unless they only report success."""
    if not meaning.sign or meaning.returns != "nothing":
        return meaning
    selected = (
        revision.has_action(action)
        & revision.has_value(revision.result)
        & (revision.raw_result != revision.raw_argument)
    )
    recorded = [value for _, value in revision.distinct(revision.result[selected])]
    if False in [value for value in recorded if isinstance(value, bool)]:
        example = revision.example(selected)
        raise Unclear(f"{example} is ok but returned false; if it did not take effect, record it as a fail")
    if recorded and all(type(value) is int for value in recorded) and (recorded != [1] or selected.sum() > 1):
        if recorded == [1]:
            raise Unclear(
                f"{revision.example(selected)} occurs more than once. If 1 is the sum, name the action {action}_and_get; "
                "if it counts changed rows, omit it"
            )
        return meaning._replace(returns="before" if 0 in recorded else "after")
    if not all(type(value) is int or is_acknowledgement(value) for value in recorded):
        raise Unclear(f"the result of {revision.example(selected)} is unclear; if it is the sum, record it as a number")
    revision.result = np.where(revision.has_action(action), np.int32(ABSENT), revision.result)
    return meaning
