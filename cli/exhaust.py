"""`upheld exhaust`: bounded model checking of a system's implementation."""

from __future__ import annotations

import shlex
from dataclasses import replace
from typing import TYPE_CHECKING, Annotated

from ..histories.errors import UsageError
from .listing import registry_of
from .options import STORE, StoreOption, name_completer, parse_seconds
from .output import Output
from .parameters import Argument, Option
from .specifications import parse_bounds
from .status import Status, status_of

if TYPE_CHECKING:
    from ..claims.exhaustive.exhaust import ExhaustResult
    from ..claims.exhaustive.scoping import SearchProblem
    from ..claims.exhaustive.stored import StoredSearch
    from ..claims.registry import Registry
    from ..harness.campaigns.store import Store
    from ..harness.exhaustive.search import SearchOptions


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
    timeout: Annotated[str | None, Option(metavar="DURATION", help="Stop after this wall time, such as 90s.")] = None,
    renew: Annotated[bool, Option("--renew", help="Recompute the stored results that ship with upheld.")] = False,
    store: StoreOption = STORE,
) -> Status:
    """Model-check a system: try every schedule within small bounds.

    Messages are reordered or lost, timers fire at any time, and nodes crash. A failure is reported with its shortest
    schedule. The result is stored, and `upheld verify` shows it until the code changes.
    """
    from ..claims.exhaustive.scoping import resolve_scope
    from ..claims.exhaustive.stored import save_search
    from ..harness.campaigns.store import Store
    from ..harness.exhaustive.schedule import ScheduledPlan
    from ..harness.exhaustive.search import SearchOptions

    options = SearchOptions(reduces=reduce, states_max=states, seconds_max=parse_seconds(timeout, "--timeout"))
    if renew:
        if any((system, scope, bounds, mutant, claim, output.seed, variant != "reference")):
            raise UsageError("--renew recomputes all built-in scopes unchanged; omit it to choose a system or scope")
        return _renew(output, options, Store(store))
    if system is None:
        raise UsageError("name a system or its file; see `upheld list systems`")
    mutants = tuple(mutant.split("+")) if mutant else ()
    plan = ScheduledPlan(
        system=system, variant=variant, mutants=mutants, claims=tuple(claim or ()), seed=output.seed or 0, schedule=()
    )
    registry = registry_of([system])
    problem = resolve_scope(plan, registry, scope, parse_bounds(bounds or []))
    command = ["upheld", "exhaust", system, "--scope", problem.scope]
    command += ["--variant", variant] if variant != "reference" else []
    command += [word for each in bounds or () for word in ("--bounds", each)]
    command += [word for each in claim or () for word in ("--claim", each)]
    command += ["--seed", str(output.seed)] if output.seed else []
    command += [] if reduce else ["--no-reduce"]
    result, stored = _search(output, problem, registry, options, Store(store), command=shlex.join(command))
    if stored.verdicts and not mutants:
        try:
            save_search(stored, Store(store))
        except OSError as error:
            output.print_error(f"cannot save the result in {store}: {error.strerror}; pass another --store")
    return _finish(output, [result])


def _search(
    output: Output,
    problem: SearchProblem,
    registry: Registry,
    options: SearchOptions,
    store: Store,
    *,
    command: str = "",
) -> tuple[ExhaustResult, StoredSearch]:
    """Search one scope and show the result."""
    from ..claims.exhaustive import exhaust as searching
    from ..claims.exhaustive.stored import sources_of
    from ..reports.schedules import render_exhaust_result

    sources = sources_of(problem.system.name, registry)
    with output.progress(f"searching {problem.system.name}") as line:

        def progress(states: int, steps: int) -> None:
            line.text = f"searching {problem.system.name}: {states:,} states, depth {steps}"

        result = searching.exhaust(problem, replace(options, progress=progress), store)
    output.show(lambda: render_exhaust_result(result))
    return result, result.to_stored(sources.with_later_imports(problem.origin), command)


def _renew(output: Output, options: SearchOptions, store: Store) -> Status:
    """Search all built-in scopes. The packaged file is written only if all are upheld."""
    from ..claims.exhaustive.builtin_scopes import SCOPES
    from ..claims.exhaustive.scoping import resolve_scope
    from ..claims.exhaustive.stored import SHIPPED, write_searches
    from ..harness.exhaustive.schedule import ScheduledPlan
    from ..reports.text import unwrapped

    registry, searches, stored = registry_of(()), [], []
    for system, scopes in SCOPES.items():
        for scope in scopes:
            problem = resolve_scope(ScheduledPlan(system=system, schedule=()), registry, scope.name)
            result, to_store = _search(output, problem, registry, options, store)
            searches.append(result)
            stored.append(to_store)
            if result.verdict != "upheld":
                return _finish(output, searches)
    write_searches(SHIPPED, stored)
    output.show(lambda: unwrapped(f"stored in {SHIPPED}"))
    return _finish(output, searches)


def _finish(output: Output, searches: list[ExhaustResult]) -> Status:
    """Print the JSON and return the exit status. All searches but the last are upheld."""
    from ..harness.exhaustive.search import INTERRUPTED

    last = searches[-1]
    output.emit_json({"verdict": last.verdict, "searches": searches})
    return Status.INTERRUPTED if last.cut_short == INTERRUPTED else status_of(last.verdict)
