"""Claims about the feed: the reference implementation, and the guide's code as written and as intended."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import combinations
from typing import Any, Final

import msgspec

from ...checkers.convergence.agreement import Lossless
from ...checkers.convergence.elements import Retained
from ...checkers.grouping import group_by
from ...checkers.invariants.sets import SetFull
from ...checkers.runs.delays import delays_of
from ...checkers.runs.timeline import Timeline, is_during
from ...checkers.traces.refines import Refines
from ...checkers.verdict import Anomaly, Refuted, Undecided, Verdict, conclude
from ...harness.plan import Fault, Plan, PlannedOperation
from ...harness.randomness import SeededRng, stream
from ...harness.swarm import DELAY_MAX_NS
from ...harness.system import Budget, Experiment, Stage, System, Variant
from ...harness.workloads import drawn, final_reads, spread
from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.history import History
from ...histories.values import identity
from ...impl.cap.feed import as_meant, as_written
from ...impl.cap.feed.client import FeedClient
from ...impl.cap.feed.mutants import MUTANTS
from ...impl.cap.feed.reference import FeedNode
from ...impl.node import MS, SECOND, Invocation, Rng
from ...specs.maps.partitioned_register import ExperimentHistory
from ...specs.objects import AppendList
from ...specs.protocols.available_register import AvailableRegister
from ..claim import Claim, Trials
from ..clients import refute
from ..combinators import with_further_check
from ..conformance.available.claims import availability_claim
from ..parameters import USUAL_FAULTS, client_timeout_ns, setting
from ..progress import recovery_claim
from .checkers.copies import CacheExpiry
from .risks import acknowledged_in_partitions, crashes_after

ANTI_ENTROPY_NS: Final = 50 * MS


@dataclass(frozen=True, kw_only=True)
class Posting:
    """A workload of posts with unique texts and reads of feeds. At the end, each feed is read at each node.

    Attributes:
        users: The owners of the feeds.
        posts: The relative frequency of posts.
        reads: The relative frequency of reads.
        minimum: The number of operations per action that must succeed under faults; see `system.Workload`.
    """

    users: tuple[str, ...] = ("ann", "bob", "")
    posts: int = 1
    reads: int = 1
    minimum: Mapping[str, int] = field(default_factory=lambda: {"post": 3, "read": 3})

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """Return the operations of one run."""
        planned: list[PlannedOperation] = []
        for client in range(stage.clients):
            home = rng.choice(stage.nodes)
            for at_ns in (*spread(rng, stage.intensity // 2, stage.begin_ns, stage.heal_ns), stage.heal_ns):
                action = drawn(rng, {"post": self.posts, "read": self.reads})
                text = f"p{len(planned) + 1}" if action == "post" else None
                user = rng.choice(self.users)
                planned.append(PlannedOperation(client, at_ns, action, key=user, argument=text, node=home))
        return [*planned, *final_reads(stage, self.users, "read")]


class ReadingInOutage(Posting):
    """The same workload, with an outage of all nodes, in which clients can only use their caches."""

    def adjust(self, plan: Plan, kinds: Sequence[str], /) -> Plan:
        """Add a crash of all nodes that may outlast the cache entries."""
        if "crash" not in kinds:
            return plan
        rng, heal_ns = SeededRng(stream(plan.seed, "outage")), plan.phases.heal_ns
        length_ns = rng.between(1, 2 * plan.settings["cache_ns"])
        outage = Fault(fault="crash", at_ns=rng.between(heal_ns // 3, heal_ns // 2), undo_after_ns=length_ns)
        return msgspec.structs.replace(plan, faults=(*plan.faults, outage))


WORKLOADS: Final = {
    "posting": Posting(),
    "reading": ReadingInOutage(users=("ann",), reads=9, minimum={"read": 1}),
}
"""The feed's workloads. `reading` exercises the client cache, which every post invalidates."""

