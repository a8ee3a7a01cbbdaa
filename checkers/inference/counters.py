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

LOOKS: Final = frozenset({"read", "get", "value", "count", "current", "total", "load", "fetch", "balance"})
UP: Final = frozenset({"add", "increment", "inc", "incr", "increase", "incrby", "increment-by", "deposit", "hit"})
DOWN: Final = frozenset(
    {"subtract", "sub", "decrement", "dec", "decr", "decrease", "decrby", "decrement-by", "withdraw"}
)

_OF_OTHERS: Final = frozenset({"add", "read", "get", "load", "fetch"})
"""Action names that sets and registers also use."""

_NAME: Final = (*KEY, "counter", "name", "id", "account")
_BY: Final = (*VALUE, "by", "n", "count")


def infer_counter(history: History, declared: Counter | None = None) -> tuple[History, KnownWorkload] | None:
    """Return the normalized history and its workload, or None if the history is not about counters.

    Args:
        history: The recorded history.
        declared: The counter model that the user or the header selected, if any.

    Raises:
        Unclear: A result is ambiguous.
    """
    words = words_of(Shapes(history), is_declared=declared is not None)
    if words is None:
        return None
    revision = Revision(history)
    if not _take_keys(revision, words):
        return None
    words = {action: _refine_by_results(revision, action, word) for action, word in words.items()}
    normalized, note = revision.history(), "treated as a counter: clients increment and read a number"
    reads = [action for action, word in words.items() if not word.sign]
    model = ConfigurableCounter(words, MISSING if declared is None or not declared.initial() else declared.initial())
    if (
        declared is not None
        or len(reads) > 1
        or any(word.sign and word.returns != "nothing" for word in words.values())
    ):
        return normalized, KnownWorkload("counter", note, model=model)
    from ..invariants import Counter as Sums  # noqa: PLC0415  # slow to import, and rarely needed

    ups, downs = (tuple(action for action, word in words.items() if word.sign == sign) for sign in (1, -1))
    return normalized, KnownWorkload(
        "counter", note, model=model, checker=Sums(adds=ups, subtracts=downs, read=(*reads, "read")[0])
    )


def words_of(shapes: Shapes, *, is_declared: bool) -> Mapping[str, CounterAction] | None:
    """Return the meaning of each action, or None if one is not a counter action or none is specific to counters."""
    names = {action: plain_name(action) for action in sorted(shapes.actions)}
    words = {action: _word(name) for action, name in names.items()}
    reads = [action for action, word in words.items() if word is not None and not word.sign]
    plain = {*names.values()}
    if plain <= {"add", "read"} or (len(reads) == len(words) and not is_declared):
        return None
    shown = shapes.results(*reads)
    if not shown <= NOTHING | {int} or (plain <= _OF_OTHERS and int not in shown and not is_declared):
        return None
    found = {action: word for action, word in words.items() if word is not None}
    return found if len(found) == len(words) else None


def _word(name: str) -> CounterAction | None:
    """Parse an action name: `get-and-increment` returns the old sum, `increment-and-get` the new, `increment` nothing."""
    first, _, second = (
        name.replace("fetch-add", "fetch-and-add").replace("fetch-sub", "fetch-and-sub").partition("-and-")
    )
    if not second:
        return (
            CounterAction(0, "after")
            if name in LOOKS
            else None
            if not _sign(name)
            else CounterAction(_sign(name), "nothing")
        )
    if first in LOOKS and _sign(second):
        return CounterAction(_sign(second), "before")
    return CounterAction(_sign(first), "after") if _sign(first) and second in {*LOOKS, "return"} else None


def _sign(name: str) -> int:
    return (name in UP) - (name in DOWN)


def _take_keys(revision: Revision, words: Mapping[str, CounterAction]) -> bool:
    """Move counter names from arguments to keys. Return False if an argument is neither a name nor an amount."""
    for action, word in words.items():
        selected = revision.does(action)
        parts = {code: _parts(recorded, word) for code, recorded in revision.distinct(revision.argument[selected])}
        known = {code: part for code, part in parts.items() if part is not None}
        if len(known) < len(parts):
            return False
        asked, keys = revision.argument, {code: key for code, (key, _) in known.items() if key is not None}
        revision.key = revision.replaced(revision.key, selected, asked, keys)
        revision.argument = revision.replaced(
            asked, selected, asked, {code: amount for code, (_, amount) in known.items()}
        )
        revision.has_keys |= bool(keys)
    return True


def _parts(recorded: Value, word: CounterAction) -> tuple[Value, Value] | None:
    """Split an argument into the counter's name and the amount. Either may be None."""
    match recorded:
        case None | () | "":
            return None, None
        case str(key) | (str(key),):
            return key, None
        case (str(key), int(amount)) if word.sign:
            return key, amount
        case int(amount) | (int(amount),) if word.sign and not isinstance(amount, bool):
            return None, amount
        case Map():
            return _named_parts(recorded)
    return None


def _named_parts(recorded: Map) -> tuple[Value, Value] | None:
    fields = payload(recorded)
    key, by = field(fields, _NAME), field(fields, _BY)
    if len(fields) > (not isinstance(key, Missing)) + (not isinstance(by, Missing)):
        return None
    return None if isinstance(key, Missing) else key, None if isinstance(by, Missing) else by


def _refine_by_results(revision: Revision, action: str, word: CounterAction) -> CounterAction:
    """Refine the meaning of an update by its results: numbers are sums, unless they only report success."""
    if not word.sign or word.returns != "nothing":
        return word
    selected = (
        revision.does(action) & revision.has_value(revision.result) & (revision.raw_result != revision.raw_argument)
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
        return word._replace(returns="before" if 0 in recorded else "after")
    if not all(type(value) is int or is_acknowledgement(value) for value in recorded):
        raise Unclear(f"the result of {revision.example(selected)} is unclear; if it is the sum, record it as a number")
    revision.result = np.where(revision.does(action), np.int32(ABSENT), revision.result)
    return word
