"""`upheld shrink`: continues to shrink a saved failure.

With `--json`, it prints the fields of `replay` for the shrunk run, or for the original if it no longer fails.
"""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import Annotated

from ..histories.errors import UsageError
from .consent import TrustOption, with_consent
from .options import STORE, StoreOption
from .output import Output
from .parameters import Argument, Option
from .resolving import resolve_run
from .status import Status
from .worlds import PRINTERS
lazy from ..claims.shrinking import shrink_saved_run
lazy from ..claims.worlds import ServicesWorld, SimulatorWorld
lazy from ..harness.maelstrom import campaign
lazy from ..harness.world import ReplayOptions, SavedPlan, find_plan


def shrink(
    output: Output,
    run: Annotated[Path, Argument(metavar="RUN", help="A run's name, directory or plan file, or `latest`.")],
    modules: Annotated[
        list[str] | None,
        Argument(metavar="[MODULE]...", help="Modules that define the system. Default: the one in the plan."),
    ] = None,
    *,
    max_time: Annotated[  # noqa: ARG001  # it is passed as `output.control`
        float | None, Option("--max-time", "--time-limit", "--budget", unit="s", help="Time limit of shrinking.")
    ] = None,
    trust: TrustOption = False,
    store: StoreOption = STORE,
) -> Status:
    """Continue to shrink a saved failure.

    It takes runs of `run`, `verify` and `conform`, and of `maelstrom` in virtual time. Unlike them, it has no budget of
    work, and makes up to 3,000 replays. For simulated nodes, it ends with up to 400 runs with other seeds, fewer nodes
    and less idle time, and keeps the one with the fewest events.

    The result is saved as `shrunk-DIGEST`, also after Ctrl-C or at the time limit. The output and the exit status are
    those of `upheld replay` for that run.

    Like `replay`, it asks before it runs code that came with a run from elsewhere.
    """
    saved = find_plan(Path(resolve_run(str(run), store)))
    if saved.world not in {"simulator", "services", "maelstrom"}:
        raise UsageError(
            f"cannot shrink {run}, a run of the {saved.world} world; "
            "pass a run of simulated nodes, of a service or of a Maelstrom program"
        )
    options = ReplayOptions(
        store=store, modules=modules or (), warn=output.print_error, control=output.control, saves_copy=False
    )
    return with_consent(partial(_shrink, output, saved), options, saved.path, trust=trust)


def _shrink(output: Output, saved: SavedPlan, options: ReplayOptions) -> Status:
    result: object
    with output.progress(f"shrinking {saved.path}") as line:
        if saved.world == "maelstrom":
            path, result = saved.path, campaign.shrink_saved_run(saved.path, options, partial(setattr, line, "text"))
        else:
            world = ServicesWorld if saved.world == "services" else SimulatorWorld
            path, result = shrink_saved_run(world, saved.path, options)
    return PRINTERS[saved.world](output, path, result)
