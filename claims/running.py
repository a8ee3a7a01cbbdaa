"""The public `generate_plan` and `run_plan`, which check their arguments and take a system in any form of `naming`.

The functions of the harness that they call take only a `System`, because the registry is in a higher layer.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from numbers import Integral
from typing import Any, Literal

from ..harness import swarm
from ..harness.campaigns.tactics import measure_and_draw
from ..harness.faults.drawing import draw_faults
from ..harness.faults.generator import FaultGenerator
from ..harness.plan import Fault, Plan
from ..harness.simulator import run as simulator
from ..harness.simulator.run import Run
from ..histories.errors import UsageError
from ..histories.history import HistoryBuilder
from ..histories.text import as_names
from ..histories.trace import Note
from .naming import SystemLike, describe_argument, resolve_system
from .registry import open_registry


def generate_plan(
    system: SystemLike,
    *,
    variant: str = "reference",
    mutants: str | Sequence[str] = (),
    workload: str = "",
    profile: str | Sequence[str] = "storm",
    faults: str | Sequence[str] | None = None,
    seed: int = 0,
    nodes: int | None = None,
    beyond_budget: bool = False,
    claims: str | Sequence[str] = (),
    settings: Mapping[str, Any] | None = None,
    faults_of: Callable[[FaultGenerator], tuple[Fault, ...]] = draw_faults,
    outline: swarm.Outline | None = None,
) -> Plan:
    """Generate the plan for a seed. The same arguments give the same plan on every platform.

    Args:
        system: A name such as `raft-kv`, a file, `file.py:Name`, `file.py@SUITE`, or the object.
        variant: The name of the variant to test.
        mutants: The names of the mutants to apply to the variant.
        workload: The name of one of the variant's workloads. Default: the first.
        profile: A fault profile, or fault kinds such as "crash,partition".
        faults: Takes the place of `profile`, under the name that `plans` and `simulate` use.
        seed: The seed for generating the plan and for all randomness during its run.
        nodes: The number of nodes. If None, one of the system's cluster sizes is drawn.
        beyond_budget: Whether to allow faults outside the fault budget.
        claims: The claims that a replay checks.
        settings: Overrides for the system's default and randomly drawn parameters.
        faults_of: The function that generates the faults.
        outline: The outline of a small, short run, or None for the default style.

    Raises:
        UsageError: The system, variant, mutant, workload or profile is unknown, or `nodes` is less than 1.
    """
    resolved = resolve_system(system)
    if not isinstance(seed, Integral):
        raise UsageError(f"seed must be an integer, got {describe_argument(seed)}")
    if nodes is not None and not isinstance(nodes, Integral):
        raise UsageError(f"nodes must be the number of nodes, got {describe_argument(nodes)}")
    kinds = profile if faults is None else faults
    if not isinstance(kinds, Iterable):
        raise UsageError(
            f'expected faults such as "crash,partition", or "calm" for none, got {describe_argument(kinds)}'
        )
    request = swarm.PlanRequest(
        system=resolved,
        variant=variant,
        mutants=as_names(mutants or ()),
        workload=workload or next(iter(resolved.variant(variant).workloads), ""),
        profile=kinds if isinstance(kinds, str) else ",".join(kinds),
        seed=seed,
        nodes=nodes,
        beyond_budget=beyond_budget,
        claims=as_names(claims or ()),
        settings=settings,
        faults_of=faults_of,
        outline=outline,
    )
    return measure_and_draw(request)


def run_plan(
    plan: Plan,
    system: SystemLike | None = None,
    *,
    trace: Literal["notes", "full"] = "notes",
    watch: Callable[[Note], bool] | None = None,
    history: HistoryBuilder | None = None,
    events_max: int | None = None,
    traced_messages: int = 0,
    records_sends: bool = False,
) -> Run:
    """Run a plan in the simulator. The result is a pure function of the plan and the system.

    Args:
        plan: The operations, faults and seed.
        system: A name such as `raft-kv`, a file, `file.py:Name`, `file.py@SUITE`, or the object. Default: the built-in
            or installed system that the plan names.
        trace: With `full`, the trace also records every message and timer. The digest is the same.
        watch: Called with each note as it is recorded. If it returns True, the run stops.
        history: A builder that receives each event as it happens.
        events_max: The number of events after which the run is cut off, or None for the default.
        traced_messages: The number of messages, from the first, that are recorded even without a full trace.
        records_sends: Whether to fill `Run.sends`, which costs much less than a full trace.

    Raises:
        UsageError: The system is unknown, the plan is invalid or belongs to another system, or the system misuses the
            node API.
        NondeterministicRun: A handler used the system clock, its own random number generator, or real I/O.
    """
    if _is_plan(system) and not _is_plan(plan):
        raise UsageError("the plan comes first; call run_plan(plan, system)")
    _check_is_plan(plan)
    if system is None and plan.system not in open_registry().systems:
        raise UsageError(f"the system {plan.system!r} is not built in; pass it, as in run_plan(plan, SYSTEM)")
    return simulator.run_plan(
        plan,
        resolve_system(plan.system if system is None else system),
        trace=trace,
        watch=watch,
        history=history,
        events_max=events_max,
        traced_messages=traced_messages,
        records_sends=records_sends,
    )


def _is_plan(value: object) -> bool:
    return isinstance(value, Plan)


def _check_is_plan(plan: object) -> None:
    """Raise a `UsageError` that says how to get a plan, unless the argument is one."""
    if isinstance(plan, Plan):
        if not isinstance(plan.system, str):
            raise UsageError(f"a plan holds the name of its system, got {describe_argument(plan.system)}")
        return
    if isinstance(plan, os.PathLike) or (isinstance(plan, str) and plan.endswith(".json")):
        advice = "read a saved one with upheld.harness.plan.read_plan(Path(...))"
    elif isinstance(plan, Mapping):
        advice = "build one with upheld.Plan(...), or parse JSON with upheld.harness.plan.parse_plan"
    else:
        advice = 'get one with generate_plan("raft-kv", seed=1), or with @given(plans("raft-kv"))'
    raise UsageError(f"expected a plan, got {describe_argument(plan)}; {advice}")
