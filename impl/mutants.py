"""Discovery of mutants: subclasses of a node or client with a deliberate bug."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any


def mutants_in(
    namespace: Mapping[str, Any], *bases: type[Any], exclude: Sequence[type[Any]] = ()
) -> tuple[type[Any], ...]:
    """Return the subclasses of `bases` that a module defines, in definition order; `namespace` is its globals."""
    own = [each for each in namespace.values() if isinstance(each, type) and each.__module__ == namespace["__name__"]]
    return tuple(each for each in own if issubclass(each, bases) and each not in exclude)
