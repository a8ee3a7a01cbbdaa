"""The output of `upheld maelstrom`: the verdict, the workload and faults, the time mode, and the replay command."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any, Final

from rich.console import Group, RenderableType
from rich.text import Text

from ..checkers.verdict import describe
from ..harness.maelstrom.world import MaelstromResult
from ..histories.text import counted
from ..platforms import shell
from ..usercode.ownership import display_path
from .faults import faults_in
from .summaries import EXPLANATION_LINES_MAX, format_exact_reason, render_nearby, render_outdated, short_replay
from .text import command_line, format_counts, indented, truncate, unwrapped
from .verdicts import render_verdict

TIME_MODE_NOTES: Final = {
    "says": "virtual time (cooperative): the program signals when it is idle",
    "preload": "virtual time (preload library)",
    "kernel": "virtual time (kernel): idleness is read from /proc",
    "real": "real time: the run is recorded but cannot be replayed exactly",
}
QUANTILE_NAMES: Final = {"0": "min", "0.5": "median", "0.95": "p95", "0.99": "p99", "1": "max"}
FAULTS_NAMED_MAX: Final = 3
WIDTH_MAX: Final = 220


def describe_result(result: MaelstromResult) -> dict[str, Any]:
    """Return the fields of the JSON output."""
    checked, run = result.checked, result.checked.run
    return {
        **describe(checked.verdict),
        "verdict": result.verdict,
        "notes": [*checked.verdict.notes, *_notes(result)],
        "workload": run.plan.workload,
        "command": checked.program.command,
        "time": checked.program.time,
        "repeats": result.repeats,
        "seed": run.plan.seed,
        "runs": result.runs,
        "failed_runs": result.failed_runs,
        "undecided_runs": result.undecided_runs,
        **checked.figures,
        "fired": run.fired,
        "plan_operations": run.plan.size[0],
        "plan_faults": run.plan.size[1],
        "shrink_starts": result.starts,
        "digest": run.digest,
        "expected": run.plan.expect.digest,
        "plan": str(result.folder / "plan.json") if result.folder else None,
        "history": str(result.folder / "history.jsonl") if result.folder else None,
        "replay": short_replay(result.folder) if result.folder else "",
        **({"nearby": result.nearby, "outdated": result.outdated} if run.plan.expect.anomaly else {}),
    }


def _notes(result: MaelstromResult) -> Iterator[str]:
    checked, expected = result.checked, result.checked.run.plan.expect
    yield TIME_MODE_NOTES[checked.program.time]
    if result.rejected_modes:
        yield f"no better time mode works: {'; '.join(dict.fromkeys(result.rejected_modes))}"
    if (
        expected.anomaly
        and checked.anomaly not in expected.anomaly.values()
        and not (checked.anomaly and result.repeats)
    ):
        yield "the saved failure did not occur this time"
    if (
        expected.digest and result.repeats is not None and not (result.starts or result.outdated)
    ):  # shrinking changes the plan
        yield (
            "the same run as before"
            if result.repeats
            else "the run differs from the saved one: the program changed or is nondeterministic"
        )
    elif result.repeats is False and not result.outdated:
        yield "the same plan gave a different run: the program is nondeterministic, so a replay may differ"
    if checked.anomaly and "duplication" in checked.run.fired:
        yield "this run duplicates messages between nodes, which Maelstrom never does"
    for word in checked.program.command:
        if word.startswith(("\N{EN DASH}", "\N{EM DASH}")):
            yield f"{word!r} starts with a long dash and was passed to the node; if it is an option, retype it with --"
    if result.undecided_runs and result.runs > 1:
        yield f"{result.undecided_runs:,} of {result.runs:,} runs were undecided"
    resume = shell.join(["upheld", "shrink", display_path(result.folder)]) if result.folder else ""
    if result.stop_reason:
        yield f"shrinking stopped early: {result.stop_reason}" + (resume and f"; to continue: {resume}")
    if result.hit_start_limit:
        advice = f"to continue: {resume}" if resume else "raise --shrink-starts"
        yield f"shrinking stopped after {result.starts:,} process starts; {advice}"


def format_figures(verdict: Mapping[str, Any]) -> list[str]:
    """Return the lines with a run's figures. A refuted run has none, because it was shrunk or stopped early."""
    if verdict.get("anomaly"):
        return []
    lines = []
    if (ratio := verdict.get("server_messages_per_operation")) is not None:
        lines.append(f"messages between nodes per operation: {ratio:,.2f} ({verdict['server_messages']:,} in all)")
    if latencies := verdict.get("stable_latencies_ms"):
        quantiles = (f"{QUANTILE_NAMES[quantile]} {ms:,} ms" for quantile, ms in latencies.items())
        lines.append(f"stable latencies: {', '.join(quantiles)}")
    return lines


