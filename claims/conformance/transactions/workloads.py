"""Workloads of contending transactions, which expose isolation anomalies."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from itertools import count
from typing import Final, TypeAlias

from ....harness.plan import PlannedOperation
from ....harness.system import Stage, Workload
from ....harness.workloads import Usage, places, spread
from ....impl.node import MS, Rng

ROUNDS_MAX: Final = 12
"""Maximum number of transactions per client during the fault phase."""

SHAPES: Final = ("rx wx", "rx wy", "rx ry wx", "rx ry wy", "rx ry", "rx ry rz rx", "wx wy", "wx ry wx rx")
"""The steps of transactions: `r` reads and `w` writes one of the distinct keys x, y and z."""

SHAPES_MIN: Final = 2

Steps: TypeAlias = tuple[tuple[str, int, int | None], ...]


def draw_steps(keys: range, values: Iterator[int], rng: Rng, shapes: Sequence[str] = SHAPES, write: str = "w") -> Steps:
    """Return a transaction of one of the shapes, on random keys. `write` is the action of its writes."""
    shuffled = rng.shuffled(keys)
    return steps_of(rng.choice(shapes), shuffled, values, write)


def steps_of(shape: str, keys: Sequence[int], values: Iterator[int], write: str) -> Steps:
    """Return the transaction of this shape whose x, y and z are the first of the keys."""
    key_of = dict(zip("xyz", keys, strict=False))
    return tuple(
        ("r", key_of[step[1]], None) if step[0] == "r" else (write, key_of[step[1]], next(values))
        for step in shape.split()
    )


def plan_contention(write: str, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
    """Plan rounds in which all clients start a transaction at about the same time, and a final read of all keys.

    Each run uses only some of the shapes, so that a frequent anomaly does not hide the others in every run. `write` is
    the action of the writes, whose values are unique.
    """
    keys, values = range(3 + rng.below(4)), count(1)
    shapes = rng.shuffled(SHAPES)[: SHAPES_MIN + rng.below(len(SHAPES) - SHAPES_MIN + 1)]
    if not any("w" in shape for shape in shapes):
        shapes = [*shapes, "wx wy"]
    rounds = spread(rng, min(ROUNDS_MAX, stage.intensity), stage.begin_ns, stage.heal_ns)
    rounds += spread(rng, 2, stage.heal_ns, (stage.heal_ns + stage.quiet_ns) // 2)
    jitter_ns = rng.choice((5, 20, 80)) * MS
    planned: list[PlannedOperation] = []
    for client in range(stage.clients):
        next_node = places(stage, rng)
        for at_ns in sorted(round_ns + rng.below(jitter_ns) for round_ns in rounds):
            steps = draw_steps(keys, values, rng, shapes, write)
            planned.append(PlannedOperation(client=client, at_ns=at_ns, action="txn", argument=steps, node=next_node()))
    reads = tuple(("r", key, None) for key in keys)
    return [*planned, PlannedOperation(client=0, at_ns=stage.final_ns, action="txn", argument=reads)]


WRITES: Final = {"rw-register": "w", "list-append": "append"}
"""The action of the writes of each workload."""

CONTENTION: Final[Mapping[str, Workload]] = {
    name: Usage(partial(plan_contention, write), {"txn": 2}) for name, write in WRITES.items()
}
