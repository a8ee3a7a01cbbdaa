"""Counters in the words of their clients: `incr`, `value`, `get_and_increment`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

import numpy as np

from ...histories.columns import ABSENT
from ...histories.event import MISSING, Missing
from ...histories.history import History
from ...histories.values import Map, Value
from ...specs.objects.counter import Counter
from ...specs.objects.spoken_counter import SpokenCounter, Word
from .answers import says_done
from .grammar import KEY, VALUE, field, inside
from .names import plain_name
from .revision import Revision, Unclear
from .shapes import NOTHING, Shapes
from .workloads import KnownWorkload

LOOKS: Final = frozenset({"read", "get", "value", "count", "current", "total", "load", "fetch", "balance"})
UP: Final = frozenset({"add", "increment", "inc", "incr", "increase", "incrby", "increment-by", "deposit", "hit"})
DOWN: Final = frozenset(
    {"subtract", "sub", "decrement", "dec", "decr", "decrease", "decrby", "decrement-by", "withdraw"}
)

_OF_OTHERS: Final = frozenset({"add", "read", "get", "load", "fetch"})
"""Words that are used of sets and registers, too."""

_NAME: Final = (*KEY, "counter", "name", "id", "account")
_BY: Final = (*VALUE, "by", "n", "count")


def counters(history: History, told: Counter | None = None) -> tuple[History, KnownWorkload] | None:
    """The history with keys and amounts where the checkers expect them, and who judges it; None where it is of something else.

    Args:
        history: what clients saw.
        told: the counter that it is about, where somebody says so.

    Raises:
        Unclear: nobody can tell what an answer means.
    """
    words = words_of(Shapes(history), is_told=told is not None)
    if words is None:
        return None
    revision = Revision(history)
    if not _take_keys(revision, words):
        return None
    words = {action: _answering(revision, action, word) for action, word in words.items()}
    understood, note = revision.history(), "taken for a counter: its clients count, and read a number"
    looks = [action for action, word in words.items() if not word.sign]
    model = SpokenCounter(words, MISSING if told is None or not told.initial() else told.initial())
    if told is not None or len(looks) > 1 or any(word.sign and word.answers != "nothing" for word in words.values()):
        return understood, KnownWorkload("counter", note, model=model)
    from ..invariants import Counter as Sums  # noqa: PLC0415  # slow to import, and most histories need none

    ups, downs = (tuple(action for action, word in words.items() if word.sign == sign) for sign in (1, -1))
    return understood, KnownWorkload(
        "counter", note, model=model, checker=Sums(adds=ups, subtracts=downs, read=(*looks, "read")[0])
    )


def words_of(shapes: Shapes, *, is_told: bool) -> Mapping[str, Word] | None:
    """What each action does to a counter; None where one does something else, or all may be done to other objects, too."""
    names = {action: plain_name(action) for action in sorted(shapes.actions)}
    words = {action: _word(name) for action, name in names.items()}
    looks = [action for action, word in words.items() if word is not None and not word.sign]
    plain = {*names.values()}
    if plain <= {"add", "read"} or (len(looks) == len(words) and not is_told):
        return None
    shown = shapes.results(*looks)
    if not shown <= NOTHING | {int} or (plain <= _OF_OTHERS and int not in shown and not is_told):
        return None
    found = {action: word for action, word in words.items() if word is not None}
    return found if len(found) == len(words) else None


def _word(name: str) -> Word | None:
    """`get-and-increment` answers with the sum before, `increment-and-get` with that after, `increment` with nothing."""
    first, _, second = (
        name.replace("fetch-add", "fetch-and-add").replace("fetch-sub", "fetch-and-sub").partition("-and-")
    )
    if not second:
        return Word(0, "after") if name in LOOKS else None if not _sign(name) else Word(_sign(name), "nothing")
    if first in LOOKS and _sign(second):
        return Word(_sign(second), "before")
    return Word(_sign(first), "after") if _sign(first) and second in {*LOOKS, "return"} else None


def _sign(name: str) -> int:
    return (name in UP) - (name in DOWN)


def _take_keys(revision: Revision, words: Mapping[str, Word]) -> bool:
    """Take names of counters out of arguments; False where an argument is neither such a name nor an amount."""
    for action, word in words.items():
        mine = revision.does(action)
        parts = {code: _parts(told, word) for code, told in revision.different(revision.argument[mine])}
        known = {code: part for code, part in parts.items() if part is not None}
        if len(known) < len(parts):
            return False
        asked, keys = revision.argument, {code: key for code, (key, _) in known.items() if key is not None}
        revision.key = revision.replaced(revision.key, mine, asked, keys)
        revision.argument = revision.replaced(asked, mine, asked, {code: amount for code, (_, amount) in known.items()})
        revision.has_keys |= bool(keys)
    return True


def _parts(told: Value, word: Word) -> tuple[Value, Value] | None:
    """The name of a counter, and by how much it changes; null for what is not told."""
    match told:
        case None | () | "":
            return None, None
        case str(key) | (str(key),):
            return key, None
        case (str(key), int(amount)) if word.sign:
            return key, amount
        case int(amount) | (int(amount),) if word.sign and not isinstance(amount, bool):
            return None, amount
        case Map():
            return _named_parts(told)
    return None


def _named_parts(told: Map) -> tuple[Value, Value] | None:
    fields = inside(told)
    key, by = field(fields, _NAME), field(fields, _BY)
    if len(fields) > (not isinstance(key, Missing)) + (not isinstance(by, Missing)):
        return None
    return None if isinstance(key, Missing) else key, None if isinstance(by, Missing) else by


def _answering(revision: Revision, action: str, word: Word) -> Word:
    """The word, with what its answers tell: numbers are sums, unless they only say that it worked."""
    if not word.sign or word.answers != "nothing":
        return word
    mine = revision.does(action) & revision.says(revision.result) & (revision.told != revision.asked)
    told = [value for _, value in revision.different(revision.result[mine])]
    if False in [value for value in told if isinstance(value, bool)]:
        example = revision.example(mine)
        raise Unclear(f"{example} says no, and is ok: did it take effect? If not, record it as a fail")
    if told and all(type(value) is int for value in told) and (told != [1] or mine.sum() > 1):
        if told == [1]:
            raise Unclear(
                f"{revision.example(mine)} was answered more than once. If 1 is the sum, call it {action}_and_get; "
                "if it says that one was changed, leave it out"
            )
        return word._replace(answers="before" if 0 in told else "after")
    if not all(type(value) is int or says_done(value) for value in told):
        raise Unclear(f"is {revision.example(mine)} the sum? Record it as a number")
    revision.result = np.where(revision.does(action), np.int32(ABSENT), revision.result)
    return word
