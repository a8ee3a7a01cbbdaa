"""Finding the lines from which a mapping's `read` made an event, or on which it failed.

`read` is any function of the whole log, and its input must not carry anything that the log does not. So the lines are
found afterward, and only for the events that a message names, by calling `read` again:

- Each line gets a mark, an extra field. If that changes nothing else, the marks in the event name the lines that were
  copied into it.
- The shortest prefix of the log that yields the event ends with the line that completes it.
- For an event without marks, the shortest suffix of that prefix that yields it starts with its first line.

Cost: a few calls of `read`, and O(log n) calls if it collects all n lines and builds new events.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator
from itertools import chain, islice
from typing import Any, Final, TypeAlias

from .errors import PASSED_ON
from .lines import Event, Lines, Place

Read: TypeAlias = Callable[[Iterable[Event]], Iterable[Event]]

MARKS: Final = tuple(f"\0line {number}" for number in range(251))
"""The names of the marks. They are reused, so that an event into which all earlier lines are merged stays small."""

_IS_MARK: Final = frozenset(MARKS)

MERGED_LINES_MAX: Final = 16
"""The most lines that are named for one event, and the greatest distance at which its first line is looked for."""


def find_origin(read: Read, lines: Lines, consumed: int, index: int, event: Event) -> Place:
    """Return the place of `event`, which `read` yielded at `index` after it had consumed that many lines."""
    plain = _outputs(read, lines.read_again(0, consumed), index + 1)
    if plain[index:] != [event]:  # `read` keeps state between calls
        return lines.place(consumed - 1, is_exact=False)
    marked = _outputs(read, _marked(lines, consumed), index + 1)
    marks = _marks_in(marked[-1]) if list(map(_unmarked, marked)) == plain else []
    if 0 < len(marks) <= MERGED_LINES_MAX:

        def is_complete(end: int) -> bool:
            return _outputs(read, _marked(lines, end)).count(marked[-1]) >= marked.count(marked[-1])

        end = max(marks) + 1
        return lines.place(*marks, (end if is_complete(end) else _shortest(is_complete, end + 1, consumed)) - 1)

    def count(start: int, end: int) -> int:
        return _outputs(read, lines.read_again(start, end)).count(event)

    occurrences = plain.count(event)
    end = _shortest(lambda end: count(0, end) >= occurrences, 1, consumed)
    starts = range(end - 1, max(end - 1 - MERGED_LINES_MAX, -1), -1)
    first = next((start for start in starts if count(start, end) > count(start, end - 1)), end - 1)
    without_first = chain(lines.read_again(0, first), lines.read_again(first + 1, end))
    is_merged = first < end - 1 and (first or end == 2) and _outputs(read, without_first).count(event) < occurrences
    return lines.place(first if is_merged else end - 1, end - 1)  # line 1 is more often a header than a part


def count_consumed(read: Read, lines: Lines, index: int, event: Event) -> int | None:
    """Return the number of lines that `read` takes from an iterator to yield `event` at `index`, or None if it does not."""
    consumed = 0

    def counted() -> Iterator[Event]:
        nonlocal consumed
        for consumed, each in enumerate(lines.read_again(0, len(lines.numbers)), 1):  # noqa: B007  # it is the result
            yield each

    return consumed if _outputs(read, counted(), index + 1)[index:] == [event] else None


def find_failure(read: Read, lines: Lines, error: Exception) -> int | None:
    """Return the index of the first line with which `read` raises `error`, or None if it does not do so again."""

    def fails(end: int) -> bool:
        try:
            for _ in read(lines.read_again(0, end)):
                pass
        except PASSED_ON:
            raise
        except Exception as again:  # noqa: BLE001  # it is the user's function
            return (type(again), str(again)) == (type(error), str(error))
        return False

    consumed = len(lines.numbers)
    return _shortest(fails, 1, consumed) - 1 if consumed and fails(consumed) else None


def _shortest(holds: Callable[[int], bool], low: int, high: int) -> int:
    """Return the least length from `low` to `high` for which `holds` is true. It is true of `high`, and usually near it."""
    for distance in (1, 2, MERGED_LINES_MAX):
        if high - distance < low:
            break
        if not holds(high - distance):
            low = high - distance + 1
            break
        high -= distance
    return low + bisect_left(range(low, high), True, key=holds)


def _outputs(read: Read, events: Iterable[Event], count: int | None = None) -> list[Event]:
    """Return the first `count` events that `read` yields before it ends or fails."""
    outputs: list[Event] = []
    try:
        outputs.extend(islice(read(events), count))
    except PASSED_ON:
        raise
    except Exception:  # noqa: BLE001, S110  # part of a log may well be invalid
        pass
    return outputs


def _marked(lines: Lines, end: int) -> Iterable[Event]:
    return ({**event, MARKS[index % len(MARKS)]: index} for index, event in enumerate(lines.read_again(0, end)))


def _marks_in(event: Any) -> list[int]:
    marks = [index for name, index in event.items() if name in _IS_MARK] if isinstance(event, dict) else []
    return marks if all(type(index) is int for index in marks) else []


def _unmarked(event: Any) -> Any:
    return {name: value for name, value in event.items() if name not in _IS_MARK} if isinstance(event, dict) else event
