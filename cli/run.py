"""`upheld run`: simulates one system until a claim fails, or on all seeds, and shrinks the failures.

With `--json`, it prints:

- `claims`, `exceptions`: as for `verify`.
- `not_run`: the ids of your claims that only `verify` tests.
- `groups`: a `GroupResult` for each workload and fault profile.
- `code`: a `CodeCoverage`, or null for a built-in system or a service. Each file in its `unexecuted` has its `path`,
  `functions` and `lines`.

These options add fields:

- `--details` or `--guide spec` adds `states`, the coverage of the specification as a `StatesReached`.
- `--keep-going` adds `known_absent` (the `--known` failures that did not occur) and the distinct `failures`. Each is a
  `DistinctResult`, which extends `FailureResult`.
- `--histories` adds `histories`. It has an object for each subfolder, with its `folder`, the `claims` that were tested,
  the number of histories of each of the `outcomes`, the number of `killed` and `resumed` runs that are `missing`, and
  `checks`, the `check` command of each claim that has one.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Annotated

from .campaigns import (
    CAMPAIGN_USES,
    CampaignOptions,
    KnownOption,
    conclude,
    select_verdicts,
    show_extra_runs,
    show_unreached_code,
)
from .conform import report_not_applicable, require_features
from .kept_histories import HistoriesOption, open_histories, report_histories
from .listing import registry_of
from .options import name_completer
from .output import Output, one_of
from .parameters import Argument, Option
from .shared_options import SharedOptions, Use, takes_shared_options
from .status import Status
lazy from ..claims import verification
lazy from ..claims.claim import Claim, Trials
lazy from ..claims.registry import Registry
lazy from ..claims.stored_kills import with_kills_provenance
lazy from ..harness.modules import names_built_in, names_suite
lazy from ..histories.errors import UsageError
lazy from ..histories.text import as_names
lazy from ..reports.diagnosis import without_exceptions
lazy from ..reports.distinct import render_distinct_run
lazy from ..reports.reached import render_coverage
lazy from ..reports.summaries import has_failed, leading_refutation, render_not_run
lazy from ..reports.tables import claims_table, groups_table


@takes_shared_options(
    runs=Use("Applies to each group of claims that share their runs. Default: at most 1000, or a service's `runs`."),
    keep_going=Use("All seeds are run. --known, --results and --no-shrink imply it."),
    **CAMPAIGN_USES,
)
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
    nodes: Annotated[int | None, Option(min=1, help="Cluster size. Default: random for each run.")] = None,
    claim: Annotated[
        list[str] | None,
        Option(
            autocompletion=name_completer("claims"), help="Check only this claim: an id or its last part. Repeatable."
        ),
    ] = None,
    results: Annotated[
        Path | None,
        Option(metavar="FILE", help="Record each seed's result; resume if FILE exists."),
    ] = None,
    shrink: Annotated[bool, Option(help="Save and shrink the failures.")] = True,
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
    guide: Annotated[
        str | None,
        Option(
            metavar="spec",
            help="Pass `spec` for coverage-guided search: vary the runs that reached new states of the system's "
            "protocol specification.",
        ),
    ] = None,
    known: KnownOption = None,
    histories: HistoriesOption = None,
    options: CampaignOptions,
    shared: SharedOptions,
) -> Status:
    """Simulate one system until a claim fails, and shrink that run.

    The output ends with a command that replays the failure.

    With --keep-going, all seeds are run, even after a run was killed, and failing runs are grouped by their first
    violation. --details then shows how many runs completed enough operations during faults, why the others were
    vacuous, how often each fault fired, and after how many runs and why the campaign stopped early. If you add
    --results, repeating the command resumes an interrupted campaign, and the finished file is byte-identical to that
    of an uninterrupted one.
    """
    if known or results or not shrink:
        shared = replace(shared, keep_going=True)
    if require_share and not shared.keep_going:
        raise UsageError("--require-share requires --keep-going")
    mutants = mutant.split("+") if mutant else []
    registry = registry_of([system])
    named = [registry.expand_short_name(name, system) for name in claim or ()]
    claims: Sequence[Claim] = registry.select(named) if named else ()
    not_run = [] if named else _claims_without_runs(system, variant, registry)
    with output.progress(f"running {system}") as line:
        history_folder = open_histories(histories)
        settings = options.to_options(
            output,
            shared,
            line,
            variant=variant,
            mutants=mutants,
            workload=workload,
            nodes=nodes,
            results=results,
            shrinks=shrink,
            known=as_names(known or ()),
            histories=history_folder,
            share_min=require_share,
            counts_states=options.details,
            is_guided=guide is not None and bool(one_of("--guide", guide, ("spec",))),
        )
        if names_suite(system):
            claims = claims or [each for each in registry.select() if each.id not in not_run]
            require_features(claims, named)
        result = verification.run_system(system, registry, settings, claims)
    report_not_applicable(result, named)
    output.show(
        lambda: render_distinct_run(result, has_details=options.details, stops_at_failure=not shared.keep_going)
    )
    if options.details or not has_failed(result.claims):
        if not_run:
            output.show(lambda: render_not_run(not_run, system))
        show_extra_runs(output, result.groups, shared)
    if options.details:
        rows = with_kills_provenance(without_exceptions(result.claims), registry)
        output.show(lambda: claims_table(rows, mutants, explained=leading_refutation(rows)))
        output.show(lambda: groups_table(result.groups))
        if states := result.states:
            output.show(lambda: render_coverage(states))
        show_unreached_code(output, result.code)
    fields: dict[str, object] = {"claims": result.claims, "groups": result.groups, "code": result.code}
    fields |= {"exceptions": result.exceptions, "not_run": not_run}
    fields |= {"states": result.states} if result.states else {}
    fields |= {"failures": result.failures, "known_absent": result.known_absent} if shared.keep_going else {}
    fields |= report_histories(output, history_folder)
    return conclude(output, select_verdicts(output, result.claims, variant), fields)


def _claims_without_runs(system: str, variant: str, registry: Registry) -> list[str]:
    """Return the ids of the examinations and derived claims in the module of a user's system."""
    origin = registry.origin_of(system)
    if names_built_in(origin):
        return []
    claims = (claim for module in registry.modules if module.origin == origin for claim in module.claims)
    return [claim.id for claim in claims if not isinstance(claim.by, Trials) and registry.is_about(claim, variant)]
