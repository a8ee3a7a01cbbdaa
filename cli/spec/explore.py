"""`upheld spec explore`: model checking."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

from ..options import parse_seconds
from ..output import Output
from ..parameters import Option
from ..specifications import load_specification, parse_bounds, report_user_errors
from ..status import Status, most_severe, status_of
from .parameters import BoundsOption, MutantOption, ProtocolArgument

if TYPE_CHECKING:
    from rich.console import RenderableType

    from ...checkers.exploration.check import PropertyResult


def explore(
    output: Output,
    protocol: ProtocolArgument,
    *,
    bounds: BoundsOption = None,
    mutant: MutantOption = "",
    liveness: Annotated[bool, Option("--liveness", help="Also check liveness properties.")] = False,
    refinement: Annotated[
        bool, Option("--refinement", help="Also check that the protocol refines its abstraction.")
    ] = False,
    symmetry: Annotated[bool, Option("--symmetry", help="Apply symmetry reduction.")] = False,
    fingerprints: Annotated[
        bool, Option("--fingerprints", "--lean", help="Store 64-bit state fingerprints to save memory.")
    ] = False,
    jobs: Annotated[int, Option("--jobs", "-j", min=1, metavar="N", help="Number of worker processes.")] = 1,
    states: Annotated[int, Option(min=1, metavar="N", help="Stop after N states.")] = 5_000_000,
    timeout: Annotated[str | None, Option(metavar="DURATION", help="Time limit for each check, such as 90s.")] = None,
    itf: Annotated[
        Path | None, Option("--itf", metavar="FILE", help="Write the first counterexample as ITF JSON.")
    ] = None,
) -> Status:
    """Model-check a protocol.

    Visits all states within the bounds, and prints a shortest counterexample if one violates an invariant.
    """
    from ...checkers.exploration.check import CheckOptions, check
    from ...specs.protocols import rules_of

    specification = load_specification(protocol)
    all_bounds = {**specification.bounds, **parse_bounds(bounds or [])}
    options = CheckOptions(
        refinement=refinement,
        liveness=liveness,
        fingerprints=fingerprints,
        symmetric=symmetry,
        states_max=states,
        jobs=jobs,
        timeout_s=parse_seconds(timeout, "--timeout"),
    )
    subject = " ".join(
        [specification.name, *([mutant] if mutant else []), *(f"{name}={bound}" for name, bound in all_bounds.items())]
    )
    results = []
    with output.progress(f"exploring {subject}") as line, report_user_errors(specification.protocol):

        def on_progress(count: int, depth: int) -> None:
            line.text = f"exploring {subject}: {count:,} states, depth {depth:,}"

        for result in check(rules_of(specification.build(mutant, all_bounds)), options, on_progress):
            results.append(result)
            output.show(lambda result=result: _render_property(subject, result))  # type: ignore[misc]  # binds the current result
    _write_counterexample(itf, results)
    return _finish(output, {"protocol": specification.name, "variant": mutant, "bounds": all_bounds}, results)


def _render_property(subject: str, result: PropertyResult) -> RenderableType:
    from ...checkers.verdict import describe
    from ...reports.verdicts import render_verdict

    labels = {"invariants": "", "refinement": ", refinement"}
    label = labels.get(result.about, f", liveness property '{result.about}'")
    return render_verdict(subject + label, {**describe(result.verdict), "checker": "model checking"})


def _write_counterexample(path: Path | None, results: list[PropertyResult]) -> None:
    """Write the first counterexample to `path`, if both exist."""
    import json

    from ...histories.io.sinks import write_pieces

    run = next((result.run for result in results if result.run), None)
    if path is not None and run is not None:
        write_pieces([json.dumps(run, ensure_ascii=False, indent=1).encode(), b"\n"], path)


def _finish(output: Output, header: dict[str, Any], results: list[PropertyResult]) -> Status:
    from ...checkers.verdict import describe, most_severe_name, verdict_name

    outcomes = [verdict_name(result.verdict) for result in results]
    verdicts = [{"about": result.about, **describe(result.verdict), "run": result.run} for result in results]
    output.emit_json({**header, "verdict": most_severe_name(outcomes), "verdicts": verdicts})
    return most_severe(map(status_of, outcomes))
