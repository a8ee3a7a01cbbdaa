"""`upheld verify`: tests claims and reports the verdicts.

With `--json`, it prints:

- `claims`: a `ClaimResult` for each claim and variant. Each of its `failures` is a `FailureResult`.
- `exceptions`: each is an `ExceptionResult`. The exceptions of a CRDT library are in each claim's `coverage` instead,
  with the code `caught`.
- `report`: the path of the report, or null.

A claim's `evidence` may have:

- `took_ns`: quantiles of the recovery time.
- `policies`: the conflict policies of a CRDT set that fit all runs.
- `stored_kills`: how `mutants_killed` was measured: the most seeds tried per mutant, the command, and whether the code
  has changed since.
- `exhaustive`: a stored result of `exhaust`, with `verdict`, `scope`, `bounds`, `states`, `replay` and `command`.

The `kind` of an entry of a claim's `coverage` says what its `name` is:

- `run`: how runs counted: `conclusive`, `vacuous`, `known`, `undecided`, `killed` or `rechecked` (with a higher limit).
  `corpus-undecided` and `corpus-killed` are for the saved plans of a built-in system. For undecided and killed runs,
  `remedy` reruns the lowest seed.
- `fault`, `operation`: a fault that never fired, or an action that never completed `ok`.
- `feature`: a declared feature. It is `checked` if a run used it. Otherwise it is `unchecked`, or `accepted` with
  `--accept`, or `ignored` if the claim is refuted.
- `action`: an action of a specification. It is `checked` if a run took it, and otherwise `ignored`. `count` says how
  often, but is 0 in `exhaust`.
- `field`: a field that a trace mapping expected, but no run compared.
- `exception`, `error`: the type and location of an exception in a node or client (counted in runs), or in the
  operations of a service (counted in operations).
- `caveat`: what the runs of a service approximated or left out.
"""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import Annotated, Final

from .campaigns import CAMPAIGN_USES, CampaignOptions, conclude, select_verdicts, show_extra_runs
from .conform import report_not_applicable, require_features
from .listing import registry_of
from .options import name_completer
from .output import Output, one_of
from .output_files import choose_free_path
from .parameters import FilesArgument, Option
from .shared_options import SharedOptions, Use, takes_shared_options
from .status import Status
lazy from ..checkers.garbage import collector_paused
lazy from ..claims import verification
lazy from ..claims.default_variants import with_default_variants
lazy from ..claims.exhaustive.stored import with_stored_searches
lazy from ..claims.results import ClaimResult, SystemResult
lazy from ..claims.stored_kills import with_kills_provenance
lazy from ..harness.campaigns.store import Store
lazy from ..harness.modules import names_suite
lazy from ..histories.errors import UpheldError, UsageError
lazy from ..reports.inputs import load_runs
lazy from ..reports.overview import overview
lazy from ..reports.page.write import report_on_claims
lazy from ..reports.systems import SystemTable, build_table
lazy from ..reports.text import unwrapped
lazy from ..reports.verification import format_finished_system, render_verify
lazy from .report import save

VARIANTS: Final = ("reference", "as-written", "as-meant", "as-stated")


@takes_shared_options(
    runs=Use("Counts the conclusive runs of each claim. Default: set by each system."),
    keep_going=Use("A refuted claim gets all its runs."),
    **CAMPAIGN_USES,
)
def verify(
    output: Output,
    names: Annotated[
        list[str] | None,
        FilesArgument(
            autocompletion=name_completer("systems", "claims"),
            metavar="[CLAIM | SYSTEM | CHAPTER | MODULE]...",
            help="What to verify. Default: all claims.",
        ),
    ] = None,
    *,
    variant: Annotated[
        str,
        Option(
            help="Variant to test: reference, as-written (the guide's code), as-meant (with its Go mistakes fixed), "
            "as-stated (the guide's statements taken literally), or all."
        ),
    ] = "all",
    options: CampaignOptions,
    shared: SharedOptions,
) -> Status:
    """Test claims in the simulator and report the verdicts.

    Most built-in systems come from the guide, an introductory text on distributed systems. Claims are tested on a reference
    implementation and on a port of the guide's Go code (as-written). Only the references affect the exit status: a
    violation in a port is a finding, not an error.

    The command writes report.html to the store, as a single file that works offline.
    """
    one_of("--variant", variant, (*VARIANTS, "all"))
    registry = registry_of(names or ())
    variants = VARIANTS if variant == "all" else (variant,)
    for name in names or ():
        if not any(registry.is_about(claim, each) for claim in registry.select([name]) for each in variants):
            raise UsageError(
                f"no claim of {name} applies to the variant {' or '.join(variants)}; see `upheld list claims`"
            )
    with output.progress("verifying") as line:
        is_one_suite = names is not None and len(names) == 1 and names_suite(names[0])
        settings = options.to_options(output, shared, line, records_lines=is_one_suite)
        claims = registry.select(names or ())
        if variant == "all":
            claims = tuple(map(with_default_variants, claims))
        require_features(claims, names or ())
        has_several = len({registry.system_of(claim) for claim in claims}) > 1
        on_system = partial(_announce, output) if has_several else None
        verified = verification.verify_claims(claims, registry, settings, variants, on_system=on_system)
    report_not_applicable(verified, names or ())
    results = verified.claims
    with output.control.stoppable(enforces_limit=False):
        results = with_kills_provenance(with_stored_searches(results, registry, Store(shared.store)), registry)
    table = build_table(results, verified.groups, registry)
    output.show(lambda: render_verify(results, table, has_details=options.details, verified=verified))
    show_extra_runs(output, verified.groups, shared)
    if options.details:
        output.show(lambda: overview(results))
    path = _report(output, results, table, shared.store)
    if path:
        output.show(lambda: unwrapped(f"report: {path}"))
    verdicts = select_verdicts(output, results, "reference")
    fields = {"claims": results, "exceptions": verified.exceptions, "report": path and str(path.absolute())}
    return conclude(output, verdicts, fields)


def _announce(output: Output, system: SystemResult) -> None:
    if system.claims:
        output.print_note(format_finished_system(system.claims), prefix="done")


def _report(output: Output, results: list[ClaimResult], table: SystemTable, store: Path) -> Path | None:
    """Write the HTML report and return its path, or None on failure. A failure does not affect the verdicts."""
    path = choose_free_path(store / "report.html", "report")
    try:
        with collector_paused():  # the recorded steps are many small objects without cycles
            save(path, report_on_claims(results, load_runs(results), table))
    except UpheldError as error:
        output.print_error(f"cannot write the report: {error}")
        return None
    return path
