"""Finds the methods of a Python driver that no action calls, which may stand for actions that were never played."""

from __future__ import annotations

import inspect
from collections.abc import Iterator, Mapping
from difflib import get_close_matches
from types import CodeType
from typing import Any, Final

from ....histories.coverage import CoverageEntry
from .binding import spellings

__all__ = ["unused_methods"]

_RESERVED: Final = frozenset({"state", "step", "close", "teardown"})

MISSPELLING_SIMILARITY_MIN: Final = 0.8


def unused_methods(kind: type, methods: Mapping[str, str | None], *, has_all_actions: bool) -> Iterator[CoverageEntry]:
    """Yield an entry for each public method that is neither an action's nor mentioned by another method.

    Args:
        kind: The driver's class. Methods that it inherits from other modules are left out.
        methods: The method of each action, or None if `step` takes it.
        has_all_actions: Whether the specification has no other actions.
    """
    members = [
        (base, name, member) for base in kind.__mro__[:-1] for name, member in vars(base).items() if _code_of(member)
    ]
    mentioned = {each for _, name, member in members for each in _names_in(_code_of(member)) if each != name}
    generic = {spellings(action)[-1]: action for action, name in methods.items() if name is None}
    own = (name for base, name, member in members if base.__module__ == kind.__module__ and inspect.isfunction(member))
    for name in dict.fromkeys(own):
        is_dispatched = any(f"_{each.lower()}_" in f"_{name.lower()}_" for each in (*generic, *generic.values()))
        is_used = name in _RESERVED or name in mentioned or name in methods.values()
        if name.startswith("_") or is_used or not callable(getattr(kind, name)):
            continue
        free = [each for each in generic if each not in name.lower()]
        if similar := get_close_matches(name, free, 1, MISSPELLING_SIMILARITY_MIN):
            reason = f"never called, and `step` took the action {generic[similar[0]]}"
            yield _entry(name, reason, f"rename it to {similar[0]} if it is meant for that action")
        elif is_dispatched:  # `step` may find it by a name such as `do_put`
            continue
        elif has_all_actions:
            yield _entry(name, "never called, because no action has this name")
        else:
            remedy = "record traces that have it, or start its name with an underscore if it is a helper"
            yield _entry(name, "never called, because no trace has this action", remedy)


def _entry(name: str, reason: str, remedy: str = "") -> CoverageEntry:
    treatment: Any = "unchecked" if remedy else "ignored"
    return CoverageEntry(kind="method", name=name, treatment=treatment, reason=reason, remedy=remedy)


def _code_of(member: Any) -> CodeType | None:
    function = member.fget if isinstance(member, property) else member
    is_function = inspect.isfunction(function) or isinstance(function, staticmethod | classmethod)
    return getattr(inspect.unwrap(function), "__code__", None) if is_function else None  # type: ignore[arg-type]


def _names_in(code: CodeType | None) -> Iterator[str]:
    """Yield the attributes and globals that `code` and the functions in it use."""
    if code is not None:
        yield from code.co_names
        for constant in code.co_consts:
            yield from _names_in(constant if isinstance(constant, CodeType) else None)
