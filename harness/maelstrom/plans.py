"""Generates a plan from Maelstrom's options and a seed."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import permutations
from typing import Annotated, Any, Final, TypeAlias

import msgspec
from msgspec.structs import replace

from ...checkers.isolation.levels import STRICT
from ...histories.errors import UsageError, no_such
from ...impl.node import MS, SECOND, Invocation
from ..faults.generator import sort_nodes
from ..faults.partitions import SHAPES
from ..plan import LEADER, Delay, Expectation, Fault, Link, Phases, Plan, PlannedOperation, Program
from ..plan_edits import map_times, rename_nodes
from ..programs.go.bursts import in_bursts
from ..programs.go.package import find_package
from ..programs.node import GREETING_NS
from ..randomness import SeededRng, stream
from .operations import KeyLimits, KeyPool
from .services import SERVICES
from .topologies import TOPOLOGIES
from .workloads import workload_named

SYSTEM: Final = "maelstrom"
NEMESES: Final = {"partition": "partition", "kill": "crash", "pause": "pause", "wipe": "wipe"}
"""The kind of fault for each `--nemesis` name."""

NODE_NAME: Final = re.compile(r"(?!c)\w[\w.-]{0,63}", re.ASCII)

LOCAL_LINK: Final = Link(delay=Delay(min_ns=MS // 10, max_ns=MS), fifo=True)
"""A link with no configured latency. It has a small delay, like a pipe, so that operations can overlap."""

MAX_START_NS: Final = 2 * GREETING_NS
"""The longest time that the nodes may take to answer `init` and `topology`."""

STALL_MIN_NS: Final = 10 * SECOND

SAMPLED_INVOCATIONS: Final = 100
"""Enough generated operations to include every action of a workload."""

Duration: TypeAlias = Annotated[int, msgspec.Meta(ge=0, le=2**62)]


class MaelstromSettings(msgspec.Struct, frozen=True, omit_defaults=True):
    """The `settings` of a Maelstrom plan: the broadcast topology, and the properties to check.

    Attributes:
        needs_majority: Whether a cluster that stops serving is refuted, even if only a majority of its nodes is up.
        is_search: Whether this is one of the short runs of a search. Network faults then affect only links between nodes.
        stall_ns: In a plan with a calm period (see `stalls`), half of its length. Otherwise 0.
    """

    topology: str = "grid"
    availability: float = 0.0
    consistency: str | None = None
    accept: tuple[str, ...] = ()
    needs_majority: bool = False
    is_search: bool = False
    stall_ns: Duration = 0


def read_settings(plan: Plan) -> MaelstromSettings:
    """Return the plan's settings.

    Raises:
        UsageError: The settings are invalid.
    """
    try:
        settings = msgspec.convert(plan.settings, MaelstromSettings)
    except msgspec.ValidationError as error:
        raise UsageError(f"invalid plan settings: {error}") from error
    if settings.topology not in TOPOLOGIES:
        raise no_such("topology", settings.topology, TOPOLOGIES)
    if settings.consistency and not workload_named(plan.workload).has_models:
        raise UsageError(f"{plan.workload} has its own checker; --consistency-models is for lin-kv and transactions")
    if workload_named(plan.workload).model and not settings.consistency:
        return replace(settings, consistency=STRICT)
    return settings


def check_node_names(names: Sequence[str], count: int) -> None:
    """Raise `UsageError` unless these are `count` different names that nodes can have."""
    if len(set(names)) != count:
        raise UsageError(f"the nodes need {count} different names, got {', '.join(names)}")
    for name in names:
        if not NODE_NAME.fullmatch(name) or name in {*SERVICES, LEADER}:
            raise UsageError(
                f"a node cannot be named {name!r:.80}; use up to 64 letters, digits, dots, dashes and underscores, "
                "and leave the names of services, `leader` and the first letter c (for clients) alone"
            )


@dataclass(frozen=True, kw_only=True)
class Setup:
    """The options of `upheld maelstrom`. If `clients` is 0, there is one per node.

    Operations and faults are postponed by `start_ns`, the time that slow nodes were seen to need in order to start.
    """

    workload: str
    program: Program
    nodes: Annotated[int, msgspec.Meta(ge=1)] = 5
    clients: Annotated[int, msgspec.Meta(ge=0)] = 0
    limit_ns: Duration = 60 * SECOND
    rate: Annotated[float, msgspec.Meta(ge=0)] = 5.0
    nemeses: tuple[str, ...] = ()
    interval_ns: Duration = 10 * SECOND
    latency_ns: Duration = 0
    latency_shape: str = "constant"
    recovery_ns: Duration = 10 * SECOND
    timeout_ns: Duration = 0
    keys: KeyLimits = field(default_factory=KeyLimits)
    settings: MaelstromSettings = field(default_factory=MaelstromSettings)
    start_ns: Duration = 0

    @property
    def full_timeout_ns(self) -> int:
        """The timeout of a client, unless frequent faults call for a shorter one."""
        return self.timeout_ns or max(workload_named(self.workload).timeout_ns, 10 * self.latency_ns)

    @property
    def stall_ns(self) -> int:
        """The time that a cluster gets to recover from faults."""
        return max(self.recovery_ns, STALL_MIN_NS)

    def plan(self, seed: int) -> Plan:
        """Return the plan for `seed`.

        Raises:
            UsageError: The options are invalid.
        """
        return self.after_start(self.draw(seed)[0])

    def after_start(self, plan: Plan) -> Plan:
        """Return the plan postponed until the nodes have started."""
        return map_times(plan, lambda time_ns: time_ns + self.start_ns) if self.start_ns else plan

    def empty_plan(self, seed: int) -> Plan:
        """Return a plan without operations and faults."""
        plan = Plan(system=SYSTEM, workload=self.workload, seed=seed, nodes=self.nodes, program=self.program)
        check_node_names(plan.node_ids, self.nodes)
        return replace(plan, settings=self.plan_settings(are_nodes_up=False))

    def plan_settings(self, *, are_nodes_up: bool) -> dict[str, Any]:
        """Return the `settings` of a plan. `are_nodes_up` is whether its faults affect only the network."""
        settings, model = self.settings, workload_named(self.workload).model
        if self.workload == "echo" and not settings.availability and are_nodes_up:
            settings = replace(settings, availability=1.0)  # Maelstrom requires a reply to every echo
        if model:
            settings = replace(settings, consistency=settings.consistency or STRICT)
        fields: dict[str, Any] = msgspec.to_builtins(settings)
        return fields

    def draw(self, seed: int) -> tuple[Plan, Iterator[Invocation]]:
        """Draw operations and faults until the time limit, then any recovery and final reads.

        Returns:
            The plan for nodes that start at once, and the operations that would follow its own.
        """
        workload = workload_named(self.workload)
        if self.rate * self.limit_ns / SECOND > self.program.events_max:
            raise UsageError("too many operations for one run; lower --rate or --time-limit, or raise --events-max")
        plan = self.empty_plan(seed)
        nodes, clients = plan.node_ids, self.clients or self.nodes
        timeout_ns = workload.timeout_ns
        if {"kill", "wipe"} & {*self.nemeses}:
            # Otherwise clients would still be waiting for the old process while the new one runs.
            timeout_ns = min(timeout_ns, self._half_ns)
        timeout_ns = self.timeout_ns or max(timeout_ns, 10 * self.latency_ns)
        rng = SeededRng(stream(seed, "operations"))
        generator = workload.generator(KeyPool(self.keys, rng))
        invocations = list(zip(self._times(rng), generator, strict=False))
        operations = [plan_operation(rng.below(clients), at_ns, each, nodes) for at_ns, each in invocations]
        if find_package(self.program):
            operations = in_bursts(operations, SeededRng(stream(seed, "bursts")))
        final_invocations = workload.final([each for _, each in invocations]) if workload.final else []
        final_ns = self.limit_ns + (self.recovery_ns if final_invocations else 0)
        operations += plan_final_operations(final_invocations, final_ns, nodes)
        names = {f"n{number}": node for number, node in enumerate(nodes)}  # faults are drawn for numbered nodes
        drawn = [each for name in self.nemeses for each in self._faults(name, [*names], SeededRng(stream(seed, name)))]
        faults = [rename_nodes(each, names.get) or each for each in drawn]
        plan = replace(
            plan,
            client_timeout_ns=timeout_ns,
            settings=self.plan_settings(are_nodes_up={"partition"}.issuperset(self.nemeses)),
            operations=tuple(operations),
            faults=tuple(sorted(faults, key=lambda fault: fault.at_ns or 0)),
            links=self.links(nodes),
            phases=Phases(self.limit_ns, self.limit_ns, final_ns, final_ns + 2 * timeout_ns),
        )
        return plan, generator

    def expectation(self, seed: int) -> Expectation:
        """Return what `draw_original` needs. The plan itself has the workload, the program and the settings."""
        fields = msgspec.to_builtins(self)
        del fields["workload"], fields["program"], fields["settings"]
        if not self.start_ns:
            del fields["start_ns"]
        return Expectation(original_seed=seed, setup=fields)

    @property
    def _half_ns(self) -> int:
        """Half the nemesis interval: the minimum duration of a fault and of the calm period before it."""
        return max(1, min(self.interval_ns, self.limit_ns // 3) // 2)

    def _times(self, rng: SeededRng) -> Iterator[int]:
        at_ns = 0
        while (
            self.rate
            and (at_ns := at_ns + 1 + int(min(self.limit_ns, rng.random() * 2 * SECOND / self.rate))) < self.limit_ns
        ):
            yield at_ns

    def _faults(self, nemesis: str, nodes: Sequence[str], rng: SeededRng) -> Iterator[Fault]:
        """Alternate calm periods and faults of about one interval each. Even a short run gets one fault."""
        if nemesis not in NEMESES:
            raise no_such("nemesis", nemesis, NEMESES)
        half_ns, at_ns = self._half_ns, 0
        while (at_ns := at_ns + rng.between(half_ns, 3 * half_ns)) < self.limit_ns:
            lasts_ns, shuffled = rng.between(half_ns, 3 * half_ns), rng.shuffled(nodes)
            fault = Fault(fault=NEMESES[nemesis], at_ns=at_ns, undo_after_ns=lasts_ns)
            if nemesis == "partition":  # a program does not report its leader
                shapes = [shape for shape in SHAPES if shape.nodes_min <= len(nodes) and "leader" not in shape.name]
                cut = rng.weighted({shape: shape.weight for shape in shapes}).cuts(rng, shuffled)
                yield replace(fault, sides=cut.sides, cut=cut.links)
            else:
                yield replace(
                    fault, nodes=sort_nodes(shuffled[: 1 if nemesis == "wipe" else rng.between(1, len(nodes))])
                )
            at_ns += lasts_ns

    def links(self, nodes: Sequence[str], default: Link | None = None) -> dict[str, Link]:
        """Return the links. The latency, or else `default`, applies between nodes and services, not to clients."""
        mean_ns = self.latency_ns
        delays = {
            "constant": Delay("constant", mean_ns, mean_ns),
            "uniform": Delay("uniform", 0, 2 * mean_ns),
            "exponential": Delay("exponential", 0, 20 * mean_ns, mean_ns),
        }
        if self.latency_shape not in delays:
            raise no_such("distribution of latency", self.latency_shape, delays)
        remote_links = [
            f"{one}>{other}" for one, other in permutations((*nodes, *SERVICES), 2) if one in nodes or other in nodes
        ]
        remote = Link(delay=delays[self.latency_shape]) if mean_ns else default
        return {"*": LOCAL_LINK} | (dict.fromkeys(remote_links, remote) if remote else {})


def draw_original(plan: Plan, kind: type[Setup] = Setup) -> Plan | None:
    """Draw the plan before shrinking again. Return None if the plan was saved without its options."""
    setup = read_setup(plan, kind)
    return None if setup is None else setup.plan(plan.original_seed)


def read_setup(plan: Plan, kind: type[Setup] = Setup) -> Setup | None:
    """Return the options with which a saved plan was drawn, or None if it was saved without them.

    Raises:
        UsageError: The saved options are invalid.
    """
    if not plan.expect.setup:
        return None
    shared = {"workload": plan.workload, "program": plan.program, "settings": plan.settings | {"stall_ns": 0}}
    try:
        return msgspec.convert(plan.expect.setup | shared, kind)
    except msgspec.ValidationError as error:
        raise UsageError(f"invalid `expect.setup` in the plan: {error}; correct or remove it") from error


def plan_final_operations(
    invocations: Sequence[Invocation], final_ns: int, nodes: Sequence[str]
) -> list[PlannedOperation]:
    """Return these operations for each node."""
    return [plan_operation(client, final_ns + MS, each, nodes) for client in range(len(nodes)) for each in invocations]


def plan_operation(client: int, at_ns: int, invocation: Invocation, nodes: Sequence[str]) -> PlannedOperation:
    """Return the planned operation. Each client always uses the same node."""
    return PlannedOperation(
        client, at_ns, invocation.action, invocation.key, invocation.argument, nodes[client % len(nodes)]
    )
