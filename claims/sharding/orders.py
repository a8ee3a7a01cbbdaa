"""Claims about the range-sharded order store, for the reference implementation and the guide's code."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

from ...checkers.convergence.elements import DuplicateFree
from ...checkers.invariants import GrowOnly, RangeQueries, Set
from ...checkers.runs.load_balance import BalancedRequests
from ...checkers.traces.refines import Refines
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
from ...specs.maps.shard_move import MAP as SHARD_MOVE
from ...specs.objects import GrowOnlyMap
from ..claim import Claim, Examination, Trials
from ..clients import Refusals
from ..combinators import with_further_check
from ..conformance.sharding.claims import fault_isolation_claim
from ..parameters import USUAL_FAULTS, client_timeout_ns
from ..progress import recovery_claim
from .checkers.placement import AvailableDuringMigration, LocalScans
from .risks import check_fault_isolation, crashes_after_creation, is_not_move, migrations

SPAN_SIZE: Final = 10_000
"""The number of user ids in each node's initial range, as in the guide."""


@dataclass(frozen=True, kw_only=True)
class Customers:
    """A workload in which users at range boundaries create and read orders.

    Each order has a unique id, whose number is also its amount. Some gets request another user's order. In some runs,
    one user gets more requests than all others together. At the end, every user's orders are listed.

    Attributes:
        actions: The actions to use in addition to create and list.
        users_max: The maximum number of users in a run.
        minimum: The number of operations per action that must succeed under faults; see `system.Workload`.
    """

    actions: tuple[str, ...] = ("get",)
    users_max: int = 5
    minimum: Mapping[str, int] = field(default_factory=lambda: {"create": 2, "list": 1})

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """Plan the operations of one run."""
        users = self._users(stage, rng)
        weighted_users = (*users, *users[:1] * rng.choice((0, 2 * len(users))))
        weights = {"create": 2.0, "list": 1.0} | {action: rng.choice((0.5, 1.0, 2.0)) for action in self.actions}
        orders: list[tuple[int, str]] = []

        def draw_arguments(action: str) -> tuple[int | None, Any]:
            """Draw the key and argument of an operation."""
            user = rng.choice(weighted_users)
            match action:
                case "create":
                    orders.append((user, f"o{len(orders) + 1}"))
                    return user, (orders[-1][1], len(orders))
                case "get":
                    owner, order = rng.choice(orders or [(user, "o1")])
                    return rng.choice((owner, owner, user)), order
                case "list":
                    return user, None
            bounds = sorted((user, rng.choice(users)))
            return None, (*bounds, rng.choice(stage.nodes)) if action == "move" else tuple(bounds)

        planned: list[PlannedOperation] = []
        for client in range(stage.clients):
            times = spread(rng, stage.intensity, stage.begin_ns, stage.heal_ns)
            for at_ns in (*times, *spread(rng, 1, stage.heal_ns, stage.quiet_ns)):
                action = drawn(rng, weights)
                key, argument = draw_arguments(action)
                planned.append(PlannedOperation(client=client, at_ns=at_ns, action=action, key=key, argument=argument))
        return [*planned, *self._final_reads(stage, users)]

    def _users(self, stage: Stage, rng: Rng) -> list[int]:
        size = stage.settings["span_size"]
        bounds = [user for index in range(len(stage.nodes)) for user in (size * index + 1, size * (index + 1))]
        return rng.shuffled(bounds)[: 2 + rng.below(self.users_max - 1)]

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
"""Default settings. The client timeout exceeds the longest round trip, so a timeout means that no response was sent."""

