"""Claims about the hash-sharded cache, for the reference implementation and the guide's code."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

from msgspec.structs import replace

from ...checkers.assess import Linearizable
from ...checkers.runs.load_balance import BalancedRequests
from ...checkers.verdict import Refuted, Verdict, all_of, on_trace
from ...harness.plan import Fault, Plan, PlannedOperation
from ...harness.system import Budget, Experiment, Stage, System, Variant
from ...harness.workloads import drawn, spread
from ...histories.event import Operation
from ...histories.evidence import Evidence
from ...impl.conformance.partitioning import KEY_FAMILIES, key_family
from ...impl.node import MS, SECOND, Invocation, Rng
from ...impl.sharding.cache.as_written import CacheShard, DistributedCache, hash_func
from ...impl.sharding.cache.client import CacheClient
from ...impl.sharding.cache.mutants import MUTANTS
from ...impl.sharding.cache.reference import CacheNode
from ...specs.objects import LossyMap
from ..claim import Claim, Examination, Trials
from ..conformance.partitioning.measures import MANY_SHARDS
from ..parameters import USUAL_FAULTS, setting
from ..progress import recovery_claim
from .checkers.caches import EvictsLeastRecentlyUsed, EvictsOnlyForNewKeys, Expires, HitRate, WithinCapacity
from .checkers.placement import Placement, check_resizes, remaps_few_keys, spreads_evenly

RESIZES_MAX: Final = 24


@dataclass(frozen=True, kw_only=True)
class Lookups:
    """A workload that sets, gets and deletes a few keys, and changes the number of shards.

    Values are unique. After the heal, each client sets one of two keys and then gets it three times.

    Attributes:
        actions: The actions to use in addition to set and get.
        keys: The keys, one character each. Repeat a character to make that key more popular. The default
            keys cover all shards, so that every resize moves some.
        minimum: The number of operations per action that must succeed under faults; see `system.Workload`.
    """

    actions: tuple[str, ...] = ("delete", "resize")
    keys: str = "giloty"
    minimum: Mapping[str, int] = field(default_factory=lambda: {"get": 2, "set": 2})

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """Plan the operations of one run."""
        weights = {"set": 2.0, "get": 2.0, "delete": rng.choice((0.0, 0.3, 1.0)) if "delete" in self.actions else 0.0}
        values = iter(range(1, 1_000_000))
        keys, intensity = self.keys, stage.intensity // 2
        if stage.has_hot_key:
            keys, intensity = rng.choice(self.keys), stage.intensity
        planned: list[PlannedOperation] = []
        for client in range(stage.clients):
            times = spread(rng, intensity, stage.begin_ns, stage.heal_ns)
            requests = [(at_ns, drawn(rng, weights), rng.choice(keys)) for at_ns in times]
            later = spread(rng, 4, (stage.heal_ns + stage.quiet_ns) // 2, stage.quiet_ns)
            requests += zip(later, ("set", "get", "get", "get"), [self.keys[client % 2]] * 4, strict=True)
            planned += [
                PlannedOperation(client, at_ns, action, key, next(values) if action == "set" else None)
                for at_ns, action, key in requests
            ]
        return [*planned, *self._resizes(stage, rng)] if "resize" in self.actions else planned

    def adjust(self, plan: Plan, kinds: Sequence[str], /) -> Plan:
        """With many resizes, replace the faults by late duplicates, which may find a key back at its former shard."""
        if "duplication" not in kinds or sum(each.action == "resize" for each in plan.operations) < RESIZES_MAX:
            return plan
        return replace(plan, faults=(Fault(fault="duplication", at_ns=0, rate=0.5, amount_ns=SECOND),))

    @staticmethod
    def _resizes(stage: Stage, rng: Rng) -> Iterator[PlannedOperation]:
        """Plan resizes. They have their own clients, which wait through outages without holding up other requests."""
        for at_ns in spread(rng, rng.choice((1, 2, 8, RESIZES_MAX)), stage.begin_ns, stage.heal_ns):
            client, shards, node = (
                stage.clients + rng.below(2),
                1 + rng.below(len(stage.nodes)),
                rng.choice(stage.nodes),
            )
            yield PlannedOperation(client, at_ns, "resize", argument=shards, node=node, timeout_ns=stage.heal_ns)


SETTINGS: Final = {
    "capacity": 3,
    "shards": 2,
    "ttl_ns": 5 * SECOND,
    "prepare_ns": 100 * MS,
    "retry_ns": 100 * MS,
}
RANGES: Final = {
    "capacity": lambda rng: rng.choice((1, 2, 3, 3, 6)),
    "shards": lambda rng: rng.choice((1, 2, 3)),
    "ttl_ns": lambda rng: rng.choice((5 * SECOND, SECOND, 200 * MS)),
}

_variant: Final = partial(Variant, settings=SETTINGS, ranges=RANGES, runs=40, keeps_sessions=True)
SYSTEM: Final = System(
    name="cache",
    variants={
        "reference": _variant(
            nodes=CacheNode,
            client=CacheClient,
            workloads={"lookups": Lookups(), "one-hot-key": Lookups(actions=(), keys="aaaaaaabc")},
            mutants=MUTANTS,
        ),
        "as-written": _variant(
            nodes=CacheShard, client=DistributedCache, workloads={"lookups": Lookups(actions=("delete",))}, front="both"
        ),
    },
    budget=Budget(faults=USUAL_FAULTS, crashed_max="all"),
    sizes=(1, 2, 3, 4, 5),
    experiment=Experiment(write=Invocation("set", "a", 1), read=Invocation("get", "a"), model=LossyMap()),
)


# --- checkers


def check_capacity(evidence: Evidence) -> Verdict:
    """Check that no shard ever exceeds its capacity."""
    return WithinCapacity(capacity=setting(evidence, "capacity"))(evidence)


def check_ttl(evidence: Evidence) -> Verdict:
    """Check that no value is read after its TTL."""
    return Expires(ttl_ns=setting(evidence, "ttl_ns")).check(evidence.history)


def check_hit_rate(evidence: Evidence) -> Verdict:
    """Check that at least half of the eligible gets after the heal are hits."""
    return HitRate(ttl_ns=setting(evidence, "ttl_ns"), capacity=setting(evidence, "capacity")).check(evidence.history)


def check_lossy_map(evidence: Evidence) -> Verdict:
    """Check that the history, without resizes, is linearizable as a map that may drop entries."""
    history = evidence.history.filter(lambda event: event.action != "resize")
    return Linearizable(LossyMap()).check(history)


def check_ownership(evidence: Evidence) -> Verdict:
    """Check the resizes of a run against the placement function of its nodes."""
    extra: Any = evidence.history.header.extra
    nodes: Any = SYSTEM.variant("reference", extra.get("mutants", ())).nodes
    return check_resizes(evidence, nodes.place)


def must_succeed(operation: Operation, _evidence: Evidence) -> bool:
    """Return whether the operation must succeed. A redirect after a retry leaves it indeterminate, by design."""
    return operation.error != "ask again"


def entry_losses(evidence: Evidence) -> int:
    """Count the crashes, evictions and dropped entries."""
    return len(evidence.trace.of_kind("crash", "evicted", "dropped"))


# --- examinations


KEYS_MAX: Final = 20_000
ORDINARY_KEYS_MAX: Final = 1_000
"""The number of keys for many shards. It is smaller, because rendezvous hashing weighs each key at each shard."""


def keys() -> dict[str, Sequence[str]]:
    """Return three families of realistic keys, with `KEYS_MAX` keys in each."""
    return {name: key_family(name, KEYS_MAX) for name in KEY_FAMILIES}


def on_placement(examine: Callable[[Placement], Verdict]) -> Examination:
    """Return an examination that applies `examine` to a variant's key placement function."""

    def examine_variant(variant: str, mutants: Sequence[str] = ()) -> Verdict:
        nodes: Any = SYSTEM.variant(variant, mutants).nodes
        return examine(hash_func if variant == "as-written" else nodes.place)

    return Examination(examine=examine_variant)


