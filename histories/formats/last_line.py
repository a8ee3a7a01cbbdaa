"""The last line of a file, where it has no end: whoever wrote it may have been stopped, and 12 be what there is of 123.

What clients only pass on was said before. So where nothing was that begins with 12 and is longer, the line is believed: either
it is whole, or it tells of a value that nobody wrote, and is as wrong. A count may be anything, and is never believed.

Lenient readers take 12 for 123 where nothing else begins so: whatever it was, it is right only if it was that.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import chain
from typing import Final, NamedTuple

import numpy as np

from ..columns import ABSENT, NO_TIME, Columns
from ..event import Event, Kind, Missing
from ..values import Value, same, to_json
from .cells import word_of
from .codec import Draft
from .headings import TIMES
from .row_reader import READING

TORN: Final = "End the line if it is whole; --lenient leaves it out"
"""What to do where it may go on."""
_LAST_WORD: Final = re.compile(r"(?<![^\s,;()\[\]{}\"])[^\s,;()\[\]{}\"]++$")
_TIME: Final = "time="
PASSING_ON: Final = READING | {"write", "put", "set", "store", "w", "cas", "delete", "enqueue", "dequeue"}
"""What clients do whose answers nobody computes."""
_ALWAYS: Final = frozenset({"null", "nil", "true", "false"})
"""What a client may have found though nobody said so before."""
_VALUES: Final = frozenset({"key", "value", "expected", "result"})
"""The columns that hold values."""


class TornWord(NamedTuple):
    """A word that may be a part of a longer one, and that one, where no other begins so; else ""."""

    word: str
    whole: str

    def told(self) -> str:
        """What a lenient reader took it for."""
        return f"the last line is torn: {self.word} is taken for {self.whole}, since no other value begins so"


def cut_word(line: str, event: Event, draft: Draft) -> TornWord | None:
    """The word at the end of a line that may be a part of a longer one; None where it is whole, or what it lacks says nothing.

    Args:
        line: without an end.
        event: what it says.
        draft: what was said before it.
    """
    match = _LAST_WORD.search(line)
    if match is None:
        return None
    word = match[0].removeprefix(":")
    if word.startswith(_TIME):
        latest = max(int(part.time.max(initial=NO_TIME)) for part in draft.so_far())
        return TornWord(word, "") if event.time is not None and event.time < latest else None
    if event.kind is Kind.INVOKE and event.action == word:
        return (
            None if word in PASSING_ON or any(word in part.actions for part in draft.so_far()) else TornWord(word, "")
        )
    if event.kind is not Kind.OK or isinstance(event.value, Missing) or _spelt(event.value) != word:
        return None
    if _repeats(event, draft.so_far()):
        return None
    initial = () if isinstance(draft.header.initial, Missing) else (draft.header.initial,)
    said = map(_spelt, chain(chain.from_iterable(part.values for part in draft.so_far()), initial))
    return cut_value(word, said, chain.from_iterable(map(_done, draft.so_far())))


def _done(columns: Columns) -> Iterator[str]:
    """What clients did."""
    return (columns.actions[code] for code in set(columns.action[columns.is_client()].tolist()))


def _repeats(event: Event, before: Iterable[Columns]) -> bool:
    """Whether an answer has the value that its client gave."""
    last = None
    for part in before:
        code = part.processes.index(event.process) if event.process in part.processes else ABSENT
        (its,) = np.nonzero(part.process == code)
        last = part.event(int(its[-1])) if len(its) else last
    return last is not None and same(last.value, event.value)


def cut_cell(
    meaning: str | None,
    columns: Mapping[str, Sequence[str]],
    before: Callable[[], Iterable[Mapping[str, Iterable[str]]]] = tuple,
) -> TornWord | None:
    """The last cell of a table, which has this meaning, where it may have been longer.

    Args:
        meaning: that of the last column.
        columns: the last rows, at least two where there are more.
        before: gives the columns of the rows before these, part by part.
    """
    last = columns[meaning][-1].strip() if meaning else ""
    if not last or meaning not in _VALUES | TIMES:
        return None
    if meaning in TIMES:  # digits were lost, unless it is the only one
        return TornWord(last, "") if len(last) < len(columns[meaning][-2:][0].strip()) else None
    rest = {name: columns[name][:-1] for name in _VALUES & columns.keys()}
    said = (each for part in chain(before(), (rest,)) for name in _VALUES & part.keys() for each in part[name])
    actions = dict.fromkeys(chain(columns["action"], *(part["action"] for part in before())))
    return cut_value(last, said, map(word_of, actions))


def cut_value(word: str, said: Iterable[str], actions: Iterable[str]) -> TornWord | None:
    """The end of an answer that may have been a longer one, of which something else is to be said.

    Args:
        word: at its end.
        said: all values that were told before.
        actions: what clients did.
    """
    if word in _ALWAYS:
        return None
    if not {action.lower() for action in actions} <= PASSING_ON:
        return TornWord(word, "")
    alike = set[str]()
    for each in chain(said, _ALWAYS):
        if each.startswith(word):
            alike.add(each)
        if len(alike) > 2:  # more would change nothing
            break
    if not alike - {word}:
        return None
    whole = alike.pop() if len(alike) == 1 else ""
    return TornWord(word, whole if _LAST_WORD.fullmatch(whole) else "")


def _spelt(value: Value) -> str:
    return value if isinstance(value, str) else to_json(value)
