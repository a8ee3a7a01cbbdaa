"""Claims about the directory: on one node, and on the log of all."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Final

from ...checkers.linearizability import Linearizable
from ...checkers.runs.timeline import Timeline, is_during
from ...checkers.verdict import Upheld, Verdict
from ...harness.plan import PlannedOperation
from ...harness.system import Budget, Experiment, Stage, System, Variant
from ...harness.workloads import Usage, drawn, spread
from ...histories.event import Kind
from ...histories.evidence import Evidence
from ...impl.node import MS, Invocation, Rng
from ...impl.sharding.directory.client import DirectoryClient
from ...impl.sharding.directory.mutants import MUTANTS
from ...impl.sharding.directory.reference import DirectoryNode
from ...specs.objects import KeyValue
from ..claim import Claim, Trials
from ..parameters import LOG_SETTINGS, USUAL_FAULTS
from .risks import arrivals, isolated, requests_beside_a_crash


def travellers(stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
    """Clients get and put the keys of a few nodes, and move them to others; in the end they get each.

    Every value is unique.
    """
    weights = {"get": 1.0, "put": 1.0, "move": rng.choice((0.05, 0.2, 1.0))}
    keys = rng.shuffled(range(1, len(stage.nodes) + 1))[:3]
    values = iter(range(1, 1_000_000))
    planned: list[PlannedOperation] = []
    for client in range(stage.clients):
        for at_ns in spread(rng, stage.intensity, stage.begin_ns, stage.heal_ns):
            action, key = drawn(rng, weights), rng.choice(keys)
            argument = {"get": None, "put": next(values), "move": rng.choice(stage.nodes)}[action]
            planned.append(PlannedOperation(client=client, at_ns=at_ns, action=action, key=key, argument=argument))
    return [
        *planned,
        *(PlannedOperation(client=0, at_ns=stage.final_ns, action="get", key=key) for key in keys),
    ]


SYSTEM: Final = System(
    name="directory",
    variants={
        "reference": Variant(
            runs=40,
            nodes=DirectoryNode,
            client=DirectoryClient,
            workloads={"travellers": Usage(travellers, {"get": 1, "put": 1})},
            mutants=MUTANTS,
            settings={
                "copies": None,
                "span_size": 1,
                **LOG_SETTINGS,
                "heartbeat_ns": 25 * MS,
                "client_timeout_ns": 1500 * MS,
            },
        ),
    },
    budget=Budget(faults=USUAL_FAULTS, crashed_max="all", torn=True),
    sizes=(3, 4, 5),
    experiment=Experiment(write=Invocation("put", 1, 1), read=Invocation("get", 1), model=KeyValue()),
)


def registers(evidence: Evidence) -> Verdict:
    """Whether each key is a register, wherever it is."""
    return Linearizable(KeyValue()).check(evidence.history.filter(lambda event: event.action != "move"))


def dispensable(evidence: Evidence) -> Verdict:
    """Whether requests whose shard is up go on, or at least one, while the only node with the directory is down."""
    down = Timeline(evidence).down[evidence.trace.nodes[0]]
    for operation in evidence.history.operations:
        asked_ns, answered_ns = operation.invoked_ns or 0, operation.completed_ns or 0
        if operation.outcome is Kind.OK and any(begin < asked_ns and answered_ns < end for begin, end in down):
            return Upheld(checker="availability", method="times of answers", evidence={"answered": str(operation)})
    return isolated(evidence)


def survives(evidence: Evidence) -> Verdict:
    """Whether requests whose shard is up go on as long as a majority of the nodes is up."""
    down = Timeline(evidence).down.values()
    minority = (len(evidence.trace.nodes) - 1) // 2
    excused = [
        operation
        for operation in evidence.history.operations
        if sum(is_during(operation, times) for times in down) > minority
    ]
    return isolated(Evidence(evidence.history.without(excused), evidence.trace))


GUIDE: Final = "guide, Key Takeaways: 'Directory-based: Flexible, but single point of failure'"

trials: Final = partial(Trials, system="directory", workload="travellers", faults="crash")
_claim: Final = partial(Claim, chapter="sharding", variants=("reference",))

CLAIMS: Final = (
    _claim(
        id="directory.spof",
        kind="sometimes",
        statement="Because the one node with the directory is down, requests fail whose shard is up.",
        source=GUIDE,
        by=trials(dispensable, blames=frozenset({"crash"}), settings={"copies": 1, "client_timeout_ns": 300 * MS}),
    ),
    _claim(
        id="directory.survives_minority",
        statement="With the directory on a log, requests to shards that are up go on while a minority is down.",
        source=f"{GUIDE}; the guide does not say it",
        by=trials(survives),
        antecedent=requests_beside_a_crash,
        killers=("single-copy",),
    ),
    _claim(
        id="directory.move_loses_nothing",
        statement="What clients get and put is linearizable while keys move between shards.",
        source=f"{GUIDE}; the guide does not say it",
        by=trials(registers, faults="storm"),
        antecedent=arrivals,
        killers=("moves-without-fence", "forgets-too-early"),
    ),
)
