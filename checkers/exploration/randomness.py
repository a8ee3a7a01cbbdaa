"""Detection of rules that draw random numbers, however rarely the numbers change their result."""

from __future__ import annotations

import inspect
import random
from collections.abc import Callable
from typing import Any

__all__ = ["RandomWatch"]


class RandomWatch:
    """Watches the `random` module, and the generators that are attributes of a protocol or globals of its module."""

    def __init__(self, protocol: Any) -> None:
        scopes = (protocol, *type(protocol).__mro__)
        members = [each for scope in scopes for each in getattr(scope, "__dict__", {}).values()]
        modules = {id(each.__globals__): each.__globals__ for each in members if inspect.isfunction(each)}
        members += [each for variables in modules.values() for each in variables.values()]
        self._generators: list[Any] = [random, *(each for each in members if type(each) is random.Random)]
        self._last = self._states()

    def has_advanced(self) -> bool:
        """Return whether a number has been drawn since the last call."""
        last, self._last = self._last, self._states()
        return last != self._last

    def is_drawing(self, call: Callable[[], Any]) -> bool:
        """Return whether `call` draws numbers without setting the seed first."""
        self.has_advanced()
        for _ in range(3):  # not once, because another thread may draw too
            call()
            if not self.has_advanced():
                return False
        return True

    def stop(self) -> None:
        """Stop watching, because the numbers are drawn for a harmless reason."""
        self._generators, self._last = [], []

    def _states(self) -> list[Any]:
        return [generator.getstate() for generator in self._generators]
