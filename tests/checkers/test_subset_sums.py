"""`SubsetSums` never contradicts brute force, and is exact within any of its limits."""

from __future__ import annotations

from random import Random

import pytest

from upheld.checkers import subset_sums
from upheld.checkers.subset_sums import SubsetSums


def test_sums_agree_with_brute_force(monkeypatch, size):
    for name, limit in {"RANGES_MAX": 3, "SUMS_MAX": 20, "SPAN_MAX": 100}.items():
        monkeypatch.setattr(subset_sums, name, limit)
    unknown = 0
    for seed in range(size(1000)):
        rng = Random(seed)
        largest, unit = rng.choice((2, 9, 30)), rng.choice((1, 2, 6))
        sums, expected, is_exact = SubsetSums().shift(seed), {seed}, True
        for _ in range(9):
            amount = rng.randint(-largest, largest) * (unit if rng.random() < 0.8 else 1)
            sums = sums.with_optional([amount])
            expected |= {each + amount for each in expected}
            low, high = min(expected), max(expected)
            ranges = sum(each - 1 not in expected for each in expected)
            is_exact &= ranges <= 3 or len(expected) <= 20 or high - low <= 100
            assert (sums.minimum, sums.maximum) == (low, high)
            for value in range(low - 2, high + 3):
                answer = sums.allows(value)
                unknown += answer is None
                assert answer == (value in expected) or (answer is None and not is_exact), seed
    assert unknown


@pytest.mark.parametrize(
    ("amounts", "possible", "impossible"),
    [
        pytest.param([*(2**n for n in range(40)), 2**50], 2**39 + 5, 2**45, id="few ranges"),
        pytest.param([10**n for n in range(13)], 1011, 1012, id="few sums"),
        pytest.param([1, *(3 * 2**n for n in range(18))], 3001, 3002, id="small span"),
        pytest.param([1000] * 12_000, 7000, 7001, id="common divisor"),
    ],
)
def test_each_limit_is_enough(amounts, possible, impossible):
    sums = SubsetSums().with_optional(amounts)
    assert (sums.allows(possible), sums.allows(impossible)) == (True, False)
