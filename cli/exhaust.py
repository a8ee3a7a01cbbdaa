"""`upheld exhaust`: puts claims to the test in every schedule of a system's own code, within small bounds."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Annotated

from ..histories.errors import UsageError
from .listing import registry_of
from .options import STORE, StoreOption, named, seconds
from .output import Output
from .parameters import Argument, Option
from .specifications import bounds_of
from .status import Status, status_of

if TYPE_CHECKING:
    from ..claims.exhaustive.exhaust import Exhausted
    from ..claims.exhaustive.kept import KeptSearch
    from ..claims.exhaustive.scoping import Scoped
    from ..harness.campaigns.store import Store
    from ..harness.exhaustive.search import SearchOptions


def exhaust(
    output: Output,
    system: Annotated[
        str | None, Argument(autocompletion=named("systems"), help="A system, or the file that has it.")
    ] = None,
    *,
    scope: Annotated[str | None, Option(metavar="NAME", help="One of the system's; by default its first.")] = None,
    bounds: Annotated[
        list[str] | None,
        Option(
            metavar="NAME=N,...", help="Of nodes, clients, operations, crashes, timers, messages, duplicates, terms."
        ),
    ] = None,
    variant: Annotated[str, Option(help="Which way to build it.")] = "reference",
    mutant: Annotated[
        str | None, Option(metavar="A+B", autocompletion=named("mutants"), help="What to break in it.")
    ] = None,
    claim: Annotated[
        list[str] | None, Option(autocompletion=named("claims"), help="Judge only this claim; may be repeated.")
    ] = None,
    reduce: Annotated[bool, Option(help="Leave out schedules that others stand for.")] = True,
    states: Annotated[int, Option(min=1, metavar="N", help="Give up after so many states.")] = 2_000_000,
    timeout: Annotated[str | None, Option(metavar="S", help="Give up after this wall time, such as 90s.")] = None,
    renew: Annotated[bool, Option("--renew", help="Compute the results anew that come with upheld.")] = False,
    store: StoreOption = STORE,
) -> Status:
    """Run a system in every schedule of a small scope.

    Messages arrive in any order or never, timers fire at any moment, nodes crash. A failure comes with the shortest schedule
    that shows it. The result is kept, and `upheld verify` shows it until the code changes.
    """
    from ..claims.exhaustive.kept import keep
    from ..claims.exhaustive.scoping import scoped
    from ..harness.campaigns.store import Store
    from ..harness.exhaustive.schedule import ScheduledPlan
    from ..harness.exhaustive.search import SearchOptions

    options = SearchOptions(reduces=reduce, states_max=states, seconds_max=seconds(timeout, "--timeout"))
    if renew:
        if any((system, scope, bounds, mutant, claim, output.seed, variant != "reference")):
            raise UsageError("--renew searches all of upheld's own scopes as they are; leave it out to choose one")
        return _renew(output, options, Store(store))
    if system is None:
        raise UsageError("name a system, or the file that has it; `upheld list systems` says what there is")
    mutants = tuple(mutant.split("+")) if mutant else ()
    plan = ScheduledPlan(
        system=system, variant=variant, mutants=mutants, claims=tuple(claim or ()), seed=output.seed or 0, schedule=()
    )
    found, kept = _search(
        output, scoped(plan, registry_of([system]), scope, bounds_of(bounds or [])), options, Store(store)
    )
    if kept.verdicts and not mutants:
        try:
            keep(kept, Store(store))
        except OSError as error:
            output.complain(f"the result is not kept in {store}: {error.strerror}; name another --store")
    return _told(output, [found])


def _search(output: Output, asked: Scoped, options: SearchOptions, store: Store) -> tuple[Exhausted, KeptSearch]:
    """Search one scope, and show what came of it."""
    from ..claims.exhaustive import exhaust as searching
    from ..claims.exhaustive.kept import sources_of
    from ..reports.schedules import exhaust_answer

    before = sources_of(asked.origin)
    with output.progress(f"searching {asked.system.name}") as line:

        def progress(states: int, steps: int) -> None:
            line.told = f"searching {asked.system.name}: {states:,} states, schedules of {steps} steps"

        found = searching.exhaust(asked, replace(options, progress=progress), store)
    output.show(lambda: exhaust_answer(found))
    return found, found.to_keep(before.and_since(asked.origin))


def _renew(output: Output, options: SearchOptions, store: Store) -> Status:
    """Search all our scopes; the file in the package is written only when all are upheld."""
    from ..claims.exhaustive.kept import SHIPPED, write_kept
    from ..claims.exhaustive.scoping import scoped
    from ..claims.exhaustive.shipped import SCOPES
    from ..harness.exhaustive.schedule import ScheduledPlan
    from ..reports.words import whole

    registry, searches, kept = registry_of(()), [], []
    for system, scopes in SCOPES.items():
        for scope in scopes:
            found, result = _search(
                output, scoped(ScheduledPlan(system=system, schedule=()), registry, scope.name), options, store
            )
            searches.append(found)
            kept.append(result)
            if found.verdict != "upheld":
                return _told(output, searches)
    write_kept(SHIPPED, kept)
    output.show(lambda: whole(f"kept in {SHIPPED}"))
    return _told(output, searches)


def _told(output: Output, searches: list[Exhausted]) -> Status:
    """Print the JSON, and answer the status; all searches but the last are upheld."""
    from ..harness.exhaustive.search import INTERRUPTED

    last = searches[-1]
    output.emit_json({"verdict": last.verdict, "searches": searches})
    return Status.INTERRUPTED if last.cut_short == INTERRUPTED else status_of(last.verdict)
