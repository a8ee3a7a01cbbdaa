"""The system and the claims of each CRDT suite."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any, Final

from ....checkers.crdt.black_box import Converges, ExactlyOnce, LocalEffect, MatchesKind, NoInterleaving
from ....checkers.verdict import RunChecker, all_of
from ....harness.system import Budget, System, Variant
from ....impl.conformance.crdts.adapter import CrdtAdapter
from ....impl.node import SECOND
from ...claim import Feature, Trials
from ...parameters import USUAL_FAULTS
from ..exceptions import NO_EXCEPTIONS, check_no_exceptions
from ..suite import Suite, SuiteClaim
from .causes import Causes
from .checks import Delivered, Laws, check_calls
from .client import Driver
from .explain import WithCalls
from .host import LibraryHost
from .kinds import KINDS, TRANSACTION, Kind
from .preflight import try_adapter
from .profile import Profile, profile_of
from .program import adapter_for_program
from .replica import replica_classes
from .ties import UnlessSlowed
from .workload import Rounds

REFERENCES: Final = "upheld.impl.convergence.crdts.adapters"
RUNS: Final = 200

SETTINGS: Final = {"recovery_ns": 2 * SECOND, "client_timeout_ns": 60 * SECOND}
"""The client's timeout is for a whole sync. It gives up on other operations sooner by itself."""

ID_GAPS: Final = (0, 0, 0, 0, 7, 9)
"""How many ids a run with `sparse_ids` skips after the first. Ids such as 1, 9, 10 or 1, 11 go wrong if treated as text."""

TIE_DEPENDENT: Final = frozenset({"local_effect", "exactly_once", "semantics", "no_interleaving"})
"""The claims that prescribe a value, which the winner of a tie can change. The others only compare values, if any."""

TRANSACTIONS: Final = Feature(
    name="transactions",
    uses=lambda evidence: len(evidence.trace.of_kind("also_edited")),
    reason="no transaction had several edits",
    remedy="make more runs",
)


def build(kind: Kind, name: str, adapter: type[CrdtAdapter]) -> tuple[System, Sequence[SuiteClaim]]:
    """Return the system and the claims for an adapter class.

    Raises:
        UsageError: The adapter's methods or attributes are invalid.
    """
    profile = profile_of(kind, adapter)
    nodes, mutants = replica_classes(profile)
    variant = Variant(
        nodes=nodes,
        client=Driver,
        keeps_sessions=True,
        workloads={"rounds": Rounds(profile)},
        mutants=mutants,
        settings={**SETTINGS, "transport": profile.transports[0]},
        ranges={
            "transport": lambda rng: rng.choice(profile.transports),
            "id_gap": lambda rng: rng.choice(ID_GAPS) * adapter.sparse_ids,
        },
        runs=RUNS,
        host=LibraryHost(adapter),
        drops_late=True,
        duplicates_requests=False,
        trial=partial(try_adapter, profile),
    )
    faults = USUAL_FAULTS | {"delivery-after-restart"} if adapter.restarts else USUAL_FAULTS - {"crash"}
    system = System(name=name, variants={"reference": variant}, budget=Budget(faults=faults), sizes=(2, 3, 4))
    return system, tuple(_claims(system, profile))


def _claims(system: System, profile: Profile) -> Iterator[SuiteClaim]:
    kind = profile.kind
    about = profile.checked_kind, profile.get("policy")

    features = (TRANSACTIONS,) if TRANSACTION in profile.methods else ()

    def claim(name: str, statement: str, checker: RunChecker, advice: str = "", **fields: Any) -> SuiteClaim:
        hints = Causes(system, profile, checker)
        if name in TIE_DEPENDENT:
            checker = UnlessSlowed(checker)
        explained = WithCalls(checker, profile, advice)
        trials = Trials(explained, system=system.name, workload="rounds", faults="storm", hints=hints)
        return SuiteClaim(id=f"crdt-{kind.name}.{name}", statement=statement, by=trials, features=features, **fields)

    yield claim(
        NO_EXCEPTIONS, "The library raises no exception and does not panic.", all_of(check_calls, check_no_exceptions)
    )
    yield claim(
        "local_effect",
        f"An edit changes its own replica as it would a plain {kind.noun}.",
        # The checker's default for sets would let a lost re-add pass as a two-phase set.
        LocalEffect("set", "add-wins") if about == ("set", "") else LocalEffect(*about),
    )
    yield claim("converges", "Replicas that have received the same updates have the same value.", Converges(*about))
    yield claim("exactly_once", "Every edit takes effect exactly once at every replica.", ExactlyOnce(*about))
    yield claim("semantics", kind.semantics, MatchesKind(*about))
    if kind.is_sequence:
        promise = profile.get("no_interleaving")
        yield claim(
            "no_interleaving",
            "Runs that are typed concurrently at one place do not interleave.",
            NoInterleaving(backward=promise == "both"),
            advice="Set `no_interleaving = False` in the adapter if the library does not promise this.",
            not_applicable="" if promise else "set `no_interleaving = True` if the library keeps runs apart",
        )
    yield claim(
        "save_and_load",
        "A replica that is saved and loaded has the same value.",
        Laws("copies"),
        not_applicable="" if profile.saves else "define `save` and `load`",
    )
    yield claim(
        "merge_laws",
        "Merging states is commutative, associative and idempotent.",
        Laws("merges"),
        not_applicable="" if profile.merges else "define `merge` or `export`, and allow the transport `states`",
    )
    yield claim(
        "delivers",
        "After the faults heal, a sync brings every acknowledged edit to every replica, and their values agree.",
        Delivered((kind.adds, kind.removes, TRANSACTION)),
        kind="eventually",
        bound="one sync of all replicas",
    )


def _is_adapter(kind: Kind, value: Any) -> bool:
    return isinstance(value, type) and issubclass(value, kind.base) and value is not kind.base


def _describe_untested(kind: Kind) -> str:
    shared_state = "mutable state that replicas or updates share"
    if kind.removes and not kind.is_sequence:
        return f"{shared_state}, removals of absent elements"
    return shared_state


SUITES: Final = tuple(
    Suite(
        name=f"crdt-{kind.name}",
        summary=f"a CRDT library's {kind.noun}",
        page="crdts",
        skeleton="crdts",
        reference=f"{REFERENCES}:{kind.base.__name__.removesuffix('Adapter')}",
        build=partial(build, kind),
        takes=f"a subclass of `upheld.conformance.{kind.base.__name__}`",
        is_implementation=partial(_is_adapter, kind),
        from_program=partial(adapter_for_program, kind),
        not_simulated=_describe_untested(kind),
    )
    for kind in KINDS
)
