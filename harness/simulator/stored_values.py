"""Immutable copies of the values that a node stores, which share their unchanged parts.

Many nodes store their whole log at each write. Two shortcuts avoid copying the old entries again:

- An immutable part is its own copy. If the previous copy has the same object at the same position, it is not visited.
- Other entries of a long collection may have been rebuilt or changed in place, so they are looked up by content.
  The key comes from `marshal`, which runs no Python code and, unlike `==`, distinguishes 1, 1.0 and True. Equal
  entries may have different keys, which only costs another copy.
"""

from __future__ import annotations

import marshal
from collections.abc import Mapping
from itertools import chain, compress, count
from operator import is_not
from typing import Any, Final

from ...histories.values import BULK_LENGTH_MIN, DEPTH_MAX, Map, check_depth, freeze, is_long_integer_array
from ...impl.node import Message

SCALARS: Final = frozenset({type(None), bool, int, float, str})

ENTRY_BYTES_MAX: Final = 1024
"""The size of the largest entry that is cached. A larger one may itself be a log, with a new version at each write."""


class Freezer:
    """Copies the values of one disk."""

    def __init__(self) -> None:
        self._entries: dict[bytes, Any] = {}

    def freeze(self, value: Any, previous: Any = None, depth_max: int = DEPTH_MAX) -> Any:
        """Return `value` with tuples for its lists and `Map` for its mappings. Messages are not copied.

        `previous` is None or an earlier result. It affects only the cost.

        Raises:
            MalformedHistory: A part is neither JSON nor a message, or lists and mappings are nested too deeply.
        """
        if value is previous or type(value) is int:
            return value
        if isinstance(value, Message) and depth_max == DEPTH_MAX:  # lists and mappings hold only JSON
            return value
        if isinstance(value, (tuple, list)):
            known = previous if type(previous) is tuple else ()
            if isinstance(value, list):
                check_depth(depth_max)
                depth_max -= 1
            return self._freeze_items(tuple(value), known, depth_max)
        if type(value) is str or not isinstance(value, Mapping):
            return freeze(value)
        check_depth(depth_max)
        items = tuple(value.values())
        copies = self._freeze_items(items, tuple(previous.values()) if type(previous) is Map else (), depth_max - 1)
        if copies is items and type(value) is Map and set(map(type, value)) <= {str}:
            return value
        return Map(dict(zip(map(str, value), copies, strict=True)))

    def _freeze_items(self, items: tuple[Any, ...], known: tuple[Any, ...], depth_max: int) -> tuple[Any, ...]:
        """Return the copies of `items`, or that tuple itself if all of them are immutable."""
        if items and type(items[0]) is int and is_long_integer_array(items):
            return items
        freeze_item = self._freeze_entry if len(items) > BULK_LENGTH_MIN else self.freeze
        replaced, appended = compress(count(), map(is_not, items, known)), range(len(known), len(items))
        copies = None
        for at in chain(replaced, appended):
            copy = freeze_item(items[at], known[at] if at < len(known) else None, depth_max)
            if copy is not items[at]:
                copies = copies or list(items)
                copies[at] = copy
        return items if copies is None else tuple(copies)

    def _freeze_entry(self, entry: Any, previous: Any, depth_max: int) -> Any:
        if type(entry) in SCALARS:
            return freeze(entry)
        if isinstance(entry, tuple):
            if type(previous) is tuple and len(entry) == len(previous) and not any(map(is_not, entry, previous)):
                return previous
            entry = tuple(entry)  # `marshal` rejects a named tuple
        try:
            content = marshal.dumps(entry)
        except ValueError:  # it contains a message or another type that is not built in
            return self.freeze(entry, previous, depth_max)
        copy = self._entries.get(content)
        if copy is None:
            copy = self.freeze(entry, previous, depth_max)
            # `marshal` loses the type of a numpy scalar, so its key would be ambiguous.
            if len(content) <= ENTRY_BYTES_MAX and marshal.loads(content) == entry:  # noqa: S302  # dumped above
                self._entries[content] = copy
        return copy