def check_uniformity(place: Placement) -> Verdict:
    """Check that sequential keys are distributed uniformly over many shards, and each key family over a few."""
    # Ordinary keys come first, because they make a fairer counterexample than anagrams do.
    ordinary = {"sequential": key_family("sequential", ORDINARY_KEYS_MAX)}
    verdict = spreads_evenly(place, ordinary, size=MANY_SHARDS)
    if isinstance(verdict, Refuted):
        return verdict
    return spreads_evenly(place, keys())


def check_remapping(place: Placement) -> Verdict:
    """Check that adding a shard moves only that shard's share of the keys."""
    return remaps_few_keys(place, keys()["sequential"])


trials: Final = partial(Trials, system="cache", workload="lookups", faults="storm")
"""The default trials. Most cache claims share their runs."""


GUIDE: Final = "guide, chapter 4, Hash-Based Sharding"

_claim: Final = partial(Claim, chapter="sharding")

CLAIMS: Final = (
    _claim(
        id="cache.even",
        statement="The cache's hash function distributes keys uniformly over the shards (chi-square test).",
        source=f"{GUIDE}: 'Hash function distributes data evenly'",
        by=on_placement(check_uniformity),
        must_kill=("sum-of-characters",),
    ),
    _claim(
        id="cache.no_hot_spots",
        statement="With one hot key, hash sharding still balances load: none of the cache's n shards serves more than "
        "2/n of the requests.",
        source=f"{GUIDE}: 'No hot spots: All shards get similar load'",
        by=trials(
            BalancedRequests(actions=frozenset({"get", "set"})),
            workload="one-hot-key",
            faults="calm",
            settings={"shards": 5},
        ),
        variants=("as-stated",),
        required=False,
    ),
    _claim(
        id="cache.lru",
        statement="A full shard evicts its least recently used entry.",
        source=f"{GUIDE}: 'evictionPolicy: \"LRU\"'",
        by=trials(on_trace(EvictsLeastRecentlyUsed())),
        must_kill=("evicts-oldest",),
    ),
    _claim(
        id="cache.capacity",
        statement="A shard never holds more entries than its capacity.",
        source=f"{GUIDE}: 'Check if shard is full'",
        by=trials(check_capacity),
        must_kill=("no-eviction",),
    ),
    _claim(
        id="cache.update_evicts_nothing",
        statement="Overwriting an existing key evicts no entry.",
        source=f"{GUIDE}: 'len(shard.data) >= shard.maxSize'; not stated in the guide",
        by=trials(on_trace(EvictsOnlyForNewKeys())),
        must_kill=("evicts-on-update",),
    ),
    _claim(
        id="cache.ttl",
        statement="No value is read after its TTL has expired.",
        source=f"{GUIDE}: 'Check if expired'",
        by=trials(check_ttl),
        must_kill=("ignores-ttl",),
    ),
    _claim(
        id="cache.rebalance_cost",
        statement="Minimal disruption: adding a cache shard moves only that shard's share of the keys, and none "
        "between existing shards.",
        source=f"{GUIDE}: 'Adding/removing shards requires data movement'; not stated in the guide",
        by=on_placement(check_remapping),
        must_kill=("modulo",),
    ),
    _claim(
        id="cache.coherent",
        statement="The cache is linearizable as a map that may drop entries; without faults, at least half of the "
        "gets for recently set keys hit.",
        source="what is expected of a cache; not stated in the guide",
        by=trials(all_of(check_lossy_map, check_hit_rate)),
        antecedent=entry_losses,
        must_kill=("serves-stale-after-delete", "asks-nobody"),
    ),
    _claim(
        id="cache.resizes",
        statement="Once a resize completes, no shard serves a key that it has given up, even after a restart.",
        source=f"{GUIDE}: 'Adding/removing shards requires data movement'; not stated in the guide",
        by=trials(check_ownership),
        variants=("reference",),
        must_kill=("promise-not-persisted",),
    ),
    recovery_claim("cache", "sharding", trials, counts=must_succeed, must_kill=("prepares-once",)),
)
