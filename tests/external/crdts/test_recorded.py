"""Histories that real CRDT libraries produce are decided."""

from __future__ import annotations

import runpy
from collections import Counter
from pathlib import Path

import pytest

from upheld import History, read_history
from upheld.checkers.assess import assess
from upheld.checkers.verdict import verdict_name

GUARANTEES = ("read-your-writes", "monotonic-reads", "monotonic-writes", "writes-follow-reads")


@pytest.fixture(scope="module")
def recorded(tmp_path_factory: pytest.TempPathFactory) -> dict[str, History]:
    record_all = runpy.run_path(str(Path(__file__).with_name("record.py")))["record_all"]
    return {path.stem: read_history(path) for path in record_all(tmp_path_factory.mktemp("recorded"))}


def test_the_recordings_are_of_four_kinds(recorded: dict[str, History]) -> None:
    assert Counter(name.split("-")[0] for name in recorded) == {"map": 30, "list": 30, "counter": 20, "set": 20}


def test_convergence_is_upheld(recorded: dict[str, History]) -> None:
    verdicts = {name: verdict_name(assess(each, consistency="eventual").verdict) for name, each in recorded.items()}
    others = {name: verdict for name, verdict in verdicts.items() if verdict != "upheld"}
    assert "refuted" not in others.values(), others
    assert len(others) <= 5, others


@pytest.mark.parametrize("guarantee", GUARANTEES)
def test_session_guarantees_are_decided(recorded: dict[str, History], guarantee: str) -> None:
    undecided = [
        name
        for name, each in recorded.items()
        if not name.startswith("list")
        and verdict_name(assess(each, consistency=f"session.{guarantee}").verdict) == "undecided"
    ]
    assert len(undecided) <= 4, undecided
