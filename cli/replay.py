"""`upheld replay`: runs a saved plan again in the environment that saved it (see `harness.world`)."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

from .options import STORE, StoreOption
from .output import Output
from .parameters import Argument
from .status import Status
from .worlds import PRINTERS, print_verdict


def replay(
    output: Output,
    plan: Annotated[
        Path, Argument(metavar="PLAN | RUN", help="A run's name, directory or plan file (such as plan.json).")
    ],
    modules: Annotated[
        list[str] | None,
        Argument(metavar="[MODULE]...", help="Modules that define the system. Default: the one in the plan."),
    ] = None,
    *,
    store: StoreOption = STORE,
) -> Status:
    """Run a saved plan again and report whether it still fails.

    Exits with 1 if the run is refuted (for any variant), 0 if the failure no longer occurs, and 2 if the run differs
    although the code is unchanged.

    A plan can name code to import or run, which is listed on standard error. Replay only plans that you trust.
    """
    from ..harness.campaigns.store import Store
    from ..harness.world import ReplayOptions, find_plan, load_world

    if not plan.exists() and plan.suffix != ".json":
        plan = Store(store).find(str(plan))
    saved = find_plan(plan)
    options = ReplayOptions(store=store, modules=modules or (), warn=output.print_error)
    with output.progress(f"replaying {saved.path}"):
        result = load_world(saved.world, options.modules).replay(saved.path, options)
    printer = PRINTERS.get(saved.world, print_verdict)
    return printer(output, saved.path, result)
