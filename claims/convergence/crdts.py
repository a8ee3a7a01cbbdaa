"""Claims about CRDTs: four claims for each of ten data types, under state-, delta- and operation-based replication."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from operator import attrgetter
from typing import Any, Final, NamedTuple, TypeAlias

from ...checkers.convergence.propagation import MergedEverywhere
from ...checkers.convergence.states import StronglyConvergent
from ...checkers.crdt.counters import CounterSum
from ...checkers.crdt.from_trace import CrdtChecker, MatchesSpecification, SemilatticeLaws
from ...checkers.crdt.lists import StrongList
from ...checkers.crdt.maps import EachKey
from ...checkers.crdt.registers import LastWriterWins, MultiValue
from ...checkers.crdt.sets import AddWins, ObservedRemove, TwoPhaseSet
from ...checkers.runs.progress import Progress
from ...checkers.traces.refines import Refines
from ...checkers.verdict import all_of, on_trace
from ...harness.plan import PlannedOperation
from ...harness.swarm import DELAY_MAX_NS
from ...harness.system import Budget, Experiment, Stage, System, Variant
from ...harness.workloads import Usage, final_reads, spread, written_values
from ...histories.event import Operation
from ...histories.evidence import Evidence
from ...histories.values import Value
from ...impl.convergence.crdts.client import ObjectClient
from ...impl.convergence.crdts.lattices import DataType
from ...impl.convergence.crdts.mutants import MUTANTS
from ...impl.convergence.crdts.reference import Replica
from ...impl.node import MS, Invocation, Rng
from ...specs.maps.add_wins_set import MAP as ADD_WINS_SET
from ...specs.objects.register import Register
from ..claim import Claim, Trials
from ..clients import check_home_node
from ..combinators import with_further_check
from ..parameters import USUAL_FAULTS
from .replies import RepliesMatchNotes
from .risks import concurrent_updates, updates_missing_at_heal

Update: TypeAlias = tuple[str, Value, Value]
"""An update as (action, key, argument)."""

UPDATES: Final = ("add", "write", "put", "insert", "remove", "delete")
"""All update actions. Every data type supports one of the first four."""

ANTI_ENTROPY_NS: Final = 200 * MS
BOUND_NS: Final = 5 * ANTI_ENTROPY_NS + 2 * DELAY_MAX_NS
"""The delivery bound: enough time for each replica to complete an anti-entropy exchange with every other."""


def draw_update(type_name: str, rng: Rng, number: int) -> Update:
    """Draw an update for the data type `type_name`, using the unique `number` as its value.

    Elements, keys and positions come from small sets, so that updates conflict.
    """
    action = rng.choice(("add", "add", "remove"))
    match type_name:
        case "g-counter":
            return "add", None, number if rng.below(10) else -number
        case "pn-counter":
            return "add", None, rng.choice((number, -number))
        case "g-set":
            return "add", None, rng.choice(("", *"abcdefg"))
        case "2p-set" | "or-set":
            return action, None, rng.choice(("", "a", "b", "c"))
        case "lww-register" | "mv-register":
            return "write", None, number
        case "lww-map" | "or-map":
            return ("put", rng.choice("xy"), number) if action == "add" else ("remove", rng.choice("xy"), None)
    return (
        ("insert", rng.below(6), f"e{number}" if number else "") if action == "add" else ("delete", rng.below(3), None)
    )


INVALID_KEY: Final = -1
"""A key or index for which every data type must refuse an update."""

BURST_NS: Final = 20 * MS
"""The window that contains all operations of one round."""


def plan_rounds(stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
    """Plan rounds in which all clients update or read one object at about the same time, each at its own replica.

    There is a round just before the heal, and in one run of four another one after it; later updates can repair a lost
    message by chance. Every replica is read at the end. A sixth of the usual number of
    operations is enough to expose bugs. No operation is required to complete, but the basic updates of each data type
    are never left out.
    """
    homes = rng.shuffled(stage.nodes)
    last_ns = stage.heal_ns - BURST_NS
    round_times = [*spread(rng, max(1, stage.intensity // 6), stage.begin_ns, last_ns), last_ns]
    round_times += [] if rng.below(4) else [stage.heal_ns]
    values = written_values(rng)
    planned: list[PlannedOperation] = []
    for round_ns, client in ((at_ns, client) for at_ns in round_times for client in range(stage.clients)):
        update = draw_update(stage.settings["type"], rng, next(values))
        action, key, argument = update if rng.below(5) else ("read", None, None)
        key = INVALID_KEY if action != "read" and not rng.below(25) else key
        at_ns, home = round_ns + rng.below(BURST_NS), homes[client % len(homes)]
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
            keeps_sessions=True,
            workloads={"rounds": Usage(plan_rounds, dict.fromkeys(UPDATES[:4], 0))},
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
            short_recovery_ns=3 * ANTI_ENTROPY_NS,
        ),
    },
    budget=Budget(faults=USUAL_FAULTS | {"reordering"}, crashed_max="all", torn=True, permanent_crashes=True),
    sizes=(2, 3, 4, 5),
    clients_pinned=True,
    experiment=Experiment(write=Invocation("write", argument=1), read=Invocation("read"), model=Register()),
)


def data_type_of(evidence: Evidence) -> type[DataType]:
    """Return the data type that the replicas used in this run, which a mutant may have replaced."""
    header = evidence.history.header
    extra: Any = header.extra
    replica: Any = SYSTEM.variant(str(header.variant), extra.get("mutants", ())).nodes
    data_type: type[DataType] = replica.types[extra["settings"]["type"]]
    return data_type


CRDT_PAPER: Final = "Shapiro and others, A comprehensive study of convergent and commutative replicated data types"
DELTA_PAPER: Final = "Almeida, Shoker and Baquero, Delta state replicated data types"
LIST_PAPER: Final = "Attiya and others, Specification and complexity of collaborative text editing"
GUIDE: Final = "guide, chapter 5, takeaways: 'conflict-free replicated data types'"


class CrdtDescription(NamedTuple):
    """The specification of one CRDT, from which its claims are generated.

    Attributes:
        name: The conventional name, such as "OR-set".
        read_semantics: What a read returns, as a phrase for the claim's statement.
        specification: The checker for those read semantics.
        must_kill: The mutants that the semantics claim must refute.
        source: The paper that defines the data type.
    """

    name: str
    read_semantics: str
    specification: CrdtChecker
    must_kill: tuple[str, ...]
    source: str = CRDT_PAPER


LWW_SEMANTICS: Final = "the value with the largest timestamp; a new timestamp exceeds all that its replica has observed"
MULTI_VALUE_SEMANTICS: Final = "the values that no other delivered update observed"
COUNTER_MUTANTS: Final = ("merge-adds", "applies-twice", "ignores-gaps")
LWW_MUTANTS: Final = ("tie-by-arrival", "lagging-clock")

TYPES: Final[Mapping[str, CrdtDescription]] = {
    "g-counter": CrdtDescription("G-counter", "the sum of all increments", CounterSum(), COUNTER_MUTANTS),
    "pn-counter": CrdtDescription(
        "PN-counter", "the sum of all increments and decrements", CounterSum(), COUNTER_MUTANTS
    ),
    "g-set": CrdtDescription("G-set", "all added elements", AddWins(), ("merge-replaces",)),
    "2p-set": CrdtDescription(
        "2P-set",
        "the elements added and never removed; a replica removes only elements that it contains",
        TwoPhaseSet(),
        ("merge-revives", "removes-what-is-not-there"),
    ),
    "or-set": CrdtDescription(
        "OR-set",
        "the elements with an add that no remove observed; a replica removes only elements that it contains",
        ObservedRemove(),
        ("remove-forgets-observed", "removes-what-is-not-there"),
    ),
    "lww-register": CrdtDescription("LWW-register", LWW_SEMANTICS, LastWriterWins(), LWW_MUTANTS),
    "mv-register": CrdtDescription("MV-register", MULTI_VALUE_SEMANTICS, MultiValue(), ("drops-siblings",)),
    "lww-map": CrdtDescription(
        "LWW-map", f"each key with {LWW_SEMANTICS}", EachKey(of=LastWriterWins(write="put")), LWW_MUTANTS
    ),
    "or-map": CrdtDescription(
        "OR-map",
        f"each key with {MULTI_VALUE_SEMANTICS}; a put wins over a concurrent remove",
        EachKey(of=MultiValue(write="put")),
        ("drops-siblings", "remove-forgets-observed"),
        DELTA_PAPER,
    ),
    "rga": CrdtDescription(
        "RGA",
        "the elements inserted and not deleted, each at its insertion position, in one order for all replicas (the strong list specification)",
        StrongList(may_hold_back=False),
        ("index-insert", "inserts-behind", "merge-revives"),
        LIST_PAPER,
    ),
}


def _is_always_valid(request: Operation, _evidence: Evidence) -> bool:
    """Return whether no replica may refuse a request of the workload."""
    is_negative = isinstance(request.argument, int) and request.argument < 0
    return request.action not in {"remove", "delete"} and request.key != INVALID_KEY and not is_negative


MERGED_EVERYWHERE: Final = MergedEverywhere(bound_ns=BOUND_NS, updates=UPDATES, name_of=attrgetter("result"))
ANSWERS: Final = Progress(bound=BOUND_NS, counts=_is_always_valid)


def claims_about(type_name: str, crdt: CrdtDescription) -> Iterator[Claim]:
    """Yield the four claims about a data type: laws, convergence, semantics and delivery."""
    trials = partial(Trials, system="crdts", workload="rounds", faults="storm", settings={"type": type_name})

    claim = partial(Claim, chapter="convergence", variants=("reference",), antecedent=concurrent_updates)
    yield claim(
        id=f"crdt.{type_name}.laws",
        statement=f"{crdt.name}: merge is commutative, associative and idempotent, and states only grow.",
        source=f"{CRDT_PAPER}, 2.3.1, monotonic semilattices; {GUIDE}",
        by=trials(SemilatticeLaws(data_type_of)),
        must_kill=("merge-replaces",),
    )
    yield claim(
        id=f"crdt.{type_name}.convergent",
        statement=f"{crdt.name}: replicas that have delivered the same updates have the same state (strong convergence).",
        source=f"{CRDT_PAPER}, 2.3, convergence; {GUIDE}",
        by=trials(on_trace(StronglyConvergent())),
        must_kill=("merge-replaces",),
    )
    yield claim(
        id=f"crdt.{type_name}.semantics",
        statement=f"{crdt.name}: given the updates delivered at a replica, a read returns {crdt.read_semantics}.",
        source=crdt.source,
        by=trials(with_further_check(MatchesSpecification(crdt.specification), RepliesMatchNotes(type_name))),
        must_kill=crdt.must_kill,
    )
    yield claim(
        id=f"crdt.{type_name}.delivers",
        kind="eventually",
        statement=f"{crdt.name}: every replica eventually answers, and delivers every acknowledged update.",
        source=f"{CRDT_PAPER}, 2.3, convergence; {GUIDE}",
        by=trials(with_further_check(MERGED_EVERYWHERE, all_of(ANSWERS, check_home_node))),
        antecedent=updates_missing_at_heal,
        bound="5 anti-entropy periods plus 2 maximum message delays after the heal",
        must_kill=("no-anti-entropy", "acknowledges-before-sync"),
    )


CLAIMS: Final = (
    *(claim for name, crdt in TYPES.items() for claim in claims_about(name, crdt)),
    Claim(
        id="crdt.or-set.refines",
        chapter="convergence",
        statement="Refinement: the tags of each element of the OR-set are a behavior of the add-wins set specification.",
        source=f"{CRDT_PAPER}, 3.3.5",
        by=Trials(
            Refines(ADD_WINS_SET), system="crdts", workload="rounds", faults="storm", settings={"type": "or-set"}
        ),
        antecedent=concurrent_updates,
        variants=("reference",),
        must_kill=("remove-forgets-observed", "merge-replaces"),
    ),
)
