"""One run of a plan: the world that it is done in, and what it gave."""

from __future__ import annotations

import json
from array import array
from collections.abc import Callable, Mapping
from contextlib import nullcontext
from dataclasses import dataclass, field
from hashlib import blake2b
from itertools import groupby
from operator import attrgetter
from typing import Any, Final, Literal

import msgspec
import numpy as np

from ...histories.event import Kind
from ...histories.evidence import Evidence
from ...histories.history import Header, HistoryBuilder
from ...histories.trace import TRANSPORT, Note, Trace
from ...histories.values import Map, freeze, thaw
from ..guards import fenced
from ..guards.garbage import collector_paused
from ..plan import Plan
from ..system import System
from .caller import Caller
from .checks import check_plan
from .cluster import Cluster
from .faults import ACTIONS
from .front import Front
from .kernel import Kernel
from .nemesis import Nemesis
from .service import ServiceLife


class World:
    """One run in progress.

    Attributes:
        cluster: the nodes.
        nemesis: the faults.
    """

    def __init__(self, kernel: Kernel) -> None:
        self.cluster = Cluster(kernel)
        self._kernel, network = kernel, self.cluster.network
        self.nemesis = Nemesis(self.cluster, ACTIONS)
        for address, factory in kernel.variant.services.items():
            network.join(ServiceLife(network, address, factory))
        front = Front(network) if kernel.plan.front == "one" else None
        in_order = sorted(kernel.plan.operations, key=attrgetter("client", "at_ns"))
        clients = in_order[-1].client + 1 if in_order else 0
        self._callers = [
            Caller(network, front, tuple(mine), clients, self._finished)
            for _, mine in groupby(in_order, attrgetter("client"))
        ]

    def run(self) -> None:
        """Let everything happen, until the plan ends, or all operations have ended after the final phase began."""
        kernel, phases = self._kernel, self._kernel.plan.phases
        kernel.at(0, self._phase, "storm")
        for machine in self.cluster.machines.values():
            machine.boot()
        for caller in self._callers:
            caller.plan_next()
        self.nemesis.prepare()
        kernel.at(phases.heal_ns, self._heal)
        kernel.at(phases.quiet_ns, self._phase, "quiet")
        kernel.at(phases.final_ns, self._final)
        kernel.at(phases.end_ns, self._end)
        kernel.run()

    def _phase(self, name: str, _: None) -> None:
        self._kernel.history.add("phases", Kind.INFO, name, time=self._kernel.now)

    def _heal(self, _: None, __: None) -> None:
        self._phase("heal", None)
        self.nemesis.heal()

    def _final(self, _: None, __: None) -> None:
        self._phase("final", None)
        self._finished()

    def _end(self, _: None, __: None) -> None:
        self._kernel.stop()

    def _finished(self) -> None:
        """A client has nothing left to do: perhaps nobody has."""
        if self._kernel.now >= self._kernel.plan.phases.final_ns and all(caller.done for caller in self._callers):
            self._kernel.stop()


@dataclass(frozen=True, kw_only=True)
class Run:
    """What a run of a plan gave.

    The history holds client events with `session`, `node` and `time`; faults as `info` events of the process "nemesis"
    (action: the kind of fault, or `undo-` and the kind; value: whom it hit; `forsake` and the nodes that are dead for ever);
    changes of members as operations of the process "operator" (`join`, `leave`; value: the node); phases as `info` events of
    the process "phases" (`storm`, `heal`, `quiet`, `final`). Retries are notes there too, by process "retries".

    Attributes:
        plan: what was run.
        evidence: all that a checker may see.
        digest: blake2b, in hex, over the order of all events, then the canonical JSON of history and notes.
        order: (time, sequence) of each event of the world, flat; yields the first difference between two runs.
        fired: by kind of fault, how often it changed the fate of a message, a write, a clock reading or a node.
        busy: by action, how many operations completed ok that were invoked while at least one fault was in force.
        began_ns: when faults began, by their places in the plan; one that never did is left out.
        findings: exceptions in handlers, one line each; such a node has crashed.
        messages: how many messages were sent.
        ended_ns: virtual time at the end.
        stopped: whether a watching checker ended it before its plan did.
    """

    plan: Plan
    evidence: Evidence
    digest: str
    order: array[int] = field(repr=False)
    fired: Mapping[str, int]
    busy: Mapping[str, int]
    began_ns: Mapping[int, int] = field(default_factory=dict)
    findings: tuple[str, ...] = ()
    messages: int = 0
    ended_ns: int = 0
    stopped: bool = False


