"""A seeded sample of `isolation.py`: the isolation checkers agree with brute force on all levels."""

from __future__ import annotations

from collections import Counter
from itertools import islice

import pytest
from definitions.isolation import LEVELS
from definitions.isolation_agreement import ADJACENT, EQUIVALENT, compare
from definitions.isolation_histories import draw_transactions, enumerate_tiny
from sampling import until

from upheld.specs.consistency.lattice import family


def test_every_level_has_a_definition() -> None:
    assert set(LEVELS) == set(family("isolation"))


@pytest.mark.slow
def test_checkers_agree_with_brute_force_on_tiny_histories() -> None:
    for index, transactions in islice(enumerate(enumerate_tiny()), 0, None, 211):
        problem = compare(transactions, index, Counter())
        assert problem is None, problem


@pytest.mark.slow
def test_checkers_agree_with_brute_force_on_random_histories_that_separate_all_levels(seeds) -> None:
    counts = Counter[object]()

    def is_covered() -> bool:
        return all(counts[pair] for pair in ADJACENT if pair != EQUIVALENT)

    for seed in until(seeds(200, 1_000), is_covered):
        problem = compare(draw_transactions(seed), seed, counts)
        assert problem is None, f"seed {seed}: {problem}"
    assert [pair for pair in ADJACENT if not counts[pair]] == [EQUIVALENT]
    assert counts["counterexamples checked"]
