"""`upheld run`: runs one system until something fails, or through all seeds, and shows failures made minimal."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

from .campaigns import CampaignOptions
from .listing import registry_of
from .options import named
from .output import Output, one_of
from .parameters import Argument, Option
from .status import Status, gravest, status_of


def run(
    output: Output,
    system: Annotated[
        str,
        Argument(autocompletion=named("systems"), help="What to run; `upheld list systems` says what there is."),
    ],
    *,
    variant: Annotated[str, Option(help="Which way to build it.")] = "reference",
    mutant: Annotated[
        str | None, Option(metavar="A+B", autocompletion=named("mutants"), help="What to break in it.")
    ] = None,
    workload: Annotated[str | None, Option(help="The only workload; by default those of its claims.")] = None,
    faults: Annotated[
        str | None,
        Option(autocompletion=named("profiles", "faults"), help="A profile, or kinds of fault joined by commas."),
    ] = None,
    nodes: Annotated[int | None, Option(min=1, help="How many nodes; drawn by default.")] = None,
    claim: Annotated[
        list[str] | None, Option(autocompletion=named("claims"), help="Judge only this claim; may be repeated.")
    ] = None,
    runs: Annotated[int, Option(min=1, help="Runs at most.")] = 1000,
    keep_going: Annotated[bool, Option("--keep-going", "-k", help="Judge every seed, whatever fails.")] = False,
    results: Annotated[
        Path | None,
        Option(metavar="FILE", help="With --keep-going: what came of each seed; gone on with if it is there."),
    ] = None,
    shrink: Annotated[bool, Option(help="With --keep-going: make the first of each failure minimal.")] = True,
    require_share: Annotated[
        float,
        Option(
            min=0.0, max=1.0, metavar="0.8", help="With --keep-going: the share of runs that have to prove something."
        ),
    ] = 0.0,
    beyond_budget: Annotated[bool, Option(help="Leave the fault budget that it declares.")] = False,
    guide: Annotated[
        str | None, Option(metavar="spec", help="Vary plans that reach new states of the specification.")
    ] = None,
    options: CampaignOptions,
) -> Status:
    """Run one system until it fails, and show the failure made small.

    The story of the failure ends with the line that replays it.

    With --keep-going all runs are made. With --results, too, an interrupted campaign goes on where it stopped when the same
    command is given again, and the file is the same in the end, byte for byte.
    """
    from ..claims import verification
    from ..histories.errors import UsageError
    from ..reports.answers import run_answer
    from ..reports.reached import states_told
    from ..reports.tables import claims_table, groups_table

    if not keep_going and (results or require_share or not shrink):
        raise UsageError("--results, --no-shrink and --require-share are for a campaign that goes on; add --keep-going")
    mutants = mutant.split("+") if mutant else []
    registry = registry_of([system])
    claims = registry.select(claim) if claim else ()
    with output.progress(f"running {system}") as line:
        told = options.told(
            output,
            line,
            variant=variant,
            mutants=mutants,
            workload=workload,
            faults=faults,
            nodes=nodes,
            beyond_budget=beyond_budget,
            runs=runs,
            keeps_going=keep_going,
            results=results,
            minimises=shrink,
            share_min=require_share,
            counts_states=options.details,
            is_guided=guide is not None and bool(one_of("--guide", guide, ("spec",))),
        )
        try:
            found, status = verification.run_system(system, registry, told, claims), None
        except verification.Interrupted as stopped:
            found, status = stopped.results, Status.INTERRUPTED
    output.show(lambda: run_answer(found))
    if options.details:
        output.show(lambda: claims_table(found.claims, mutants))
        output.show(lambda: groups_table(found.groups))
        if states := found.states:
            output.show(lambda: states_told(states))
    output.emit_json(
        {"claims": found.claims, "groups": found.groups, **({"states": found.states} if found.states else {})}
    )
    return status or gravest(status_of(row.verdict) for row in found.claims if row.required)
