"""Printing of replay results, by world: the environment that ran the plan (see `harness.world`).

A replay in a built-in world prints the same output as the command that saved the run.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Final

from .live import print_servers_result
from .maelstrom import print_maelstrom_result
from .output import Output
from .spec.test import print_spec_test
from .sql import print_sql_result
from .status import Status
from .stress import print_stress_result
lazy from ..checkers.verdict import Verdict, describe, verdict_name
lazy from ..claims.exhaustive.world import ScheduleReplayResult
lazy from ..claims.replay import ReplayResult
lazy from ..harness.services.campaign.determinism import SERVICE_ADVICE
lazy from ..reports.schedules import render_schedule_replay
lazy from ..reports.summaries import render_replay
lazy from ..reports.verdicts import render_verdict
lazy from ..usercode.ownership import display_path


def print_verdict(output: Output, path: Path, verdict: Verdict) -> Status:
    """Print a plain verdict. This is the printer for worlds that are not in `PRINTERS`."""
    fields = describe(verdict)
    output.show(lambda: render_verdict(display_path(path), fields))
    return output.conclude(verdict_name(verdict), {**fields, "plan": str(path.absolute())})


def _print_simulation(output: Output, path: Path, result: ReplayResult) -> Status:
    output.show(lambda: render_replay(result))
    return _report_claims(output, path, result)


def _print_schedule(output: Output, path: Path, result: ScheduleReplayResult) -> Status:
    output.show(lambda: render_schedule_replay(result.replayed, result.skipped))
    return _report_claims(output, path, result.replayed)


def _report_claims(output: Output, path: Path, result: ReplayResult) -> Status:
    """Emit the JSON and return the exit status. A different digest from unchanged code is a usage error."""
    status = output.conclude(
        result.verdict,
        {
            "plan": str(path.absolute()),
            "digest": result.digest,
            "expected": result.expected,
            "differs_at": result.differs_at,
            "claims": result.results,
            "nearby": result.nearby,
            "outdated": result.outdated,
        },
    )
    if not result.differs:
        return status
    advice = (
        "does the system use the system clock or its own random number generator? "
        "If the run was saved with PYTHONHASHSEED set, replay it with the same value"
    )
    output.print_error(
        f"{path}: the replay differs from the saved run: digest {result.digest}, expected {result.expected}. "
        f"The code has not changed; {SERVICE_ADVICE if result.run.is_service else advice}."
    )
    return Status.USAGE_ERROR


PRINTERS: Final[Mapping[str, Callable[[Output, Path, Any], Status]]] = {
    "simulator": _print_simulation,
    "services": _print_simulation,
    "exhaustive": _print_schedule,
    "maelstrom": lambda output, _, result: print_maelstrom_result(output, result),
    "threads": lambda output, path, result: print_stress_result(output, str(path), result),
    "servers": lambda output, _, result: print_servers_result(output, result),
    "sql": lambda output, _, result: print_sql_result(output, result),
    "model-based": lambda output, _, result: print_spec_test(output, result, is_replay=True),
}
"""For each world, the function that prints the result of `World.replay` and returns the exit status."""
