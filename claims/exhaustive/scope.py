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

    Bounds:
        - `nodes`: the cluster size. Default: the supported size nearest to 3.
        - `clients` and `operations`: the number of clients, and of operations in total. These are reads and writes of
          the workload's most-used key, tried at every node. Default: 2 of each.
        - `crashes`: crashes with restart, over all nodes. Default: 1, if the system and the claims are meant to
          tolerate crashes.
        - `timers`: timer firings and client timeouts. `sleep`, `spawn` and `Lock` handoffs also use timers. Default: 1.
        - `messages`: messages sent. Default: 40.
        - `duplicates`: duplicated deliveries. Default: 0.
        - `terms`: the highest `term` that any node logs. Default: unlimited.

        Message loss, partitions and pauses need no bound, because a schedule never has to deliver a message. `--faults`
        sets `crashes` and `duplicates` to at least 1 if it includes `crash` and `duplication`, and otherwise to 0.
        `--bounds` takes precedence. The verdict says nothing about schedules beyond the bounds.
    """

    name: str
    bounds: Mapping[str, int] = field(default_factory=dict)
    clients: Sequence[Sequence[Invocation]] | None = None
    settings: Mapping[str, Any] = field(default_factory=dict)
    claims: Sequence[str | Claim] = ()
