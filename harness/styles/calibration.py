"""A few fixed runs that measure the time scale of a system, and which kinds of event its nodes have and how often.

The runs use no mutants, so a mutant gets the plans of its reference. They are limited by their number of events and
never by time, so the result is the same on every machine.

A command makes these runs once, and hands the results to its other processes with each pickled `RunGroup`. The probe
runs of labs and services travel in the same way; see `measure_once`.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import islice
from statistics import median_high
from typing import Any, Final, TypeAlias, TypeVar
from weakref import finalize

from msgspec.structs import replace

from ...impl.node import SECOND
from ..plan import Phases, Plan
from ..simulator.checks import check_generated
from ..simulator.run import Run, Simulator
from ..simulator.triggers import Observer
from ..system import System
from ..timing import UNIT_NS, PlanningWorkload

T = TypeVar("T")

UNIT_MAX_NS: Final = 10 * SECOND

TIMER_RATIO_MAX: Final = 20
"""A timer that is this much longer than the most frequent one is taken for housekeeping, and not for a timeout."""

RUNS_MIN: Final = 3
RUNS_MAX: Final = 10
KINDS_PER_RUN: Final = 4
"""A system with more kinds of event gets more runs, because it is more likely to have a kind that is still unseen."""

SEEDS: Final = range(1, 3 * RUNS_MAX)
"""The seeds to try. A workload may script the plans of some."""

EVENTS_MAX: Final = 30_000
"""The limit of one run."""

COUNTED: Final = ("note", "send", "message", "timer", "store", "erase", "sync", "resync")

OnRun: TypeAlias = Callable[[Plan, Run], None]
"""Receives a plan and the run of its fault phase."""


@dataclass(frozen=True)
class Calibration:
    """What the styles know about a system.

    Attributes:
        unit_ns: Its typical timeout.
        counts: How often each event, such as "send:vote", occurred on all nodes in all runs.
        node_runs: The number of nodes, summed over these runs.
    """

    unit_ns: int = UNIT_NS
    counts: Mapping[str, int] = field(default_factory=dict)
    node_runs: int = 1

    def events(self, *names: str) -> dict[str, int]:
        """Return the counts of the events with these names, such as "send"."""
        return {event: count for event, count in self.counts.items() if event.partition(":")[0] in names}

    def usual(self, event: str) -> int:
        """Return how often a node has this event in a run. An event without a kind counts all kinds."""
        return self.counts.get(event, sum(self.events(event).values())) // self.node_runs

    def kinds_among_nodes(self) -> dict[str, int]:
        """Return the kinds of message that nodes both send and receive, with the number sent."""
        sent = {event.partition(":")[2]: count for event, count in self.events("send").items()}
        return {kind: count for kind, count in sent.items() if f"message:{kind}" in self.counts}


CODE_MEASUREMENTS: Final[dict[str, Any]] = {}
"""The measurements from which systems are built, by a key that identifies the code. Add to it before loading a system."""

_CALIBRATIONS: Final[dict[int, dict[str, Any]]] = {}
"""The results by the identity of the system, which is not hashable, and by the options."""


def known_calibrations(system: System) -> dict[str, Any]:
    """Return this process's cache for a system, by the options of the plans. Add the results of other processes to it."""
    if id(system) not in _CALIBRATIONS:
        _CALIBRATIONS[id(system)] = {}
        finalize(system, _CALIBRATIONS.pop, id(system))
    return _CALIBRATIONS[id(system)]


def measure_once(known: dict[str, Any], key: str, measure: Callable[[], T]) -> T:
    """Return the result of `measure`, which must be picklable, cached in `CODE_MEASUREMENTS` or `known_calibrations`."""
    if key not in known:
        known[key] = measure()
    result: T = known[key]
    return result


def calibrate(
    system: System,
    key: str,
    *,
    default: Callable[[], Plan],
    dense: Callable[[int, Calibration], Plan | None],
    on_run: OnRun | None = None,
) -> Calibration:
    """Return the calibration of a system, and make its runs unless it is known.

    Args:
        system: The system under test.
        key: Identifies the options of the plans.
        default: Returns a plan of the default style.
        dense: Returns the plan with dense faults for a seed, or None if there is none.
        on_run: Called after each run. With it, the runs are made even if the calibration is known.

    Raises:
        UpheldError: The workload or the nodes misuse upheld.
    """
    known = known_calibrations(system)
    if on_run or key not in known:
        plan = default()
        workload = system.variant(plan.variant).workloads[plan.workload]
        run = partial(_run, system, on_run)
        unit_ns = UNIT_NS if isinstance(workload, PlanningWorkload) else _measure_unit(plan, run)
        known[key] = count_events(lambda plan, observers: run(plan, **observers), unit_ns, dense)
    calibration: Calibration = known[key]
    return calibration


def _measure_unit(plan: Plan, run: Callable[..., None]) -> int:
    """Return the length of the longest timer that expired in the fault phase, or else of the shortest that was set."""
    delays_ns: dict[str, list[int]] = defaultdict(list)
    expired: Counter[str] = Counter()
    run(
        plan,
        set_timer=lambda kind, arguments: delays_ns[kind].append(arguments[1]),
        timer=lambda kind, _: expired.update([kind]),
    )
    lengths_ns = {kind: median_high(delays) for kind, delays in delays_ns.items()}
    unit_ns = min(lengths_ns.values(), default=0)
    if expired:
        limit_ns = TIMER_RATIO_MAX * max(lengths_ns[expired.most_common(1)[0][0]], UNIT_NS // 4)
        unit_ns = max(lengths_ns[kind] for kind in expired if lengths_ns[kind] <= limit_ns)
    return min(max(UNIT_NS, unit_ns), UNIT_MAX_NS)


def count_events(
    run: Callable[[Plan, Mapping[str, Observer]], object],
    unit_ns: int,
    dense: Callable[[int, Calibration], Plan | None],
    names: Sequence[str] = COUNTED,
) -> Calibration:
    """Return the calibration with the events of these names. `run` runs a plan from `dense` with the given observers."""
    counts: Counter[str] = Counter()
    node_runs = 0
    plans = filter(None, (dense(seed, Calibration(unit_ns, counts)) for seed in SEEDS))
    for runs, plan in enumerate(islice(plans, RUNS_MAX), 1):
        run(plan, counting_observers(counts, names))
        node_runs += plan.nodes
        if runs >= max(RUNS_MIN, len(counts) // KINDS_PER_RUN):
            break
    return Calibration(unit_ns, dict(sorted(counts.items())), max(1, node_runs))


def counting_observers(counts: Counter[str], names: Sequence[str] = COUNTED) -> dict[str, Observer]:
    """Return observers that add each event of these names to `counts`, by its name and kind."""

    def count(name: str, kind: str, _: tuple[Any, ...]) -> None:
        counts[f"{name}:{kind}" if kind else name] += 1

    return {name: partial(count, name) for name in names}


def _run(system: System, on_run: OnRun | None, plan: Plan, **observers: Any) -> None:
    """Run the fault phase of a plan."""
    check_generated(plan)
    run = Simulator(system, events_max=EVENTS_MAX, observers=observers).run(
        replace(fault_phase(plan), fences="virtual")
    )
    if on_run:
        on_run(plan, run)


def fault_phase(plan: Plan) -> Plan:
    """Return the plan cut off at the heal."""
    heal_ns = max(1, plan.phases.heal_ns)
    return replace(plan, phases=Phases(heal_ns, heal_ns, heal_ns, heal_ns))
