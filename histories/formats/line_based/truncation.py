"""Detection of a truncated last line. If a file does not end in a newline, a final 12 may be the start of 123.

If clients only store and return values, every returned value appeared earlier in the history. So if no earlier value
starts with 12 and is longer, the line is accepted: either it is complete, or it reports a value that was never written
and is wrong in any case. A computed result, such as a count, can be anything, so it is never accepted.

See docs/reference/check-files.md.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import chain
from typing import Final, NamedTuple

import numpy as np

from ...columnar.columns import ABSENT, NO_TIME, Columns
from ...event import Event, Kind, Missing
from ...outcomes.actions import READ_ACTIONS
from ...values import Value, same, to_json
from ..codec import PartialHistory
from ..parsing.cells import parse_word
from ..parsing.headings import TIME_ROLES

TRUNCATION_HINT: Final = "If the line is complete, add a newline; otherwise pass --lenient to skip it"
"""The hint for a last line that may be truncated."""
_LAST_WORD: Final = re.compile(r"(?<![^\s,;()\[\]{}\"])[^\s,;()\[\]{}\"]++$")
_TIME: Final = "time="
STORAGE_ACTIONS: Final = READ_ACTIONS | {"write", "put", "set", "store", "w", "cas", "delete", "enqueue", "dequeue"}
"""The actions whose results are stored values, as opposed to computed ones."""
_CONSTANTS: Final = frozenset({"null", "nil", "true", "false"})
"""The values that an operation can return without their having been written."""
_VALUE_ROLES: Final = frozenset({"key", "value", "expected", "result"})
"""The column roles that hold values."""


class TruncatedWord(NamedTuple):
    """A possibly truncated word, and its only possible completion (or "" if there is not exactly one)."""

    word: str
    completion: str

    def note(self) -> str:
        """Return the note that a lenient reader adds after completing the word."""
        return f"the last line is truncated: {self.word} is read as {self.completion}, the only value with that prefix"


def find_truncated_word(line: str, event: Event, draft: PartialHistory) -> TruncatedWord | None:
    """Return the last word of `line` if it may be truncated, or None if it is complete or a truncation would not matter.

    Args:
        line: The last line, which has no newline.
        event: The event parsed from it.
        draft: The preceding events.
    """
    match = _LAST_WORD.search(line)
    if match is None:
        return None
    word = match[0].removeprefix(":")
    if word.startswith(_TIME):
        latest = max(int(part.time.max(initial=NO_TIME)) for part in draft.batches_so_far())
        return TruncatedWord(word, "") if event.time is not None and event.time < latest else None
    if event.kind is Kind.INVOKE and event.action == word:
        return (
            None
            if word in STORAGE_ACTIONS or any(word in part.actions for part in draft.batches_so_far())
            else TruncatedWord(word, "")
        )
    if event.kind is not Kind.OK or isinstance(event.value, Missing) or _as_text(event.value) != word:
        return None
    if _repeats_argument(event, draft.batches_so_far()):
        return None
    initial = () if isinstance(draft.header.initial, Missing) else (draft.header.initial,)
    earlier = map(_as_text, chain(chain.from_iterable(part.values for part in draft.batches_so_far()), initial))
    return find_truncated_value(word, earlier, chain.from_iterable(map(_client_actions, draft.batches_so_far())))


def _client_actions(columns: Columns) -> Iterator[str]:
    """Yield the distinct actions of clients."""
    return (columns.actions[code] for code in set(columns.action[columns.is_client()].tolist()))


def _repeats_argument(event: Event, before: Iterable[Columns]) -> bool:
    """Return whether a completion repeats the value of its invocation."""
    last = None
    for part in before:
        code = part.processes.index(event.process) if event.process in part.processes else ABSENT
        (rows,) = np.nonzero(part.process == code)
        last = part.event(int(rows[-1])) if len(rows) else last
    return last is not None and same(last.value, event.value)


def find_truncated_cell(
    role: str | None,
    columns: Mapping[str, Sequence[str]],
    before: Callable[[], Iterable[Mapping[str, Iterable[str]]]] = tuple,
) -> TruncatedWord | None:
    """Return the last cell of a table if it may be truncated, or else None.

    Args:
        role: The role of the last column.
        columns: The last rows; at least two if the table has that many.
        before: Returns the columns of the preceding rows, in batches.
    """
    last = columns[role][-1].strip() if role else ""
    if not last and role == "end" and columns["action"][-1].strip().lower() in READ_ACTIONS:  # pending, or cut?
        has_result = any(columns[name][-1].strip() for name in ("value", "result") if name in columns)
        return TruncatedWord(last, "") if has_result else None
    if not last or role not in _VALUE_ROLES | TIME_ROLES:
        return None
    if role in TIME_ROLES:  # a time that is shorter than the previous one has lost digits
        return TruncatedWord(last, "") if len(last) < len(columns[role][-2:][0].strip()) else None
    rest = {name: columns[name][:-1] for name in _VALUE_ROLES & columns.keys()}
    earlier = (each for part in chain(before(), (rest,)) for name in _VALUE_ROLES & part.keys() for each in part[name])
    actions = dict.fromkeys(chain(columns["action"], *(part["action"] for part in before())))
    return find_truncated_value(last, earlier, map(parse_word, actions))


def find_truncated_value(word: str, earlier: Iterable[str], actions: Iterable[str]) -> TruncatedWord | None:
    """Return the last word of a result if it may be the prefix of another value, or else None.

    Args:
        word: The last word.
        earlier: All earlier values, as text.
        actions: The actions of the clients.
    """
    if word in _CONSTANTS:
        return None
    if not {action.lower() for action in actions} <= STORAGE_ACTIONS:
        return TruncatedWord(word, "")
    matches = set[str]()
    for each in chain(earlier, _CONSTANTS):
        if each.startswith(word):
            matches.add(each)
        if len(matches) > 2:  # further matches do not change the result
            break
    if not matches - {word}:
        return None
    completion = matches.pop() if len(matches) == 1 else ""
    return TruncatedWord(word, completion if _LAST_WORD.fullmatch(completion) else "")


def _as_text(value: Value) -> str:
    return value if isinstance(value, str) else to_json(value)
