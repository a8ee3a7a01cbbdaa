"""Discovery of mutants: subclasses of a node or client with a deliberate bug."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any


def mutants_in(names: Mapping[str, Any], *broken: type[Any], but: Sequence[type[Any]] = ()) -> tuple[type[Any], ...]:
    """Return the subclasses of `broken` that a module defines, in definition order; `names` are its globals."""
    own = [each for each in names.values() if isinstance(each, type) and each.__module__ == names["__name__"]]
    return tuple(each for each in own if issubclass(each, broken) and each not in but)
