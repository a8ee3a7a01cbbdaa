"""The search for an abstract execution, against brute force and on histories of a correct replicated store."""

from __future__ import annotations

import pytest
from definitions.replicas import replicated_history
from definitions.searched import compare

from upheld import Upheld
from upheld.checkers.assess import assess


def test_the_search_agrees_with_brute_force(seeds) -> None:
    results = [compare(seed) for seed in seeds(400)]
    assert not [problem for _, _, problem in results if problem]
    assert {outcome for _, outcome, _ in results} == {"upheld", "refuted"}


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["map", "whole-map", "siblings", "set", "counter"])
@pytest.mark.sampled
def test_a_correct_store_is_upheld(kind: str) -> None:
    for seed, edits in enumerate((24, 24, 24, 100)):
        verdicts = assess(
            replicated_history(kind, seed, edits=edits), consistency="causal.convergence,session"
        ).verdicts
        assert all(isinstance(each, Upheld) for each in verdicts)
