"""Puts claims to the test: runs under faults, judged where they are made, the first failure of each claim made minimal."""

from __future__ import annotations

from collections.abc import Container, Sequence
from dataclasses import replace
from functools import partial
from itertools import zip_longest
from pathlib import Path
from typing import Any, Final

import msgspec

from ..checkers.verdict import Verdict, describe
from ..harness.campaigns.campaign import Campaign
from ..harness.campaigns.journal import open_journal
from ..harness.campaigns.options import Options
from ..harness.campaigns.run_group import RunGroup
from ..harness.campaigns.runner import Runner
from ..harness.campaigns.source import code_digest
from ..harness.campaigns.store import Store
from ..harness.faults import kinds_of
from ..harness.modules import as_typed
from ..harness.plan import read_plan
from ..harness.simulator.run import Run, run_plan
from ..harness.swarm import kinds_within
from ..harness.system import System
from ..histories.errors import UpheldError, UsageError
from ..histories.files import read_history
from ..histories.history import History
from .claim import Claim, Examination, Trials
from .groups import examine, of_kept_failures, run_groups
from .outcomes import SEEDS_PER_RUN, Outcomes, result_of_replay
from .provenance import provenance
from .registry import Registry, behaves_as
from .results import ClaimResult, SystemResult
from .specified import observed, reached_by

RUNS: Final = 1000
"""How many seeds a run group has, unless somebody says otherwise."""


class Interrupted(KeyboardInterrupt):
    """Somebody interrupted it; `results` says what had come of it by then, as if that were all."""

    def __init__(self, results: Any) -> None:
        super().__init__()
        self.results = results


class Replayed(msgspec.Struct, frozen=True, kw_only=True):
    """What a replay gave.

    Attributes:
        run: the run itself, with its plan, its evidence and a full trace.
        results: one for each claim that the plan names (or all of its system's), as `verify` tells them.
        verdicts: by claim, as its checker gave it; of a *sometimes* claim it is about the opposite.
        digest: of this run.
        expected: the digest that the plan expects; "" when it expects none.
        is_same_code: whether the code is that of the plan's run; None: the plan does not say.
        differs_at: the first event that is another one than in the run that was kept beside the plan; None: none, or none was.
    """

    run: Run
    results: list[ClaimResult]
    verdicts: dict[str, Verdict]
    digest: str
    expected: str
    is_same_code: bool | None = None
    differs_at: int | None = None


def verify(
    claims: Sequence[Claim], registry: Registry, options: Options, variants: Sequence[str] = ("reference",)
) -> list[ClaimResult]:
    """Put claims to the test, each about each of these variants that it is said about.

    Args:
        claims: what to test; `registry.select(names)` chooses them.
        registry: where their systems are found.
        options: how; `runs` is how many judged runs a claim needs.
        variants: `reference`, `as-written`, `as-meant`, `as-stated`.

    Returns:
        One result for each claim and variant, in the order of claims, then of variants; the same for the same arguments
        whatever the engine (unless the budget ended it).

    Raises:
        NondeterministicRun: a system is not deterministic.
        Interrupted: somebody interrupted it.
    """
    about = _with_premises(claims, variants, registry)
    groups = [
        group for variant in about for group in run_groups(about[variant], registry, replace(options, variant=variant))
    ]
    kept = list(map(_over_kept, of_kept_failures(groups)))
    campaigns = [_until_decided(group, set(), options) for group in groups]
    examined: dict[tuple[str, str], Verdict] = {}
    with Runner(options) as runner:
        for claim, built in ((claim, variant) for variant in about for claim in about[variant]):
            if isinstance(claim.by, Examination):
                work = partial(examine, registry.origin_of_claim(claim.id), claim.id, built, tuple(options.mutants))
                then = partial(examined.__setitem__, (claim.id, built))
                runner.also(f"examine {claim.id} of {built}", work, 0, then)
        runner.check(groups)
        runner.run(kept)
        failed = {(campaign.group.name, claim) for campaign in kept for claim in campaign.failed}
        campaigns = [_until_decided(group, failed, options) for group in groups]
        runner.run(campaigns)
        runner.finish()
    outcomes = Outcomes(registry=registry, campaigns=[*kept, *campaigns], examined=examined, cut_short=runner.cut_short)
    results = [
        outcomes.result(claim, variant) for claim in claims for variant in variants if registry.is_about(claim, variant)
    ]
    if runner.is_interrupted:
        raise Interrupted(results)
    return results


def _over_kept(group: RunGroup) -> Campaign:
    """A campaign over the failures that were kept."""
    return Campaign(group, group.claims, range(len(group.kept)), needed=1, until="failed")


def _until_decided(group: RunGroup, failed: Container[tuple[str, str]], options: Options) -> Campaign:
    """A campaign over seeds, until all claims that have not failed before have what they need."""
    claims = [claim for claim in group.claims if (group.name, claim) not in failed]
    needed = options.runs or group.system.variant(group.variant).runs
    seeds = range(options.seed, options.seed + needed * SEEDS_PER_RUN)
    return Campaign(group, claims, seeds, needed=needed, until="decided", first=1)


def _with_premises(claims: Sequence[Claim], variants: Sequence[str], registry: Registry) -> dict[str, list[Claim]]:
    """By variant, which of these claims are about it, and what they are derived from."""
    found: dict[str, dict[str, Claim]] = {variant: {} for variant in variants}

    def add(claim: Claim, variant: str) -> None:
        if registry.is_about(claim, variant):
            found.setdefault(variant, {})[claim.id] = claim
            for premise in registry.premises_of(claim):
                add(premise, behaves_as(variant))

    for variant in variants:
        for claim in claims:
            add(claim, variant)
    return {variant: list(mine.values()) for variant, mine in found.items()}


