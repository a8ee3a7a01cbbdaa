"""Support for renamed members of models and trace mappings, which users may define under either name."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

MODEL_OLD_NAMES: Final[Mapping[str, str]] = {
    "state_after": "leaves",
    "states_before": "meets",
    "as_deque": "as_row",
    "for_history": "knowing",
    "with_initial": "starting",
    "validate": "examine",
}
"""The former name of each renamed member of a model."""

MAPPING_OLD_NAMES: Final[Mapping[str, str]] = {
    "expected_fields": "shown",
    "unlogged_steps": "silent",
    "independent": "apart",
    "for_events": "knowing",
}
"""The former name of each renamed member of a trace mapping."""


def member_name(instance: object, new: str, old: str) -> str:
    """Return the name under which `instance` defines a renamed member.

    The most derived definition wins. If one class defines both names, the old one wins: code that predates the new name
    may use it for something else.
    """
    for owner in (instance, *type(instance).__mro__):
        defined = getattr(owner, "__dict__", ())
        if old in defined:
            return old
        if new in defined:
            return new
    return old if hasattr(instance, old) else new  # a proxy may provide the member through `__getattr__`


def _add_aliases(cls: type, old_names: Mapping[str, str]) -> None:
    """Give each renamed member that `cls` itself defines its other name too, so that an override applies under both."""
    defined = vars(cls)
    for new, old in old_names.items():
        for name, alias in ((new, old), (old, new)):
            if name in defined and alias not in defined:
                setattr(cls, alias, defined[name])


class AliasedModel:
    """A base for built-in models that provides renamed members under both names, even if a subclass overrides only one."""

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        _add_aliases(cls, MODEL_OLD_NAMES)


class AliasedMapping:
    """A base for built-in trace mappings that provides renamed members under both names."""

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        _add_aliases(cls, MAPPING_OLD_NAMES)
