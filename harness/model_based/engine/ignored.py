"""Validates the names that `--ignore` is given against the initial states of the specification."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from collections.abc import Set as AbstractSet
from typing import Any

from ....histories.errors import UsageError, no_such
from ....specs.protocols.values import fields_of
from ..sources.source import Source
from ..values.parts import ANY_KEY, Place, split_name
from ..values.value_forms import members_of

__all__ = ["ignored_parts"]


def ignored_parts(names: Collection[str], source: Source) -> list[str]:
    """Return those of `names` that are parts of a variable.

    Raises:
        UsageError: A name is neither a variable nor a part that a driver can leave out.
    """
    states = [source.variables(each.target) for each in source.initial()] if names else []
    variables = {name: value for state in states for name, value in state.items()}
    known = [*variables, *(entry.name for entry in source.coverage if entry.kind == "variable")]
    parts = sorted(name for name in names if name not in known)
    for name in parts:
        variable, *keys = split_name(name) or (name,)
        if variable not in variables or not keys:
            raise no_such("variable", variable if keys else name, known, of="the specification")
        _check(variables[variable], keys, Place(variable), name)
    return parts


def _check(value: Any, keys: Sequence[str], place: Place, name: str) -> None:
    """Follow `keys` as far as `value` has them. Maps and sequences may get other keys in later states."""
    if not keys:
        return
    members = members_of(value)
    is_sequence = members is None and isinstance(value, tuple | list)
    if isinstance(value, AbstractSet | str | int) or (is_sequence and value and len(keys) == 1):
        raise UsageError(
            f"--ignore {name}: {place.path} is not a record or a map, so it can be ignored only as a whole"
        )
    if (record := fields_of(value)) is not None and keys[0] not in {ANY_KEY, *record}:
        raise no_such("field", keys[0], record, of=place.path)
    for key, each in enumerate(value) if is_sequence else (members or {}).items():
        if keys[0] in {ANY_KEY, str(key)}:
            _check(each, keys[1:], place.at(key), name)
            return
