"""What `upheld verify` says of claims that a search of all schedules has decided before."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from rich.console import RenderableType
from rich.text import Text

from ..checkers.verdict import worst
from ..claims.results import ClaimResult
from .words import SIGNS, STYLES, counted, plain, subject, to_type


def assigned(values: Mapping[str, Any]) -> str:
    """`nodes=3, crashes=1`."""
    return ", ".join(f"{name}={value}" for name, value in values.items())


def both_verdicts(row: ClaimResult) -> str:
    """`Upheld (sampled), Upheld (all 2,855 states)`; "" where no search is kept."""
    kept = row.evidence.get("exhaustive")
    if kept is None:
        return ""
    searched = (
        f"Upheld (all {counted(kept['states'], 'state')})" if kept["verdict"] == "upheld" else "Refuted (one schedule)"
    )
    return f"{row.verdict.capitalize()} (sampled), {searched}"


def with_bounds(row: ClaimResult) -> list[str]:
    """The same with the bounds of the search, as a line or none."""
    return [f"{told} within {assigned(row.evidence['exhaustive']['bounds'])}"] if (told := both_verdicts(row)) else []


def searched_claims(results: Sequence[ClaimResult]) -> Iterator[RenderableType]:
    """A line for all claims of which the same is known."""
    groups: dict[tuple[str, str], list[ClaimResult]] = {}
    for row in results:
        if told := both_verdicts(row):
            groups.setdefault((told, subject(row.system, row.variant, ())), []).append(row)
    for (told, about), rows in groups.items():
        kept = rows[0].evidence["exhaustive"]
        word = worst((rows[0].verdict, kept["verdict"]))
        claims = rows[0].id if len(rows) == 1 else counted(len(rows), "claim")
        yield Text.assemble((SIGNS[word], STYLES[word]), plain(f" {claims} of {about}: {told}"))
        if kept["replay"]:
            yield to_type(kept["replay"])
