"""The verdicts that `check`, `show` and `report` give for the claims of a kept file or a saved run."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

import msgspec

from ..checkers.assess import assess
from ..checkers.assessment import Question, required_entries
from ..claims.deciding import Decision
from ..harness.witnesses import to_claim_verdict
from ..harness.world import SavedRun
from ..histories.errors import UsageError
from ..histories.history import History
from .rechecking import mark_as_saved


def describe_for_check(decisions: Sequence[Decision], run: SavedRun | None) -> list[dict[str, Any]]:
    """Return the verdict of each claim. In a saved run, the refutation of a user's own claim stands."""
    saved = _saved_by_claim(run)
    verdicts = []
    for decision in decisions:
        described = decision.describe()
        if run is not None and decision.claim is None and decision.is_only_recorded:
            described = mark_as_saved(run, saved[decision.name])
        elif decision.is_only_recorded:
            described["notes"].append(_describe_record(decision))
        statement = {"statement": decision.claim.statement} if decision.claim else {}
        verdicts.append(to_claim_verdict(described) | statement)
    return verdicts


def _describe_record(decision: Decision) -> str:
    anomaly = decision.recorded.anomaly if decision.recorded else None
    kind = f" ({anomaly.kind})" if anomaly and anomaly.kind else ""
    outcome = "a witness" if decision.is_sometimes else "a refutation"
    return f"{outcome}{kind} was recorded for this run; `upheld show` presents it"


def describe_for_display(decisions: Sequence[Decision], run: SavedRun | None) -> list[dict[str, Any]]:
    """Return the verdict of each claim's checker, or else the recorded one, with the reason in `not_decided`."""
    saved = _saved_by_claim(run)
    verdicts = []
    for decision in decisions:
        described, earlier = decision.describe(), saved.get(decision.name)
        if decision.is_only_recorded or (earlier is not None and decision.claim is None):
            described = {**(earlier or _as_recorded(decision)), "not_decided": described["reason"]}
        elif earlier is not None and _cites_the_same(earlier, described):
            described = dict(earlier)  # It has the hints, which took further runs.
        verdicts.append(described)
    return verdicts


def _as_recorded(decision: Decision) -> dict[str, Any]:
    """Return the refutation that a file records as a described verdict."""
    recorded = decision.recorded.anomaly if decision.recorded else None
    anomaly: dict[str, Any] = {"kind": "", "operations": [], "facts": [], "graph": [], "order": []}
    anomaly.update(msgspec.json.decode(msgspec.json.encode(recorded or {})))
    anomaly.setdefault("story", [f"The run had an anomaly of the kind {anomaly['kind'] or 'unknown'}."])
    changes = {"verdict": "refuted", "checker": "recorded", "method": "", "reason": "", "is_vacuous": False}
    return {**decision.describe(), **changes, "anomaly": anomaly}


def _cites_the_same(first: Mapping[str, Any], second: Mapping[str, Any]) -> bool:
    """Return whether two verdicts have the same anomaly, apart from its wording."""
    if not (first["anomaly"] and second["anomaly"]):
        return False
    return all(first["anomaly"].get(name) == second["anomaly"][name] for name in ("kind", "operations", "facts"))


def _saved_by_claim(run: SavedRun | None) -> dict[str, dict[str, Any]]:
    return {each.get("claim", ""): each for each in run.verdicts()} if run else {}


def with_other_refutations(
    verdicts: list[dict[str, Any]], decisions: Sequence[Decision], history: History, question: Question
) -> list[dict[str, Any]]:
    """Add the violations that the history shows by itself, if its file records a refutation of an unknown claim."""
    if not all(each.is_only_recorded and not each.name for each in decisions):
        return verdicts
    with suppress(UsageError):  # No model may fit.
        entries = required_entries(assess(history, question).to_json())
        return [*verdicts, *(each for each in entries if each["verdict"] == "refuted")]
    return verdicts
