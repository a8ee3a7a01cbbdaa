"""Rendering of a verdict: one line with the outcome and the method, followed by the explanation.

The input is the object that `--json` prints (`checkers.verdict.describe`), so the two outputs always agree.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from ..checkers.causal_rule import REFUTED_VARIANTS
from ..checkers.consistency import BOUNDS
from ..checkers.runs.notes import milliseconds
from ..histories.text import counted, escape
from ..specs.consistency.models import MODELS
from .coverage import render_coverage
from .text import WITNESS, Headed, Passage, Prose, StyledLine, indented, tally, verdict_part


def list_recorded_notes(verdict: Mapping[str, Any]) -> list[str]:
    """Return the note that a verdict is only recorded, or nothing if it was decided again."""
    reason = verdict.get("not_decided")
    return [f"this verdict was recorded, and not decided again: {reason}"] if reason else []


def render_verdict(subject: str, verdict: Mapping[str, Any], about: str = "") -> Prose:
    """Render a verdict: the outcome, method and operation count on one line, then the explanation or reason, and notes.

    If given, `about` replaces the method and the operation count.
    """
    head = StyledLine(verdict_part(verdict["verdict"]), ("  ", ""), (escape(subject), "bold"))
    line = Headed(head, about or format_basis(verdict), "dim")
    anomaly = verdict["anomaly"]
    explanation = anomaly["story"] if anomaly else [verdict["reason"]] if verdict["reason"] else []
    if verdict.get("is_witness"):
        explanation = [WITNESS, *explanation]
    if statement := verdict.get("statement"):
        explanation = [f'Claim: "{statement}"', *explanation]
    notes = indented([f"note: {note}" for note in verdict["notes"]], "dim")
    return Passage(line, indented(explanation), notes, render_coverage(verdict))


def render_verdict_briefly(subject: str, verdict: Mapping[str, Any]) -> Prose:
    """Render a verdict on one line, with the first sentence of its explanation."""
    anomaly = verdict["anomaly"]
    first_sentence = (anomaly["story"][0] if anomaly else verdict["reason"]).partition("\n")[0].rstrip(":")
    if verdict.get("is_witness"):
        first_sentence = WITNESS
    text = "; ".join(filter(None, (first_sentence, *refuted_variant_notes(verdict))))
    return Headed(StyledLine(verdict_part(verdict["verdict"]), ("  ", ""), (escape(subject), "bold")), text)


def refuted_variant_notes(verdict: Mapping[str, Any]) -> list[str]:
    """Return the note on the refuted variants of `causal`, if any. It is shown even where other notes are not."""
    entries = (verdict.get("coverage") or {}).get("entries", ())
    return [each["name"] for each in entries if each.get("code") == REFUTED_VARIANTS]


def render_levels(subject: str, verdicts: Sequence[Mapping[str, Any]]) -> Prose:
    """Render verdicts on several isolation levels: one line for each, and then each distinct explanation once."""
    width, rows, explained = max(len(each["consistency"]) for each in verdicts), [], dict[tuple[str, ...], str]()
    for verdict in verdicts:
        name, anomaly = verdict["consistency"], verdict["anomaly"]
        text = f"  {name:{width}}  {anomaly['kind'] if anomaly else ''}"
        rows.append(StyledLine(verdict_part(verdict["verdict"]), (text.rstrip(), "")))
        if anomaly or verdict["reason"]:
            explained.setdefault(tuple(anomaly["story"]) if anomaly else (verdict["reason"],), name)
    sections = (Passage(StyledLine((f"{name}:", "bold")), indented(lines)) for lines, name in explained.items())
    notes = dict.fromkeys(f"note: {note}" for verdict in verdicts for note in verdict["notes"])
    return Passage(StyledLine((escape(subject), "bold")), *rows, *sections, indented([*notes], "dim"))


def format_basis(verdict: Mapping[str, Any]) -> str:
    """Return the basis of a verdict, such as `linearizability of cas-register, by search, 170 operations`."""
    subject = verdict["checker"] + (f" of {verdict['model']}" if verdict.get("model") else "")
    consistency = verdict.get("consistency", "")
    if consistency and (consistency, verdict["checker"]) != ("linearizable", "linearizability"):
        bounds = format_bounds({name: bound for name, bound in verdict["evidence"].items() if name in BOUNDS})
        subject += f" ({consistency}{bounds and ', '}{bounds})"
    method = f", by {verdict['method']}" if verdict["method"] else ""
    operations = f", {counted(verdict['operations'], 'operation')}" if verdict["operations"] else ""
    return f"{subject}{method}{operations}"


def render_jepsen_result(result: Mapping[str, Any], verdicts: Sequence[Mapping[str, Any]]) -> Prose:
    """Render the result of Jepsen's own checker on the same history (`jepsen` in `check --json`)."""
    scope = f":{result['entry']}" if result["entry"] else "the whole test"
    lines = [f"Jepsen's result for {scope}: valid? {result['valid']}  ({result['path']})"]
    opposite = {"true": "refuted", "false": "upheld"}.get(result["valid"])
    if any(each["checker"] == "isolation" and each["verdict"] == opposite for each in verdicts):
        lines.append("Jepsen may have checked another isolation level; to compare, pass that level as --consistency")
    return indented(lines, "dim")


