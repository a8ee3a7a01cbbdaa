"""The workload of an available store: short sequences of reads and writes, by clients that stay at one replica."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from msgspec.structs import replace

from ....harness.plan import Plan, PlannedOperation
from ....harness.randomness import SeededRng, stream
from ....harness.system import Stage
from ....harness.workloads import final_reads, operation, spread, with_constant_delays, written_values
from ....impl.node import MS, Rng

WRITERS: Final = ("wx", "wx rx", "wx wx rx", "wx wy", "wx wy wx wy", "rx wy", "rx wx", "rx ry wx")
READER: Final = "rx ry rx ry rx"
"""What a client does in a round: `r` reads and `w` writes one of the two distinct keys x and y."""

BURSTS_NS: Final = (1, 5 * MS, 50 * MS, 300 * MS)
"""The windows in which the clients begin a round. The shortest makes writes simultaneous."""


@dataclass(frozen=True)
class Sessions:
    """Rounds in which some clients write a pair of keys while the others read it. At the end, every key is read at every replica.

    Each node has a client. Only half of the runs have a round after the heal, because a write can hide a replica that
    catches up only when there is one.
    """

    minimum: Mapping[str, int] = field(default_factory=lambda: {"get": 1, "put": 1})

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """Return all operations of a run."""
        homes, values = rng.shuffled(stage.nodes), written_values(rng)
        clients = max(stage.clients, len(homes))
        pairs = [(f"k{number}.x", f"k{number}.y") for number in range(rng.choice((1, 1, 2, 4)))]
        rounds = spread(rng, 2 + stage.intensity * stage.clients // clients // 3, stage.begin_ns, stage.heal_ns)
        rounds += spread(rng, rng.below(2), stage.heal_ns, stage.quiet_ns)
        planned: list[PlannedOperation] = []
        for round_ns in rounds:
            pair, burst_ns = rng.choice(pairs), min(rng.choice(BURSTS_NS), stage.quiet_ns - round_ns)
            writers = rng.shuffled(range(clients))[: rng.choice((1, 1, 2, clients))]
            for client in range(clients):
                at_ns, home = round_ns + rng.below(burst_ns), homes[client % len(homes)]
                key_of = dict(zip("xy", rng.shuffled(pair), strict=True))
                planned += [
                    operation(client, at_ns, "get" if step[0] == "r" else "put", key_of[step[1]], values, home)
                    for step in (rng.choice(WRITERS) if client in writers else READER).split()
                ]
        keys = list(dict.fromkeys(each.key for each in planned))
        client_of = {node: client for client, node in enumerate(homes)}
        return [*planned, *(replace(read, client=client_of[read.node]) for read in final_reads(stage, keys))]

    def adjust(self, plan: Plan, _kinds: Sequence[str], /) -> Plan:
        """In some runs, let simultaneous writes reach their replicas at the same clock reading."""
        return (
            with_constant_delays(plan) if SeededRng(stream(plan.seed, "equal clock readings")).happens(1, 3) else plan
        )
