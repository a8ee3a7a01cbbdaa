"""Support for renamed members of models and trace mappings, which users may define under either name."""

from __future__ import annotations

from collections.abc import Mapping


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


def add_aliases(cls: type, old_names: Mapping[str, str]) -> None:
    """Give each renamed member that `cls` itself defines its other name too, so that an override applies under both.

    Args:
        cls: A newly created class.
        old_names: The old name of each member, by new name.
    """
    defined = vars(cls)
    for new, old in old_names.items():
        for name, alias in ((new, old), (old, new)):
            if name in defined and alias not in defined:
                setattr(cls, alias, defined[name])
