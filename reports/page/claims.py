"""The table of claims: rows by chapter and claim, with the runs behind each as a small picture."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import groupby
from typing import Any, Final

from ...claims.results import ClaimResult
from ..exhaustive import with_bounds
from ..words import counted, listed, whole_ms

HEADINGS: Final = {"cap": "CAP"}

BAR_WIDTH: Final = 3
BAR_HEIGHT_MAX: Final = 18


def chapters_of(results: Sequence[ClaimResult], cases: Mapping[str, str]) -> list[tuple[str, list[dict[str, Any]]]]:
    """The claims of each chapter, each with its statement and a row for each variant.

    Args:
        results: the rows.
        cases: the anchors of what the page shows, by the paths of histories.
    """
    order = list(dict.fromkeys(row.chapter for row in results))
    ordered = sorted(results, key=lambda row: order.index(row.chapter))
    return [
        (
            HEADINGS.get(chapter, chapter.capitalize()),
            [_claim(list(same), cases) for _, same in groupby(rows, key=lambda row: row.id)],
        )
        for chapter, rows in groupby(ordered, key=lambda row: row.chapter)
    ]


def _claim(rows: Sequence[ClaimResult], cases: Mapping[str, str]) -> dict[str, Any]:
    first = rows[0]
    return {
        "id": first.id,
        "statement": first.statement,
        "system": first.system,
        "rows": [_row(row, cases) for row in rows],
    }


def _row(row: ClaimResult, cases: Mapping[str, str]) -> dict[str, Any]:
    told = _told(row)
    return {
        "verdict": row.verdict,
        "variant": row.variant,
        "case": cases.get(row.history or ""),
        "anomaly": row.anomaly or "the run",
        "size": _size(row),
        "told": told,
        "more": [line for line in _more(row) if not told.startswith(line)],
        "runs": counted(row.runs, "run").split() if row.runs else None,
        "spark": _spark(
            [("shown" if row.kind == "sometimes" and word == "refuted" else word, size) for word, size in row.series]
        ),
    }


def _size(row: ClaimResult) -> str:
    sizes = ((row.plan_operations, "operation"), (row.plan_faults, "fault"))
    return ", ".join(counted(size, name) for size, name in sizes if size)


def _told(row: ClaimResult) -> str:
    """The one thing that matters most about a row without a run to look at."""
    if row.verdict == "upheld" and row.failure_rate_below is not None:
        return f"fails in less than {100 * row.failure_rate_below:.2g} % of runs"
    if row.verdict == "upheld" and (took := row.evidence.get("took_ns")):
        return f"took {whole_ms(took['p50'])} in the median run, {whole_ms(took['max'])} at most"
    judged = f"{counted(row.operations, 'operation')} judged" if row.operations else ""
    return row.reason or (row.anomaly or "").replace("-", " ") or judged


def _more(row: ClaimResult) -> list[str]:
    told = [] if row.history else list(row.story)
    told += with_bounds(row)
    told += [counted(row.operations, "operation")] if row.operations else []
    told += [f"faults that fired: {listed(row.faults)}"] if row.faults else []
    if row.mutants_killed is not None:
        told.append(
            "refutes the mutants " + ", ".join(row.mutants_killed)
            if row.mutants_killed
            else "kills no mutant: untested"
        )
    return told


def _spark(series: Sequence[tuple[str, int]]) -> dict[str, Any] | None:
    """A bar for each run, as high as it had operations; those that prove nothing are low."""
    if not series:
        return None
    most = max(operations for _, operations in series) or 1
    bars = []
    for place, (word, operations) in enumerate(series):
        height = 2 if word in {"vacuous", "undecided"} else max(4, round(BAR_HEIGHT_MAX * operations / most))
        bars.append({"word": word, "x": place * BAR_WIDTH, "y": BAR_HEIGHT_MAX - height, "height": height})
    counts = {word: sum(each == word for each, _ in series) for word, _ in series}
    return {"width": len(series) * BAR_WIDTH, "bars": bars, "told": f"the first {len(series)} runs: {listed(counts)}"}
