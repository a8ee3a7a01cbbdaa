"""A protocol under a name, with the bounds that it can be given, and broken on purpose.

A module that specifies one exports it as `SPEC`.
"""

from __future__ import annotations

import inspect
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from ...histories.errors import UsageError, no_such


@dataclass(frozen=True, kw_only=True)
class Specification:
    """What there is to say about a protocol.

    Attributes:
        name: in kebab case.
        protocol: the class, which is made from its bounds; each of them is a whole number with a default.
        broken: by name, subclasses with one rule changed, in each of which some invariant fails, or refinement.

    Raises:
        UsageError: a bound has no whole number as its default.
    """

    name: str
    protocol: type[Any]
    broken: Mapping[str, type[Any]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        for name, bound in self.bounds.items():
            if type(bound) is not int:
                raise UsageError(f"the bound {name} of {self.name} needs a whole number as its default")

    @property
    def bounds(self) -> dict[str, int]:
        """What there is to be bounded, with how far it goes by default."""
        return {each.name: each.default for each in inspect.signature(self.protocol).parameters.values()}

    def built(self, variant: str = "", bounds: Mapping[str, int] | None = None) -> Any:
        """The protocol, or a broken variant of it, with these bounds and the defaults of all others.

        Raises:
            UsageError: there is no such variant or bound, or a bound is less than 1.
        """
        if variant and variant not in self.broken:
            raise no_such("variant", variant, self.broken, of=self.name)
        for name, bound in (bounds or {}).items():
            if name not in self.bounds:
                raise no_such("bound", name, self.bounds, of=self.name)
            if bound < 1:
                raise UsageError(f"{self.name} with {name}={bound}: a bound is at least 1")
        return (self.broken[variant] if variant else self.protocol)(**(bounds or {}))
