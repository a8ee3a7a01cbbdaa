"""The verdict of a *sometimes* claim on one run.

The checker of such a claim checks its negation, so a run that the checker refutes is a *witness*, which upholds the
claim. `claim_verdict` is the only place that makes this translation.

A saved verdict is always the checker's, and has `is_sometimes` beside it.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, Final

from ..checkers.verdict import Verdict, describe, without_advice

NO_WITNESS: Final = "this run is not a witness; another run may be one"


def claim_verdict(checker_verdict: str, *, is_sometimes: bool) -> str:
    """Return the verdict of a claim on a run, given its checker's. No single run refutes a *sometimes* claim."""
    if not is_sometimes:
        return checker_verdict
    return "upheld" if checker_verdict == "refuted" else "undecided"


def describe_verdicts(verdicts: Mapping[str, Verdict], sometimes: Collection[str]) -> list[dict[str, Any]]:
    """Return the checkers' verdicts as they are saved. `sometimes` has the ids of the *sometimes* claims."""
    return [
        # upheld recorded the reads itself, so there is no doubt about what null means.
        {"claim": claim, "is_sometimes": claim in sometimes, **describe(without_advice(verdict, "nil-read"))}
        for claim, verdict in verdicts.items()
    ]


def to_claim_verdict(saved: Mapping[str, Any]) -> dict[str, Any]:
    """Return a saved verdict as that of its claim. For a *sometimes* claim, `is_witness` replaces `is_sometimes`."""
    entry = dict(saved)
    if entry.pop("is_sometimes", False):
        entry["verdict"] = claim_verdict(saved["verdict"], is_sometimes=True)
        entry["is_witness"] = entry["verdict"] == "upheld"
        if saved["verdict"] == "upheld":
            entry["reason"] = NO_WITNESS
    return entry
