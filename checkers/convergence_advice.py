"""The verdicts and advice on convergence for which `assess` checks a history a second time, with other options."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Final, TypeAlias

from msgspec import structs

from ..histories.coverage import Coverage
from ..histories.errors import UpheldError
from ..histories.history import History
from .assessment import Assessment, Question
from .consistency import LINEARIZABLE
from .convergence.final_reads import FinalReads
from .verdict import Refuted, Undecided, Upheld, Verdict

__all__ = ["VISIBILITY", "Assess", "add_convergence", "advise_on_convergence", "advise_on_final_reads", "narrow_family"]

VISIBILITY: Final = "eventual.visibility"
STRONG: Final = "eventual.strong"

Assess: TypeAlias = Callable[[Question], Assessment]
"""Checks the same history with other options."""

_CONVERGES: Final = (
    "the history is not linearizable, but its final reads converge; if the system promises only eventual consistency, "
    f"pass --consistency {VISIBILITY}, which is upheld"
)
_NOT_STRONG: Final = (
    f"{STRONG} is checked only for the final reads, because a history does not say which updates a replica had earlier"
)


def narrow_family(assessment: Assessment) -> None:
    """Let `eventual` stand for eventual visibility alone, if the history cannot decide strong convergence."""
    question, found = assessment.question, assessment.models.found
    names = question.names
    if "eventual" not in names or STRONG in names or not isinstance(found.get(STRONG), Undecided):
        return
    if isinstance(visibility := found[VISIBILITY], Upheld):
        found[VISIBILITY] = replace(visibility, notes=(*visibility.notes, _NOT_STRONG))
    narrowed = (VISIBILITY if name == "eventual" else name for name in names)
    assessment.question = replace(question, consistency=",".join(narrowed))


def add_convergence(assessment: Assessment, assess: Assess) -> None:
    """Add the verdicts on convergence to those on other models, which may interpret the history differently."""
    question = assessment.question
    own = assess(replace(question, consistency=_family_of(question), frontier=False, weakest=False))
    unchecked = assessment.coverage.unchecked  # of these, only what the other interpretation also lists applies
    lifted = Coverage(tuple(structs.replace(each, treatment="checked", reason="", remedy="") for each in unchecked))
    for name in (VISIBILITY, STRONG):
        verdict = own.models.verdict_on(name).verdict
        coverage = lifted.with_entries((*own.coverage, *verdict.coverage))
        assessment.models.found[name] = replace(verdict, coverage=coverage)


def advise_on_final_reads(assessment: Assessment, history: History, assess: Assess) -> None:
    """If convergence is undecided for lack of final reads, say what the reads after the last write show."""
    found = assessment.models.found
    verdict = found.get(VISIBILITY)
    if assessment.question.settle_ns is not None or not isinstance(verdict, Undecided):
        return
    final_reads = FinalReads(history)
    if final_reads.has_marks or final_reads.has_phase:
        return
    settled = _visibility(replace(assessment.question, settle_ns=0), assess, _family_of(assessment.question))
    if isinstance(settled, Upheld | Refuted):
        outcome = "upheld" if isinstance(settled, Upheld) else "refuted"
        note = f"if all reads after the last write are final, pass --settle 0s; the verdict is then {outcome}"
        found[VISIBILITY] = replace(verdict, notes=(*verdict.notes, note))


def advise_on_convergence(assessment: Assessment, history: History, assess: Assess) -> None:
    """Say what the final reads show, if the default check refutes linearizability or has no model for the object.

    An object whose replicas do not converge is refuted in the latter case, since no consistency model allows that.
    """
    models, final_reads = assessment.models, FinalReads(history)
    conclusion = models.conclusions().get(LINEARIZABLE)
    is_driven = history.header.system is not None or history.header.seed is not None
    if not (final_reads.has_marks or (final_reads.has_phase and not is_driven)) or history.header.initial_by_key:
        return
    if conclusion is not None and isinstance(refuted := models.found[conclusion.because], Refuted):
        if isinstance(_visibility(assessment.question, assess), Upheld):
            models.found[conclusion.because] = replace(refuted, notes=(_CONVERGES, *refuted.notes))
    elif assessment.about.is_replicated and isinstance(undecided := models.found.get(LINEARIZABLE), Undecided):
        verdict = _visibility(assessment.question, assess)
        if isinstance(verdict, Refuted):
            assessment.own, assessment.coverage = verdict, verdict.coverage
        elif isinstance(verdict, Upheld):
            models.found[LINEARIZABLE] = replace(undecided, reason=f"{undecided.reason}, which is upheld")


def _family_of(question: Question) -> str:
    """Return the name of the models of convergence that is as loose or as exact as the one in the question."""
    return "eventual" if VISIBILITY in question.loose_ids else "eventual.*"


def _visibility(question: Question, assess: Assess, name: str = VISIBILITY) -> Verdict | None:
    try:
        return assess(replace(question, consistency=name, condition=None, frontier=False, weakest=False)).verdicts[0]
    except UpheldError:
        return None
