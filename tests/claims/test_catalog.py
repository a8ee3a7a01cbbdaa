"""What the guide's catalog keeps, where `test_every_claim` and the corpus speak of the reference and of what is broken."""

from __future__ import annotations

import msgspec
import pytest

from upheld.checkers.verdict import Refuted
from upheld.claims.groups import run_groups
from upheld.claims.registry import open_registry
from upheld.claims.replication.catalog import CLAIMS, SYSTEM
from upheld.harness.campaigns.options import Options
from upheld.harness.campaigns.run_group import RunGroup
from upheld.harness.campaigns.run_ids import RunId
from upheld.harness.system import kebab

SEEDS = 25


def opened(claim: str, variant: str) -> RunGroup:
    """The run group of this claim alone."""
    registry = open_registry()
    (group,) = run_groups([registry.claim(claim)], registry, Options(variant=variant))
    return group


@pytest.mark.slow
@pytest.mark.parametrize(
    ("claim", "is_refuted"),
    [("catalog.single_writer", False), ("catalog.search_matches_get", False), ("catalog.stale_reads", True)],
)
@pytest.mark.sampled
def test_the_guides_code_keeps_two_claims_and_shows_one(claim: str, *, is_refuted: bool) -> None:
    group = opened(claim, "as-written")
    runs = (group.judge.run(group.plans.draw(seed)) for seed in range(SEEDS))
    assert any(isinstance(group.judge.check(group.properties[0], run), Refuted) for run in runs) is is_refuted


def test_every_mutant_has_a_claim_that_must_kill_it() -> None:
    mutants = {kebab(mutant.__name__) for mutant in SYSTEM.variants["reference"].mutants}
    assert mutants == {mutant for claim in CLAIMS for mutant in claim.must_kill}


def test_a_plan_with_a_shared_front_is_run_by_the_reference_as_well() -> None:
    written, reference = (opened("replication.reads_distributed", variant) for variant in ("as-written", "reference"))
    shared = RunId.of_plan("corpus", msgspec.structs.replace(written.plans.draw(0), front="one"))
    assert written.plans.plan_of(shared).front == "one"
    assert reference.judge.run(reference.plans.plan_of(shared)).evidence.history.operations
