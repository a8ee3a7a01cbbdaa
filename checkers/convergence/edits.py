"""The edits of a replicated list or text, and the readings of their positions and lengths."""

from __future__ import annotations

import unicodedata
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple, TypeAlias

import msgspec

from ...histories.event import Missing
from ...histories.values import Value, identities

__all__ = ["ELEMENTS", "TEXT_UNITS", "UNBOUNDED", "Edit", "Edits", "Unit", "elements_in"]

UNBOUNDED: Final = 2**62
"""The count of an edit that removes everything."""

_JOINER: Final = "\u200d"


class Edit(msgspec.Struct, frozen=True):
    """What one operation does to a list. It first removes `count` units at `index`, and then inserts there.

    Attributes:
        key: The list.
        index: The position, which counts from the end if it is negative. `UNBOUNDED` is the end, and None is unknown.
        inserted: The new elements, or the new text.
        count: The number of units that are removed.
        removed: The removed elements or text, if the history has them.
        is_by_value: Whether it removes occurrences of `removed`, of which its replica may have none or several.
        is_replacement: Whether it gives an element a new value. Of concurrent ones, any may be hidden for a while.
        is_move: Whether it moves an element. That may undo a concurrent removal.
    """

    key: Value = None
    index: int | None = None
    inserted: tuple[Value, ...] | str = ()
    count: int = 0
    removed: tuple[Value, ...] | str = ()
    is_by_value: bool = False
    is_replacement: bool = False
    is_move: bool = False


Edits: TypeAlias = Mapping[int, Edit]
"""One reading of the updates of a history: the edit of each, by invocation index."""


class Unit(NamedTuple):
    """What positions and lengths count.

    Attributes:
        split: Returns the elements of a list or text.
        size: Returns the number of units in an element.
    """

    split: Callable[[Value | Missing], Sequence[Hashable]]
    size: Callable[[Hashable], int]


def elements_in(content: Value | Missing) -> Sequence[Hashable]:
    """Return the identities of the elements of a list, or the code points of a text. Null is empty."""
    return identities(content) if isinstance(content, tuple) else content if isinstance(content, str) else ()


def _graphemes(content: Value | Missing) -> Sequence[Hashable]:
    return [*_clusters(content)] if isinstance(content, str) else elements_in(content)


def _clusters(text: str) -> Iterator[str]:
    """Yield the characters as a user sees them: marks, skin tones, joined emoji and flags stay together."""
    cluster = ""
    for each in text:
        is_flag = len(cluster) == 1 and all("\U0001f1e6" <= part <= "\U0001f1ff" for part in (cluster, each))
        extends = unicodedata.category(each).startswith("M") or "\U0001f3fb" <= each <= "\U0001f3ff"
        if cluster and not (is_flag or extends or _JOINER in {each, cluster[-1]}):
            yield cluster
            cluster = ""
        cluster += each
    yield from filter(None, (cluster,))


ELEMENTS: Final = Unit(elements_in, lambda _: 1)

TEXT_UNITS: Final = (
    ELEMENTS,
    Unit(elements_in, lambda each: 1 + (str(each) > "\uffff")),
    Unit(elements_in, lambda each: len(str(each).encode())),
    Unit(_graphemes, lambda _: 1),
)
"""The units of text beyond ASCII: code points, UTF-16 code units, UTF-8 bytes and grapheme clusters."""
