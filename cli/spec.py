"""The `upheld spec` commands: model checking and trace validation."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final

from .epilogs import epilog
from .limits import LimitOption, apply_limits, input_limits
from .options import parse_nanoseconds, parse_seconds
from .output import Commands, Output, command
from .parameters import Argument, Option
from .specifications import load_mapping, load_specification, parse_bounds, report_user_errors
from .status import Status, most_severe, status_of

if TYPE_CHECKING:
    from rich.console import RenderableType

    from ..checkers.exploration.check import PropertyResult

spec: Final = Commands(
    name="spec",
    help="Model-check a protocol, or validate a trace against it.",
    epilog=epilog("spec"),
)


def protocols(incomplete: str) -> list[str]:
    from ..specs.protocols.registry import PROTOCOL_MODULES

    return [name for name in PROTOCOL_MODULES if name.startswith(incomplete)]


ProtocolArgument = Annotated[
    str,
    Argument(
        metavar="PROTOCOL",
        autocompletion=protocols,
        help="A name from `upheld spec list`, or a file that exports SPEC.",
    ),
]
BoundsOption = Annotated[
    list[str] | None,
    Option("--bounds", metavar="NAME=N,...", help="Bounds of the model; `upheld spec show` lists them."),
]
MutantOption = Annotated[str, Option("--mutant", "--variant", metavar="NAME", help="Mutant (planted bug) to apply.")]


def list_protocols(output: Output) -> Status:
    """List the built-in protocol specifications."""
    from ..reports.protocols import protocol_row, protocol_table
    from ..specs.protocols.registry import PROTOCOL_MODULES, specification

    rows = [protocol_row(specification(name)) for name in PROTOCOL_MODULES]
    output.show(lambda: protocol_table(rows))
    output.emit_json({"protocols": rows})
    return Status.UPHELD


def show(
    output: Output, protocol: ProtocolArgument, *, bounds: BoundsOption = None, mutant: MutantOption = ""
) -> Status:
    """Describe a protocol.

    Shows its bounds, actions, invariants, liveness properties and mutants, and draws the state graph if it is small.
    """
    from ..reports.protocols import ProtocolDescription, draw_states
    from ..specs.protocols import rules_of

    specification = load_specification(protocol)
    with report_user_errors(specification.protocol):
        overrides = parse_bounds(bounds or [])
        rules = rules_of(specification.build(mutant, overrides))
        description = ProtocolDescription(
            specification, {**specification.bounds, **overrides}, rules, draw_states(rules)
        )
        output.show(lambda: description)
    output.emit_json(description.to_json())
    return Status.UPHELD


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
    from ..checkers.exploration.check import CheckOptions, check
    from ..specs.protocols import rules_of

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


def trace(
    output: Output,
    logs: Annotated[list[str], Argument(metavar="LOG...", help="JSON Lines, compressed or not; - for standard input.")],
    *,
    map: Annotated[
        str, Option("--map", metavar="FILE", help="Trace mapping: a Python file or module that exports MAP.")
    ],
    window: Annotated[
        str | None, Option(metavar="DURATION", help="Maximum clock skew between logs, such as 5ms.")
    ] = None,
    mutations: Annotated[
        int,
        Option("--mutations", "--changes", min=0, metavar="N", help="Mutate the log N times and count the detections."),
    ] = 0,
    limit: LimitOption = None,
) -> Status:
    """Validate a trace against a protocol.

    The trace mapping relates each log line to steps of the protocol. Several logs are treated as one run, each written
    by a different program.
    """
    from ..checkers.traces.check import check
    from ..checkers.verdict import describe, verdict_name

    apply_limits(limit)
    mapping, window_ns = load_mapping(map), parse_nanoseconds(window, "--window")
    with output.progress(f"validating {', '.join(logs)}"), report_user_errors(type(mapping), always=True):
        result = check(
            mapping,
            list(dict.fromkeys(logs)),
            window_s=None if window_ns is None else window_ns / 1e9,
            mutations=mutations,
            limits=input_limits(limit),
            seed=output.seed or 0,
        )
    output.show(lambda: _render_trace(", ".join(logs), describe(result)))
    output.emit_json({"logs": logs, **describe(result)})
    return status_of(verdict_name(result))


def _render_property(subject: str, result: PropertyResult) -> RenderableType:
    from ..checkers.verdict import describe
    from ..reports.verdicts import render_verdict

    labels = {"invariants": "", "refinement": ", refinement"}
    label = labels.get(result.about, f", liveness property '{result.about}'")
    return render_verdict(subject + label, {**describe(result.verdict), "checker": "model checking"})


def _render_trace(subject: str, verdict: dict[str, Any]) -> RenderableType:
    from ..reports.verdicts import render_verdict

    against = f" against {verdict['model']}" if verdict.get("model") else ""
    return render_verdict(subject, {**verdict, "checker": f"trace validation{against}", "model": ""})


def _write_counterexample(path: Path | None, results: list[PropertyResult]) -> None:
    """Write the first counterexample to `path`, if both exist."""
    import json

    from ..histories.io.sinks import write_pieces

    run = next((result.run for result in results if result.run), None)
    if path is not None and run is not None:
        write_pieces([json.dumps(run, ensure_ascii=False, indent=1).encode(), b"\n"], path)


def _finish(output: Output, header: dict[str, Any], results: list[PropertyResult]) -> Status:
    from ..checkers.verdict import describe, most_severe_name, verdict_name

    outcomes = [verdict_name(result.verdict) for result in results]
    verdicts = [{"about": result.about, **describe(result.verdict), "run": result.run} for result in results]
    output.emit_json({**header, "verdict": most_severe_name(outcomes), "verdicts": verdicts})
    return most_severe(map(status_of, outcomes))


for name, function in (("list", list_protocols), ("show", show), ("explore", explore), ("trace", trace)):
    spec.add_command(command(name, function))