def run_system(name: str, registry: Registry, options: Options, claims: Sequence[Claim] = ()) -> SystemResult:
    """Run one system until something fails, or to the end; the first failure is made minimal and kept.

    Args:
        name: of the system, or the module that has it.
        registry: where it is found.
        options: how; `runs` is how many seeds each run group has.
        claims: those that judge; none means all that are made about the variant, and say something about such runs.

    Returns:
        What came of each claim that was judged, and of the runs. Unless the campaign keeps going, at most one claim, that
        with the lowest seed, has a plan, a story and a replay line.

    Raises:
        UsageError: a system, variant, mutant, workload or profile that does not exist, or no claim to judge; or the file of
            results belongs to another campaign.
        Interrupted: somebody interrupted it.
    """
    system = registry.system(name)
    system.variant(options.variant, options.mutants)
    about = [claim for claim in claims or registry.claims_of(system.name) if registry.is_about(claim, options.variant)]
    judged = [claim for claim in about if isinstance(claim.by, Trials) and claim.by.system == system.name]
    if not judged:
        raise UsageError(f"nothing is said about {system.name} {options.variant}, so no run of it can be judged")
    if not claims:
        judged = [claim for claim in judged if _speaks_of(claim, options)] or judged
    _require_room(system, options)
    groups = [observed(group, registry, options) for group in run_groups(judged, registry, options)]
    seeds = range(options.seed, options.seed + (options.runs or RUNS))
    campaigns = [_over_all(seeds, group, options) for group in groups]
    with Runner(options) as runner:
        if not options.keeps_going:
            runner.run_until_failure(campaigns)
        elif options.results is None:
            runner.run_to_end(campaigns)
        else:
            with open_journal(options.results, provenance(groups, registry, seeds), seeds) as journal:
                runner.run_to_end(campaigns, journal)
    outcomes = Outcomes(registry=registry, campaigns=campaigns, share_min=options.share_min, cut_short=runner.cut_short)
    found = SystemResult(
        claims=[outcomes.result(claim, options.variant) for claim in judged],
        groups=outcomes.groups(),
        states=reached_by(campaigns, registry),
    )
    if runner.is_interrupted:
        raise Interrupted(found)
    return found


def _speaks_of(claim: Claim, options: Options) -> bool:
    """Whether a claim says anything about runs of this size and with these faults.

    What is said of a single node says nothing about five, and what holds without faults nothing about runs with them.
    """
    assert isinstance(claim.by, Trials)
    is_calm = claim.by.faults == "calm" and options.faults not in {None, "calm"}
    return not is_calm and options.nodes in {None, claim.by.nodes or options.nodes}


def _over_all(seeds: range, group: RunGroup, options: Options) -> Campaign:
    """A campaign over all of these seeds, whatever its claims need."""
    needed = group.system.variant(group.variant).runs
    return Campaign(group, group.claims, seeds, needed=needed, until="end" if options.keeps_going else "failed")


def _require_room(system: System, options: Options) -> None:
    """Some of the faults that were asked for must be within the budget.

    Raises:
        UsageError: none is.
    """
    if not options.faults or options.beyond_budget:
        return
    asked, variant = kinds_of(options.faults), system.variant(options.variant, options.mutants)
    if asked and not kinds_within(system.budget, variant, options.faults, beyond_budget=False):
        raise UsageError(
            f"{system.name} does not declare to survive {', '.join(asked)}; --beyond-budget does it nevertheless"
        )


def replay(path: Path, registry: Registry, store: Store | None = None) -> Replayed:
    """Run a plan again, with a full trace, and judge it.

    Args:
        path: of the plan.
        registry: where its system is found.
        store: where the run is kept; None keeps nothing.

    Raises:
        UsageError: the file holds no plan, or one of a system that nobody has registered.
    """
    plan = read_plan(path)
    if plan.system not in registry.systems:
        raise UsageError(
            f"{as_typed(path)}: its system {plan.system} is not known here; name the file that has it, "
            f"as in `upheld replay {as_typed(path)} {plan.system.replace('-', '_')}.py`"
        )
    system = registry.system(plan.system)
    about = [each for each in registry.claims_of(system.name) if registry.is_about(each, plan.variant)]
    claims = [registry.claim(name) for name in plan.claims] or about
    run = run_plan(plan, system, trace="full")
    groups = run_groups(claims, registry, Options(variant=plan.variant, mutants=plan.mutants))
    verdicts = {asked.claim: group.judge(asked, run) for group in groups for asked in group.properties}
    rows = [result_of_replay(registry.claim(name), plan, verdict, run.digest) for name, verdict in verdicts.items()]
    if store is not None:
        told = [{"claim": name, **describe(verdict)} for name, verdict in verdicts.items()]
        store.keep(f"replay-{run.digest[:12]}", run, told)
    source = plan.expect.source
    return Replayed(
        run=run,
        results=rows,
        verdicts=verdicts,
        digest=run.digest,
        expected=plan.expect.digest,
        is_same_code=source == code_digest([registry.origin_of(system.name)]) if source else None,
        differs_at=_first_difference(path.with_name("history.jsonl"), run.evidence.history),
    )


def _first_difference(path: Path, history: History) -> int | None:
    """The index of the first event that a history does not share with that in the file; None where there is no such file."""
    try:
        before = read_history(path)
    except UpheldError:
        return None
    pairs = enumerate(zip_longest(before, history))
    return next((index for index, (old, new) in pairs if old != new), None)