def run_plan(
    plan: Plan,
    system: System,
    *,
    trace: Literal["notes", "full"] = "notes",
    watch: Callable[[Note], bool] | None = None,
    history: HistoryBuilder | None = None,
) -> Run:
    """Run a plan: a pure function of the plan and the system.

    Args:
        plan: what happens from outside.
        system: whose nodes and clients it happens to.
        trace: `full` also keeps every message and timer; the digest stays the same.
        watch: is shown each note as it happens; when it answers True the run stops there.
        history: collects the events, for callers who want to see each of them at once.

    Raises:
        UsageError: the plan is not about this system, or makes no sense; or the system misuses the world.
        NondeterministicRun: a handler looked at a clock, rolled its own dice, or reached out of the world.
    """
    check_plan(plan, system)
    variant = system.variant(plan.variant, plan.mutants)
    with collector_paused(), fenced(plan, (variant.nodes, variant.client, variant.operator)):
        events = HistoryBuilder() if history is None else history
        kernel = Kernel(plan, variant, full=trace == "full", watch=watch, history=events)
        world = World(kernel)
        with variant.host.running(plan, lambda: kernel.now) if variant.host else nullcontext():
            world.run()
    header = header_of(msgspec.structs.replace(plan, settings=kernel.settings))
    evidence = Evidence(kernel.history.build(header=header), Trace(kernel.notes, nodes=plan.node_ids))
    return Run(
        plan=plan,
        evidence=evidence,
        digest=digest_of(kernel.order, evidence),
        order=kernel.order,
        fired=dict(kernel.fired),
        busy=dict(kernel.busy),
        began_ns=world.nemesis.began_ns,
        findings=tuple(kernel.findings),
        messages=world.cluster.network.messages,
        ended_ns=kernel.now,
        stopped=kernel.stopped,
    )


def header_of(plan: Plan) -> Header:
    """What a run's history says about itself: where it came from, and what the bounds of checkers are made of."""
    return Header(
        system=plan.system,
        variant=plan.variant,
        workload=plan.workload or None,
        seed=plan.seed,
        extra=Map(
            {
                **({"mutants": plan.mutants} if plan.mutants else {}),
                "nodes": plan.nodes,
                "client_timeout_ns": plan.client_timeout_ns,
                "settings": freeze(plan.settings),
                **({"front": "one"} if plan.front == "one" else {}),
            }
        ),
    )


def digest_of(order: array[int], evidence: Evidence) -> str:
    """blake2b, in hex, over the order of events, then the canonical JSON of history and notes.

    Messages and timers, which only a full trace holds, do not count; nor does who is a client, which follows from the rest.
    """
    digest = blake2b(order.tobytes(), digest_size=16)
    columns = msgspec.structs.asdict(evidence.history.columns)
    del columns["clients"]
    digest.update(_canonical({name: _plain(column) for name, column in columns.items()}))
    digest.update(_canonical([msgspec.structs.astuple(note) for note in evidence.trace if note.kind not in TRANSPORT]))
    return digest.hexdigest()


def _plain(column: Any) -> Any:
    return column.tolist() if isinstance(column, np.ndarray) else column


def _canonical(told: Any) -> bytes:
    """JSON, the same for the same thing: no spaces, objects sorted by key."""
    try:
        return CANONICAL.encode(told)
    except (OverflowError, UnicodeEncodeError):  # an integer of more than 64 bits, or half a surrogate pair
        return json.dumps(thaw(told), separators=(",", ":"), sort_keys=True).encode()


def _object(value: Any) -> Any:
    if isinstance(value, Mapping):
        return dict(sorted(value.items()))
    raise NotImplementedError(f"{type(value).__name__} is no JSON value")


CANONICAL: Final = msgspec.json.Encoder(enc_hook=_object)
