"""`upheld exhaust`: bounded model checking of a system's implementation.

With `--json`, it prints `searches`, which has an `ExhaustResult` for each scope, a named set of bounds. There is one,
unless `--renew` recomputes upheld's stored results.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Annotated

from ..histories.errors import UsageError
from ..platforms import shell
from .listing import registry_of
from .options import name_completer
from .output import Output
from .parameters import Argument, Option
from .shared_options import SharedOptions, Use, takes_shared_options
from .specifications import parse_bounds
from .status import Status
lazy from ..checkers.verdict import most_severe_name
lazy from ..claims.exhaustive import exhaust as searching
lazy from ..claims.exhaustive.builtin_scopes import SCOPES
lazy from ..claims.exhaustive.exhaust import ExhaustResult
lazy from ..claims.exhaustive.scoping import SearchProblem, resolve_scope
lazy from ..claims.exhaustive.stored import SHIPPED, StoredSearch, save_search, sources_of, write_searches
lazy from ..claims.registry import Registry
lazy from ..harness.campaigns.store import Store
lazy from ..harness.exhaustive.schedule import ScheduledPlan
lazy from ..harness.exhaustive.search import SearchOptions
lazy from ..reports.schedules import render_exhaust_result
lazy from ..reports.text import unwrapped


@takes_shared_options(
    runs="every schedule within --bounds is tried; --states limits their number",
    max_time=Use(aliases=("--timeout",)),
    jobs="the search is one breadth-first pass over states in one process",
    faults=Use(
        "Enables or disables crashes and duplication; loss and delay are always explored. Default: set by the scope."
    ),
    keep_going=Use("The search is repeated for the claims that are not refuted."),
    accept="a search sets no runs or faults aside",
)
def exhaust(
    output: Output,
    system: Annotated[
        str | None, Argument(autocompletion=name_completer("systems"), help="System name or file.")
    ] = None,
    *,
    scope: Annotated[
        str | None, Option(metavar="NAME", help="Named set of bounds. Default: the system's first.")
    ] = None,
    bounds: Annotated[
        list[str] | None,
        Option(
            metavar="NAME=N,...",
            help="Limits on nodes, clients, operations, crashes, timers, messages, duplicates, terms.",
        ),
    ] = None,
    variant: Annotated[str, Option(help="Implementation to check.")] = "reference",
    mutant: Annotated[
        str | None,
        Option(metavar="A+B", autocompletion=name_completer("mutants"), help="Mutants (planted bugs) to apply."),
    ] = None,
    claim: Annotated[
        list[str] | None, Option(autocompletion=name_completer("claims"), help="Check only this claim. Repeatable.")
    ] = None,
    reduce: Annotated[bool, Option(help="Skip schedules that are equivalent to explored ones.")] = True,
    states: Annotated[int, Option(min=1, metavar="N", help="Stop after N states.")] = 2_000_000,
    renew: Annotated[bool, Option("--renew", help="Recompute the stored results that ship with upheld.")] = False,
    shared: SharedOptions,
) -> Status:
    """Model-check a system: try every schedule within small bounds.

    Messages are reordered or lost, timers fire at any time, and nodes crash. A failure is reported with its shortest
    schedule. The result is stored, and `upheld verify` shows it until the code changes.
    """
    options = SearchOptions(reduces=reduce, states_max=states, control=output.control)
    if renew:
        if any((system, scope, bounds, mutant, claim, shared.faults, output.seed, variant != "reference")):
            raise UsageError("--renew recomputes all built-in scopes unchanged; omit it to choose a system or scope")
        return _renew(output, options, shared)
    if system is None:
        raise UsageError("name a system or its file; see `upheld list systems`")
    mutants = tuple(mutant.split("+")) if mutant else ()
    plan = ScheduledPlan(
        system=system, variant=variant, mutants=mutants, claims=tuple(claim or ()), seed=output.seed or 0, schedule=()
    )
    registry = registry_of([system])
    problem = resolve_scope(plan, registry, scope, parse_bounds(bounds or []), shared.faults)
    command = ["upheld", "exhaust", system, "--scope", problem.scope]
    command += ["--variant", variant] if variant != "reference" else []
    command += [word for each in bounds or () for word in ("--bounds", each)]
    command += [word for each in claim or () for word in ("--claim", each)]
    command += ["--seed", str(output.seed)] if output.seed else []
    command += ["--faults", shared.faults] if shared.faults else []
    command += ["--keep-going"] if shared.keep_going else []
    command += [] if reduce else ["--no-reduce"]
    searches = _search(output, problem, registry, options, shared, command=shell.join(command))
    try:
        for _, stored in searches:
            if stored.verdicts and not mutants:
                save_search(stored, Store(shared.store))
    except OSError as error:
        output.print_error(f"cannot save the result in {shared.store}: {error.strerror}; pass another --store")
    return _finish(output, [result for result, _ in searches])


def _search(
    output: Output,
    problem: SearchProblem,
    registry: Registry,
    options: SearchOptions,
    shared: SharedOptions,
    *,
    command: str = "",
) -> list[tuple[ExhaustResult, StoredSearch]]:
    """Search one scope and show the result. With `--keep-going`, search again for the claims that are not refuted."""
    sources = sources_of(problem.system.name, registry)
    with output.progress(f"searching {problem.system.name}") as line:

        def progress(states: int, steps: int) -> None:
            line.text = f"searching {problem.system.name}: {states:,} states, depth {steps}"

        result = searching.exhaust(problem, replace(options, progress=progress), Store(shared.store))
    output.show(lambda: render_exhaust_result(result))
    searches = [(result, result.to_stored(sources.with_later_imports(problem.origin), command))]
    rest = problem.without([row.id for row in result.claims if row.verdict == "refuted"])
    if shared.keep_going and result.verdict == "refuted" and rest.claims and not output.control.should_stop():
        with output.control.after_failure(enforces_limit=False):
            searches += _search(output, rest, registry, options, shared, command=command)
    return searches


def _renew(output: Output, options: SearchOptions, shared: SharedOptions) -> Status:
    """Search all built-in scopes. The packaged file is written only if all are upheld."""
    registry = registry_of(())
    searches: list[tuple[ExhaustResult, StoredSearch]] = []
    for system, scope in [(system, scope) for system, scopes in SCOPES.items() for scope in scopes]:
        problem = resolve_scope(ScheduledPlan(system=system, schedule=()), registry, scope.name)
        searches += _search(output, problem, registry, options, shared)
        if searches[-1][0].verdict != "upheld" and (output.control.stopped_by or not shared.keep_going):
            break
    if all(result.verdict == "upheld" for result, _ in searches):
        write_searches(SHIPPED, [stored for _, stored in searches])
        output.show(lambda: unwrapped(f"stored in {SHIPPED}"))
    return _finish(output, [result for result, _ in searches])


def _finish(output: Output, searches: list[ExhaustResult]) -> Status:
    return output.conclude(most_severe_name(each.verdict for each in searches), {"searches": searches})
