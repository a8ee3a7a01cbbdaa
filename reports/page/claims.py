"""The claims table of the HTML report: rows by system and claim, each with a sparkline of its runs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import groupby
from typing import Any, Final

from ...claims.failure_rate import RATE_SCOPE
from ...claims.results import ClaimResult
from ...histories.text import counted
from ..findings import guide_finding
from ..run_coverage import describe_faults
from ..stored import kills_label, kills_note, stored_search_lines
from ..systems import Cell, SystemTable
from ..text import format_counts, whole_ms

BAR_WIDTH: Final = 3
BAR_HEIGHT_MAX: Final = 18

RATE_NOTE: Final = f"No failure in n runs means a failure rate below about 3/n, with 95% confidence, {RATE_SCOPE}."


def systems_of(table: SystemTable, cases: Mapping[str, str]) -> list[dict[str, Any]]:
    """Return the cells and the claims of each system. A claim has its statement and one row per variant.

    Args:
        table: The table of systems.
        cases: The anchors of the runs in the page, by history path.
    """
    return [
        {
            "id": f"system-{number}",
            "name": system.name,
            "chapter": system.chapter,
            "cells": [_cell(cell, system.results) for cell in system.cells],
            "claims": [_claim(list(same), cases) for _, same in groupby(system.results, key=lambda row: row.id)],
        }
        for number, system in enumerate(table.rows, start=1)
    ]


def _cell(cell: Cell, results: Sequence[ClaimResult]) -> dict[str, str]:
    """Return a cell with the positions of its rows among those of the system."""
    positions = (str(at) for at, row in enumerate(results) if row in cell.rows)
    return {"text": cell.text, "tone": cell.tone, "rows": " ".join(positions)}


def _claim(rows: Sequence[ClaimResult], cases: Mapping[str, str]) -> dict[str, Any]:
    first = rows[0]
    return {
        "id": first.id,
        "statement": first.statement,
        "refuted_for": [row.variant for row in rows if row.verdict == "refuted"],
        "system": first.system,
        "rows": [_row(row, cases) for row in rows],
    }


def _row(row: ClaimResult, cases: Mapping[str, str]) -> dict[str, Any]:
    summary = _main_evidence(row)
    return {
        "verdict": row.verdict,
        "variant": row.variant,
        "case": cases.get(row.history or ""),
        "anomaly": row.anomaly or "the run",
        "size": _size(row),
        "finding": guide_finding(row),
        "summary": summary,
        "more": _detail_lines(row, summary),
        "runs": counted(row.runs, "run").split() if row.runs else None,
        "spark": _sparkline(
            [("shown" if row.kind == "sometimes" and word == "refuted" else word, size) for word, size in row.series]
        ),
    }


def _size(row: ClaimResult) -> str:
    sizes = ((row.plan_operations, "operation"), (row.plan_faults, "fault"))
    return ", ".join(counted(size, name) for size, name in sizes if size)


def _main_evidence(row: ClaimResult) -> str:
    """Return the main evidence for a row that has no run to link to."""
    if row.verdict == "upheld" and row.failure_rate_below is not None:
        undecided = f", and {row.runs_undecided:,} undecided" if row.runs_undecided else ""
        known = f", besides {row.runs_known:,} with a known failure" if row.runs_known else ""
        return f"no failure in {counted(row.runs, 'run')}{undecided}{known}"
    if row.verdict == "upheld" and (recovery_ns := row.evidence.get("took_ns")):
        return f"recovery: median {whole_ms(recovery_ns['p50'])}, max {whole_ms(recovery_ns['max'])}"
    reason = row.reason.partition("\n")[0]  # the other lines are advice
    return reason or (row.anomaly or "").replace("-", " ") or _operations_checked(row)


def _operations_checked(row: ClaimResult) -> str:
    return f"{counted(row.operations, 'operation')} checked" if row.operations else ""


def _detail_lines(row: ClaimResult, summary: str) -> list[str]:
    lines = [] if row.history else [line for line in row.story if line and (line != summary or guide_finding(row))]
    if row.verdict == "undecided":
        lines += row.reason.split("\n")[1:]
    if row.verdict == "upheld" and row.failure_rate_below is not None:
        lines.append(f"failure rate below {100 * row.failure_rate_below:.2g}%")
    lines += stored_search_lines(row)
    lines += [counted(row.operations, "operation")] if row.operations and summary != _operations_checked(row) else []
    lines += [describe_faults(row)] if row.faults else []
    if row.mutants_killed is not None:
        provenance = row.evidence.get("stored_kills")
        note = kills_note(provenance) if provenance else kills_label(row)
        lines.append(f"kills {', '.join(row.mutants_killed) or 'no mutant (untested)'}: {note}")
    return lines


def _sparkline(series: Sequence[tuple[str, int]]) -> dict[str, Any] | None:
    """Return a bar per run, proportional to its operations. Inconclusive runs get a low bar."""
    if not series:
        return None
    operations_max = max(operations for _, operations in series) or 1
    bars = []
    for position, (outcome, operations) in enumerate(series):
        height = (
            2 if outcome in {"vacuous", "undecided"} else max(4, round(BAR_HEIGHT_MAX * operations / operations_max))
        )
        bars.append({"word": outcome, "x": position * BAR_WIDTH, "y": BAR_HEIGHT_MAX - height, "height": height})
    counts = {outcome: sum(each == outcome for each, _ in series) for outcome, _ in series}
    return {
        "width": len(series) * BAR_WIDTH,
        "bars": bars,
        "label": f"the first {len(series)} runs: {format_counts(counts)}",
    }
