"""`upheld verify`: puts claims to the test, and prints the table."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final

from .campaigns import CampaignOptions
from .listing import registry_of
from .options import named
from .output import Output, one_of
from .parameters import Argument, Option
from .status import Status, gravest, status_of

if TYPE_CHECKING:
    from ..claims.results import ClaimResult

VARIANTS: Final = ("reference", "as-written", "as-meant", "as-stated")


def verify(
    output: Output,
    names: Annotated[
        list[str] | None,
        Argument(
            autocompletion=named("systems", "claims"),
            metavar="[CLAIM | SYSTEM | CHAPTER | MODULE]...",
            help="What to verify; the whole guide by default.",
        ),
    ] = None,
    *,
    variant: Annotated[str, Option(help=f"Whom to test: {', '.join(VARIANTS)}, or all.")] = "all",
    runs: Annotated[int | None, Option(min=1, help="Judged runs per claim; fixed numbers by default.")] = None,
    options: CampaignOptions,
) -> Status:
    """Put claims to the test, and print what came of it.

    The exit status concerns reference systems only: a refuted claim about the guide's code is a finding, not a failure.
    """
    from ..claims import verification
    from ..claims.exhaustive.kept import with_kept
    from ..harness.campaigns.store import Store
    from ..reports.answers import verify_answer
    from ..reports.overview import overview
    from ..reports.words import whole

    one_of("--variant", variant, (*VARIANTS, "all"))
    registry = registry_of(names or ())
    with output.progress("verifying") as line:
        variants = VARIANTS if variant == "all" else (variant,)
        try:
            told = options.told(output, line, runs=runs)
            results, status = verification.verify(registry.select(names or ()), registry, told, variants), None
        except verification.Interrupted as stopped:
            results, status = stopped.results, Status.INTERRUPTED
    results = with_kept(results, registry, Store(options.store))
    output.show(lambda: verify_answer(results))
    if options.details:
        output.show(lambda: overview(results))
    path = _report(output, results, options.store)
    output.show(lambda: whole(f"report: {path}"))
    output.emit_json({"claims": results, "report": path and str(path.absolute())})
    return status or reference_status(results)


def _report(output: Output, results: list[ClaimResult], store: Path) -> Path | None:
    """Write the report, and answer where; a verdict stands whether or not it can be written."""
    from ..histories.errors import UpheldError
    from ..reports.exhibit import exhibits_of
    from ..reports.page.write import report_on_claims
    from .report import save

    path = store / "report.html"
    try:
        save(path, report_on_claims(results, exhibits_of(results)))
    except UpheldError as error:
        output.complain(f"there is no report: {error}")
        return None
    return path


def reference_status(results: list[ClaimResult]) -> Status:
    """The gravest verdict of what references must have."""
    return gravest(status_of(row.verdict) for row in results if row.variant == "reference" and row.required)
