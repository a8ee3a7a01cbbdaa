"""Claims about conflict-free replicated data types: ten types, each with three kinds of delivery, and the same four claims."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from operator import attrgetter
from typing import Any, Final, NamedTuple, TypeAlias

from ...checkers.convergence.spread import TakenInEverywhere
from ...checkers.convergence.states import StronglyConvergent
from ...checkers.crdt.counters import SumOfSeen
from ...checkers.crdt.lists import StrongList
from ...checkers.crdt.maps import EachKey
from ...checkers.crdt.noted import CrdtChecker, Lawful, Specified
from ...checkers.crdt.registers import LastWriterWins, MultiValue
from ...checkers.crdt.sets import AddWins, ObservedRemove, RemovedForGood
from ...checkers.verdict import on_trace
from ...harness.plan import PlannedOperation
from ...harness.swarm import DELAY_MAX_NS
from ...harness.system import Budget, Experiment, Stage, System, Variant
from ...harness.workloads import Usage, final_reads, spread
from ...histories.evidence import Evidence
from ...histories.values import Value
from ...impl.convergence.crdts.client import ObjectClient
from ...impl.convergence.crdts.lattices import DataType
from ...impl.convergence.crdts.mutants import MUTANTS
from ...impl.convergence.crdts.reference import Replica
from ...impl.node import MS, Invocation, Rng
from ...specs.objects.register import Register
from ..claim import Claim, Trials
from ..parameters import USUAL_FAULTS
from .risks import concurrent_updates, updates_missing_at_heal

Change: TypeAlias = tuple[str, Value, Value]
"""Action, key and argument."""

UPDATES: Final = ("add", "write", "put", "insert", "remove", "delete")
"""All actions but reads. Every data type has one of the first four."""

ANTI_ENTROPY_NS: Final = 200 * MS
BOUND_NS: Final = 5 * ANTI_ENTROPY_NS + 2 * DELAY_MAX_NS
"""By then each replica has asked each of the others, and has the answer."""


def change(of: str, rng: Rng, number: int) -> Change:
    """An update for that data type; the number is unique. There are few elements, keys and places, so that updates meet."""
    action = rng.choice(("add", "add", "remove"))
    match of:
        case "g-counter":
            return "add", None, number
        case "pn-counter":
            return "add", None, rng.choice((number, -number))
        case "g-set":
            return "add", None, rng.choice("abcdefgh")
        case "2p-set" | "or-set":
            return action, None, rng.choice("abcd")
        case "lww-register" | "mv-register":
            return "write", None, number
        case "lww-map" | "or-map":
            return ("put", rng.choice("xy"), number) if action == "add" else ("remove", rng.choice("xy"), None)
    return ("insert", rng.below(6), f"e{number}") if action == "add" else ("delete", rng.below(3), None)


RUSH_NS: Final = 20 * MS
"""How close together the operations of a round are."""


def rounds(stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
    """The users of one object update or read it in rounds, all at about the same time, each at a replica of their own.

    The last round comes just before the heal. At the end each replica is read. One in six of the operations that a client may invoke is enough to
    show what there is to see; none has to complete, but the updates that every object needs are never left out.
    """
    homes = rng.shuffled(stage.nodes)
    last_ns = stage.heal_ns - RUSH_NS
    moments = [*spread(rng, max(1, stage.intensity // 6), stage.begin_ns, last_ns), last_ns]
    planned: list[PlannedOperation] = []
    for round_ns, client in ((at_ns, client) for at_ns in moments for client in range(stage.clients)):
        update = change(stage.settings["type"], rng, len(planned) + 1)
        action, key, argument = update if rng.below(5) else ("read", None, None)
        at_ns, home = round_ns + rng.below(RUSH_NS), homes[client % len(homes)]
        planned.append(
            PlannedOperation(client=client, at_ns=at_ns, action=action, key=key, argument=argument, node=home)
        )
    return [*planned, *final_reads(stage, (None,), "read")]


SYSTEM: Final = System(
    name="crdts",
    variants={
        "reference": Variant(
            nodes=Replica,
            client=ObjectClient,
            workloads={"rounds": Usage(rounds, dict.fromkeys(UPDATES[:4], 0))},
            mutants=MUTANTS,
            settings={
                "type": "lww-register",
                "delivery": "state",
                "anti_entropy_ns": ANTI_ENTROPY_NS,
                "retry_ns": 100 * MS,
                "recovery_ns": BOUND_NS,
            },
            ranges={"delivery": lambda rng: rng.choice(("state", "delta", "operation"))},
            runs=30,
        ),
    },
    budget=Budget(faults=USUAL_FAULTS | {"reordering"}, crashed_max="all", torn=True),
    sizes=(2, 3, 4, 5),
    clients_pinned=True,
    experiment=Experiment(write=Invocation("write", argument=1), read=Invocation("read"), model=Register()),
)


def hosted(evidence: Evidence) -> type[DataType]:
    """The data type whose states a run had: that of its replicas, which a mutant may have changed."""
    header = evidence.history.header
    told: Any = header.extra
    replica: Any = SYSTEM.variant(str(header.variant), told.get("mutants", ())).nodes
    of: type[DataType] = replica.types[told["settings"]["type"]]
    return of


STUDY: Final = "Shapiro and others, A comprehensive study of convergent and commutative replicated data types"
DELTAS: Final = "Almeida, Shoker and Baquero, Delta state replicated data types"
LISTS: Final = "Attiya and others, Specification and complexity of collaborative text editing"
GUIDE: Final = "guide, 5, takeaways: 'conflict-free replicated data types'"


class Type(NamedTuple):
    """What is said about one data type.

    Attributes:
        name: as people write it.
        shows: what a replica shows of the updates that it has taken in.
        specification: decides that.
        killers: the mutants that it must refute.
        source: who says so.
    """

    name: str
    shows: str
    specification: CrdtChecker
    killers: tuple[str, ...]
    source: str = STUDY


LATEST: Final = "the value with the latest timestamp, and a new one is later than all that its replica had seen"
CURRENT: Final = "the values that no later update had observed"
COUNTER_KILLERS: Final = ("merge-adds", "applies-twice", "ignores-gaps")
LWW_KILLERS: Final = ("tie-by-arrival", "lagging-clock")

TYPES: Final[Mapping[str, Type]] = {
    "g-counter": Type("G-counter", "the sum of all increments", SumOfSeen(), COUNTER_KILLERS),
    "pn-counter": Type("PN-counter", "the sum of all increments and decrements", SumOfSeen(), COUNTER_KILLERS),
    "g-set": Type("G-set", "all elements that were added", AddWins(), ("merge-replaces",)),
    "2p-set": Type(
        "2P-set",
        "the elements that were added and never removed, and only what it shows can be removed there",
        RemovedForGood(),
        ("merge-revives", "removes-what-is-not-there"),
    ),
    "or-set": Type(
        "OR-set",
        "the elements with an add that no remove had observed, and only what it shows can be removed there",
        ObservedRemove(),
        ("remove-forgets-observed", "removes-what-is-not-there"),
    ),
    "lww-register": Type("LWW-register", LATEST, LastWriterWins(), LWW_KILLERS),
    "mv-register": Type("MV-register", CURRENT, MultiValue(), ("drops-siblings",)),
    "lww-map": Type("LWW-map", f"for each key {LATEST}", EachKey(of=LastWriterWins(write="put")), LWW_KILLERS),
    "or-map": Type(
        "OR-map",
        f"for each key {CURRENT}: a put wins over a concurrent remove",
        EachKey(of=MultiValue(write="put")),
        ("drops-siblings", "remove-forgets-observed"),
        DELTAS,
    ),
    "rga": Type(
        "RGA",
        "the elements that were inserted and not deleted, each where it was inserted, in one order for all replicas",
        StrongList(),
        ("index-insert", "inserts-behind", "merge-revives"),
        LISTS,
    ),
}


def claims_about(of: str, told: Type) -> Iterator[Claim]:
    """The four claims about a data type."""
    trials = partial(Trials, system="crdts", workload="rounds", faults="storm", settings={"type": of})

    claim = partial(Claim, chapter="convergence", variants=("reference",), antecedent=concurrent_updates)
    yield claim(
        id=f"crdt.{of}.laws",
        statement=f"{told.name}: states merge in any order and any number of times to the same state, and only grow.",
        source=f"{STUDY}, 2.3.1, monotonic semilattices; {GUIDE}",
        by=trials(Lawful(hosted)),
        killers=("merge-replaces",),
    )
    yield claim(
        id=f"crdt.{of}.convergent",
        statement=f"{told.name}: replicas that have taken in the same updates have the same state.",
        source=f"{STUDY}, 2.3, convergence; {GUIDE}",
        by=trials(on_trace(StronglyConvergent())),
        killers=("merge-replaces",),
    )
    yield claim(
        id=f"crdt.{of}.semantics",
        statement=f"{told.name}: of the updates that it has taken in, a replica shows {told.shows}.",
        source=told.source,
        by=trials(Specified(told.specification)),
        killers=told.killers,
    )
    yield claim(
        id=f"crdt.{of}.delivers",
        kind="eventually",
        statement=f"{told.name}: every replica takes in every acknowledged update.",
        source=f"{STUDY}, 2.3, convergence; {GUIDE}",
        by=trials(TakenInEverywhere(bound_ns=BOUND_NS, updates=UPDATES, name_of=attrgetter("result"))),
        antecedent=updates_missing_at_heal,
        bound="5 periods of anti-entropy and 2 of the largest delays after the heal",
        killers=("no-anti-entropy", "acknowledges-before-sync"),
    )


CLAIMS: Final = tuple(claim for name, told in TYPES.items() for claim in claims_about(name, told))
