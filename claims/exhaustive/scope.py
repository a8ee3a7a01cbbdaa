"""A part of what a system can do that is small enough to go through all of it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from ...impl.node import Invocation
from ..claim import Claim


@dataclass(frozen=True, kw_only=True)
class Scope:
    """What `upheld exhaust` explores. The module of a system may export several as `SCOPES`; the first is the default.

    Attributes:
        name: in kebab case.
        bounds: `nodes`, `crashes`, `timers`, `messages`, `duplicates`, `terms`; and how many `operations` are drawn from the
            workload, for how many `clients`.
        clients: what each client does, in order, in place of drawn operations. For the node "*" each node is tried.
        settings: parameters of the system, in place of its own.
        claims: ids, or claims that are made of this scope alone. Without any: all that need no time.
    """

    name: str
    bounds: Mapping[str, int] = field(default_factory=dict)
    clients: Sequence[Sequence[Invocation]] | None = None
    settings: Mapping[str, Any] = field(default_factory=dict)
    claims: Sequence[str | Claim] = ()
