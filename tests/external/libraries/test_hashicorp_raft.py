"""The Raft suite upholds hashicorp/raft with its defaults, and finds bugs in installing snapshots and in restarts."""

from __future__ import annotations

import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from library_runs import conform, copy_example, run

ADAPTER = "libraries/hashicorp-raft"

pytestmark = pytest.mark.linux("runs Go in virtual time")


def test_the_default_number_of_trailing_entries_is_upheld(tmp_path: Path) -> None:
    copy_example(ADAPTER, tmp_path)
    result = conform(tmp_path, "raft", ADAPTER, "--runs", "30")
    assert result.verdict == "upheld"
    assert {"linearizable", "election_safety", "log_matching", "committed_stays"} <= result.claims.keys()
    assert result.claims["leadership_transfer"]["verdict"] == "upheld"


def test_a_follower_keeps_entries_that_conflict_with_a_snapshot(
    upheld: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("upheld.harness.campaigns.reproduction.REPLAYS_MAX", 5)  # the endless snapshots make runs slow
    copy_example(ADAPTER, tmp_path)
    result = upheld("conform", "raft", "--bin", f"{ADAPTER} -trailing-logs 1", "--claim", "log_matching")
    assert result.status == 1
    assert "log_matching:two-prefixes" in result.out
    assert upheld("replay", "latest", "--exact").status == 1


@pytest.mark.parametrize(("trailing_logs", "outcome"), [("1", "stalled"), ("10240", "committed")])
def test_such_entries_stall_a_majority_without_upheld(tmp_path: Path, trailing_logs: str, outcome: str) -> None:
    module = copy_example(ADAPTER, tmp_path)
    program = shutil.copy(Path(__file__).with_name("hashicorp_stall.go"), module)
    assert run(module, "go", "run", program, trailing_logs).startswith(outcome)


def test_nodes_that_restore_committed_logs_elect_no_leader(
    upheld: Callable[..., Any], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("upheld.harness.campaigns.reproduction.REPLAYS_MAX", 5)  # each run waits for a leader in vain
    copy_example(ADAPTER, tmp_path)
    command = f"{ADAPTER} -restore-committed-logs"
    result = upheld("conform", "raft", "--bin", command, "--claim", "available_with_majority", "-x", "--jobs", "1")
    assert result.status == 1
    assert "failure 1: available_with_majority:" in result.out


@pytest.mark.parametrize(("restores", "outcome"), [("true", "no leader, members: 0"), ("false", "elected, members: 1")])
def test_such_a_node_forgets_its_members_without_upheld(tmp_path: Path, restores: str, outcome: str) -> None:
    module = copy_example(ADAPTER, tmp_path)
    program = shutil.copy(Path(__file__).with_name("hashicorp_lost_members.go"), module)
    assert run(module, "go", "run", program, restores).strip() == outcome
