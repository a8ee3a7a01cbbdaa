"""Saves the run of a script."""

from __future__ import annotations

import dataclasses
from pathlib import Path

from msgspec.structs import replace

from ...harness.campaigns.store import Store
from ...harness.plan import Expectation, Plan
from ...harness.simulator.run import run_plan
from ...harness.steps.simulated import record_steps
from ...histories.errors import NondeterministicRun
from ...histories.history import History
from ..naming import FoundSystem
from .checking import recheck_script


def save_script(plan: Plan, history: History, found: FoundSystem, store: Store) -> Path:
    """Run the plan of a script with a full trace, save that run, and return its folder.

    Raises:
        NondeterministicRun: The run does not have the `history` of the script.
    """
    run = run_plan(plan, found.system, trace="full")
    if list(run.evidence.history) != list(history):
        raise NondeterministicRun(
            plan.system,
            "a second run of the script has another history; does the test change a node, or do the nodes keep state "
            "in a class or module?",
        )
    verdicts = recheck_script(run, found.registry)
    name = f"script-{run.digest[:8]}"
    saved = store.with_source(replace(plan, expect=Expectation(digest=run.digest)), name, found.origin)
    steps = record_steps(run, found.system, verdicts)
    return store.save(name, dataclasses.replace(run, plan=saved), verdicts, steps=steps)
