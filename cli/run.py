"""`upheld run`: simulates one system until a claim fails, or on all seeds, and shrinks the failures."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

from .campaigns import CampaignOptions
from .conform import applicable_claims
from .listing import registry_of
from .options import name_completer
from .output import Output, one_of
from .parameters import Argument, Option
from .status import Status, most_severe, status_of

if TYPE_CHECKING:
    from ..claims.claim import Claim


def run(
    output: Output,
    system: Annotated[
        str,
        Argument(
            autocompletion=name_completer("systems"),
            help="System name, file, or file.py:SERVICE; see `upheld list systems`.",
        ),
    ],
    *,
    variant: Annotated[str, Option(help="Implementation to run.")] = "reference",
    mutant: Annotated[
        str | None,
        Option(metavar="A+B", autocompletion=name_completer("mutants"), help="Mutants (planted bugs) to apply."),
    ] = None,
    workload: Annotated[str | None, Option(help="Workload to use. Default: each claim's own.")] = None,
    faults: Annotated[
        str | None,
        Option(
            autocompletion=name_completer("profiles", "faults"), help="Fault profile, or comma-separated fault kinds."
        ),
    ] = None,
    nodes: Annotated[int | None, Option(min=1, help="Cluster size. Default: random for each run.")] = None,
    claim: Annotated[
        list[str] | None, Option(autocompletion=name_completer("claims"), help="Check only this claim. Repeatable.")
    ] = None,
    runs: Annotated[
        int | None, Option(min=1, help="Maximum number of runs. Default: 1000, or a service's `runs`.")
    ] = None,
    keep_going: Annotated[bool, Option("--keep-going", "-k", help="Run all seeds, even after a failure.")] = False,
    results: Annotated[
        Path | None,
        Option(metavar="FILE", help="With --keep-going: record each seed's result; resume if FILE exists."),
    ] = None,
    shrink: Annotated[bool, Option(help="With --keep-going: shrink the first failure of each kind.")] = True,
    require_share: Annotated[
        float,
        Option(
            min=0.0,
            max=1.0,
            metavar="SHARE",
            help="With --keep-going: a claim is undecided unless this fraction of the runs (such as 0.8) completes "
            "enough operations during faults.",
        ),
    ] = 0.0,
    beyond_budget: Annotated[bool, Option(help="Also inject faults outside the system's fault budget.")] = False,
    guide: Annotated[
        str | None,
        Option(
            metavar="spec",
            help="Pass `spec` for coverage-guided search: vary the runs that reached new states of the system's "
            "protocol specification.",
        ),
    ] = None,
    options: CampaignOptions,
) -> Status:
    """Simulate one system until a claim fails, and shrink that run.

    The output ends with a command that replays the failure.

    With --keep-going, all seeds are run. If you add --results, repeating the command resumes an interrupted campaign,
    and the finished file is byte-identical to that of an uninterrupted one.
    """
    from ..claims import verification
    from ..claims.stored_kills import with_kills_provenance
    from ..harness.modules import names_suite
    from ..histories.errors import UsageError
    from ..reports.reached import render_coverage
    from ..reports.summaries import leading_refutation, render_run
    from ..reports.tables import claims_table, groups_table

    if not keep_going and (results or require_share or not shrink):
        raise UsageError("--results, --no-shrink and --require-share require --keep-going")
    mutants = mutant.split("+") if mutant else []
    registry = registry_of([system])
    claims: Sequence[Claim] = registry.select(claim) if claim else ()
    with output.progress(f"running {system}") as line:
        settings = options.to_options(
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
            shrinks=shrink,
            share_min=require_share,
            counts_states=options.details,
            is_guided=guide is not None and bool(one_of("--guide", guide, ("spec",))),
        )
        if names_suite(system):
            claims = applicable_claims(claims or registry.select(), registry, settings, claim or ())
        try:
            result, status = verification.run_system(system, registry, settings, claims), None
        except verification.Interrupted as stopped:
            result, status = stopped.results, Status.INTERRUPTED
    output.show(lambda: render_run(result, has_details=options.details))
    if options.details:
        rows = with_kills_provenance(result.claims, registry)
        output.show(lambda: claims_table(rows, mutants, explained=leading_refutation(rows)))
        output.show(lambda: groups_table(result.groups))
        if states := result.states:
            output.show(lambda: render_coverage(states))
    output.emit_json(
        {"claims": result.claims, "groups": result.groups, **({"states": result.states} if result.states else {})}
    )
    return status or most_severe(status_of(row.verdict) for row in result.claims if row.required)
