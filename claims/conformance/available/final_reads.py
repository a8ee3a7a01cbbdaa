"""Checkers for the final reads of a store in which every replica accepts writes."""

from __future__ import annotations

from dataclasses import dataclass

from ....checkers.convergence.decision import decide
from ....checkers.convergence.quiescence import AfterSettling
from ....checkers.convergence.registers import NewestWins
from ....checkers.reads_from.relation import WRITES
from ....checkers.runs.deadline import Bound, nanoseconds
from ....checkers.runs.timeline import Timeline
from ....checkers.verdict import Refuted, RunChecker, Undecided, Upheld, Verdict, is_vacuous, most_severe
from ....histories.evidence import Evidence


def _without_stranded_writes(evidence: Evidence) -> Evidence:
    """Remove the writes that went to a node that crashed permanently, unless a read returned them."""
    history, crashed = evidence.history, Timeline(evidence).permanently_crashed
    read = {each.result for each in history.operations if each.action == "get"}
    stranded = (
        op for op in history.operations if op.action == "put" and op.node in crashed and op.argument not in read
    )
    return Evidence(history.without(stranded), evidence.trace)


def _check_final_reads(evidence: Evidence) -> Verdict:
    return decide(evidence.history, ["eventual.visibility"])["eventual.visibility"]


def check_agreement(evidence: Evidence) -> Verdict:
    """Check that all primaries return the same final values, whatever those values are."""
    verdict = _check_final_reads(evidence)
    if isinstance(verdict, Refuted) and verdict.anomaly.kind != "divergent-finals":  # divergence is checked first
        return Upheld(checker=verdict.checker, method=verdict.method, operations=verdict.operations)
    return verdict


@dataclass(frozen=True)
class OnceConverged:
    """Applies a checker to the surviving primaries' final reads, if they had `bound` to converge after the last put."""

    checker: RunChecker
    bound: Bound

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return the checker's verdict, or Undecided if the final reads came too early."""
        settled = AfterSettling(checker=self.checker, rest_ns=nanoseconds(self.bound, evidence), updates=("put",))
        return settled(_without_stranded_writes(evidence))


def check_overwrites(evidence: Evidence) -> Verdict:
    """Check that no final read returns a value that was later overwritten at the primary that accepted it.

    Writes at different primaries are not compared. With last-writer-wins and skewed clocks, a write may lose to a value
    that its primary had already returned.
    """
    history = evidence.history
    writes = [op for op in history.operations if op.action in WRITES]
    verdicts = [
        NewestWins().check(history.without(op for op in writes if op.node != node))
        for node in evidence.trace.nodes
        if node not in Timeline(evidence).permanently_crashed
    ]
    decided = [verdict for verdict in verdicts if not is_vacuous(verdict)]
    return most_severe(decided or verdicts, Upheld(checker="newest-wins"))


def check_no_lost_writes(evidence: Evidence) -> Verdict:
    """Check that no field that was written at a surviving primary is empty at the end."""
    verdict = _check_final_reads(_without_stranded_writes(evidence))
    if isinstance(verdict, Refuted) and verdict.anomaly.kind == "divergent-finals":
        return Undecided("the primaries diverge, so lost writes cannot be identified", checker=verdict.checker)
    return verdict
