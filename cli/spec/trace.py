"""`upheld spec trace`: trace validation."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any

from ..limits import LimitOption, apply_limits, input_limits
from ..options import parse_nanoseconds
from ..output import Output
from ..parameters import Argument, Option
from ..specifications import load_mapping, report_user_errors
from ..status import Status, status_of

if TYPE_CHECKING:
    from rich.console import RenderableType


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
    from ...checkers.traces.check import check
    from ...checkers.verdict import describe, verdict_name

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


def _render_trace(subject: str, verdict: dict[str, Any]) -> RenderableType:
    from ...reports.verdicts import render_verdict

    against = f" against {verdict['model']}" if verdict.get("model") else ""
    return render_verdict(subject, {**verdict, "checker": f"trace validation{against}", "model": ""})
