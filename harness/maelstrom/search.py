"""Plans for a search: many short runs of a program, with the simulator's faults and plan styles (`harness.styles`).

A plan is drawn for a system whose timeout is `UNIT_NS`, and is then scaled to the program's timeout. A program's timers
are not visible, so `calibrate` measures that timeout from the messages that its nodes repeat while they are cut off.

Some bugs need a fault that outlasts many timeouts, such as a limit on retries. A few seeds therefore have Maelstrom's schedule.

See docs/reference/maelstrom.md.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from dataclasses import replace as replace_fields
from itertools import chain, islice, pairwise
from statistics import median_high
from typing import Final, TypeAlias

from msgspec.structs import replace

from ...histories.errors import UsageError
from ...impl.node import MS, SECOND, Invocation, Rng
from ..faults import PROFILES, kinds_of
from ..plan import LEADER, Fault, Phases, Plan, PlannedOperation
from ..plan_edits import rename_nodes, with_operations
from ..randomness import SeededRng, stream
from ..simulator.run import Run
from ..simulator.triggers import Observer
from ..styles import draw_plan, has_rounds
from ..styles.calibration import UNIT_MAX_NS, Calibration, count_events, fault_phase
from ..swarm import ROUNDS
from ..system import Stage, System
from ..timing import UNIT_NS, scale_latencies, scale_schedule
from .operations import KeyPool, final_key_reads
from .plans import MAX_START_NS, NEMESES, SAMPLED_INVOCATIONS, Setup, plan_final_operations, plan_operation
from .runs import ProgramRun
from .systems import build_system
from .workloads import workload_named

KINDS: Final = (*PROFILES["lossy"], *PROFILES["partitions"], *PROFILES["nodes"], "wipe", *PROFILES["clocks"])
"""The kinds of fault that a search can inject."""

RECOVERY_UNITS: Final = 5
"""For how many timeouts clients go on after the heal. A run that needs longer is extended (see `stalls`)."""

STALL_UNITS: Final = 20
"""The shortest time without service, in timeouts, that counts as a stall."""

ISOLATION_NS: Final = 2 * UNIT_MAX_NS
"""For how long the nodes are cut off in order to measure their timeout."""

PATIENCE_FACTORS: Final = (1, 1, 4)
"""Factors for both the timeout and the number of clients. Only clients that wait long can see a late reply."""

LONG_PERIOD: Final = 8
"""One in this many seeds has Maelstrom's schedule. It is coprime to the period of the styles, so that none is left out."""

LONG_OPERATIONS: Final = 150
"""The mean number of operations on Maelstrom's schedule, whatever the rate, which bounds the cost of such a run."""

RunPlan: TypeAlias = Callable[[Plan, Mapping[str, Observer]], ProgramRun]


def search_kinds(names: Sequence[str]) -> tuple[str, ...]:
    """Return the kinds of fault for names of kinds and profiles. `storm` has no clock faults, which need a time mode.

    Raises:
        UsageError: A name is unknown, or stands for no fault that a program can have.
    """
    chosen: set[str] = set()
    for name in names:
        if name in {"calm", "none"}:
            continue
        kinds = set(kinds_of(name)).intersection(KINDS).difference(PROFILES["clocks"] if name == "storm" else ())
        if not kinds:
            raise UsageError(f"--faults {name} cannot be injected into a program; the kinds are {', '.join(KINDS)}")
        chosen |= kinds
    return tuple(kind for kind in KINDS if kind in chosen)


