"""Decides the claims of a kept file or a saved run from its evidence, without a simulation or the user's code.

The verdict is that of the claim's checker. A replay adds what only further runs can show: that a refutation vanishes
without the mutant or the faults that the claim blames, or that an extension of the run raised an exception. Such a
result was recorded as undecided, and stays so. A recorded verdict can thus withhold a pass or a refutation, but it
never supplies one.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ..checkers.verdict import Refuted, Undecided, Upheld, Verdict, describe, finding_fields, most_severe
from ..harness.witnesses import NO_WITNESS, describe_verdicts
from ..harness.world import SavedRun
from ..histories.errors import UpheldError, UsageError, input_error
from ..histories.evidence import Evidence
from ..histories.files import read_history
from ..histories.formats.json.notes import decode_note
from ..histories.history import History
from ..histories.kept import KeptEvidence, RecordedVerdict
from ..histories.trace import LIFECYCLE, Trace
from ..usercode.blame import format_exception
from ..usercode.time_limits import TimeUp, time_limit
from .claim import Claim, Trials

# A user's claim needs none of these, and they are slow to import.
lazy from ..harness.campaigns.checking import apply_checker, count_at_risk
lazy from ..harness.campaigns.notes import missing_kinds, recorded_kinds
lazy from .applicability import why_not_applicable
lazy from .built_in import find_recorded_claim, select_claims
lazy from .conformance.suite import SuiteClaim, needed_notes
lazy from .exhaustive.counterexample import check_schedule
lazy from .notes_read import find_notes_read


@dataclass(frozen=True)
class Decision:
    """The result of deciding one claim.

    Attributes:
        name: The claim's id, or "" if the file names none.
        verdict: The verdict of its checker. For a *sometimes* claim, a refuted run is a witness.
        claim: The claim, or None if it is not built in.
        recorded: What the run recorded for it, or None.
    """

    name: str
    verdict: Verdict
    claim: Claim | None = None
    recorded: RecordedVerdict | None = None

    @property
    def is_sometimes(self) -> bool:
        if self.claim is not None:
            return self.claim.kind == "sometimes"
        return self.recorded is not None and self.recorded.is_sometimes

    @property
    def is_only_recorded(self) -> bool:
        """Whether the run recorded a refutation that could not be confirmed."""
        has_failed = self.recorded is not None and self.recorded.verdict == "refuted"
        return has_failed and isinstance(self.verdict, Undecided)

    @property
    def claim_verdict(self) -> Verdict:
        """The verdict of the claim, which a witness upholds."""
        verdict = self.verdict
        if not self.is_sometimes or isinstance(verdict, Undecided):
            return verdict
        if isinstance(verdict, Refuted):
            return Upheld(verdict.anomaly, **finding_fields(verdict))
        return Undecided(NO_WITNESS, **finding_fields(verdict))

    def describe(self) -> dict[str, Any]:
        """Return the verdict in the form in which a run saves it."""
        if not self.name:
            return describe(self.verdict)
        return describe_verdicts({self.name: self.verdict}, [self.name] if self.is_sometimes else [])[0]


def check_claim(path: str | os.PathLike[str], claim: str | None = None) -> Verdict:
    """Decide the claim that a kept file or a saved run names, from its history and notes.

    This runs no simulation and none of your code, so a claim of your own is undecided. If there are several claims, the
    result is the most severe verdict. A *sometimes* claim is upheld if the run is a witness.

    Args:
        path: A file of the corpus or of `--histories`, or the folder of a saved run.
        claim: The id of another built-in claim to decide. It is undecided if it needs notes that were not kept.

    Raises:
        UsageError: The file cannot be read, it names no claim, or `claim` is not built in.
        MalformedHistory: The file is malformed or was cut short.
    """
    run = SavedRun.open(Path(path)) if Path(path).is_dir() else None
    history = read_history(run.history_file if run else Path(path))
    decisions = decide_claims(history, run, [claim] if claim else ())
    if not decisions:
        raise input_error(path, "it names no claim; pass one, or call check_linearizability or check_consistency")
    verdicts = [each.claim_verdict for each in decisions]
    first = verdicts[0]
    return most_severe(verdicts, first if isinstance(first, Upheld) else Upheld())


def decide_claims(
    history: History, run: SavedRun | None = None, names: Sequence[str] = (), *, timeout_s: float | None = None
) -> list[Decision]:
    """Return a decision for each claim, or none if the input names no claims, as a plain history does.

    Args:
        history: The history of a file or of `run`.
        run: The saved run, or None for a file.
        names: The built-in claims to decide in place of the recorded ones.
        timeout_s: The time limit of each checker.

    Raises:
        UpheldError: A name is unknown, a file of the run is malformed, or a checker cannot read the evidence.
    """
    kept = run.kept_evidence() if run else history.kept
    if kept is None and not names:
        return []
    decider = _Decider(history, kept or KeptEvidence.of_older(()), run, timeout_s)
    return list(decider.decide_named(names) if names else decider.decide_recorded())


@dataclass(frozen=True)
class _Decider:
    history: History
    kept: KeptEvidence
    run: SavedRun | None
    timeout_s: float | None

    def decide_named(self, names: Sequence[str]) -> Iterator[Decision]:
        system, record = self.history.header.system, self.kept.record
        claims = {each.id: each for name in names for each in select_claims(name, system, record.suite)}
        recorded = {each.claim: each for each in record.claims}
        for claim in claims.values():
            yield Decision(claim.id, self._decide(claim, recorded.get(claim.id)), claim, recorded.get(claim.id))

    def decide_recorded(self) -> Iterator[Decision]:
        record = self.kept.record
        if not record.claims and self.run is None:
            yield Decision("", _undecided("the run counts for no claim; pass --claim, --model or --consistency"))
        plan = self.run.plan() if self.run else None
        is_users_system = plan is not None and bool(plan.module) and record.suite is None
        for recorded in record.claims:
            claim = None
            # A script checks its claims on parts of its run, so only a violation carries over to the whole.
            is_about_whole_run = plan is None or plan.script is None or recorded.verdict == "refuted"
            if recorded.claim and is_about_whole_run and not is_users_system:
                claim = find_recorded_claim(recorded.claim, self.history.header.system, record.suite)
            verdict = _undecided(_explain_unknown(recorded)) if claim is None else self._decide(claim, recorded)
            yield Decision(recorded.claim, verdict, claim, recorded)

    def _decide(self, claim: Claim, recorded: RecordedVerdict | None) -> Verdict:
        record = self.kept.record
        trace = Trace() if self.kept.trace is None else self.kept.trace
        # The reader has checked this for a file, but a saved run has several files.
        if len(self.history) < record.events or len(trace) < record.notes:
            return _undecided("the run was cut short or edited: it has fewer events or notes than were saved")
        diagnostics = tuple(map(decode_note, record.diagnostics))
        evidence = Evidence(self.history, trace, record.exceptions, record.raised, diagnostics)
        try:
            with time_limit(self.timeout_s):
                gap = self._explain_gap(claim, recorded)
                return _undecided(gap) if gap else self._check(claim, evidence, recorded)
        except TimeUp:
            return _undecided("the check reached its time limit; raise --timeout")
        except Exception as error:  # the notes come from a file, and may hold any value
            if system := self._find_other_system(claim):
                cause = format_exception(error.__cause__ or error)
                return _undecided(f"the claim is about {system}, and its checker cannot read this history: {cause}")
            problem = str(error)
            if not isinstance(error, UpheldError):
                problem = f"the checker of {claim.id} cannot read the notes: {format_exception(error)}"
            # The notes of an earlier release may have another form, and its runs must still open.
            if not self.kept.is_older:
                raise UsageError(problem) from error
            return _undecided(problem)

    def _find_other_system(self, claim: Claim) -> str:
        """Return the system that a claim is about if the history is not of that system, or else ""."""
        assert isinstance(claim.by, Trials)
        is_own = isinstance(claim, SuiteClaim) or claim.by.system == self.history.header.system
        return "" if is_own else claim.by.system

    def _explain_gap(self, claim: Claim, recorded: RecordedVerdict | None) -> str:
        """Return why the claim cannot be decided on this kind of run or on the notes that were kept, or ""."""
        assert isinstance(claim.by, Trials)
        trace = self.kept.trace
        if trace is None:
            kinds = find_notes_read(claim.by.checker, self.history)
            if kinds is None:
                return ""
            needed = ", ".join(kinds) or "those that name the nodes"
            return f"the claim needs notes that were not kept with this history: {needed}"
        if recorded is not None:
            return ""
        if remedy := why_not_applicable(claim):
            return f"the claim does not apply to this implementation: {remedy}"
        present = recorded_kinds(trace)
        missing = missing_kinds(needed_notes(claim), present)
        if self._find_other_system(claim):
            # The nodes of another system may never record such notes, so their absence proves nothing.
            read = [each for each in find_notes_read(claim.by.checker, self.history) or () if each not in LIFECYCLE]
            missing = missing_kinds((tuple(read),), present)
        return f"the claim needs notes that no node recorded in this run: {', '.join(missing)}" if missing else ""

    def _check(self, claim: Claim, evidence: Evidence, recorded: RecordedVerdict | None) -> Verdict:
        """Return the checker's verdict, unless the run or the record shows that it does not count."""
        assert isinstance(claim.by, Trials)
        if self.run is not None and self.run.world == "exhaustive":
            verdict = check_schedule(claim, evidence)
        else:
            verdict = apply_checker(claim.id, claim.by.checker, evidence)
        outcome = recorded.verdict if recorded else None

        def withhold(reason: str, *, is_vacuous: bool = False) -> Undecided:
            return Undecided(reason, is_vacuous=is_vacuous, **finding_fields(verdict))

        if isinstance(verdict, Refuted):
            if (
                recorded
                and outcome == "undecided"
                and (claim.by.blames or evidence.history.header.extra.get("mutants"))
            ):
                return withhold(f"the checker refutes it, but when the run was made, {recorded.reason}")
            if claim.by.blames and outcome != "refuted":
                blamed = ", ".join(sorted(claim.by.blames))
                return withhold(f"it counts only if it does not happen without {blamed}, which takes a simulation")
            return verdict
        if self.kept.record.cut_off:
            return withhold(self.kept.record.cut_off)
        if isinstance(verdict, Undecided):
            return verdict
        if outcome == "refuted":
            return withhold("the checker does not find what was recorded; the evidence or the checker has changed")
        if recorded and outcome == "undecided":
            return withhold(recorded.reason, is_vacuous=recorded.is_vacuous)
        if recorded is None and not count_at_risk(claim.id, claim.antecedent, evidence):
            return withhold("the claim was never at risk", is_vacuous=True)
        return verdict


def _undecided(reason: str) -> Undecided:
    return Undecided(reason, checker="kept evidence")


def _explain_unknown(recorded: RecordedVerdict) -> str:
    if not recorded.claim:
        return "the file records a refutation, but not of which claim; pass --claim, --model or --consistency"
    return f"only `upheld replay` can decide {recorded.claim}, which is your own claim or the check of a script"
