"""The calls with which a `ClusterMachine` searches for a violation of causality.

A write overtakes its cause only after five calls in the right order and at the right nodes, which random steps almost
never make. A *chain* makes them:

1. The reader is cut off. The cause is written at the source, and read at the relay.
2. Only the link between the relay and the reader is healed. The effect is written at the relay, on another key.
3. The reader reads the effect, and then the cause.

If the source is also the relay, one session makes both writes, which tests monotonic writes. Otherwise, if the
user's clients move between nodes, the writer of the cause also asks the reader for it after step 1.

The calls come from the system's workloads, so their keys and values are valid. A chain follows the user's steps. It can
therefore avoid their keys and values, and no assertion of a rule sees its writes.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import permutations
from typing import Final, NamedTuple

from ..checkers.assess import Consistent
from ..checkers.broadcast.reads import CausalReads
from ..checkers.verdict import OnHistory
from ..claims.claim import Claim, Trials
from ..claims.conformance.available.guarantees import Keeps
from ..claims.registry import Registry
from ..claims.scripts.actions import sample_operations, stage_of
from ..claims.scripts.caching import memoize
from ..claims.scripts.calls import CallFailed
from ..claims.scripts.cluster import SimulatedCluster
from ..claims.scripts.consistency import consistency_named
from ..claims.scripts.ending import ending_of
from ..claims.scripts.selection import select_claims
from ..claims.scripts.updates import writes_of
from ..claims.services.checker import ServiceChecker
from ..harness.plan import Plan, PlannedOperation
from ..harness.system import Stage, Variant
from ..histories.errors import UsageError
from ..histories.values import Value, freeze, identity
from ..impl.node import SECOND
from ..specs.consistency.causal_name import CAUSAL
from ..specs.consistency.lattice import family, involves_causality
from ..specs.model import Call

__all__: list[str] = []

__tracebackhide__ = True  # pytest hides the frames of this module

WRITES: Final = ("put", "write", "set", "add", "append", "post", "send", "broadcast")
READS: Final = ("get", "read")
"""The actions that a chain uses besides `txn`. None of them needs an earlier call."""

FIRST_WAIT_S: Final = 0.002
"""The first wait for a write to arrive, about a message delay. Each further one is twice as long."""

LOSS_RATE: Final = 0.5


class _Write(NamedTuple):
    """A write of one value to one key, and a read that shows it."""

    key: Value
    value: Value
    call: Call
    read: Call


def needs_chain(checks: Sequence[str], plan: Plan, registry: Registry) -> bool:
    """Return whether the consistency models and claims in `checks`, or the default claims, involve causality."""
    names: list[str] = []
    for check in checks or [""]:
        if consistency := consistency_named(check):
            names.append(consistency)
            continue
        with suppress(UsageError):  # `SimulatedCluster.check` accepts or reports the name
            names += [name for claim in select_claims(check, plan, registry) for name in _models_of(claim)]
    return involves_causality(model for name in names for model in family(name))


def _models_of(claim: Claim) -> Iterable[str]:
    """Return the consistency models or families that the checker of a claim is known to check."""
    assert isinstance(claim.by, Trials)
    match claim.by.checker:
        case ServiceChecker(question=question) if question is not None:
            return question.ids
        case Keeps(names=guarantees):
            return [f"session.{each}" for each in guarantees]
        case OnHistory(checker=Consistent(model=model)):
            return [model]
        case OnHistory(checker=CausalReads()):
            return [CAUSAL]
    return []


def list_routes(nodes: Sequence[str]) -> list[tuple[str, str, str]]:
    """Return each choice of a source, a relay and a reader."""
    direct = [(source, source, reader) for source, reader in permutations(nodes, 2)]
    return [*permutations(nodes, 3), *direct]


def cut_link(one: str, other: str) -> list[str]:
    """Return the `cut` of a partition that separates only these two nodes."""
    return [f"{one}>{other}", f"{other}>{one}"]


def run_chain(cluster: SimulatedCluster, route: tuple[str, str, str], *, may_lose: bool, may_move: bool) -> None:
    """End all faults, and make the calls of a chain. Stop early if one fails, or if a write does not arrive.

    With `may_lose`, the reader also loses messages while it waits. That exposes a store that sends all its keys at
    once, but each in its own message. Without `may_move`, each client stays with its node, as the store may assume.
    """
    writes = _choose_writes(cluster.plan, cluster.system.variant(cluster.plan.variant))
    if writes is None:
        return
    cause, effect = writes
    source, relay, reader = route
    cluster.heal()
    cluster.resume()
    cluster.restart()
    cuts = {node: cluster.partition(cut=cut_link(node, reader)) for node in cluster.nodes if node != reader}
    with suppress(CallFailed):  # a causal store may refuse or delay a call during a partition
        if not _write_and_wait(cluster, cause, source, relay, may_lose=False):
            return
        if may_move and source != relay:
            with suppress(CallFailed):
                _call(cluster, cause.read, reader, home=source)
        cluster.heal(cuts[relay])
        if _write_and_wait(cluster, effect, relay, reader, may_lose=may_lose):
            _call(cluster, cause.read, reader)


def _write_and_wait(cluster: SimulatedCluster, write: _Write, writer: str, reader: str, *, may_lose: bool) -> bool:
    """Write at one node, and return whether a read at another changes within the system's recovery time."""
    before = _call(cluster, write.read, reader)
    _call(cluster, write.call, writer)
    deadline = cluster.now + ending_of(cluster.plan, cluster.system).recovery_ns / SECOND
    wait_s = FIRST_WAIT_S
    while _call(cluster, write.read, reader) == before:
        if cluster.now >= deadline:
            return False
        # The loss ends before each call, because it would also affect the client.
        loss = cluster.inject("loss", reader, rate=LOSS_RATE) if may_lose else None
        cluster.sleep(wait_s)
        if loss is not None:
            cluster.heal(loss)
        wait_s *= 2
    return True


