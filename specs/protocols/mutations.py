"""Functions that derive a mutant from a protocol by removing one rule. Any other mutant is written as a subclass."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import Any

from ...histories.errors import UsageError
from .protocol import put, replace


def without(protocol: type[Any], guard: str, description: str) -> type[Any]:
    """Return the mutant of `protocol` in which the method `guard` is always true, with `description` as its docstring."""
    return _override(protocol, guard, lambda *_, **__: True, description)


def without_update(protocol: type[Any], action: str, field: str, description: str) -> type[Any]:
    """Return the mutant in which `action` leaves a field unchanged: one of the state, or else one of `state.nodes`."""

    def keep(after: Any, before: Any) -> Any:
        return replace(after, **{field: getattr(before, field)})

    def rule(self: Any, state: Any, *chosen: Any) -> Any:
        after = getattr(protocol, action)(self, state, *chosen)
        if after is None:
            return None
        if hasattr(state, field):
            return keep(after, state)
        is_aligned = len(after.nodes) == len(state.nodes)  # otherwise the step has added a node
        return replace(after, nodes=tuple(map(keep, after.nodes, state.nodes))) if is_aligned else after

    return _override(protocol, action, rule, description)


def not_durable(protocol: type[Any], field: str) -> type[Any]:
    """Return the mutant in which the action `restart` resets a field of the node to its initial value."""

    def restart(self: Any, state: Any, number: int, *chosen: Any) -> Any:
        node = replace(state.nodes[number], **{field: getattr(self.initial().nodes[number], field)})
        return protocol.restart(self, replace(state, nodes=put(state.nodes, number, node)), number, *chosen)

    return _override(protocol, "restart", restart, f"A node loses its `{field}` when it restarts.")


def without_new_term(protocol: type[Any]) -> type[Any]:
    """Return the mutant of a Raft protocol in which the action `time_out` raises only a term of 0."""

    def time_out(self: Any, state: Any, number: int) -> Any:
        node = replace(state.nodes[number], term=max(state.nodes[number].term - 1, 0))
        return protocol.time_out(self, replace(state, nodes=put(state.nodes, number, node)), number)

    return _override(protocol, "time_out", time_out, "A node becomes a candidate in its current term.")


def _override(protocol: type[Any], name: str, method: Callable[..., Any], description: str) -> type[Any]:
    original = getattr(protocol, name, None)
    if not callable(original):
        raise UsageError(f"{protocol.__name__} has no method {name!r} that a mutant could change")
    members = {name: wraps(original)(method), "__doc__": description, "__module__": protocol.__module__}
    return type(protocol.__name__, (protocol,), members)
