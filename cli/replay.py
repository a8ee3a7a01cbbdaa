"""`upheld replay`: runs a saved plan again in the environment that saved it (see `harness.world`)."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

from ..histories.errors import UsageError
from .options import STORE, StoreOption
from .output import Output, write
from .parameters import Argument, Option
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
    as_test: Annotated[
        bool, Option("--as-test", help="Print a failure of `stress` as a pytest test; run nothing.")
    ] = False,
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
    if as_test:
        if saved.world != "threads":
            raise UsageError(f"--as-test: {plan} is not a run of `upheld stress`; `upheld runs` lists the saved runs")
        return _print_test(output, saved.path, modules or [])
    options = ReplayOptions(store=store, modules=modules or (), warn=output.print_error)
    with output.progress(f"replaying {saved.path}"):
        result = load_world(saved.world, options.modules).replay(saved.path, options)
    printer = PRINTERS.get(saved.world, print_verdict)
    return printer(output, saved.path, result)


def _print_test(output: Output, path: Path, modules: list[str]) -> Status:
    from ..harness.threads.world import as_test

    source = as_test(path, modules)
    if not output.json:
        write(source)
    output.emit_json({"plan": str(path.absolute()), "test": source})
    return Status.UPHELD