SETTINGS: Final = {
    "anti_entropy_ns": ANTI_ENTROPY_NS,
    "batch_max": 64,
    "cache_ns": 500 * MS,
    "copies_max": 100,
    "health_ns": 100 * MS,
    "retry_ns": 40 * MS,
    "recovery_ns": 10 * ANTI_ENTROPY_NS + 4 * DELAY_MAX_NS,
}
"""The feed's settings. The guide's five minutes are scaled down so that cache entries expire within a run."""

PORT_SETTINGS: Final = {**SETTINGS, "client_timeout_ns": SECOND}
"""The ports ping the nodes in turn, so a request must outlast six failed health checks in the largest cluster."""

_variant: Final = partial(Variant, workloads=WORKLOADS, runs=40, settings=SETTINGS, keeps_sessions=True)
_port: Final = partial(_variant, settings=PORT_SETTINGS, front="both")
SYSTEM: Final = System(
    name="feed",
    variants={
        "reference": _variant(
            nodes=FeedNode,
            client=FeedClient,
            mutants=MUTANTS,
            ranges={
                "batch_max": lambda rng: rng.choice((64, 64, 3, 1)),
                "copies_max": lambda rng: rng.choice((100, 100, 1)),
            },
        ),
        "as-written": _port(nodes=as_written.FeedNode, client=as_written.SocialMediaSystem),
        "as-meant": _port(nodes=as_meant.FeedNode, client=as_meant.SocialMediaSystem),
    },
    budget=Budget(faults=USUAL_FAULTS, crashed_max="all", torn=True, permanent_crashes=True),
    sizes=(2, 3, 4, 5, 6, 7),
    clients_pinned=True,
    experiment=Experiment(
        write=Invocation("post", "ann", "hello"), read=Invocation("read", "ann"), model=AppendList("post")
    ),
)


# --- checkers


def without_cached_reads(evidence: Evidence) -> History:
    """Return the history without the reads that were served from the client's cache, since no node produced them."""
    cache_hits = {(note.time, identity(note.fact("key"))) for note in evidence.trace.of_kind("recalled")}
    operations = evidence.history.operations
    return evidence.history.without(
        each for each in operations if (each.completed_ns, identity(each.key)) in cache_hits
    )


def check_convergence(evidence: Evidence) -> Verdict:
    """Check that the final reads include every post that a surviving node acknowledged."""
    history = without_cached_reads(evidence)
    crashed = Timeline(evidence).permanently_crashed
    return Lossless(adds=("post",)).check(history.without(op for op in posts(history) if op.node in crashed))


def check_survives_node_loss(evidence: Evidence) -> Verdict:
    """Check that the final reads include every post that was read, and was acknowledged by a permanently crashed node."""
    history = without_cached_reads(evidence)
    crashed = Timeline(evidence).permanently_crashed
    seen = {identity(text) for op in history.operations if isinstance(op.result, tuple) for text in op.result}
    exempt = (op for op in posts(history) if op.node not in crashed or identity(op.argument) not in seen)
    return Lossless(adds=("post",)).check(history.without(exempt))


def posts(history: History) -> list[Operation]:
    """Return the post operations."""
    return [op for op in history.operations if op.action == "post"]


