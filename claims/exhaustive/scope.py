"""Scopes: bounds under which every schedule of a system can be explored."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from ...impl.node import Invocation
from ..claim import Claim

__all__ = ["Scope"]


@dataclass(frozen=True, kw_only=True)
class Scope:
    """The bounds for `upheld exhaust`. A system's module may export several as `SCOPES`; the first is the default.

    Attributes:
        name: A name in kebab case.
        bounds: Limits on `nodes`, `crashes`, `timers`, `messages`, `duplicates` and `terms`, and the number of
            `operations` and `clients` to draw from the workload.
        clients: Fixed operations for each client, instead of generated ones. One addressed to "*" is tried at every node.
        settings: System parameters that override the defaults.
        claims: Claim ids, or claims that apply only to this scope. By default, all claims that do not depend on time.
    """

    name: str
    bounds: Mapping[str, int] = field(default_factory=dict)
    clients: Sequence[Sequence[Invocation]] | None = None
    settings: Mapping[str, Any] = field(default_factory=dict)
    claims: Sequence[str | Claim] = ()