def _call(cluster: SimulatedCluster, call: Call, node: str, *, home: str = "") -> object:
    """Make a call at a node, with the chain's client for that node, or with the one for `home`."""
    arguments = [call.key, call.argument]
    while arguments and arguments[-1] is None:
        arguments.pop()
    return cluster.call(call.action, *arguments, at=node, client=f"causal chain at {home or node}")


def _choose_writes(plan: Plan, variant: Variant) -> tuple[_Write, _Write] | None:
    """Return a cause and an effect with new values, or None if there are none. Prefer two keys that are unused.

    They have only actions that the script has called, because its model may know no others.
    """
    actions = {each.action for each in plan.operations}
    written = [write for each in plan.operations for write in writes_of(each)]
    keys = {identity(key) for key, _ in written}
    values = {identity(value) for _, value in written}
    sampled = _sample_writes(variant, stage_of(plan))
    usable = [each for each in sampled if {each.call.action, each.read.action} <= actions]
    new = [each for each in usable if identity(each.value) not in values]
    new.sort(key=lambda each: identity(each.key) in keys)
    effects = [each for each in new if each.value != new[0].value]
    if not effects:
        return None
    cause = new[0]
    return cause, next((each for each in effects if each.key != cause.key), effects[0])


@memoize
def _sample_writes(variant: Variant, stage: Stage) -> list[_Write]:
    """Return the distinct writes of the variant's workloads that a chain can use."""
    operations = list(sample_operations(variant.workloads.values(), stage))
    reads = {identity(freeze(each.key)): _call_of(each) for each in operations if each.action in READS}
    writes = (write for each in operations for write in _split_writes(_call_of(each), reads))
    return list(dict.fromkeys(each for each in writes if type(each.value) in {int, str}))


def _split_writes(call: Call, reads: dict[object, Call]) -> Iterator[_Write]:
    """Yield the write that a call is, or those of a transaction. `reads` has a read of each key, by its identity."""
    if call.action in WRITES and identity(call.key) in reads:
        yield _Write(call.key, call.argument, call, reads[identity(call.key)])
    if call.action == "txn" and isinstance(call.argument, tuple):
        for step in call.argument:
            match step:
                case ("w" | "append", key, value):
                    yield _Write(key, value, Call("txn", call.key, (step,)), Call("txn", call.key, (("r", key, None),)))


def _call_of(operation: PlannedOperation) -> Call:
    return Call(operation.action, freeze(operation.key), freeze(operation.argument))
