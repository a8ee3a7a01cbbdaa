"""What `upheld maelstrom` says: the verdict, what was done, how time passed, and whether it can be replayed."""

from __future__ import annotations

import shlex
from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any, Final

from rich.console import Group, RenderableType
from rich.text import Text

from ..checkers.verdict import describe
from ..harness.maelstrom.trial import Trial
from ..harness.modules import as_typed
from .answers import STORY_LINES, short_replay
from .faults import faults_in
from .story import told
from .words import counted, indented, listed, shortened, to_type, whole

TIMES: Final = {
    "says": "virtual time: the program says when it is done",
    "preload": "virtual time, by the preload library",
    "kernel": "virtual time: the kernel tells when the program waits",
    "real": "real time: the run is recorded, and cannot be replayed exactly",
}
FAULTS_NAMED: Final = 3
WIDTH_MAX: Final = 220


def described(trial: Trial) -> dict[str, Any]:
    """As JSON."""
    made, run = trial.made, trial.made.run
    return {
        **describe(made.verdict),
        "notes": [*made.verdict.notes, *_notes(trial)],
        "workload": run.plan.workload,
        "command": made.program.command,
        "time": made.program.time,
        "repeats": trial.repeats,
        "seed": run.plan.seed,
        "runs": trial.runs,
        "messages": run.messages,
        "fired": run.fired,
        "plan_operations": run.plan.size[0],
        "plan_faults": run.plan.size[1],
        "shrink_starts": trial.starts,
        "digest": run.digest,
        "expected": run.plan.expect.digest,
        "plan": str(trial.folder / "plan.json"),
        "history": str(trial.folder / "history.jsonl"),
        "replay": short_replay(trial.folder),
    }


def _notes(trial: Trial) -> Iterator[str]:
    made, expected = trial.made, trial.made.run.plan.expect
    yield TIMES[made.program.time]
    if trial.given_up:
        yield f"no better way works: {'; '.join(dict.fromkeys(trial.given_up))}"
    if expected.anomaly and made.anomaly not in expected.anomaly.values():
        yield "the failure of this plan did not occur this time"
    if expected.digest:
        yield (
            "the same run as before"
            if trial.repeats
            else "another run than before: the program was changed, or has luck of its own"
        )
    elif trial.repeats is False:
        yield "the same plan gave another run: the program has luck of its own, so a replay may differ"
    if trial.is_spent:
        yield f"shrinking ended after {trial.starts:,} process starts; --shrink-starts allows more"


def trial_answer(trial: Trial, verdict: Mapping[str, Any]) -> RenderableType:
    """As text, from what `described` says."""
    made, run = trial.made, trial.made.run
    if made.anomaly:
        lines = [line for piece in verdict["anomaly"]["story"] for line in piece.split("\n")]
        lines += [f"  {line}" for line in made.last_words]
        if len(lines) > STORY_LINES:
            lines = [*lines[: STORY_LINES - 2], f"  ... and {len(lines) - STORY_LINES + 1} lines more", lines[-1]]
        verdict = {**verdict, "anomaly": {"story": [shortened(line, WIDTH_MAX) for line in lines]}}
    sizes = ((run.plan.nodes, "node"), (len(run.evidence.history.operations), "operation"), (run.messages, "message"))
    about = ", ".join(counted(*size) for size in sizes) + (f", in one of {trial.runs:,} runs" if trial.runs > 1 else "")
    parts: list[RenderableType] = [told(f"{run.plan.workload} of {shlex.join(made.program.command)}", verdict, about)]
    if faults := faults_in(event for event in run.evidence.history.nemesis() if event.process == "nemesis"):
        is_named = made.anomaly and len(faults) <= FAULTS_NAMED
        named = (
            "; ".join(shortened(fault.name, WIDTH_MAX) for fault in faults)
            if is_named
            else listed(Counter(fault.action for fault in faults))
        )
        parts.append(indented([f"faults: {named}"]))
    if made.anomaly and not run.plan.expect.anomaly:
        parts += [Text("replay it:" if trial.repeats else "run its plan again:"), to_type(verdict["replay"])]
    return Group(*parts, whole(f"history and logs: {as_typed(trial.folder)}", "dim"))
