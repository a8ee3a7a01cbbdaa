"""Races that people write are found, and nothing is said against the same objects as they should be."""

from __future__ import annotations

import re
from importlib import import_module

import pytest

from upheld.checkers.verdict import Refuted, Upheld
from upheld.harness.threads import stress

objects = import_module("shared_objects")
races = import_module("races")


@pytest.mark.parametrize("name", races.PAIRS)
@pytest.mark.slow
@pytest.mark.usefixtures("few_replays")
def test_a_race_is_found_and_is_not_found_where_there_is_none(name: str) -> None:
    wrong, right, model = races.PAIRS[name]
    assert isinstance(stress(wrong, model).verdict, Refuted)
    verdict = stress(right, model, runs=100).verdict
    assert isinstance(verdict, Upheld)
    assert verdict.notes == ()


@pytest.mark.parametrize("name", races.RIGHT)
@pytest.mark.slow
def test_whoever_waits_as_one_should_is_upheld(name: str) -> None:
    factory, model = races.RIGHT[name]
    verdict = stress(factory, model, runs=100).verdict
    assert isinstance(verdict, Upheld)
    assert verdict.notes == ()


DEADLOCKS = {
    objects.Entangled: (
        r"thread ([01]) waits in add at .* \(with self\._left, self\._right:\) for a lock that thread (?!\1)[01] took in read at",
        r"thread ([01]) waits in read at .* for a lock that thread (?!\1)[01] took in add at",
    ),
    races.Forgetful: (r"thread 0 waits in add at .* for a lock that it took itself in add at",),
    races.Again: (r"thread 0 waits in read at .* for a lock that it took itself in add at",),
}


@pytest.mark.parametrize("factory", DEADLOCKS)
@pytest.mark.slow
def test_a_deadlock_tells_who_waits_for_what(factory: type) -> None:
    verdict = stress(factory, "counter").verdict
    assert isinstance(verdict, Refuted)
    first, *told = verdict.anomaly.explanation
    assert first == "deadlock, no thread can continue:"
    for line in DEADLOCKS[factory]:
        assert any(re.search(line, each) for each in told)