@dataclass(frozen=True, kw_only=True)
class PostsRetained:
    """Checks that each node shows the posts that it acknowledged; with `own`, only to their authors."""

    own: bool = False

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return the verdict, which is vacuous if no read followed a post at its node."""
        verdict = Retained(adds=("post",), own=self.own).check(without_cached_reads(evidence))
        return replace(verdict, is_vacuous=True) if isinstance(verdict, Undecided) else verdict


def check_posts_stay(evidence: Evidence) -> Verdict:
    """Check that a post that a node has shown, wherever it was posted, is in every later read at that node."""
    reads: Any = (op for op in without_cached_reads(evidence).operations if isinstance(op.result, tuple))
    for same_feed in group_by(reads, lambda read: (read.node, read.key)).values():
        for earlier, later in combinations(same_feed, 2):
            if earlier.precedes(later) and not set(earlier.result) <= set(later.result):
                return refute("posts-stay", "not-retained", f"{later.node} lost a post that it showed:", earlier, later)
    return conclude(checker="posts-stay")


def check_same_feeds(evidence: Evidence) -> Verdict:
    """Check that a post that was read or acknowledged appears in all later reads."""
    verdict = SetFull(adds=("post",), linearizable=True).check(without_cached_reads(evidence))
    if isinstance(verdict, Refuted) and verdict.anomaly.kind == "never-read":
        return Undecided("no read returned the post, so the feeds did not differ", checker=verdict.checker)
    return verdict


def check_failover(evidence: Evidence) -> Verdict:
    """Check that no request times out or falls back to the cache while a node is up. Only crashes may be injected."""
    timeline, nodes = Timeline(evidence), evidence.trace.nodes
    round_ns = len(nodes) * setting(evidence, "retry_ns")
    is_patient = client_timeout_ns(evidence) > 2 * (round_ns + delays_of(evidence).round_trip_ns)
    if any(fault.kind not in {"crash", "forsake"} for fault in timeline.faults) or not is_patient:
        return conclude(vacuous="messages may be lost or too slow", checker="fails-over")
    served = {each.invocation for each in without_cached_reads(evidence).operations}
    hits = evidence.trace.of_kind("recalled")
    if len(hits) > len(evidence.history.operations) - len(served):
        explanation = (f"Clients found a cached feed {len(hits)} times, but returned it less often.",)
        return Refuted(Anomaly("unanswered", explanation), checker="fails-over")
    is_fast = delays_of(evidence).round_trip_ns < setting(evidence, "retry_ns") // 2
    required = [
        each
        for each in evidence.history.operations
        if each.completion is not None and not all(is_during(each, timeline.down[node]) for node in nodes)
    ]
    for each in required:
        if each.outcome is not Kind.OK or (is_fast and each.invocation not in served):
            lines = ("No node served this request, although one was up all the time:", f"  {each}")
            return Refuted(Anomaly("unanswered", lines, operations=(each,)), checker="fails-over")
        home = evidence.history[each.invocation].node or each.node
        if each.node != home and (each.completed_ns or 0) < (each.invoked_ns or 0) + setting(evidence, "retry_ns"):
            return refute("fails-over", "wrong-node", f"{each.node} served the first attempt for {home}:", each)
    return conclude(vacuous="" if required else "no request had a live node", checker="fails-over")


def check_cache_use(evidence: Evidence) -> Verdict:
    """Check that a read falls back to the client's last fetch, unless that has expired or the client has posted since."""
    fallback_ns = (len(evidence.trace.nodes) + 1) * setting(evidence, "retry_ns")
    by_feed = group_by(evidence.history.operations, lambda each: (each.process, each.key))
    has_capacity = len({user for _, user in by_feed}) <= setting(evidence, "copies_max")
    for operations in by_feed.values():
        fetch = None
        for each in operations:
            if each.outcome is Kind.OK and evidence.history[each.completion or 0].node is None:  # no node replied
                if fetch is None or (each.action, each.result) != ("read", fetch.result):
                    return refute("cache-use", "wrong-copy", "The cache had no valid feed for this request:", each)
            elif each.outcome is Kind.OK:
                fetch = each if each.action == "read" else None
            elif fetch and each.action == "read" and has_capacity:
                expires_ns = (fetch.completed_ns or 0) + cache_ns(evidence)
                if (each.invoked_ns or 0) + fallback_ns < min(expires_ns, each.completed_ns or 0):
                    return refute("cache-use", "unanswered", "A read of a cached feed timed out:", fetch, each)
    return conclude(checker="cache-use")


def cache_ns(evidence: Evidence) -> int:
    """Return the maximum age of a cache entry."""
    return setting(evidence, "cache_ns")


# --- antecedents


def posts_in_cuts(evidence: Evidence) -> int:
    """Count the posts acknowledged during a partition."""
    return acknowledged_in_partitions(evidence, "post")


