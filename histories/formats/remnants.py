"""The rule that tells a damaged operation from the other lines that a reader skips.

The *wording* of a line is its letters without its data: the level, message, field names, event type and action. A
skipped line is a *remnant* if its wording is that of a line that was read, less the beginning, the end or one word.
Lines from other logging calls have words of their own, even if they mention a client and an action.

Cost: linear, because the number and the length of the examples are bounded.
"""

from __future__ import annotations

import re
import sys
from bisect import bisect_left
from collections.abc import Iterable, Iterator
from functools import lru_cache
from itertools import chain
from string import digits
from typing import Final

from msgspec import structs

from ..outcomes.actions import classify_action
from .codec import PartialHistory
from .line_based.fields import spaced_line_error, unspace
from .line_based.truncation import STORAGE_ACTIONS
from .log_lines import DAMAGED_LINES
from .tables.log_layout import names_by_role

_GAP_LETTERS_MAX: Final = 12
_EVENT_WORDS: Final = frozenset({"invoke", "ok", "fail", *STORAGE_ACTIONS})
_FIXED_VALUES: Final = _EVENT_WORDS | {"info", "INFO"}
_MESSAGE_FIELDS: Final = frozenset({"level", "severity", "msg", "message", "log", "event"})
_FIELD: Final = re.compile(
    r"""\b([A-Za-z_]\w*+) (?: = | ["']\s?:\s? | ["':]\s?(?=["']) )
        ( "[^"{]*+"(?!\w) | \[[^:=]{0,500}\] | ["']?[^\s"',={}]*+ )""",
    re.VERBOSE,
)
"""A name and its value, even if a quote or the colon is missing."""
_POSITIONAL_DATA: Final = re.compile(r"(?<![A-Za-z=])(invoke|ok|fail(?![a-z])|[ok]\s)[\s:]*+([a-z]++)[^=]*+")
"""A type and an action, and the unnamed data after them, as in `ok get x: 2`."""
_POSITIONAL_ACTION: Final = re.compile(r"(?::f|\b(?:invoke|ok))\s+:?([\w-]+)[\s,]+\S")
_EVENT_FIELD: Final = re.compile(r"""["':](process|f|value|type(?=\W+(?:invoke|ok|fail)\b))[\\"'\s]""")
_WORD: Final = re.compile(r"\w++(?:-\w++)*+")


def report_remnants(draft: PartialHistory) -> None:
    """Add the damaged lines and the remnants to the coverage. Lenient reading accepts them."""
    entry = structs.replace(DAMAGED_LINES, treatment="accepted") if draft.lenient else DAMAGED_LINES
    log = draft.log_lines
    wordings = _Wordings(log.examples)
    has_maps = any(_count_event_fields(line) >= 3 for line in log.examples)
    suspects = [(line, (number, 1)) for number, line in log.damaged.items()]
    for line, (first, count) in chain(suspects, log.skipped.items()):
        is_partial_event = has_maps and _count_event_fields(line) == 3
        if _count_specific(_WORD.findall(unspace(line))) > 0:
            draft.skip_or_raise(spaced_line_error(first))
        elif log.damaged.get(first) == line or is_partial_event or wordings.is_remnant(line):
            draft.tally.add(entry, first, count=count)
            log.updated_keys[entry.name].update(_find_updated_keys(line, draft))


def _count_event_fields(line: str) -> int:
    """Return how many of an event's process, type, action and value a line has."""
    return len(set(_EVENT_FIELD.findall(line)))


def _find_updated_keys(line: str, draft: PartialHistory) -> list[str | None]:
    """Return the keys that a damaged line may have updated. None stands for any key."""
    fields = [(_role(name), value.strip("\"'")) for name, value in _FIELD.findall(line)]
    fields = fields[:-1]  # the last one may be cut
    actions = [value for role, value in fields if role == "action"] + _POSITIONAL_ACTION.findall(line)
    classes = {classify_action(draft.standard_action(action)) for action in actions}
    if len(actions) != 1 or "other" in classes or "\0" in line or draft.columns:
        return [None]
    if classes == {"read"}:
        return []
    return [value for role, value in fields if role == "key"] or [None]


class _Wordings:
    """The wordings of some lines that were read."""

    def __init__(self, examples: Iterable[str]) -> None:
        self._sorted = sorted({"".join(_words(line)) for line in examples})
        self._reversed = sorted(each[::-1] for each in self._sorted)
        self._wholes = lru_cache(maxsize=1000)(self._find_wholes)

    def is_remnant(self, line: str) -> bool:
        """Return whether `line` may be what is left of an operation."""
        words = _words(line)
        if "\0" in line:  # a crash can leave a hole in a file
            return _count_specific(words) > 0
        # The first word may be a value that has lost its name.
        if any(self._ending_with("".join(words[1:]))) and _count_specific(words) > 2:
            return True
        part = "".join(words)
        if not (wholes := self._wholes(part)):
            return False
        # A single word such as `ok` proves little, unless most of the line is there too.
        return _count_specific(words) >= (1 if 2 * len(part) > min(map(len, wholes)) else 2)

    def _find_wholes(self, part: str) -> list[str]:
        head, tail = part[: len(part) // 2], part[len(part) // 2 :]  # one gap leaves one of the halves intact
        candidates = chain(_with_prefix(self._sorted, head), self._ending_with(tail))
        return [whole for whole in candidates if _lacks_one_piece(part, whole)]

    def _ending_with(self, suffix: str) -> Iterator[str]:
        return (each[::-1] for each in _with_prefix(self._reversed, suffix[::-1]))


def _with_prefix(ordered: list[str], prefix: str) -> list[str]:
    return ordered[bisect_left(ordered, prefix) : bisect_left(ordered, prefix + chr(sys.maxunicode))]


def _count_specific(words: Iterable[str]) -> int:
    """Count the different words that are typical of operations."""
    return len({word for word in words if word in _EVENT_WORDS or _role(word)})


def _lacks_one_piece(part: str, whole: str) -> bool:
    if 0 < len(whole) - len(part) <= _GAP_LETTERS_MAX:
        gap_start = next((at for at, letter in enumerate(part) if letter != whole[at]), len(part))
        return whole.endswith(part[gap_start:])
    return whole.startswith(part) or whole.endswith(part)


def _words(line: str) -> list[str]:
    """Return the words of a line's wording. Those with digits are data, unless a lost space explains the digits."""
    text = _POSITIONAL_DATA.sub(r"\1 \2 ", line.replace('\\"', '"'))
    words = _WORD.findall(_FIELD.sub(_without_data, text))
    return [
        word.strip(digits).replace("-", "")
        for word in words
        if set(word).isdisjoint(digits) or word.strip(digits) in _EVENT_WORDS
    ]


def _without_data(field: re.Match[str]) -> str:
    name, value = field.groups()
    is_wording = name in _MESSAGE_FIELDS or _role(name) in {"type", "action"} or value.strip("\"'") in _FIXED_VALUES
    return f"{name} {value} " if is_wording else f"{name} "


def _role(name: str) -> str | None:
    return next(iter(names_by_role((name,))), None)
