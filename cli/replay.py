"""`upheld replay`: runs a saved plan again in the environment that saved it (see `harness.world`).

With `--json`, it prints:

- `plan`: the path of the plan.
- `claims`: as for `verify`.
- `digest`: a hash of this run.
- `expected`: the saved hash, or empty.
- `differs_at`: the first event that differs from the saved history, or null. If the run differs although the code is
  unchanged, `verdict` is never `upheld`.
- `nearby`: a `NearbyResult` if the plan passed after an edit and similar plans were tried, and otherwise null. That
  search can make `verdict` refuted or undecided.
- `outdated`: null, unless a change of upheld may be why the failure is gone. Then `verdict` is undecided, and this has
  the `reason` and the command to `search` again, which is empty if a test found the failure.

Some replays print other fields:

- A run of `maelstrom`, `stress`, `live`, `sql` or `spec test` has those of that command. `maelstrom` adds `nearby`
  and `outdated`.
- `--all` prints `store`, and `replays` with `run`, `folder`, `nearby`, `outdated` and `outcome`: a verdict, or
  `error` or `skipped` with a `reason`. `is_witness` marks a skipped witness. Without failures, `verdict` is null and
  the status is 0.
- `--as-test` prints `plan`, and the source of the `test`.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from time import sleep
from typing import Annotated, Any, Final

import click

from ..histories.errors import UsageError
from .consent import TrustOption, with_consent
from .options import STORE, StoreOption
from .output import Output
from .parameters import Argument, Option
from .progress import ProgressLine
from .resolving import resolve_run
from .status import Status
from .worlds import PRINTERS, print_verdict
lazy from ..checkers.verdict import most_severe_name
lazy from ..claims.exhaustive.world import ScheduleReplayResult
lazy from ..claims.replay import HandlerError
lazy from ..claims.saved_failures import FailureReplay, replay_failures, require_store
lazy from ..claims.worlds import open_plan_registry
lazy from ..harness.campaigns.outdated import OUTDATED
lazy from ..harness.plan import read_plan
lazy from ..harness.plan_listeners import read_progress
lazy from ..harness.regression import write_test
lazy from ..harness.services.processes.debugging import DebuggerQuit, DebugSession, format_time
lazy from ..harness.threads.world import as_test
lazy from ..harness.world import ReplayOptions, SavedPlan, SavedRun, find_plan, load_world
lazy from ..histories.acceptance import describe_unmatched
lazy from ..histories.io.sinks import write_pieces
lazy from ..reports.replays import render_replays
lazy from .debugging import debug_steps, locate_failure, parse_stop

ADVANCE_WAIT_S: Final = 0.2


def replay(
    output: Output,
    plan: Annotated[
        Path | None, Argument(metavar="[PLAN | RUN]", help="A run's name, directory or plan file. Default: `latest`.")
    ] = None,
    modules: Annotated[
        list[str] | None,
        Argument(metavar="[MODULE]...", help="Modules that define the system. Default: the one in the plan."),
    ] = None,
    *,
    replays_all: Annotated[bool, Option("--all", help="Replay every saved failure of the store.")] = False,
    exact: Annotated[bool, Option("--exact", help="Make only the saved run; do not search nearby plans.")] = False,
    as_test: Annotated[bool, Option("--as-test", help="Print the failure as a pytest test; run nothing.")] = False,
    debug: Annotated[bool, Option("--debug", help="Stop in pdb at the step that `show` opens at.")] = False,
    debug_at: Annotated[
        str | None, Option(metavar="STEP", help="Stop in pdb at this step; in a service, at an event such as n1@1.25s.")
    ] = None,
    accept: Annotated[
        list[str] | None,
        Option(metavar="outdated", help="Let a failure pass even if a change of upheld may be why it is gone."),
    ] = None,
    trust: TrustOption = False,
    store: StoreOption = STORE,
) -> Status:
    """Run a saved plan again and report whether it still fails.

    If the code has changed and the plan passes, nearby plans are searched for the same failure. Exits with 1 if a run
    is refuted (for any variant), 0 if the failure no longer occurs, 2 if the run differs although the code is
    unchanged, and 3 if the failure may be gone only because upheld has changed.

    The code that a plan imports or runs is listed on standard error. upheld asks first if it came with a run from
    elsewhere: a command, or a file in the run's folder.
    """
    accept = accept or []
    for note in describe_unmatched(accept, [OUTDATED], [("run", "assertions")], source="a replay has"):
        output.control.notify(note)
    warn = cache(output.print_error)  # --debug replays twice
    options = ReplayOptions(store=store, warn=warn, control=output.control, exact=exact, accept=accept)
    if replays_all:
        if plan or as_test or debug or debug_at is not None:
            raise UsageError("--all takes no run, --as-test or --debug; choose the store with --store")
        return _replay_all(output, options, trust=trust)
    plan = Path(resolve_run(str(plan or "latest"), store))
    saved = find_plan(plan)
    is_debugged = debug or debug_at is not None
    if is_debugged and saved.world not in {"simulator", "exhaustive", "services"}:
        option = "--debug" if debug else "--debug-at"
        raise UsageError(
            f"{option}: {plan} is not a run of simulated nodes or of a service; replay it without this option"
        )
    if as_test:
        return _print_test(output, saved.path, modules or [])
    options = replace(options, modules=modules or (), exact=exact or is_debugged)
    work = partial(_replay_one, output, saved, debug=debug, debug_at=debug_at)
    return with_consent(work, options, saved.path, trust=trust)


def _replay_one(
    output: Output, saved: SavedPlan, options: ReplayOptions, *, debug: bool, debug_at: str | None
) -> Status:
    is_debugged = debug or debug_at is not None
    run = partial(load_world(saved.world, options.modules).replay, saved.path, options)
    if saved.world == "services":
        return _replay_service(output, saved.path, run, debug=debug, debug_at=debug_at)
    try:
        with output.progress(f"replaying {saved.path}"):
            result = run()
    except UsageError as error:
        if is_debugged and isinstance(error, HandlerError):
            _debug_steps(output, saved.path, options, error.replayed, debug_at)
        raise
    if is_debugged and not _debug_steps(output, saved.path, options, result, debug_at):
        return output.conclude("undecided", {"plan": str(saved.path.absolute()), "claims": []})
    printer = PRINTERS.get(saved.world, print_verdict)
    return printer(output, saved.path, result)


def _debug_steps(output: Output, path: Path, options: ReplayOptions, result: Any, step: str | None) -> bool:
    """Repeat a replay of simulated nodes in the debugger. Return whether the user let it finish."""
    replayed = result.replayed if isinstance(result, ScheduleReplayResult) else result
    system = open_plan_registry(path, options).system(replayed.run.plan.system)
    try:
        debug_steps(replayed, system, step, output.print_error)
    except DebuggerQuit:  # its message has gained the handler's line, as if that had failed
        output.print_error(str(DebuggerQuit()))
        return False
    return True


def _replay_service(
    output: Output, path: Path, run: Callable[[], object], *, debug: bool, debug_at: str | None
) -> Status:
    """Replay with `breakpoint()` enabled, and with progress lines that leave the prompt alone."""
    if debug_at is not None:
        session = DebugSession(stop=parse_stop(debug_at, read_plan(path)))
    else:
        session = locate_failure(run, output.print_error) if debug else DebugSession()
    progress = ProgressLine(f"replaying {path}", silent=output.quiet, is_advancing=_is_simulation_advancing)
    try:
        with session.active(), progress:
            result = run()
    except DebuggerQuit as error:
        output.print_error(str(error))
        return output.conclude("undecided", {"plan": str(path.absolute()), "claims": []})
    if stop := session.stop:
        raise UsageError(
            f"{stop.machine} does not run at or after {format_time(stop.since_ns)}; "
            "pass --debug-at one of the times that `upheld show` lists"
        )
    return PRINTERS["services"](output, path, result)


def _is_simulation_advancing() -> bool:
    """Return whether the virtual time advances, which it does not while the user is in the debugger."""
    before = read_progress()
    sleep(ADVANCE_WAIT_S)
    return read_progress() != before


def _replay_all(output: Output, options: ReplayOptions, *, trust: bool) -> Status:
    """Replay the failures of a store. A failure that cannot be replayed is a usage error, after the others have run."""
    store = options.store
    if click.get_current_context().get_parameter_source("store") is not click.core.ParameterSource.DEFAULT:
        require_store(store)
    replays: list[FailureReplay] = []
    with output.progress(f"replaying the failures in {store}") as line, output.control.stoppable():
        for each in replay_failures(options, trust=trust):
            replays.append(each)
            line.text = f"replaying the failures in {store}: {len(replays):,} done"
    output.show(lambda: render_replays(store, replays))
    fields = {"store": str(store.absolute()), "replays": replays}
    outcomes = {each.outcome for each in replays} - {"skipped"}
    if not outcomes and not output.control.stopped_by:  # the usual state of a correct project, so it must not fail CI
        output.print_error("there is no failure to replay, so nothing was tested")
        output.emit_json({**fields, "verdict": None, "stopped_by": None})
        return Status.UPHELD
    status = output.conclude(most_severe_name("undecided" if each == "error" else each for each in outcomes), fields)
    errors = [each for each in replays if each.outcome == "error"]
    for each in errors:
        output.print_error(f"cannot replay {each.run}: {each.reason}")
    return Status.USAGE_ERROR if errors else status


def _print_test(output: Output, path: Path, modules: list[str]) -> Status:
    run = SavedRun.open(path)
    source = as_test(path, modules) if run.world == "threads" else write_test(run, modules)
    if not output.json:
        write_pieces([source.encode()], "-")  # Python source is UTF-8, whatever the encoding of the output
    output.emit_json({"plan": str(path.absolute()), "test": source})
    return Status.UPHELD