_variant: Final = partial(Variant, runs=40, settings=SETTINGS, keeps_sessions=True)
SYSTEM: Final = System(
    name="orders",
    variants={
        "reference": _variant(
            nodes=OrderNode,
            client=OrderClient,
            workloads={"customers": Customers(actions=("get", "range", "move"))},
            mutants=MUTANTS,
            ranges={"span_size": lambda rng: rng.choice((SPAN_SIZE, 2))},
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


def check_total_map(variant: str, mutants: Sequence[str] = ()) -> Verdict:
    """Check that each boundary user id maps to its shard, and that ids outside all ranges are rejected."""
    shards: dict[int, str | None] = {-1: None, 0: None, 3 * SPAN_SIZE + 1: None}
    for index in range(3):
        shards |= dict.fromkeys((index * SPAN_SIZE + 1, (index + 1) * SPAN_SIZE), f"n{index + 1}")
    requests = [(user, action) for user in shards for action in ("create", "get")]
    planned = tuple(
        PlannedOperation(client=0, at_ns=0, action=action, key=user, argument=("o1", 1) if action == "create" else "o1")
        for user, action in requests
    )
    phases = Phases(SECOND, SECOND, SECOND, SECOND)
    run = run_plan(
        Plan(system="orders", variant=variant, mutants=tuple(mutants), operations=planned, phases=phases), SYSTEM
    )
    details: dict[str, Any] = {
        "checker": "total-map",
        "method": "boundary values of all ranges",
        "operations": len(requests),
    }
    for (user, _), operation in zip(requests, run.evidence.history.operations, strict=True):
        shard = shards[user]
        if operation.node != shard or operation.outcome is not (Kind.OK if shard else Kind.FAIL):
            expected = f"This user belongs to {shard}:" if shard else "This user is in no range; the request must fail:"
            return Refuted(Anomaly("wrong-shard", (expected, f"  {operation}"), operations=(operation,)), **details)
    return Upheld(**details)


trials: Final = partial(Trials, system="orders", workload="customers", faults="storm")
"""The default trials. Claims about response times override `faults`, because they need a reliable network."""


SET_ACTIONS: Final[Mapping[str, Any]] = {"adds": ("create",), "read": "list"}
ACCEPTS_MOVES: Final = Refusals(must_accept=lambda operation: operation.action == "move")
GUIDE: Final = "guide, chapter 4, Range-Based Sharding"

_claim: Final = partial(Claim, chapter="sharding")

CLAIMS: Final = (
    fault_isolation_claim("order store", trials, check_fault_isolation).in_chapter(
        "sharding",
        source="guide, chapter 4, What is Sharding: 'Failure of one shard doesn't affect others'",
        variants=("reference", "as-written"),
        must_kill=("asks-every-shard", "off-by-one"),
    ),
    _claim(
        id="orders.total_map",
        statement="Every valid user id maps to exactly one shard, and a request for any other id returns an error.",
        source=f"{GUIDE}: 'user IDs 1-1000 go to shard 1, 1001-2000 go to shard 2'",
        by=Examination(examine=check_total_map),
    ),
    _claim(
        id="orders.per_user_linearizable",
        statement="The operations on each user's orders are linearizable.",
        source=f"{GUIDE}, `CreateOrder`, `GetOrder`, `GetOrdersByUser`",
        by=trials(on_history(GrowOnly())),
        antecedent=crashes_after_creation,
        must_kill=("caches-reads",),
    ),
    _claim(
        id="orders.range_local",
        statement="A range query visits only the shards that it overlaps, and returns all acknowledged orders, sorted.",
        source=f"{GUIDE}: 'Efficient for queries like \"users between 1000-2000\"'",
        by=trials(all_of(LocalScans(), on_history(RangeQueries(adds=("create",))))),
        variants=("reference",),
        must_kill=("visits-all",),
    ),
    _claim(
        id="orders.hot_spot",
        kind="sometimes",
        statement="Hot spot: one popular user can direct most requests to a single shard.",
        source=f"{GUIDE}: 'Some ranges might be more popular'",
        by=trials(BalancedRequests(actions=GrowOnlyMap.actions), faults="calm"),
    ),
    _claim(
        id="orders.rebalance_loses_nothing",
        statement="Splitting, merging and moving ranges neither loses nor duplicates an acknowledged order.",
        source=f"{GUIDE}: 'Difficult to rebalance data'; not stated in the guide",
        by=trials(all_of(on_history(Set(**SET_ACTIONS)), on_history(DuplicateFree(**SET_ACTIONS)))),
        antecedent=migrations,
        variants=("reference",),
        must_kill=("moves-without-fence",),
    ),
    _claim(
        id="orders.rebalance_blocks_little",
        statement="While a range migrates, every operation on it succeeds or is rejected within the client timeout.",
        source=f"{GUIDE}: 'Difficult to rebalance data'; not stated in the guide",
        by=trials(with_further_check(AvailableDuringMigration(bound=client_timeout_ns), ACCEPTS_MOVES), faults="crash"),
        variants=("reference",),
        must_kill=("blocks-while-moving",),
    ),
    _claim(
        id="orders.durable",
        statement="Durability: an acknowledged order survives a crash and restart.",
        source=f"{GUIDE}, `writeToDatabase`",
        by=trials(on_history(Set(**SET_ACTIONS)), faults="crash"),
        antecedent=crashes_after_creation,
        must_kill=("no-sync",),
    ),
    recovery_claim("orders", "sharding", trials, counts=is_not_move, must_kill=("hands-over-once",)),
    _claim(
        id="orders.refines",
        statement="Refinement: the moves, writes and reads of each user are a behavior of the shard move specification.",
        source=f"{GUIDE}; not stated in the guide",
        by=trials(Refines(SHARD_MOVE)),
        antecedent=migrations,
        variants=("reference",),
        must_kill=("moves-without-fence", "caches-reads"),
    ),
)
