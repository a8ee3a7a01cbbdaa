"""Checks "durable" for a service, whose campaign has no such claim. It has the meaning of `ap.durable`.

The convergence checkers find a key that has lost all its values, and a lost update of a set or counter.
`check_overwrites` finds a lost overwrite, which eventual consistency allows.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import Final

from ...checkers.convergence.registers import FinalValues, NewestWins, RegisterRecord
from ...checkers.grouping import element_of, group_by
from ...checkers.verdict import Refuted, Undecided, Upheld, Verdict
from ...histories.event import Operation
from ...histories.evidence import Evidence
from ...histories.values import identities, identity
from ...specs.objects.base import BuiltinModel
from ..conformance.available.final_reads import check_overwrites
from ..services.checker import with_service_coverage
from ..services.responders import check_by_replica
from .consistency import check_final_reads
from .ending import FINISH_FIRST, ServiceEnding
from .updates import calls_of, why_no_update

DURABLE: Final = "durable"
USE_A_MODEL: Final = 'if reads must not be stale, use check("linearizable")'


def check_durable(evidence: Evidence, ending: ServiceEnding) -> Verdict:
    """Return the verdict on whether the final reads of a service have lost an acknowledged update."""
    verdict = check_by_replica(partial(_decide, ending=ending), evidence, ending.planner.service)
    verdict = with_service_coverage(verdict, evidence)
    return replace(verdict, checker=DURABLE, consistency="", notes=())


def _decide(evidence: Evidence, ending: ServiceEnding) -> Verdict:
    model = ending.planner.host.model
    is_cell = getattr(model, "is_cell", False)
    if not isinstance(model, BuiltinModel) or not (is_cell or "add" in model.actions):
        return Undecided("it is checked only for keys and values, registers, sets and counters; use check()")
    if not ending.is_reached(evidence):
        return Undecided(f"it is decided by the final reads; {FINISH_FIRST}", is_vacuous=True)
    if reason := why_no_update(calls_of(evidence)):
        return Undecided(reason, is_vacuous=True)
    if unread := ending.describe_unread(evidence.history):
        return Undecided(f"{unread}; use check() to see whether the service recovers")
    record = RegisterRecord(evidence.history)
    if not all(map(_agree, record.finals.values())):  # an update that some node still has is not lost
        return Undecided('the final reads disagree, so lost updates cannot be identified; use check("eventual")')
    verdict = check_final_reads("eventual.visibility", "", evidence, ending, is_finished=True)
    if isinstance(verdict, Refuted) and verdict.anomaly.kind != "missing-update":
        return Undecided('a read returned a result that no lost update explains; use check("eventual")')
    if isinstance(verdict, Undecided) and not verdict.is_vacuous:
        return verdict.with_reason(*verdict.parts, f"; {USE_A_MODEL}")
    if not isinstance(verdict, Upheld) or not is_cell:
        return verdict
    return _decide_overwrites(verdict, evidence, record, model)


def _decide_overwrites(verdict: Upheld, evidence: Evidence, record: RegisterRecord, model: BuiltinModel) -> Verdict:
    """Return the `verdict` on keys that have converged, unless an overwrite was lost or may have been."""
    if not isinstance(verdict.witness, FinalValues):
        return Undecided(f"a lost overwrite is found only among plain writes and reads of one value; {USE_A_MODEL}")
    for writes in group_by(record.writes, element_of).values():
        if len(writes) > 1 or identity(writes[0].argument) in map(identity, (None, model.given_initial)):
            return Undecided(f"{writes[-1]} repeats an earlier or initial value; write distinct values")
    if isinstance(lost := check_overwrites(evidence), Refuted):
        return lost
    if isinstance(older := NewestWins().check(evidence.history), Refuted):
        # It is vacuous, so that a state machine skips the example: a correct store may order these writes either way.
        reason = (
            f"{older.anomaly.operations[1]} was lost, or lost a conflict with an earlier write at another node; "
            f"make both writes at one node or, {USE_A_MODEL}"
        )
        return Undecided(reason, is_vacuous=True)
    return verdict


def _agree(reads: list[Operation]) -> bool:
    """Return whether the reads returned the same result. The elements of a set may come in any order."""
    results = [each.result for each in reads]
    return len({frozenset(identities(each)) if isinstance(each, tuple) else identity(each) for each in results}) == 1
