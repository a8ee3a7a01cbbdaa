"""Several processes find what one finds, whatever becomes of them."""

from __future__ import annotations

import multiprocessing
import os
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any

import pytest

from upheld.checkers.exploration import explore
from upheld.specs.protocols import Rules, rules_of
from upheld.specs.protocols.registry import specification

pytestmark = pytest.mark.filterwarnings("ignore:This process .* is multi-threaded")


@pytest.fixture(autouse=True)
def small_shares(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setattr(sys.modules[explore.__module__], "SHARE_MIN", 16)
    before = set(multiprocessing.active_children())
    yield
    assert set(multiprocessing.active_children()) <= before


def asking(holds: Callable[[Any], bool]) -> Rules:
    return replace(rules_of(specification("two-phase").build()), invariants={"asked": holds})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "variant", "how"),
    [
        ("raft-log", "", {}),
        ("raft-log", "deletes-what-agrees", {}),
        ("raft-log", "votes-for-all", {"fingerprints": True}),
        ("two-phase", "", {"states_max": 200}),
    ],
)
@pytest.mark.sampled
@pytest.mark.determinism
def test_counts_and_counter_example_are_the_same(name: str, variant: str, how: dict[str, Any]) -> None:
    rules = rules_of(specification(name).build(variant))
    assert explore(rules, jobs=3, **how) == explore(rules, **how)


@pytest.mark.posix("fork")
def test_the_first_process_is_spared_what_others_do() -> None:
    here: list[Any] = []
    assert explore(asking(lambda state: not here.append(state)), jobs=2).states > len(here)


def test_the_share_of_a_process_that_dies_is_not_lost() -> None:
    first = os.getpid()
    assert explore(asking(lambda _: os.getpid() == first or os._exit(1)), jobs=2).states == 288


@pytest.mark.slow
@pytest.mark.posix("fork")
def test_nobody_waits_for_a_process_when_the_time_is_up() -> None:
    first = os.getpid()
    explored = explore(asking(lambda _: os.getpid() == first or time.sleep(600)), jobs=2, timeout_s=0.5)
    assert "timed out" in explored.cut_short
