"""The text of a verdict's coverage: a summary for the first screen, and the full list for `--details`."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import Any, Final

import msgspec

from ..histories.coverage import Coverage, Treatment

_HEADINGS: Final[Mapping[Treatment, str]] = {
    "unchecked": "not checked",
    "accepted": "accepted without checking",
    "interpreted": "interpreted",
    "checked": "checked",
    "ignored": "ignored",
}
_PROMINENT: Final = ("unchecked", "accepted")
"""The treatments that are named without `--details`."""

PROMINENT_ENTRIES_MAX: Final = 5


def _coverage(verdict: Mapping[str, Any]) -> Coverage:
    """Return the coverage in a verdict's JSON. A verdict that an earlier release saved has none."""
    return msgspec.convert(verdict.get("coverage") or {}, Coverage)


def summarize_coverage(verdict: Mapping[str, Any], hint: str = "") -> list[str]:
    """Return the entries that could change the verdict unless its reason names them, and a line of totals.

    Args:
        verdict: The verdict as JSON.
        hint: Where the other entries can be seen.
    """
    coverage = _coverage(verdict)
    prominent = [each for each in coverage if each.treatment in _PROMINENT and str(each) not in verdict["reason"]]
    lines = [f"{_HEADINGS[entry.treatment]}: {entry}" for entry in prominent[:PROMINENT_ENTRIES_MAX]]
    counts = Counter(entry.treatment for entry in coverage)
    parts = [f"{counts[each]} {_HEADINGS[each]}" for each in _HEADINGS if counts[each] and each != "checked"]
    totals = f"operations: {coverage.totals}" if coverage.operations else ""
    others = f"other input: {', '.join(parts)}{hint and f' ({hint})'}" if parts else ""
    return [*lines, f"coverage of {'; '.join(filter(None, (totals, others)))}"] if totals or others else lines


def list_coverage(verdict: Mapping[str, Any]) -> list[tuple[str, list[str]]]:
    """Return the whole coverage as headings, each with its lines."""
    coverage = _coverage(verdict)
    sections = [("operations", [f"{action}: {counts}" for action, counts in coverage.operations.items()])]
    sections += [
        (heading, [str(entry) for entry in coverage if entry.treatment == treatment])
        for treatment, heading in _HEADINGS.items()
    ]
    return [(heading, lines) for heading, lines in sections if lines]
