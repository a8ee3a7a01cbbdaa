"""Places inside a variable, and the parts of variables that a driver need not report."""

from __future__ import annotations

import re
from collections.abc import Collection
from enum import Enum
from typing import Any, Final, NamedTuple, TypeAlias

from .value_forms import display

__all__ = ["Parts", "Place", "parse_parts", "split_name"]

ANY_KEY: Final = "*"

Parts: TypeAlias = tuple[tuple[str, ...], ...]
"""Parts of a value, each as the fields, keys and indices that lead to it."""


def split_name(name: str) -> tuple[str, ...]:
    """Split `nodes.*.log` or `nodes[0].log` into the variable and its keys."""
    return tuple(quoted or plain for quoted, plain in re.findall(r'"([^"]+)"|([^.\[\]"]+)', name))


def parse_parts(names: Collection[str]) -> Parts:
    """Return those of `names` that are parts of a variable, each beginning with the variable."""
    return tuple(keys for keys in map(split_name, names) if len(keys) > 1)


class Place(NamedTuple):
    """A place in a state.

    Attributes:
        path: The variable, followed by fields and indices, such as `nodes[0].term`. It is empty for the whole state.
        optional: The parts of the value here that may be missing.
    """

    path: str
    optional: Parts = ()

    @property
    def is_optional(self) -> bool:
        """Whether the value here may be missing."""
        return () in self.optional

    def at(self, key: Any) -> Place:
        """Return the place of a variable, field, key or index in this one."""
        if not self.path:
            path = str(key)
        elif isinstance(key, str) and key.isidentifier():
            path = f"{self.path}.{key}"
        else:
            path = f"{self.path}[{key if type(key) is int else display(key)}]"
        if not self.optional:
            return Place(path)
        names = (ANY_KEY, key.name if isinstance(key, Enum) else str(key))
        return Place(path, tuple(keys[1:] for keys in self.optional if not keys or keys[0] in names))
