"""`upheld conform`: runs a conformance suite against a user's implementation."""

from __future__ import annotations

from typing import Annotated

from .campaigns import CampaignOptions
from .output import Output
from .parameters import Argument, Option
from .status import Status, most_severe, status_of


def conform(
    output: Output,
    suite: Annotated[str, Argument(help="Suite.")],
    source: Annotated[str | None, Argument(help="File.")] = None,
    *,
    reference: Annotated[bool, Option("--reference", help="Test the built-in implementation.")] = False,
    mutant: Annotated[str | None, Option(help="Mutants.")] = None,
    faults: Annotated[str | None, Option(help="Faults.")] = None,
    nodes: Annotated[int | None, Option(min=1, help="Size.")] = None,
    claim: Annotated[list[str] | None, Option(help="Claims.")] = None,
    runs: Annotated[int | None, Option(min=1, help="Runs.")] = None,
    options: CampaignOptions,
) -> Status:
    """Run a conformance suite."""
    from ..claims.conformance.catalog import suite_named
    from ..claims.conformance.loading import suite_origin
    from ..claims.suite_runs import run_suite
    from ..reports.tables import claims_table

    chosen = suite_named(suite)
    origin = suite_origin(chosen, chosen.reference if reference else str(source))
    with output.progress(f"running {suite}") as line:
        mutants = mutant.split("+") if mutant else []
        settings = options.to_options(output, line, runs=runs, mutants=mutants, faults=faults, nodes=nodes)
        results = run_suite(origin, settings, claim or ())
    output.show(lambda: claims_table(results))
    output.emit_json({"claims": results})
    return most_severe(status_of(row.verdict) for row in results)