@dataclass(frozen=True, kw_only=True)
class Search(Setup):
    """The options of a search. The rate and the number of clients are lower bounds, and the faults are `kinds`.

    Attributes:
        kinds: The kinds of fault to inject.
        calibration: The program's timeout and its kinds of message.
    """

    kinds: tuple[str, ...]
    calibration: Calibration = field(default_factory=Calibration)

    @property
    def stall_ns(self) -> int:
        return max(super().stall_ns, STALL_UNITS * self.calibration.unit_ns)

    def draw(self, seed: int, style: str | None = None) -> tuple[Plan, Iterator[Invocation]]:
        """Draw a plan in the given style, or else in that of the seed."""
        nemeses = tuple(name for name, kind in NEMESES.items() if kind in self.kinds)
        if style is None and nemeses and seed % LONG_PERIOD == 2:  # early, so that a short search has one too
            return self._draw_long(seed, nemeses)
        workload, base = workload_named(self.workload), self.empty_plan(seed)
        rng = SeededRng(stream(seed, "search"))
        patience = rng.choice(PATIENCE_FACTORS)
        operations = _Operations(self, patience)
        stops_at_heal = workload.converges and rng.happens(1, 2)  # later updates could repair what a fault has lost
        drawn = draw_plan(
            self._system(base, operations),
            workload=self.workload,
            profile=",".join(self.kinds),
            seed=seed,
            nodes=self.nodes,
            beyond_budget=True,
            settings={"recovery_ns": 0 if stops_at_heal else RECOVERY_UNITS * UNIT_NS},
            style=ROUNDS if style is None and has_rounds(seed, operations) else style,
            calibration=replace_fields(self.calibration, unit_ns=UNIT_NS),
        )
        drawn = scale_schedule(drawn, self.calibration.unit_ns / UNIT_NS)
        if drawn.style == ROUNDS:  # its faults are timed in message delays
            drawn = scale_latencies(drawn, self.calibration.unit_ns / UNIT_NS)
        drawn = _with_node_names(drawn, base.node_ids)
        timeout_ns = max(patience * drawn.client_timeout_ns, 10 * self.latency_ns)
        settings = self.plan_settings(are_nodes_up={*PROFILES["lossy"], "partition"}.issuperset(self.kinds))
        plan = replace(
            base,
            profile=drawn.profile,
            style=drawn.style,
            client_timeout_ns=self.timeout_ns
            or max(timeout_ns, self.full_timeout_ns if settings.get("availability") else 0),
            settings=settings | {"is_search": True},
            operations=_with_one_node_per_client(drawn.operations),
            faults=drawn.faults,
            links=self.links(base.node_ids, drawn.links["*"]),
            phases=drawn.phases,
        )
        plan = self._with_final_phase(plan, quiet_ns=self.stall_ns if workload.final else 0)
        if self.settings.needs_majority and not workload.converges:  # whose checkers expect every node to survive
            plan = _with_permanent_crashes(plan, rng)
        return plan, operations.invocations

    def _draw_long(self, seed: int, nemeses: tuple[str, ...]) -> tuple[Plan, Iterator[Invocation]]:
        """Draw a plan on Maelstrom's schedule, just long enough for each nemesis to complete one fault."""
        limit_ns = 3 * max(self.interval_ns, self.calibration.unit_ns)
        rate = LONG_OPERATIONS * SECOND / limit_ns
        setup = replace_fields(self, nemeses=nemeses, limit_ns=limit_ns, rate=rate, recovery_ns=self.stall_ns)
        plan, invocations = Setup.draw(setup, seed)
        return replace(plan, profile=",".join(self.kinds), settings=plan.settings | {"is_search": True}), invocations

    def _system(self, plan: Plan, operations: _Operations) -> System:
        """Return the system for which plans are drawn. Its nodes are never started."""
        system, _ = build_system(plan, prefers_cooperative=False)
        variant = replace_fields(
            system.variant(plan.variant), workloads={self.workload: operations}, fault_kinds=lambda _: self.kinds
        )
        return replace_fields(system, variants={plan.variant: variant})

    def _with_final_phase(self, plan: Plan, quiet_ns: int) -> Plan:
        """Return the plan with a quiet phase of this length. Final operations get at least Maelstrom's timeout."""
        timeout_ns, phases = max(plan.client_timeout_ns, self.full_timeout_ns), plan.phases
        final_ns = phases.quiet_ns + quiet_ns
        operations = (
            replace(each, at_ns=final_ns + MS, timeout_ns=timeout_ns) if each.at_ns >= phases.final_ns else each
            for each in plan.operations
        )
        moved = replace(phases, final_ns=final_ns, end_ns=final_ns + 2 * timeout_ns)
        return replace(plan, operations=tuple(operations), phases=moved)


class _Operations:
    """Generates the operations of one plan (see `system.Workload`).

    Attributes:
        invocations: The operations that follow those of the plan.
    """

    def __init__(self, search: Search, patience: int) -> None:
        self._search, self._patience, self._workload = search, patience, workload_named(search.workload)
        self.invocations: Iterator[Invocation] = iter(())
        self.minimum: dict[str, int] = {}

    def operations(self, stage: Stage, rng: Rng) -> list[PlannedOperation]:
        assert isinstance(rng, SeededRng)
        search, times_ns = self._search, self._draw_times(stage, rng)
        pool = KeyPool(search.keys, rng)
        if stage.has_hot_key and not self._workload.model:  # most anomalies of transactions need several keys
            pool = KeyPool(replace_fields(search.keys, count=1, writes_max=len(times_ns) + SAMPLED_INVOCATIONS), rng)
            pool.keys = [rng.below(2)]
        self.invocations = self._workload.generator(pool)
        invocations = _take_with_every_action(self.invocations, len(times_ns))
        self.minimum = {each.action: 1 for each in invocations}  # so that none is left out
        clients = self._patience * max(stage.clients, search.clients, len(stage.nodes))
        planned = [
            plan_operation(rng.below(clients), at_ns, each, stage.nodes)
            for at_ns, each in zip(chain(times_ns, times_ns[::-1]), invocations, strict=False)
        ]
        final = (self._workload.final or final_key_reads)(invocations)
        return planned + plan_final_operations(final, stage.final_ns, stage.nodes)

    def _draw_times(self, stage: Stage, rng: SeededRng) -> list[int]:
        """Draw the times of the operations. In some runs they come in bursts, and so overlap even without faults."""
        requested = round(self._search.rate * stage.heal_ns * self._search.calibration.unit_ns / UNIT_NS / SECOND)
        count = max(stage.clients * stage.intensity, requested) * stage.quiet_ns // stage.heal_ns
        if count > self._search.program.events_max:
            raise UsageError("too many operations for one run; lower --rate, or raise --events-max")
        burst_max, times_ns = rng.choice((1, 1, 3, 6)), list[int]()
        while len(times_ns) < count:
            at_ns = rng.between(stage.begin_ns, stage.quiet_ns - MS)
            times_ns += [at_ns + rng.choice((0, rng.below(MS))) for _ in range(rng.between(1, burst_max))]
        return sorted(times_ns)


