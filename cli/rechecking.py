"""`upheld check` on a saved run without built-in claims: checks what the run required, without the user's code.

A run may have checked more than its history shows, such as a hang or whether its faults fired. So the result of the
new check is compared with the saved verdicts, and a weaker check never turns a failure into a pass.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from ..checkers.assess import assess
from ..checkers.assessment import Assessment, Question
from ..checkers.verdict import Undecided, describe, most_severe_name
from ..harness.stopped_runs import UNFINISHED
from ..harness.world import Requirements, SavedRun
from ..histories.acceptance import is_accepted
from ..histories.errors import UsageError
from ..histories.history import History
from ..platforms import shell
from ..reports.stress import load_failure
from ..specs.objects import MODELS
from ..usercode.ownership import display_path
from ..usercode.time_limits import TimeUp, time_limit


def recheck(
    run: SavedRun, history: History, question: Question, *, is_overridden: bool
) -> Assessment | list[dict[str, Any]]:
    """Return the assessment of a run's history, or else the described verdict of each of its claims.

    Args:
        run: The saved run.
        history: Its history.
        question: The options of the command. The run supplies those that are not set.
        is_overridden: Whether the options ask for another check than the run's, so that its verdicts do not apply.
    """
    saved = list(load_failure(run, history).verdicts) if run.world == "threads" else run.verdicts()
    required = run.known_world().requirements(run, history)
    if required is None:
        return assess(history, question) if is_overridden else _saved_verdicts(run, saved)
    if is_overridden:
        return assess(required.history, _complete(question, required))
    if (record := run.record()) and len(history) < record.events:  # the file was cut short
        return _saved_verdicts(run, saved)
    try:
        result = _check(required, question)
    except UsageError:  # the user's checker may have named its own consistency model
        if required.is_exact:
            raise
        result = []
    verdicts = result if isinstance(result, list) else list(map(describe, result.verdicts))
    accept = (*question.accept, *required.accept)
    return result if verdicts and _is_conclusive(verdicts, saved, required, accept) else _saved_verdicts(run, saved)


def _complete(question: Question, required: Requirements) -> Question:
    """Return the question with the run's value for each option that is not set."""
    return replace(
        question,
        model=question.model or (required.model if required.model in MODELS else None),
        consistency=question.consistency or (None if question.condition else required.consistency),
        accept=(*question.accept, *required.accept),
    )


def _check(required: Requirements, question: Question) -> Assessment | list[dict[str, Any]]:
    """Make the required check. Return no verdict if it needs the user's model or runs out of time."""
    if required.checkers:
        with suppress(TimeUp), time_limit(question.timeout_s):
            return [{"claim": name, **describe(check(required.history))} for name, check in required.checkers.items()]
    elif required.model is None or required.model in MODELS:
        return assess(required.history, _complete(question, required))
    return []


def _is_conclusive(
    verdicts: Sequence[Mapping[str, Any]],
    saved: Sequence[Mapping[str, Any]],
    required: Requirements,
    accept: Collection[str],
) -> bool:
    """Return whether the new verdicts hold for the whole run, and not only for its history."""
    outcome, saved_outcome = (most_severe_name(each["verdict"] for each in side) for side in (verdicts, saved))
    if outcome == saved_outcome:
        return True
    if saved_outcome == "refuted":
        return False
    if outcome != "upheld":
        return outcome == "undecided" or required.is_exact
    entries = [entry for each in saved for entry in each.get("coverage", {}).get("entries", ())]
    is_finished = bool(saved) and (UNFINISHED.kind, UNFINISHED.name) not in {
        (each["kind"], each["name"]) for each in entries
    }
    has_gap = any(
        each["treatment"] == "unchecked" and not is_accepted(each["kind"], each["name"], accept) for each in entries
    )
    return required.is_exact and is_finished and not has_gap and not any(each.get("is_vacuous") for each in saved)


def _saved_verdicts(run: SavedRun, saved: Sequence[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Return the saved verdicts that are not upheld, marked as saved, or else one undecided verdict."""
    failures = [mark_as_saved(run, each) for each in saved if each["verdict"] != "upheld"]
    return failures or [_describe_undecided(run)]


def mark_as_saved(run: SavedRun, saved: Mapping[str, Any]) -> dict[str, Any]:
    """Return a saved verdict with all fields, and with a note that it was not decided again."""
    verdict = {**_describe_undecided(run), "reason": "", **saved}
    note = f"this verdict was saved with the run, and the history alone does not confirm it; {_advise_replay(run)}"
    return {**verdict, "notes": [*verdict["notes"], note]}


def _describe_undecided(run: SavedRun) -> dict[str, Any]:
    advice = f"{_advise_replay(run)}. To ask another question, pass --model or --consistency"
    reason = f"the history alone does not decide what this run required; {advice}"
    return describe(Undecided(reason, checker="saved run"))


def _advise_replay(run: SavedRun) -> str:
    return f"only `{shell.join(['upheld', 'replay', display_path(run.folder)])}` can decide it"