def render_totals(outcomes: Sequence[str], errors: int = 0, *, interrupted: bool = False) -> StyledLine:
    """Return the summary line for many histories, such as `36 histories: 13 upheld, 23 refuted`."""
    text = f"{counted(len(outcomes), 'history', 'histories')}: {tally(outcomes)}"
    text += f"; {errors:,} could not be checked" if errors else ""
    text += "; interrupted before the end" if interrupted else ""
    return StyledLine((text, "bold"))


# --- the position of a history among all consistency models


def render_also_violated(violated: Mapping[str, Any]) -> Prose:
    """Render the weakest violated model in words (`also_violated` in `check --json`)."""
    return indented([f"It also violates {violated['description']}."])


def render_frontier(frontier: Mapping[str, Any], requested: Collection[str]) -> Prose | None:
    """Render the weakest consistency models that are violated, the strongest satisfied, and the undecided ones.

    Args:
        frontier: The `frontier` object of `check --json`.
        requested: The models whose verdicts are shown separately.

    Returns:
        The lines, or None if they would add nothing to the verdicts that are shown separately.
    """
    refuted, upheld = frontier["refuted"], frontier["upheld"]
    undecided = {name: reason for name, reason in frontier["undecided"].items() if name not in requested}
    if len(requested) == 1 and not undecided and set(requested) >= {*refuted, *upheld}:
        return None
    definition = f" ({MODELS[refuted[0]].description})" if len(refuted) == 1 else ""
    lines = [f"weakest model{'s' * (len(refuted) > 1)} violated: {', '.join(refuted)}{definition}"] if refuted else []
    satisfied = [
        f"{name} ({text})" if (text := format_bounds(frontier["bounds"].get(name, {}))) else name for name in upheld
    ]
    lines += [f"strongest model{'s' * (len(satisfied) > 1)} satisfied: {', '.join(satisfied)}"] if satisfied else []
    lines += [f"note: {note}" for note in frontier["notes"]]
    hints = [f"for a definition, run `upheld explain {name}`" for name in [*upheld, *refuted][:1]]
    if undecided:
        count = counted(len(undecided), "other model is", "other models are")
        hints.append(f"{count} undecided; to see why, add --consistency {next(iter(undecided))}")
    return Passage(indented(lines), indented(hints, "dim")) if lines or hints else None


def format_bounds(bounds: Mapping[str, Any]) -> str:
    """Format the parameters with which a model is satisfied, such as `k=2` or `delta=3.2 ms`."""
    return ", ".join(
        f"{name.removesuffix('_ns')}={milliseconds(bound) if name.endswith('_ns') else bound}"
        for name, bound in bounds.items()
    )
