"""Saves the run of a script."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable
from hashlib import blake2b
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from ...harness.campaigns.store import Store
from ...harness.plan import Expectation, Plan, write_plan
from ...harness.simulator.run import run_plan
from ...harness.steps.simulated import record_steps
from ...histories.errors import NondeterministicRun, UpheldError
from ...histories.history import History
from ...histories.steps import StepRecord
from ...histories.text import escape
from ...platforms import shell
from ...usercode.blame import format_exception
from ..naming import FoundSystem
from .checking import recheck_script
from .tracking import current_test

RECORDED_EVENTS_MAX: Final = 5_000
"""A longer run is saved without its steps and messages, which cost far more than the run. A replay records them."""

NO_REPLAY: Final = "to replay the run, define its system as SYSTEM at the top level of a module, and rerun the test"


def save_script(plan: Plan, history: History, found: FoundSystem, store: Store) -> Path:
    """Run the plan of a script again, save that run, and return its folder.

    Raises:
        NondeterministicRun: The run does not have the `history` of the script.
    """
    assert plan.script is not None
    is_short = plan.script.events <= RECORDED_EVENTS_MAX
    # A service has no steps, which are costly to record, and only a full trace has its output.
    is_recorded = is_short or found.system.variant(plan.variant).is_service
    run = run_plan(plan, found.system, trace="full" if is_recorded else "notes")
    if list(run.evidence.history) != list(history):
        raise NondeterministicRun(
            plan.system,
            "a second run of the script has another history; does the test change a node, or do the nodes keep state "
            "in a class or module?",
        )
    verdicts = recheck_script(run, found.registry)
    plan = replace(plan, expect=Expectation(digest=run.digest))
    name = name_test_run("script", plan)
    saved = store.with_source(plan, name, found.origin)
    steps = None
    if is_recorded:
        steps = record_steps(run, found.system, verdicts)
    elif not found.origin:  # `show` would otherwise print a replay command
        steps = StepRecord(limitation=f"Only a replay records the steps of a long script; {NO_REPLAY}.")
    return store.save(name, dataclasses.replace(run, plan=saved), verdicts, steps=steps)


def name_test_run(prefix: str, plan: Plan) -> str:
    """Return a name that is specific to the plan and the current test, so that parallel tests need no lock.

    The run's digest is not enough: it covers neither the checks of a script nor the code of the nodes.
    """
    identity = write_plan(plan) + current_test().encode(errors="backslashreplace")
    return f"{prefix}-{blake2b(identity, digest_size=6).hexdigest()}"


def save_and_describe(save: Callable[[], Path], found: FoundSystem, shell_folder: Path | None) -> str:
    """Call `save`, and return the commands that open the run, or the reason why it was not saved.

    A path is absolute unless it is inside `shell_folder`, the directory in which the user will type the commands.
    """
    try:
        folder = save()
    except (UpheldError, OSError) as error:
        return f"the run was not saved: {error}"
    except Exception as error:  # noqa: BLE001  # an error in the user's code must not abort pytest
        return f"the run was not saved: {escape(format_exception(error))}"
    if shell_folder is not None and folder.is_relative_to(shell_folder):
        folder = folder.relative_to(shell_folder)
    run = shell.quote_path(str(folder))
    replay = f"upheld replay {run}" if found.origin else NO_REPLAY
    return f"upheld show {run}\n{replay}"
