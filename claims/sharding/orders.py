"""Claims about the orders: users in ranges that move from node to node, and the guide's code as written."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

from ...checkers.convergence.appearance import DuplicateFree
from ...checkers.invariants import GrowOnly, RangeQueries, Set
from ...checkers.runs.load_balance import BalancedRequests
from ...checkers.verdict import Anomaly, Refuted, Upheld, Verdict, all_of, on_history
from ...harness.plan import Phases, Plan, PlannedOperation
from ...harness.simulator.run import run_plan
from ...harness.swarm import DELAY_MAX_NS
from ...harness.system import Budget, Experiment, Stage, System, Variant
from ...harness.workloads import drawn, spread
from ...histories.event import Kind
from ...impl.node import MS, SECOND, Invocation, Rng
from ...impl.sharding.orders.as_written import OrderShard, OrderShardingSystem
from ...impl.sharding.orders.client import OrderClient
from ...impl.sharding.orders.mutants import MUTANTS
from ...impl.sharding.orders.reference import OrderNode
from ...specs.objects import GrowOnlyMap
from ..claim import Claim, Examination, Trials
from ..parameters import USUAL_FAULTS, client_timeout_ns
from .checkers.placement import AnsweredDuringMigration, LocalScans
from .risks import arrivals, crashes_after_creation, isolated, requests_beside_a_crash

SPAN_SIZE: Final = 10_000
"""How many users a node has at first, as in the guide."""


@dataclass(frozen=True, kw_only=True)
class Customers:
    """Users at the ends of ranges order, and look at what they have ordered.

    Every order has an id of its own, whose number is its amount; a few ask for an order of somebody else. In some runs one
    user is more popular than all others together. In the end everybody's orders are listed.

    Attributes:
        actions: what they do, besides create and list.
        users_max: how many users a run has at most.
        minimum: see `system.Workload`.
    """

    actions: tuple[str, ...] = ("get",)
    users_max: int = 5
    minimum: Mapping[str, int] = field(default_factory=lambda: {"create": 2, "list": 1})

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """All operations of a run."""
        users = self._users(stage, rng)
        asked = (*users, *users[:1] * rng.choice((0, 2 * len(users))))
        weights = {"create": 2.0, "list": 1.0} | {action: rng.choice((0.5, 1.0, 2.0)) for action in self.actions}
        orders: list[tuple[int, str]] = []

        def drawn_for(action: str) -> tuple[int | None, Any]:
            """A key and an argument."""
            user = rng.choice(asked)
            match action:
                case "create":
                    orders.append((user, f"o{len(orders) + 1}"))
                    return user, (orders[-1][1], len(orders))
                case "get":
                    owner, order = rng.choice(orders or [(user, "o1")])
                    return rng.choice((owner, owner, user)), order
                case "list":
                    return user, None
            ends = sorted((user, rng.choice(users)))
            return None, (*ends, rng.choice(stage.nodes)) if action == "move" else tuple(ends)

        planned: list[PlannedOperation] = []
        for client in range(stage.clients):
            times = spread(rng, stage.intensity, stage.begin_ns, stage.heal_ns)
            for at_ns in (*times, *spread(rng, 1, stage.heal_ns, stage.quiet_ns)):
                action = drawn(rng, weights)
                key, argument = drawn_for(action)
                planned.append(PlannedOperation(client=client, at_ns=at_ns, action=action, key=key, argument=argument))
        return [*planned, *self._final_reads(stage, users)]

    def _users(self, stage: Stage, rng: Rng) -> list[int]:
        size = stage.settings["span_size"]
        ends = [user for place in range(len(stage.nodes)) for user in (size * place + 1, size * (place + 1))]
        return rng.shuffled(ends)[: 2 + rng.below(self.users_max - 1)]

    @staticmethod
    def _final_reads(stage: Stage, users: Sequence[int]) -> list[PlannedOperation]:
        return [
            PlannedOperation(client=number % stage.clients, at_ns=stage.final_ns, action="list", key=user)
            for number, user in enumerate(users)
        ]


SETTINGS: Final = {
    "span_size": SPAN_SIZE,
    "retry_ns": 100 * MS,
    "client_timeout_ns": 2 * DELAY_MAX_NS + 100 * MS,
}
"""Clients wait for longer than any question and its answer can take, so that silence says something."""

_variant: Final = partial(Variant, runs=40, settings=SETTINGS)
SYSTEM: Final = System(
    name="orders",
    variants={
        "reference": _variant(
            nodes=OrderNode,
            client=OrderClient,
            workloads={"customers": Customers(actions=("get", "range", "move"))},
            mutants=MUTANTS,
        ),
        "as-written": _variant(
            nodes=OrderShard, client=OrderShardingSystem, workloads={"customers": Customers()}, front="both"
        ),
    },
    budget=Budget(faults=USUAL_FAULTS, crashed_max="all", torn=True),
    sizes=(2, 3, 4, 5),
    experiment=Experiment(write=Invocation("create", 1, ("o1", 7)), read=Invocation("list", 1), model=GrowOnlyMap()),
)


# --- an examination


def total_map(variant: str, mutants: Sequence[str] = ()) -> Verdict:
    """Whether each user at an end of a range has one shard, and nobody else has any: who creates an order, and who finds it."""
    shards: dict[int, str | None] = {-1: None, 0: None, 3 * SPAN_SIZE + 1: None}
    for place in range(3):
        shards |= dict.fromkeys((place * SPAN_SIZE + 1, (place + 1) * SPAN_SIZE), f"n{place + 1}")
    asked = [(user, action) for user in shards for action in ("create", "get")]
    planned = tuple(
        PlannedOperation(client=0, at_ns=0, action=action, key=user, argument=("o1", 1) if action == "create" else "o1")
        for user, action in asked
    )
    phases = Phases(SECOND, SECOND, SECOND, SECOND)
    run = run_plan(
        Plan(system="orders", variant=variant, mutants=tuple(mutants), operations=planned, phases=phases), SYSTEM
    )
    about: dict[str, Any] = {"checker": "total-map", "method": "the ends of all ranges", "operations": len(asked)}
    for (user, _), operation in zip(asked, run.evidence.history.operations, strict=True):
        shard = shards[user]
        if operation.node != shard or operation.outcome is not (Kind.OK if shard else Kind.FAIL):
            expected = f"{shard} has this user:" if shard else "Nobody has this user, and whoever asks is to be told:"
            return Refuted(Anomaly("wrong-shard", (expected, f"  {operation}"), operations=(operation,)), **about)
    return Upheld(**about)


trials: Final = partial(Trials, system="orders", workload="customers", faults="storm")
"""Claims about who is answered in time need runs in which nothing happens to messages."""


CREATED: Final[Mapping[str, Any]] = {"adds": ("create",), "read": "list"}
GUIDE: Final = "guide, 4, Range-Based Sharding"

_claim: Final = partial(Claim, chapter="sharding")

CLAIMS: Final = (
    _claim(
        id="sharding.fault_isolation",
        statement="While a shard is down, operations on the others complete before their clients give up.",
        source="guide, 4, Why Sharding: 'Failure of one shard doesn't affect others'",
        by=trials(isolated, faults="crash"),
        antecedent=requests_beside_a_crash,
        killers=("asks-every-shard", "off-by-one"),
    ),
    _claim(
        id="orders.total_map",
        statement="Each user of the domain has exactly one shard, and whoever asks for another one gets a clear error.",
        source=f"{GUIDE}: 'user IDs 1-1000 go to shard 1, 1001-2000 go to shard 2'",
        by=Examination(examine=total_map),
    ),
    _claim(
        id="orders.per_user_linearizable",
        statement="What is created and read of one user is linearizable.",
        source=f"{GUIDE}, `CreateOrder`, `GetOrder`, `GetOrdersByUser`",
        by=trials(on_history(GrowOnly())),
        antecedent=crashes_after_creation,
        killers=("caches-reads",),
    ),
    _claim(
        id="orders.range_local",
        statement="A range query visits only the shards that it overlaps, and returns all acknowledged orders in order.",
        source=f"{GUIDE}: 'Efficient for queries like \"users between 1000-2000\"'",
        by=trials(all_of(LocalScans(), on_history(RangeQueries(adds=("create",))))),
        variants=("reference",),
        killers=("visits-all",),
    ),
    _claim(
        id="orders.hot_spot",
        kind="sometimes",
        statement="One shard gets most of the requests, where one of its users is popular.",
        source=f"{GUIDE}: 'Some ranges might be more popular'",
        by=trials(BalancedRequests(actions=GrowOnlyMap.actions), faults="calm"),
    ),
    _claim(
        id="orders.rebalance_loses_nothing",
        statement="Splitting, merging and moving ranges loses and doubles no acknowledged order.",
        source=f"{GUIDE}: 'Difficult to rebalance data'; the guide does not say it",
        by=trials(all_of(on_history(Set(**CREATED)), on_history(DuplicateFree(**CREATED)))),
        antecedent=arrivals,
        variants=("reference",),
        killers=("moves-without-fence",),
    ),
    _claim(
        id="orders.rebalance_blocks_little",
        statement="While a range moves, each operation on it is answered or refused before its client gives up.",
        source=f"{GUIDE}: 'Difficult to rebalance data'; the guide does not say it",
        by=trials(AnsweredDuringMigration(bound=client_timeout_ns), faults="crash"),
        variants=("reference",),
        killers=("blocks-while-moving",),
    ),
    _claim(
        id="orders.durable",
        statement="An acknowledged order survives crash and restart.",
        source=f"{GUIDE}, `writeToDatabase`",
        by=trials(on_history(Set(**CREATED)), faults="crash"),
        antecedent=crashes_after_creation,
        killers=("no-sync",),
    ),
)
