"""Every claim about every system, on some seeds: the reference keeps it, it is at risk, and what nodes note can be read.

That claims find what is broken is tested where broken systems are kept: `tests/test_corpus.py` runs a minimal failure of
each mutant and of the guide's code again, and `tox -e zoo` looks for all of them anew.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable

import pytest

from upheld.checkers.verdict import Refuted, Upheld, Verdict
from upheld.claims.claim import Claim, Examination
from upheld.claims.groups import CORPUS, find_corpus_plans, run_groups
from upheld.claims.registry import open_registry
from upheld.claims.verification import verify
from upheld.harness.campaigns.determinism import check_digests
from upheld.harness.campaigns.options import Options
from upheld.harness.campaigns.run_group import RunGroup
from upheld.harness.plan import read_plan
from upheld.harness.system import kebab
from upheld.histories.trace import FACTS

REGISTRY = open_registry()
SEEDS = (10, 25)


def groups_of(variant: str) -> list[RunGroup]:
    claims = [claim for claim in REGISTRY.claims.values() if REGISTRY.is_about(claim, variant)]
    return run_groups(claims, REGISTRY, Options(variant=variant))


@pytest.mark.sampled
@pytest.mark.parametrize("group", groups_of("reference"), ids=lambda group: group.name)
def test_references_keep_what_is_said_about_them(group: RunGroup, seeds) -> None:
    firm = [asked for asked in group.properties if REGISTRY.claim(asked.claim).kind != "sometimes"]
    refuted: Counter[str] = Counter()
    at_risk: Counter[str] = Counter()
    sample = seeds(*SEEDS)

    def list_rare() -> list[str]:
        return [asked.claim for asked in firm if at_risk[asked.claim] < len(sample) // 5]

    for seed in range(sample.start, sample.start + 5 * len(sample)):  # a small sample may fall short by chance
        if seed not in sample and not list_rare():
            break
        run = group.judge.run(group.plans.draw(seed))
        assert run.findings == (), seed
        for asked in firm:
            refuted[asked.claim] += isinstance(group.judge.check(asked, run), Refuted)
            at_risk[asked.claim] += asked.antecedent is None or asked.antecedent(run.evidence) > 0
    assert +refuted == {}
    assert list_rare() == []


@pytest.mark.parametrize("variant", ["reference", "as-written", "as-meant"])
@pytest.mark.slow
def test_every_note_has_the_facts_that_are_listed(variant: str) -> None:
    for group in {group.system.name: group for group in groups_of(variant)}.values():
        for seed in range(3):
            for note in group.judge.run(group.plans.draw(seed)).evidence.trace:
                named = FACTS[note.kind][:1] if note.kind == "promised" else FACTS[note.kind]  # a promise for all slots
                assert len(note.facts) == len(named), (group.name, note)


def test_references_replay_their_own_corpus_plans_first() -> None:
    groups = groups_of("reference")
    for group, plans in zip(groups, find_corpus_plans(groups), strict=True):
        is_foreign = [plan.variant != "reference" for plan in plans]
        assert is_foreign == sorted(is_foreign), group.name


EXAMINED = [
    (claim, claim.by.examine, killer)
    for claim in REGISTRY.claims.values()
    if isinstance(claim.by, Examination) and REGISTRY.system_of(claim)
    for killer in claim.must_kill
]


@pytest.mark.parametrize(("claim", "examine", "killer"), EXAMINED, ids=[f"{each[0].id}-{each[2]}" for each in EXAMINED])
@pytest.mark.slow
def test_an_examination_finds_what_it_must(claim: Claim, examine: Callable[..., Verdict], killer: str) -> None:
    assert isinstance(examine("reference", (killer,)), Refuted), claim.id
    assert isinstance(examine("reference", ()), Upheld), claim.id


@pytest.mark.parametrize("system", REGISTRY.systems)
def test_a_minimal_failure_of_every_mutant_is_kept(system: str) -> None:
    mutants = {kebab(mutant.__name__) for mutant in REGISTRY.system(system).variants["reference"].mutants}
    examined = {
        killer
        for claim in REGISTRY.claims_of(system)
        if isinstance(claim.by, Examination)
        for killer in claim.must_kill
    }
    kept = {name for path in (CORPUS / system).rglob("*.plan.json") for name in read_plan(path).mutants}
    assert mutants - kept <= examined


@pytest.mark.slow
@pytest.mark.determinism
def test_every_group_gives_the_same_run_in_a_fresh_process() -> None:
    groups = [group for variant in ("reference", "as-written", "as-meant") for group in groups_of(variant)]
    assert len(check_digests([(group.plans.draw(0), f"{group.origin}:SYSTEM") for group in groups])) == len(groups)


@pytest.mark.parametrize(("runs", "expected"), [pytest.param(None, 20, id="default"), pytest.param(24, 24, id="given")])
@pytest.mark.usefixtures("one_process")
@pytest.mark.slow
def test_a_variant_that_the_corpus_refutes_needs_half_of_the_default_runs(runs: int | None, expected: int) -> None:
    claims = REGISTRY.select(["feed.converges", "feed.cache_bound"])
    refuted, upheld = verify(claims, REGISTRY, Options(runs=runs), ["as-written"])
    assert (refuted.verdict, upheld.verdict, upheld.runs) == ("refuted", "upheld", expected)
