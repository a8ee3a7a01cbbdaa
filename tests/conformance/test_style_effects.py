"""Each plan style produces the situations that it is meant to, in most of its attempts."""

from __future__ import annotations

import importlib
from functools import cache
from pathlib import Path

import pytest

from upheld.harness.styles import STORE_STYLES, STYLES

BENCHMARKS = Path(__file__).resolve().parents[2] / "benchmarks"

ROWS = [
    ("dense", "raft"),
    ("rare-events", "raft"),
    ("between-syncs", "multi-paxos"),
    ("slow-input", "raft"),
    ("message-kinds", "raft"),
    ("late-messages", "raft"),
    ("replayed-messages", "raft"),
    ("rounds", "primary-backup"),
    ("long-isolation", "primary-backup"),
    ("last-restart", "quorum-store"),
]


@pytest.fixture(scope="module")
def effects():
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(BENCHMARKS)
        return importlib.import_module("style_effects")


@cache
def group_of(effects, suite):
    return next(effects.find_groups(suite, None))


def test_every_style_has_a_row():
    assert {style for style, _ in ROWS} == {*STYLES, *STORE_STYLES}


@pytest.mark.slow
@pytest.mark.parametrize(("style", "suite"), ROWS)
def test_the_situations_of_a_style_occur(effects, style, suite):
    outcomes = effects.measure(group_of(effects, suite), style, range(20))
    assert set(outcomes) == {each.__name__ for each in effects.SITUATIONS[style]}
    for situation, attempts in outcomes.items():
        share_min = 0.75 if situation in {"reader_reads_written_key", "replay_delivers"} and style != "rounds" else 0.5
        assert sum(attempts) >= share_min * len(attempts), situation


@pytest.mark.slow
@pytest.mark.parametrize("style", ["slow-input", "rounds"])
def test_styles_adapt_to_nodes_that_send_few_messages(effects, style):
    outcomes = effects.measure(group_of(effects, "crdt-map"), style, range(20))
    assert min(sum(attempts) / len(attempts) for attempts in outcomes.values()) > 0.5
