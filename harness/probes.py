"""Builds the probes that test whether a store or register serves all its actions (see `checkers.runs.recovery`)."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import Any

from ..specs.workloads.cell_calls import OVERWRITES, READS
from .plan import PlannedOperation
from .workloads import operation


def plan_probes(
    actions: Collection[str], nodes: Sequence[str], *, client: int, at_ns: int, key: str | None, values: Iterator[Any]
) -> list[PlannedOperation]:
    """Return an attempt at each action for each item of `nodes`, on a key that no other client is using.

    The key is written and read before every other action, so that a `delete` finds it and a `cas` matches. The `cas` is
    the last write, so that it still matches if an extended run repeats it.
    """
    reads = [action for action in READS if action in actions]
    basic = [action for action in OVERWRITES if action in actions] + reads
    steps = [(action, node) for node in nodes for action in basic]
    for other in sorted(set(actions).difference(basic), key=lambda action: (action == "cas", action)):
        steps += [(other, node) for node in nodes]
        following = reads if other == "cas" else basic
        steps += [(action, node) for node in dict.fromkeys(nodes) for action in following]
    return [operation(client, at_ns, action, key, values, node) for action, node in steps]
