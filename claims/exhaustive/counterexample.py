"""Checks a single schedule with the claim's checker, and saves one that fails."""

from __future__ import annotations

import dataclasses
from contextlib import suppress

from msgspec.structs import replace

from ...checkers.parts import subject_of
from ...checkers.verdict import Refuted, Undecided, Verdict
from ...harness.campaigns.store import Store
from ...harness.exhaustive.observer import describe_checker_error
from ...harness.exhaustive.recording import record_schedule
from ...harness.exhaustive.replay import run_schedule
from ...harness.exhaustive.schedule import Move
from ...harness.exhaustive.search import ScheduleError
from ...harness.plan import Expectation
from ...histories.errors import NondeterministicRun, UsageError
from ...histories.evidence import Evidence
from ...platforms import shell
from ...usercode.ownership import display_path
from ...usercode.stopping import RunControl
from ..claim import Claim
from ..outcomes import result_of_replay
from ..results import ClaimResult
from .scoping import SearchProblem, trials_of


def check_schedule(claim: Claim, evidence: Evidence) -> Verdict:
    """Check one schedule against `claim`. The explanation shows the numbers of moves instead of times."""
    checker = trials_of(claim).checker
    try:
        verdict = checker(evidence)
    except Exception as error:  # noqa: BLE001  # the checker may require a timed run
        return Undecided(describe_checker_error(error, claim.id))
    if not isinstance(verdict, Refuted):
        return verdict
    lines = tuple(
        f"  in move {note.time}: {note}" if (note := subject_of(line, "note")) else line
        for line in verdict.anomaly.parts
    )
    return dataclasses.replace(verdict, anomaly=dataclasses.replace(verdict.anomaly, explanation=lines))


def save_schedule_error(problem: SearchProblem, error: ScheduleError, store: Store) -> None:
    """Save the run in which a handler raised a programming error, and add its replay command to the message."""
    run, _ = run_schedule(replace(problem.plan, schedule=error.schedule), problem.system)
    name = f"{run.plan.variant}-{problem.scope}-error-{run.digest[:8]}"
    plan = store.with_source(run.plan, name, problem.origin)
    with suppress(OSError):  # `error` matters more
        folder = store.save(name, dataclasses.replace(run, plan=plan), {}, world="exhaustive")
        error.args = (f"{error}\nTo repeat the run: {shell.join(['upheld', 'replay', display_path(folder)])}",)


def save_counterexample(
    problem: SearchProblem, schedule: tuple[Move, ...], store: Store, control: RunControl
) -> dict[str, ClaimResult]:
    """Save the run of a failing schedule if possible, and return the results of the claims that it refutes.

    Raises:
        UsageError: A checker cannot decide the schedule as a whole.
        NondeterministicRun: The schedule refutes no claim when it is run again.
    """
    run, skipped = run_schedule(replace(problem.plan, schedule=schedule), problem.system)
    verdicts = {each.id: check_schedule(each, run.evidence) for each in problem.claims}
    refuted = {claim: verdict for claim, verdict in verdicts.items() if isinstance(verdict, Refuted)}
    for claim, verdict in () if skipped or refuted else verdicts.items():
        if isinstance(verdict, Undecided) and not verdict.is_vacuous:
            raise UsageError(f"a schedule failed step by step, but {claim} is undecided on all of it: {verdict.reason}")
    if skipped or not refuted:
        raise NondeterministicRun(
            problem.system.name, "a failing schedule did not fail again; do not store state in a module or class"
        )
    label = "+".join((run.plan.variant, *run.plan.mutants))
    name = problem.run_name or f"{label}-{problem.scope}-{run.digest[:8]}"
    expect = Expectation(run.digest, {claim: verdict.anomaly.kind for claim, verdict in refuted.items()})
    plan = store.with_source(replace(run.plan, claims=tuple(refuted), expect=expect), name, problem.origin)
    paths: dict[str, str] = {}
    steps = None
    with control.stoppable():  # an interrupt or the time limit loses only the steps
        steps = record_schedule(run, problem.system, refuted)
    with control.saving(store.root):
        folder = store.save(name, dataclasses.replace(run, plan=plan), refuted, world="exhaustive", steps=steps)
        path = str(folder / "plan.json")
        paths = {
            "plan": path,
            "history": str(folder / "history.jsonl"),
            "replay": shell.join(["upheld", "replay", path]),
        }
    return {
        each.id: replace(result_of_replay(each, plan, refuted[each.id], run.digest), **paths)
        for each in problem.claims
        if each.id in refuted
    }
