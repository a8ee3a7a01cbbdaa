"""The workload of an available store: short sequences of reads and writes, by clients that stay at one replica."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from msgspec.structs import replace

from ....harness.plan import Fault, Plan, PlannedOperation
from ....harness.plan_edits import extend_until
from ....harness.randomness import SeededRng, stream
from ....harness.system import Stage
from ....harness.workloads import final_reads, operation, spread, with_constant_delays, written_values
from ....impl.node import MS, Rng
from ..stores.timing import longest_timeout_ns, recovery_ns

WRITERS: Final = ("wx", "wx rx", "wx wx rx", "wx wy", "wx wy wx wy", "rx wy", "rx wx", "rx ry wx")
READER: Final = "rx ry rx ry rx"
"""What a client does in a round: `r` reads and `w` writes one of the two distinct keys x and y."""

BURSTS_NS: Final = (1, 5 * MS, 50 * MS, 300 * MS)
"""The windows in which the clients begin a round. The shortest makes writes simultaneous."""

MANY_KEYS: Final = tuple(f"many{number}" for number in range(40))
MANY_KEYS_EVERY: Final = 8
"""In one of this many runs, a client also writes `MANY_KEYS` at a node that is cut off, so a repair may need several batches."""


def _with_time_for_batches(plan: Plan) -> Plan:
    """Return the plan with a recovery in which a node can repair one key at one other node per timeout."""
    extra_ns = len({each.key for each in plan.operations}) * (plan.nodes - 1) * longest_timeout_ns(plan.settings)
    longer = extend_until(plan, plan.phases.final_ns + extra_ns)
    return replace(longer, settings={**plan.settings, "recovery_ns": recovery_ns(plan.settings) + extra_ns})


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
        if not rng.below(MANY_KEYS_EVERY):
            planned += [operation(0, stage.begin_ns, "put", key, values, homes[0]) for key in MANY_KEYS]
        keys = list(dict.fromkeys(each.key for each in planned))
        client_of = {node: client for client, node in enumerate(homes)}
        return [*planned, *(replace(read, client=client_of[read.node]) for read in final_reads(stage, keys))]

    def adjust(self, plan: Plan, kinds: Sequence[str], /) -> Plan:
        """In some runs, cut off the writer of many keys, or let simultaneous writes arrive at the same clock reading."""
        first = next((each for each in plan.operations if each.key in MANY_KEYS), None)
        if first is not None and "partition" in kinds:
            isolation = Fault(fault="partition", at_ns=first.at_ns, sides=((first.node,),))
            plan = replace(plan, faults=(*plan.faults, isolation))
        if first is not None and kinds:
            plan = _with_time_for_batches(plan)
        return (
            with_constant_delays(plan) if SeededRng(stream(plan.seed, "equal clock readings")).happens(1, 3) else plan
        )
