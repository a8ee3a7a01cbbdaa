"""Claims about user profiles (multi-primary), for the reference implementation with both resolvers and the guide's code."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import count
from typing import Any, Final

from ...checkers.convergence.registers import NewestWins
from ...checkers.crdt.laws import merge_is_a_join
from ...checkers.runs.load_balance import BalancedUpdates
from ...checkers.runs.notes import anomaly_from_notes
from ...checkers.traces.refines import Refines
from ...checkers.verdict import (
    Refuted,
    RunChecker,
    Undecided,
    Verdict,
    conclude,
    on_history,
)
from ...harness.plan import PlannedOperation
from ...harness.swarm import DELAY_MAX_NS
from ...harness.system import Budget, Experiment, Stage, System, Variant
from ...harness.workloads import final_reads, operation, spread
from ...histories.evidence import Evidence
from ...histories.history import Header
from ...histories.trace import Note
from ...histories.values import to_json
from ...impl.node import MS, SECOND, Invocation, Rng
from ...impl.replication.profiles.as_written import STRATEGIES, User, UserDatabase, UserProfileSystem
from ...impl.replication.profiles.client import ProfileClient
from ...impl.replication.profiles.messages import Profile
from ...impl.replication.profiles.mutants import MUTANTS
from ...impl.replication.profiles.reference import ProfileNode
from ...impl.replication.profiles.resolvers import RESOLVERS
from ...specs.maps.last_writer_wins import MAP as LAST_WRITER_WINS
from ...specs.objects import KeyValue
from ..claim import Claim, Trials
from ..clients import refute
from ..combinators import with_further_check
from ..conformance.available.claims import convergence_claim, local_claim
from ..conformance.available.final_reads import check_no_lost_writes, check_overwrites
from ..conformance.implementation import Implementation
from ..conformance.stores.common import BUDGET
from ..parameters import USUAL_FAULTS
from ..progress import recovery_claim
from .risks import unseen_writes

ANTI_ENTROPY_NS: Final = 100 * MS
BOUND_NS: Final = 10 * ANTI_ENTROPY_NS + 4 * DELAY_MAX_NS
"""The time after the heal within which all primaries must agree."""

SETTINGS: Final = {
    "resolver": "field-merge",
    "anti_entropy_ns": ANTI_ENTROPY_NS,
    "batch_max": 8,
    "retry_ns": 100 * MS,
    "recovery_ns": 4 * SECOND,
}
RANGES: Final = {"resolver": lambda rng: rng.choice(tuple(RESOLVERS)), "batch_max": lambda rng: rng.choice((8, 1))}


@dataclass(frozen=True, kw_only=True)
class Edits:
    """A workload of rounds in which every client writes a field of the same profile, each at its own primary.

    Values are unique. At the end, every field is read at every primary.

    Attributes:
        users: The users whose profiles are edited.
        fields: The fields of a profile.
        rounds_max: The maximum number of rounds in a run.
        burst_ns: The window that contains all writes of one round.
        minimum: The number of operations per action that must succeed under faults; see `system.Workload`.
    """

    users: tuple[str, ...] = ("ann", "bob")
    fields: tuple[str, ...] = ("city", "job")
    rounds_max: int = 8
    burst_ns: int = 5 * MS
    minimum: Mapping[str, int] = field(default_factory=lambda: {"put": 2})

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """Plan the operations of one run."""
        homes = rng.shuffled(stage.nodes)
        planned: list[PlannedOperation] = []
        for round_ns in spread(rng, 1 + rng.below(self.rounds_max), stage.begin_ns, stage.heal_ns - self.burst_ns):
            user, fields = rng.choice(self.users), rng.shuffled(self.fields)
            for client in range(stage.clients):
                key = f"{user}.{fields[client % len(fields)]}"
                at_ns, node = round_ns + rng.below(self.burst_ns), homes[client % len(homes)]
                planned.append(operation(client, at_ns, "put", key, iter((len(planned) + 1,)), node))
        return [*planned, *final_reads(stage, [f"{user}.{name}" for user in self.users for name in self.fields])]


WORKLOADS: Final = {"edits": Edits(), "one-field": Edits(users=("ann",), fields=("city",), rounds_max=20)}

_variant: Final = partial(
    Variant, workloads=WORKLOADS, settings=SETTINGS, ranges=RANGES, runs=40, drops_late=True, keeps_sessions=True
)
SYSTEM: Final = System(
    name="profiles",
    variants={
        "reference": _variant(nodes=ProfileNode, client=ProfileClient, mutants=MUTANTS),
        "as-written": _variant(nodes=UserDatabase, client=UserProfileSystem, front="both"),
    },
    budget=Budget(faults=USUAL_FAULTS | {"clock-offset"}, crashed_max="all", torn=True, permanent_crashes=True),
    sizes=(2, 3, 4, 5),
    experiment=Experiment(write=Invocation("put", "ann.city", 1), read=Invocation("get", "ann.city"), model=KeyValue()),
)

REFERENCE: Final = Implementation(
    ProfileNode,
    client=ProfileClient,
    settings={name: SETTINGS[name] for name in ("resolver", "anti_entropy_ns", "retry_ns")},
    ranges={"batch_max": RANGES["batch_max"]},
    features=("read-your-writes", "monotonic-reads"),
    budget=replace(BUDGET, torn=True),
    mutants=MUTANTS,
)
"""The reference of the suite `available-store`."""


def check_applied_once(evidence: Evidence) -> Verdict:
    """Check that no primary issues more timestamps than it was sent writes."""
    noted: Any = [note.fact("updates") for note in evidence.trace.of_kind("merged")]
    issued = Counter(node for _user, _time, node in set().union(*noted))
    for node, stamps in sorted(issued.items()):
        puts = [each for each in evidence.history.operations if each.action == "put" and each.node in {node, None}]
        if stamps > len(puts):
            return refute("applied-once", "applied-twice", f"{node} applied {stamps} writes, but got only:", *puts)
    return conclude(checker="applied-once")


def check_durability(evidence: Evidence) -> Verdict:
    """Check that a restarted node notes, as `merged`, the newest write of each user that it had noted before."""
    shown: dict[str, dict[Any, Any]] = {}
    restarts = 0
    for note in evidence.trace.of_kind("merged", "restart"):
        newest = shown.setdefault(note.node, {})
        if note.kind == "merged":
            updates: Any = note.fact("updates")
            newest[updates[0][0]] = max(updates)
            continue
        if any(_is_at(crash, note) for crash in evidence.trace.of_kind("crash")):
            continue  # it crashed while starting
        restarts += bool(newest)
        later: Any = [each.fact("updates") for each in evidence.trace.of_kind("merged") if _is_at(each, note)]
        for user, update in newest.items():
            if not any(updates[0][0] == user and max(updates) >= update for updates in later):
                headline = f"{note.node} restarts without the write {to_json(update)}, which it had stored:"
                anomaly = anomaly_from_notes("lost-write", headline, note, because="A visible write must be durable.")
                return Refuted(anomaly, checker="keeps-profiles")
    return conclude(vacuous="" if restarts else "no node restarted with data", checker="keeps-profiles")


def _is_at(note: Note, restart: Note) -> bool:
    return (note.node, note.time) == (restart.node, restart.time)


def check_resolver_laws(evidence: Evidence) -> Verdict:
    """Check that the conflict resolver is a join, on the states of the user with the most distinct recorded states."""
    by_user: dict[str, dict[Any, Any]] = {}
    for note in evidence.trace.of_kind("state"):
        state: Any = note.fact("digest")
        by_user.setdefault(state[0], {})[state] = None
    resolve, make_state = resolver_of(evidence.history.header)
    largest = sorted(by_user.values(), key=len)[-1:]
    states = [make_state(state) for states in largest for state in states]
    return merge_is_a_join(states, resolve, tries_max=TRIES_MAX, copy=lambda state: state)


def resolver_of(header: Header) -> tuple[Callable[[Any, Any], Any], Callable[[Any], Any]]:
    """Return the run's conflict resolver (possibly a mutant's) and a function that builds its arguments from noted states."""
    extra: Any = header.extra
    name = extra["settings"]["resolver"]
    if header.variant == "as-written":
        now = count().__next__
        return lambda user1, user2: STRATEGIES[name](user1, user2, now), lambda state: User(*state)
    nodes: Any = SYSTEM.variant("reference", extra.get("mutants", ())).nodes
    return nodes.resolvers[name], Profile.of


@dataclass(frozen=True)
class WithResolver:
    """A checker that applies only to runs with the given conflict resolver."""

    resolver: str
    checker: RunChecker

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return the checker's verdict, or a vacuous one if the run used another resolver."""
        settings: Any = evidence.history.header.extra.get("settings") or {}
        if settings.get("resolver") == self.resolver:
            return self.checker(evidence)
        return Undecided(f"the resolver is not {self.resolver}", is_vacuous=True)


