"""The description of a user's nodes that a conformance suite takes."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import KW_ONLY, dataclass, field
from typing import Any

from ...harness.system import Budget, ClientFactory, NodeFactory
from ...impl.node import Rng

__all__ = ["Implementation"]


@dataclass(frozen=True)
class Implementation:
    """An implementation to run a conformance suite against. Only `nodes` is required.

    Attributes:
        nodes: Creates a node from its context. This is usually the node class. A store suite also takes a `Service`.
        client: Creates a client from its context. Default: the suite's client, which speaks the suite's protocol.
        settings: Parameters that nodes read from `context.settings`. They override the suite's defaults, and the suite
            derives its liveness bounds from them.
        ranges: For each randomized setting, a function that draws a value for a run from an RNG.
        features: The optional features that the implementation has. The page of each suite lists them.
        budget: The faults that the implementation tolerates. Default: the suite's.
        sizes: The cluster sizes to test. Default: the suite's.
        ordered_links: Whether every link delivers messages in order and at most once, for code written for TCP.
        operator: Creates the client that requests membership changes, as in `Variant`.
        services: Auxiliary services by address, as in `Variant`.
        mutants: Subclasses with planted bugs, which `--mutant` selects.
        masks: Subclasses that disable a redundant rule, as in `Variant`.
    """

    nodes: NodeFactory | Any
    _: KW_ONLY
    client: ClientFactory | None = None
    settings: Mapping[str, Any] = field(default_factory=dict)
    ranges: Mapping[str, Callable[[Rng], Any]] = field(default_factory=dict)
    features: Collection[str] = ()
    budget: Budget | None = None
    sizes: tuple[int, ...] = ()
    ordered_links: bool = False
    operator: ClientFactory | None = None
    services: Mapping[str, NodeFactory] = field(default_factory=dict)
    mutants: tuple[type[Any], ...] = ()
    masks: tuple[type[Any], ...] = ()
