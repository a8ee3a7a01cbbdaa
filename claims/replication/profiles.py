"""Claims about user profiles with several primaries: the reference with both resolvers, and the guide's code as written."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import count
from typing import Any, Final

from ...checkers.convergence.decision import decide
from ...checkers.convergence.quiescence import Rested
from ...checkers.convergence.registers import NewestWins
from ...checkers.crdt.laws import merge_is_a_join
from ...checkers.runs.load_balance import BalancedUpdates
from ...checkers.verdict import Judge, Refuted, Undecided, Upheld, Verdict, on_history
from ...harness.plan import PlannedOperation
from ...harness.swarm import DELAY_MAX_NS
from ...harness.system import Budget, Experiment, Stage, System, Variant
from ...harness.workloads import final_reads, operation, spread
from ...histories.evidence import Evidence
from ...histories.history import Header
from ...impl.node import MS, SECOND, Invocation, Rng
from ...impl.replication.profiles.as_written import STRATEGIES, User, UserDatabase, UserProfileSystem
from ...impl.replication.profiles.client import ProfileClient
from ...impl.replication.profiles.messages import Profile
from ...impl.replication.profiles.mutants import MUTANTS
from ...impl.replication.profiles.reference import ProfileNode
from ...impl.replication.profiles.resolvers import RESOLVERS
from ...specs.objects import KeyValue
from ..claim import Claim, Trials
from ..parameters import USUAL_FAULTS
from .checkers.primary import TakenWhereAsked
from .risks import unseen_writes

ANTI_ENTROPY_NS: Final = 100 * MS
BOUND_NS: Final = 10 * ANTI_ENTROPY_NS + 4 * DELAY_MAX_NS
"""Within this time after the heal all primaries agree."""

SETTINGS: Final = {
    "resolver": "field-merge",
    "anti_entropy_ns": ANTI_ENTROPY_NS,
    "batch_max": 8,
    "retry_ns": 100 * MS,
    "recovery_ns": 4 * SECOND,
}
RANGES: Final = {"resolver": lambda rng: rng.choice(tuple(RESOLVERS))}


@dataclass(frozen=True, kw_only=True)
class Edits:
    """Users edit profiles in rounds: in each, all of them write a field of the same user, each at a primary of their own.

    Every value is unique. At the end each primary is asked for each field.

    Attributes:
        users, fields: whose profiles, and what they say.
        rounds_max: how many rounds a run has at most.
        rush_ns: how close together the writes of a round are.
        minimum: see `system.Workload`.
    """

    users: tuple[str, ...] = ("ann", "bob")
    fields: tuple[str, ...] = ("city", "job")
    rounds_max: int = 8
    rush_ns: int = 5 * MS
    minimum: Mapping[str, int] = field(default_factory=lambda: {"put": 2})

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """All operations of a run."""
        homes = rng.shuffled(stage.nodes)
        planned: list[PlannedOperation] = []
        for round_ns in spread(rng, 1 + rng.below(self.rounds_max), stage.begin_ns, stage.heal_ns - self.rush_ns):
            user, fields = rng.choice(self.users), rng.shuffled(self.fields)
            for client in range(stage.clients):
                key = f"{user}.{fields[client % len(fields)]}"
                at_ns, node = round_ns + rng.below(self.rush_ns), homes[client % len(homes)]
                planned.append(operation(client, at_ns, "put", key, iter((len(planned) + 1,)), node))
        return [*planned, *final_reads(stage, [f"{user}.{name}" for user in self.users for name in self.fields])]


WORKLOADS: Final = {"edits": Edits(), "one-field": Edits(users=("ann",), fields=("city",), rounds_max=20)}

_variant: Final = partial(Variant, workloads=WORKLOADS, settings=SETTINGS, ranges=RANGES, runs=40)
SYSTEM: Final = System(
    name="profiles",
    variants={
        "reference": _variant(nodes=ProfileNode, client=ProfileClient, mutants=MUTANTS),
        "as-written": _variant(nodes=UserDatabase, client=UserProfileSystem, front="both"),
    },
    budget=Budget(faults=USUAL_FAULTS | {"clock-offset"}, crashed_max="all", torn=True),
    sizes=(2, 3, 4, 5),
    experiment=Experiment(write=Invocation("put", "ann.city", 1), read=Invocation("get", "ann.city"), model=KeyValue()),
)


def _in_the_end(evidence: Evidence) -> Verdict:
    return decide(evidence.history, ["eventual.visibility"])["eventual.visibility"]


def agreed(evidence: Evidence) -> Verdict:
    """Whether all primaries show the same in the end; what that is, is another question."""
    verdict = _in_the_end(evidence)
    if isinstance(verdict, Refuted) and verdict.anomaly.kind != "divergent-finals":  # which is looked for first
        return Upheld(checker=verdict.checker, method=verdict.method, operations=verdict.operations)
    return verdict


def kept(evidence: Evidence) -> Verdict:
    """Whether no field is empty in the end that somebody has written."""
    verdict = _in_the_end(evidence)
    if isinstance(verdict, Refuted) and verdict.anomaly.kind == "divergent-finals":
        return Undecided("the primaries do not agree what was kept", checker=verdict.checker)
    return verdict


def lawful(evidence: Evidence) -> Verdict:
    """Whether what settles conflicts is a join, on the states of the user of whom primaries had the most."""
    held: dict[str, dict[Any, Any]] = {}
    for note in evidence.trace.of_kind("state"):
        state: Any = note.fact("digest")
        held.setdefault(state[0], {})[state] = None
    resolve, made_of = resolution(evidence.history.header)
    most = sorted(held.values(), key=len)[-1:]
    states = [made_of(state) for states in most for state in states]
    return merge_is_a_join(states, resolve, tries_max=TRIES_MAX, copy=lambda state: state)


def resolution(header: Header) -> tuple[Callable[[Any, Any], Any], Callable[[Any], Any]]:
    """What settled the conflicts of a run, a mutant's too; and what makes its arguments of the states that were noted."""
    told: Any = header.extra
    name = told["settings"]["resolver"]
    if header.variant == "as-written":
        now = count().__next__
        return lambda user1, user2: STRATEGIES[name](user1, user2, now), lambda state: User(*state)
    nodes: Any = SYSTEM.variant("reference", told.get("mutants", ())).nodes
    return nodes.resolvers[name], Profile.of


