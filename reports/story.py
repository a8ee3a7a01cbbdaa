"""A verdict in words: one line that says what was decided and how, and the story below it.

It is told from the same object that `--json` prints (`checkers.verdict.describe`), so that both say the same.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from ..checkers.consistency import BOUNDS
from ..checkers.runs.notes import milliseconds
from ..specs.consistency.models import MODELS
from .words import Headed, Passage, Prose, StyledLine, counted, indented, plain, tally, verdict_part


def told(subject: str, verdict: Mapping[str, Any], about: str = "") -> Prose:
    """What was decided about a subject: verdict, method and operations in a line, then story, reason and notes.

    `about` takes the place of method and operations.
    """
    head = StyledLine(verdict_part(verdict["verdict"]), ("  ", ""), (plain(subject), "bold"))
    line = Headed(head, about or basis(verdict), "dim")
    anomaly = verdict["anomaly"]
    because = anomaly["story"] if anomaly else [verdict["reason"]] if verdict["reason"] else []
    return Passage(line, indented(because), indented([f"note: {note}" for note in verdict["notes"]], "dim"))


def told_briefly(subject: str, verdict: Mapping[str, Any]) -> Prose:
    """What was decided about one subject among many: the verdict, and the first sentence about it."""
    anomaly = verdict["anomaly"]
    because = anomaly["story"][0].partition("\n")[0] if anomaly else verdict["reason"]
    return Headed(StyledLine(verdict_part(verdict["verdict"]), ("  ", ""), (plain(subject), "bold")), because)


def basis(verdict: Mapping[str, Any]) -> str:
    """What a verdict rests on, in a few words: `linearizability of cas-register, by search, 170 operations`."""
    subject = verdict["checker"] + (f" of {verdict['model']}" if verdict.get("model") else "")
    consistency = verdict.get("consistency", "")
    if consistency and (consistency, verdict["checker"]) != ("linearizable", "linearizability"):
        bounds = {name: bound for name, bound in verdict["evidence"].items() if name in BOUNDS}
        subject += f" ({consistency}{bounded(bounds)})"
    method = f", by {verdict['method']}" if verdict["method"] else ""
    judged = f", {counted(verdict['operations'], 'operation')}" if verdict["operations"] else ""
    return f"{subject}{method}{judged}"


def jepsen_said(result: Mapping[str, Any]) -> Prose:
    """What Jepsen's own checker said about the same history; `check --json` has it as `jepsen`."""
    whose = f":{result['entry']}" if result["entry"] else "the whole test"
    return indented([f"Jepsen said of {whose}: valid? {result['valid']}  ({result['path']})"], "dim")


def conclusion(words: Sequence[str], errors: int = 0, *, interrupted: bool = False) -> StyledLine:
    """The last line about many histories: `36 histories: 13 upheld, 23 refuted`."""
    said = f"{counted(len(words), 'history', 'histories')}: {tally(words)}"
    said += f"; {errors:,} could not be judged" if errors else ""
    said += "; interrupted before the end" if interrupted else ""
    return StyledLine((said, "bold"))


# --- what a history says about all consistency models, in a few lines


def standing(frontier: Mapping[str, Any], asked: Collection[str]) -> Prose | None:
    """The weakest models refuted, the strongest upheld, and what is undecided and why; None when a verdict says it all.

    Args:
        frontier: as `check --json` has it.
        asked: the models that have verdicts of their own, which are shown beside this.
    """
    refuted, upheld = frontier["refuted"], frontier["upheld"]
    unknown = {name: reason for name, reason in frontier["undecided"].items() if name not in asked}
    if len(asked) == 1 and not unknown and set(asked) >= {*refuted, *upheld}:
        return None
    means = f" ({MODELS[refuted[0]].words})" if len(refuted) == 1 else ""
    lines = [f"weakest promise broken: {', '.join(refuted)}{means}"] if refuted else []
    named = [name + bounded(frontier["bounds"].get(name, {})) for name in upheld]
    lines += [f"strongest kept: {', '.join(named)}"] if named else []
    lines += [f"note: {note}" for note in frontier["notes"]]
    hints = [f"`upheld explain {name}` says what that is" for name in [*upheld, *refuted][:1]]
    hints += (
        [f"{counted(len(unknown), 'more promise')} undecided: --consistency {next(iter(unknown))} says why"]
        if unknown
        else []
    )
    return Passage(indented(lines), indented(["; ".join(hints)], "dim")) if lines or hints else None


def bounded(bounds: Mapping[str, Any]) -> str:
    """` with k=2`, ` with delta=3.2 ms`: the bounds that a model was found to keep."""
    told = (
        f"{name.removesuffix('_ns')}={milliseconds(bound) if name.endswith('_ns') else bound}"
        for name, bound in bounds.items()
    )
    return f" with {', '.join(told)}" if bounds else ""