def crashes_after_posts(evidence: Evidence) -> int:
    """Count the crashes of nodes that had acknowledged a post."""
    return crashes_after(evidence, "post")


trials: Final = partial(Trials, system="feed", workload="posting", faults="storm")
"""A `Trials` factory, so that most claims about the feed share their runs."""
reading_trials: Final = partial(
    trials, workload="reading", faults="crash", settings={"retry_ns": 10 * MS, "health_ns": 10 * MS}
)


GUIDE: Final = "guide, chapter 1, Social Media Feed"
STORING_VARIANTS: Final = ("reference", "as-meant")
"""The variants that store posts. As written, no node ever stores one."""

_claim: Final = partial(Claim, chapter="cap", variants=tuple(SYSTEM.variants))

CLAIMS: Final = (
    availability_claim("feed", partial(trials, workload="experiment", faults="partition")).in_chapter(
        "cap",
        source=f"{GUIDE}: 'AP System: Prioritizes Availability over Consistency'",
        variants=tuple(SYSTEM.variants),
        must_kill=("waits-for-majority",),
    ),
    _claim(
        id="feed.converges",
        kind="eventually",
        statement="Every acknowledged post eventually appears at all nodes.",
        source="guide, chapter 5, What is Eventual Consistency: 'the system will eventually become consistent'",
        by=trials(check_convergence),
        antecedent=posts_in_cuts,
        bound="10 anti-entropy periods plus 4 maximum message delays after the faults heal",
        must_kill=("no-anti-entropy",),
    ),
    _claim(
        id="feed.survives_restart",
        statement="A post that a node has acknowledged or shown survives a crash and restart of that node.",
        source=f"{GUIDE}, `AddPost`, which returns no error; not stated in the guide",
        by=trials(with_further_check(PostsRetained(), check_posts_stay)),
        antecedent=crashes_after_posts,
        must_kill=("acknowledges-before-sync",),
    ),
    _claim(
        id="feed.loses_with_disk",
        kind="sometimes",
        statement="A post can be lost if the only node that stores it crashes permanently.",
        source="a consequence of acknowledging before replicating; not stated in the guide",
        by=trials(check_survives_node_loss),
        variants=STORING_VARIANTS,
    ),
    _claim(
        id="feed.differs",
        kind="sometimes",
        statement="Users can see different feeds.",
        source=f"{GUIDE}: 'Users might see slightly different feeds, but the system remains available'",
        by=trials(check_same_feeds),
        variants=STORING_VARIANTS,
    ),
    _claim(
        id="feed.cache_bound",
        statement="A cached feed that is served when no node responds is at most five minutes old.",
        source=f"{GUIDE}, `GetUserFeed`: '5*time.Minute'",
        by=reading_trials(CacheExpiry(bound=cache_ns)),
        must_kill=("no-expiry",),
    ),
    _claim(
        id="feed.read_your_writes",
        statement="In a session pinned to one node, users see their own posts.",
        source="a common expectation of a feed; not stated in the guide",
        by=trials(PostsRetained(own=True)),
        must_kill=("reads-old-snapshot",),
    ),
    _claim(
        id="feed.fails_over",
        statement="While any node is up, a client gets its request served; otherwise a read falls back to its cache.",
        source=f"{GUIDE}: 'AP System: Prioritizes Availability over Consistency'",
        by=reading_trials(with_further_check(check_failover, check_cache_use)),
        variants=("reference",),
    ),
    recovery_claim("feed", "cap", trials, must_kill=("stops-posting",)),
    _claim(
        id="feed.refines",
        statement="Refinement: during a partition, the feed behaves like the specification of an available register.",
        source="Gilbert and Lynch, Brewer's conjecture; not stated in the guide",
        by=trials(
            Refines(ExperimentHistory(AvailableRegister, ((), ("hello",)))), workload="experiment", faults="partition"
        ),
        variants=("reference",),
        must_kill=("waits-for-majority",),
    ),
)
