"""A schedule that refutes a claim: run by itself, judged by the claim's own checker, kept, and replayed."""

from __future__ import annotations

import dataclasses
import shlex
from pathlib import Path

from msgspec.structs import replace

from ...checkers.runs.notes import quote
from ...checkers.verdict import Refuted, Undecided, Verdict, describe
from ...harness.campaigns.source import code_digest
from ...harness.campaigns.store import Store
from ...harness.exhaustive.observer import failure_of_checker
from ...harness.exhaustive.replay import run_schedule
from ...harness.exhaustive.schedule import Move, read_scheduled
from ...harness.plan import Expectation
from ...histories.errors import NondeterministicRun
from ...histories.evidence import Evidence
from ..claim import Claim
from ..outcomes import result_of_replay
from ..registry import Registry
from ..results import ClaimResult
from ..verification import Replayed
from .scoping import Scoped, chosen_claims, claims_about, trials_of


def judged(claim: Claim, evidence: Evidence) -> Verdict:
    """The verdict on one schedule, with a story that counts steps where it would tell times."""
    judge = trials_of(claim).judge
    try:
        verdict = judge(evidence)
    except Exception as error:  # noqa: BLE001  # it may rely on what only timed runs have
        return Undecided(failure_of_checker(error))
    if not isinstance(verdict, Refuted):
        return verdict
    quoted = {quote(note): f"  in step {note.time}: {note}" for note in evidence.trace}
    story = tuple(quoted.get(line, line) for line in verdict.anomaly.story)
    return dataclasses.replace(verdict, anomaly=dataclasses.replace(verdict.anomaly, story=story))


def keep_counterexample(asked: Scoped, schedule: tuple[Move, ...], store: Store) -> dict[str, ClaimResult]:
    """Keep the run of a schedule that a search has found; answers the rows of the claims that it refutes.

    Raises:
        NondeterministicRun: by itself it refutes none.
    """
    run, skipped = run_schedule(replace(asked.plan, schedule=schedule), asked.system)
    refuted = {each.id: verdict for each in asked.claims if isinstance(verdict := judged(each, run.evidence), Refuted)}
    if skipped or not refuted:
        raise NondeterministicRun(
            asked.system.name, "a schedule that failed does not fail again; keep no state in a module or a class"
        )
    name = f"{'+'.join((run.plan.variant, *run.plan.mutants))}-{asked.scope}-{run.digest[:8]}"
    expect = Expectation(run.digest, {claim: verdict.anomaly.kind for claim, verdict in refuted.items()})
    plan = store.told(replace(run.plan, claims=tuple(refuted), expect=expect), name, asked.origin)
    told = [{"claim": claim, **describe(verdict)} for claim, verdict in refuted.items()]
    folder = store.keep(name, dataclasses.replace(run, plan=plan), told)
    path = str(folder / "plan.json")
    kept = {"plan": path, "history": str(folder / "history.jsonl"), "replay": shlex.join(["upheld", "replay", path])}
    return {
        each.id: replace(result_of_replay(each, plan, refuted[each.id], run.digest), **kept)
        for each in asked.claims
        if each.id in refuted
    }


def replay_schedule(path: Path, registry: Registry) -> tuple[Replayed, tuple[int, ...]]:
    """What the plan in a file comes to now, and the numbers of the steps that the code no longer has.

    Raises:
        UsageError: the file holds no such plan, or its system or a claim is not known.
    """
    plan = read_scheduled(path)
    system = registry.system(plan.system)
    run, skipped = run_schedule(plan, system)
    claims = chosen_claims(plan.claims, claims_about(system.name, plan.variant, registry), system.name)
    verdicts = {each.id: judged(each, run.evidence) for each in claims}
    source = plan.expect.source
    replayed = Replayed(
        run=run,
        results=[result_of_replay(each, plan, verdicts[each.id], run.digest) for each in claims],
        verdicts=verdicts,
        digest=run.digest,
        expected=plan.expect.digest,
        is_same_code=source == code_digest([registry.origin_of(system.name)]) if source else None,
    )
    return replayed, skipped
