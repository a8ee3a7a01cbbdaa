"""With its default options, `stress` finds the races that need a full cache. Run by `tox -e races`."""

from functools import partial

import pytest
from bounded_caches import Fifo, Lru, Memoizer, WriteBack

from upheld import Refuted, Upheld, stress

pytestmark = [
    pytest.mark.long,
    pytest.mark.parametrize(("capacity", "seed"), [(4, 0), (32, 1), (128, 2)]),
    pytest.mark.parametrize(
        ("kind", "model"), [(Memoizer, None), (Lru, None), (Lru, "lossy-map"), (Fifo, None), (WriteBack, "lossy-map")]
    ),
]


def test_racy_cache_is_refuted(kind, model, capacity, seed):
    result = stress(partial(kind, capacity, is_locked=False), model, seed=seed)
    assert isinstance(result.verdict, Refuted)
    assert result.plan.switches
    assert capacity < len(result.plan.operations) <= capacity + 4


def test_locked_cache_is_upheld(kind, model, capacity, seed):
    verdict = stress(partial(kind, capacity, is_locked=True), model, seed=seed).verdict
    assert isinstance(verdict, Upheld)
    assert any(f"after {capacity} calls" in entry.reason for entry in verdict.coverage)
