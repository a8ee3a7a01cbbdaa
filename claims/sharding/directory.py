"""Claims about directory-based sharding, with the directory on a single node or on a replicated log."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

from ...checkers.runs.timeline import Timeline, is_during
from ...checkers.traces.refines import Refines
from ...checkers.verdict import Upheld, Verdict
from ...harness.plan import PlannedOperation
from ...harness.system import Budget, Experiment, Stage, System, Variant
from ...histories.event import Kind
from ...histories.evidence import Evidence
from ...impl.node import MS, Invocation
from ...impl.sharding.directory import conforming
from ...impl.sharding.directory.client import DirectoryClient
from ...impl.sharding.directory.mutants import MUTANTS
from ...impl.sharding.directory.reference import DirectoryNode
from ...specs.maps.shard_move import MAP as SHARD_MOVE
from ...specs.objects import KeyValue
from ..claim import Claim, Trials
from ..conformance.implementation import Implementation
from ..conformance.sharding.claims import moves_claim, requests_during_outage
from ..conformance.sharding.workloads import MovingKeys
from ..parameters import LOG_SETTINGS, USUAL_FAULTS
from ..progress import recovery_bound_ns, recovery_claim
from .checkers.placement import ListsOwners
from .risks import check_fault_isolation, is_not_move, migrations


class Travellers(MovingKeys):
    """A workload that gets and puts a few keys and moves them between nodes, then uses and locates each key."""

    def final_operations(
        self, client: int, keys: Sequence[int], stage: Stage, values: Iterator[int]
    ) -> Iterator[PlannedOperation]:
        """Yield the final operations on the only key of a shard."""
        for action, argument in (("get", None), ("locate", None), ("put", next(values))):
            yield PlannedOperation(client, stage.final_ns, action, keys[0], argument)


SETTINGS: Final = {
    "copies": None,
    "span_size": 1,
    **LOG_SETTINGS,
    "heartbeat_ns": 25 * MS,
    "client_timeout_ns": 1500 * MS,
}
RANGES: Final = {"snapshot_every": lambda rng: rng.choice((20, 20, 3))}

SYSTEM: Final = System(
    name="directory",
    variants={
        "reference": Variant(
            runs=40,
            nodes=DirectoryNode,
            client=DirectoryClient,
            keeps_sessions=True,
            workloads={"travellers": Travellers()},
            mutants=MUTANTS,
            short_recovery_ns=500 * MS,
            settings=SETTINGS,
            ranges=RANGES,
        ),
    },
    budget=Budget(faults=USUAL_FAULTS, crashed_max="all", torn=True),
    sizes=(3, 4, 5),
    experiment=Experiment(write=Invocation("put", 1, 1), read=Invocation("get", 1), model=KeyValue()),
)

REFERENCE: Final = Implementation(
    conforming.NotingDirectoryNode,
    client=conforming.MovingClient,
    settings=SETTINGS,
    ranges=RANGES,
    mutants=conforming.MUTANTS,
)
"""The reference of the suite `sharded-store`."""


def check_available_without_directory(evidence: Evidence) -> Verdict:
    """Check that a request to a live shard can succeed while the only directory node is down."""
    down = Timeline(evidence).down[evidence.trace.nodes[0]]
    for operation in evidence.history.operations:
        invoked_ns, completed_ns = operation.invoked_ns or 0, operation.completed_ns or 0
        if operation.outcome is Kind.OK and any(begin < invoked_ns and completed_ns < end for begin, end in down):
            return Upheld(checker="availability", method="response times", evidence={"answered": str(operation)})
    return check_fault_isolation(evidence)


def check_available_with_majority(evidence: Evidence) -> Verdict:
    """Check that requests to live shards succeed while a majority of nodes is up."""
    down = Timeline(evidence).down.values()
    minority = (len(evidence.trace.nodes) - 1) // 2
    exempt = [
        operation
        for operation in evidence.history.operations
        if sum(is_during(operation, times) for times in down) > minority
    ]
    return check_fault_isolation(Evidence(evidence.history.without(exempt), evidence.trace))


GUIDE: Final = "guide, Key Takeaways: 'Directory-based: Flexible, but single point of failure'"

trials: Final = partial(Trials, system="directory", workload="travellers", faults="crash")
_claim: Final = partial(Claim, chapter="sharding", variants=("reference",))

CLAIMS: Final = (
    _claim(
        id="directory.spof",
        kind="sometimes",
        statement="Single point of failure: while the only directory node is down, requests to live shards can fail.",
        source=GUIDE,
        by=trials(
            check_available_without_directory,
            blames=frozenset({"crash"}),
            settings={"copies": 1, "client_timeout_ns": 300 * MS},
        ),
    ),
    _claim(
        id="directory.survives_minority",
        statement="With the directory on a replicated log, requests to live shards succeed while a minority of nodes "
        "is down.",
        source=f"{GUIDE}; not stated in the guide",
        by=trials(check_available_with_majority),
        antecedent=requests_during_outage,
        must_kill=("single-copy",),
    ),
    moves_claim("directory", trials, migrations).in_chapter(
        "sharding", source=f"{GUIDE}; not stated in the guide", must_kill=("moves-without-fence", "forgets-too-early")
    ),
    _claim(
        id="directory.lists_owners",
        kind="eventually",
        statement="The directory learns the owner of every key that has moved.",
        source=f"{GUIDE}; not stated in the guide",
        by=trials(ListsOwners(bound=recovery_bound_ns), faults="storm"),
        antecedent=migrations,
        bound="20 retry intervals, one client timeout and the delays of the network, after the heal and the last move",
        must_kill=("never-reports",),
    ),
    recovery_claim(
        "directory", "sharding", partial(trials, faults="storm"), counts=is_not_move, must_kill=("hands-over-once",)
    ),
    _claim(
        id="directory.refines",
        statement="Refinement: the moves, writes and reads of each key are a behavior of the shard move specification.",
        source=GUIDE,
        by=trials(Refines(SHARD_MOVE), faults="storm"),
        antecedent=migrations,
        must_kill=("moves-without-fence",),
    ),
)