@dataclass(frozen=True)
class Resolving:
    """A checker of the runs with one resolver."""

    resolver: str
    judge: Judge

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Its verdict, or none."""
        settings: Any = evidence.history.header.extra.get("settings") or {}
        if settings.get("resolver") == self.resolver:
            return self.judge(evidence)
        return Undecided(f"the resolver is not {self.resolver}", is_vacuous=True)


trials: Final = partial(Trials, system="profiles", workload="edits", faults="storm")
"""Claims about profiles share their runs."""


SKEWED: Final = trials(
    on_history(NewestWins()),
    workload="one-field",
    faults="partition,clock-offset",
    blames=frozenset({"clock-offset"}),
    settings={"resolver": "field-merge"},
)
"""Apart from the others: it takes a clock that is off, and a node that has not heard of the other's write."""

TRIES_MAX: Final = 200
"""How many pairs and triples of states each law is tried on in a run."""

GUIDE: Final = "guide, 3, Master-Master Replication"

_claim: Final = partial(Claim, chapter="replication")

CLAIMS: Final = (
    _claim(
        id="profiles.any_primary_writes",
        statement="Every primary takes writes.",
        source=f"{GUIDE}: 'Multiple Masters: Each can handle writes'",
        by=trials(on_history(TakenWhereAsked(actions=("put",)))),
        killers=("first-only",),
    ),
    _claim(
        id="profiles.write_scaling",
        statement="Twice as many primaries take twice as many writes.",
        source="guide, Key Takeaways: 'Master-Master: Write scaling'",
        by=trials(BalancedUpdates(), faults="calm"),
        variants=("as-stated",),
        required=False,
    ),
    _claim(
        id="profiles.converges",
        kind="eventually",
        statement="All primaries agree, whichever resolver settles their conflicts.",
        source=f"{GUIDE}: 'Eventual Consistency: All masters eventually agree'",
        by=trials(Rested(judge=agreed, rest_ns=BOUND_NS, updates=("put",))),
        antecedent=unseen_writes,
        bound="10 periods of anti-entropy and 4 of the largest delays after the heal",
        killers=("tie-takes-second",),
    ),
    _claim(
        id="profiles.resolver_laws",
        statement="What settles conflicts is commutative, associative and idempotent, so the order of settling does not matter.",
        source=f"{GUIDE}: 'Resolve(user1, user2 *User)'; the guide does not say it",
        by=trials(lawful),
        antecedent=unseen_writes,
        killers=("merge-keeps-first",),
    ),
    _claim(
        id="profiles.lww_loses",
        kind="sometimes",
        statement="Last-write-wins loses an acknowledged write that nobody has overwritten.",
        source=f"{GUIDE}: 'Conflict Resolution'; the guide does not say it",
        by=trials(Resolving("last-write-wins", kept)),
    ),
    _claim(
        id="profiles.merge_keeps",
        statement="A merge by fields keeps concurrent writes of different fields.",
        source=f"{GUIDE}: 'Merge profiles field by field'",
        by=trials(Resolving("field-merge", kept)),
        antecedent=unseen_writes,
        killers=("whole-record",),
    ),
    _claim(
        id="profiles.skew",
        kind="sometimes",
        statement="Because of a skewed clock an older write wins over a newer one.",
        source=f"{GUIDE}: 'user1.LastModified.After(user2.LastModified)'; the guide does not say it",
        by=SKEWED,
    ),
)