def _take_with_every_action(generator: Iterator[Invocation], count: int) -> list[Invocation]:
    """Return `count` operations, and one of each action that they lack. No run may pass without trying them all."""
    invocations = list(islice(generator, count))
    actions = {each.action for each in invocations}
    others = {each.action: each for each in islice(generator, SAMPLED_INVOCATIONS) if each.action not in actions}
    return [*invocations, *others.values()]


def _with_node_names(plan: Plan, nodes: Sequence[str]) -> Plan:
    """Return a plan of the simulator, whose nodes are n1, n2, ..., with the names of the program's nodes.

    Clients are removed from partitions, which do not affect them.
    """
    names = {LEADER: LEADER, "*": "*"} | dict(zip(plan.node_ids, nodes, strict=True))
    faults = (rename_nodes(each, names.get) for each in plan.faults)
    return replace(with_operations(plan, node=names.get), faults=tuple(filter(None, faults)))


def _with_one_node_per_client(operations: Sequence[PlannedOperation]) -> tuple[PlannedOperation, ...]:
    """Split the clients that a style sends to several nodes. Maelstrom's clients stay with one."""
    pairs = sorted({(each.client, each.node) for each in operations})
    numbers = {pair: number for number, pair in enumerate(pairs)}
    return tuple(replace(each, client=numbers[each.client, each.node]) for each in operations)


def _with_permanent_crashes(plan: Plan, rng: SeededRng) -> Plan:
    """In one plan of three, let the largest minority crash for good at the heal."""
    lost = rng.shuffled(plan.node_ids)[: (plan.nodes - 1) // 2] if rng.happens(1, 3) else []
    operations = (each for each in plan.operations if each.at_ns < plan.phases.heal_ns or each.node not in lost)
    return replace(plan, forsaken=tuple(sorted(lost)), operations=tuple(operations))


# --- calibration


def calibrate(search: Search, run: RunPlan) -> Search:
    """Return the search with the program's start time, timeout and kinds of message, which take a few runs to measure."""
    base = search.empty_plan(0)
    nodes, generator = base.node_ids, workload_named(search.workload).generator
    invocations = generator(KeyPool(search.keys, SeededRng(stream(0, "operations"))))
    requests = tuple(plan_operation(client, 0, next(invocations), nodes) for client in range(4 * len(nodes)))
    base = replace(base, operations=requests, client_timeout_ns=MAX_START_NS, links=search.links(nodes))

    first = run(replace(base, operations=requests[:1], phases=Phases(end_ns=MAX_START_NS)), {})
    search = replace_fields(search, start_ns=(first.started_ns or 0) + MS)

    isolation = Fault(fault="partition", at_ns=0, sides=tuple((node,) for node in nodes))
    isolated = replace(base, faults=(isolation,), phases=Phases(*[ISOLATION_NS] * 4))
    unit_ns = max(_measure_timeout(run(search.after_start(isolated), {}).run), 10 * search.latency_ns)

    def draw_dense(seed: int, calibration: Calibration) -> Plan | None:
        plan, _ = replace_fields(search, calibration=calibration).draw(seed, "dense")
        return fault_phase(search.after_start(plan)) if plan.style else None

    return replace_fields(search, calibration=count_events(run, unit_ns, draw_dense, ("send", "message")))


def _measure_timeout(run: Run) -> int:
    """Return the longest interval at which the nodes repeat a kind of message, such as a request for votes."""
    times_ns: dict[tuple[str, str, str], list[int]] = defaultdict(list)
    for note in run.evidence.trace.of_kind("send"):
        receiver, kind = map(str, note.facts[1:3])
        if note.node in run.plan.node_ids and receiver in run.plan.node_ids:
            times_ns[kind, note.node, receiver].append(note.time)
    intervals_ns: dict[str, list[int]] = defaultdict(list)
    for (kind, _, _), times in times_ns.items():
        intervals_ns[kind] += [later - earlier for earlier, later in pairwise(times) if later - earlier > MS]
    longest_ns = max((median_high(each) for each in intervals_ns.values() if each), default=0)
    return min(max(UNIT_NS, longest_ns), UNIT_MAX_NS)