trials: Final = partial(Trials, system="profiles", workload="edits", faults="storm")
"""The default trials. Most profile claims share their runs."""


SKEW_TRIALS: Final = trials(
    on_history(NewestWins()),
    workload="one-field",
    faults="partition,clock-offset",
    blames=frozenset({"clock-offset"}),
    settings={"resolver": "field-merge"},
)
"""Separate trials for clock skew: the anomaly needs a skewed clock and a node that has not received the other write."""

TRIES_MAX: Final = 200
"""The maximum number of state pairs or triples tested per law and run."""

GUIDE: Final = "guide, chapter 3, Master-Master Replication"

_claim: Final = partial(Claim, chapter="replication")

CLAIMS: Final = (
    local_claim("profiles", trials, "profile store", ("put",)).in_chapter(
        "replication",
        source=f"{GUIDE}: 'Multiple Masters: Each can handle writes'",
        variants=tuple(SYSTEM.variants),
        must_kill=("first-only",),
    ),
    _claim(
        id="profiles.write_scaling",
        statement="Write load on the profile store scales with its primaries: at least one of n primaries applies no "
        "more than 2/n of all writes.",
        source="guide, Key Takeaways: 'Master-Master: Write scaling'",
        by=trials(BalancedUpdates(), faults="calm"),
        variants=("as-stated",),
        required=False,
    ),
    convergence_claim(
        "profiles", trials, BOUND_NS, "10 anti-entropy periods plus 4 maximum message delays after the heal"
    ).in_chapter(
        "replication",
        statement="Convergence: all primaries of the profile store reach the same state, with either conflict "
        "resolver.",
        source=f"{GUIDE}: 'Eventual Consistency: All masters eventually agree'",
        antecedent=unseen_writes,
        variants=tuple(SYSTEM.variants),
        must_kill=("tie-takes-second",),
    ),
    _claim(
        id="profiles.resolver_laws",
        statement="The profile store's conflict resolver is commutative, associative and idempotent, so merge order "
        "does not matter.",
        source=f"{GUIDE}: 'Resolve(user1, user2 *User)'; not stated in the guide",
        by=trials(check_resolver_laws),
        antecedent=unseen_writes,
        must_kill=("merge-keeps-first",),
    ),
    _claim(
        id="profiles.lww_loses",
        kind="sometimes",
        statement="Last-write-wins on whole profiles can lose an acknowledged write to a field that was never "
        "overwritten.",
        source=f"{GUIDE}: 'Conflict Resolution'; not stated in the guide",
        by=trials(WithResolver("last-write-wins", check_no_lost_writes)),
    ),
    _claim(
        id="profiles.merge_keeps",
        statement="The field-by-field merge preserves concurrent writes to different fields.",
        source=f"{GUIDE}: 'Merge profiles field by field'",
        by=trials(WithResolver("field-merge", check_no_lost_writes)),
        antecedent=unseen_writes,
        must_kill=("whole-record",),
    ),
    _claim(
        id="profiles.overwrites",
        statement="With the field-by-field merge, a write wins over earlier ones at its primary, despite clock skew "
        "and duplicate requests.",
        source=f"{GUIDE}; not stated in the guide",
        by=trials(with_further_check(WithResolver("field-merge", check_overwrites), check_applied_once)),
        variants=("reference",),
        must_kill=("applies-duplicates",),
    ),
    _claim(
        id="profiles.durable",
        statement="Durability: a primary keeps the writes that it has accepted or merged across a restart.",
        source=f"{GUIDE}; not stated in the guide",
        by=trials(check_durability),
        variants=("reference",),
        must_kill=("overwrites-in-place",),
    ),
    recovery_claim("profiles", "replication", trials, must_kill=("first-only",)),
    _claim(
        id="profiles.skew",
        kind="sometimes",
        statement="Clock skew can make an older write win over a newer one.",
        source=f"{GUIDE}: 'user1.LastModified.After(user2.LastModified)'; not stated in the guide",
        by=SKEW_TRIALS,
    ),
    _claim(
        id="profiles.refines",
        statement="Refinement: the timestamps of each profile are a behavior of the last-writer-wins specification.",
        source="Johnson and Thomas, The Maintenance of Duplicate Databases; not stated in the guide",
        by=trials(Refines(LAST_WRITER_WINS)),
        antecedent=unseen_writes,
        variants=("reference",),
        must_kill=("merge-keeps-first",),
    ),
)