def render_result(result: MaelstromResult, verdict: Mapping[str, Any]) -> RenderableType:
    """Render the result as text. `verdict` holds the fields of the JSON output."""
    checked, run = result.checked, result.checked.run
    if checked.anomaly:
        lines = [line for piece in verdict["anomaly"]["story"] for line in piece.split("\n")]
        lines += [f"  {line}" for line in checked.log_tail]
        if len(lines) > EXPLANATION_LINES_MAX and checked.verdict.checker != "isolation":  # a cycle needs every edge
            lines = [
                *lines[: EXPLANATION_LINES_MAX - 4],
                f"  ... and {len(lines) - EXPLANATION_LINES_MAX + 1} more lines",
                *lines[-3:],  # the violating operation and the summary
            ]
        verdict = {**verdict, "anomaly": {"story": [truncate(line, WIDTH_MAX) for line in lines]}}
    fails_nearby = result.nearby is not None and result.nearby.verdict == "refuted"
    if fails_nearby:  # the rest describes the saved plan's run, which does not fail
        verdict = {**verdict, "reason": "", "notes": [], "coverage": None}
    if verdict.get("reason"):
        verdict = {**verdict, "reason": format_exact_reason(verdict["reason"], result.nearby)}
    sizes = ((run.plan.nodes, "node"), (len(run.evidence.history.operations), "operation"), (run.messages, "message"))
    is_upheld, about = verdict["verdict"] == "upheld", ", ".join(counted(*size) for size in sizes)
    if result.runs > 1:
        about += f", in one of {result.runs:,} runs{', none of which failed' * is_upheld}"
        about += f", {result.failed_runs:,} of which failed" * bool(result.failed_runs)
    if checked.verdict.checker == "isolation":
        upheld_levels = run.plan.settings.get("consistency") if is_upheld else None
        about = f"{upheld_levels or checked.verdict.consistency or 'isolation'}, {about}"
    parts: list[RenderableType] = [
        render_verdict(f"{run.plan.workload} of {shell.join(checked.program.command)}", verdict, about)
    ]
    if fails_nearby:
        return Group(*parts, *render_nearby(result.nearby, run.plan))
    if faults := faults_in(event for event in run.evidence.history.nemesis() if event.process == "nemesis"):
        names_each = checked.anomaly and len(faults) <= FAULTS_NAMED_MAX
        fault_list = (
            "; ".join(truncate(fault.name, WIDTH_MAX) for fault in faults)
            if names_each
            else format_counts(Counter(fault.action for fault in faults))
        )
        parts.append(indented([f"faults: {fault_list}"]))
    if figures := format_figures(verdict):
        parts.append(indented(figures))
    if run.plan.expect.anomaly and not checked.anomaly:
        parts += render_nearby(result.nearby, run.plan)
    parts += render_outdated(result.outdated)
    if result.folder is None:
        return Group(*parts)
    if result.original_folder:
        parts.append(unwrapped(f"before shrinking: {display_path(result.original_folder)}", "dim"))
    if checked.anomaly and not run.plan.expect.anomaly:
        parts += [Text("replay it:" if result.repeats else "run its plan again:"), command_line(verdict["replay"])]
    return Group(*parts, unwrapped(f"history and logs: {display_path(result.folder)}", "dim"))
