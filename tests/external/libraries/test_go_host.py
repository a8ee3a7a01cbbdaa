"""The host library for Go runs its skeletons, and reports their mistakes."""

from __future__ import annotations

from pathlib import Path

import pytest
from library_runs import UPHELD, conform, copy_example, edit, run

ONE_NODE = ("--nodes", "1", "--faults", "crash", "--runs", "10", "--claim", "linearizable", "--claim", "no_exceptions")


@pytest.fixture
def host(tmp_path: Path) -> Path:
    return copy_example("hosts/go", tmp_path)


def test_the_skeleton_works_as_a_single_node_and_may_print(host: Path) -> None:
    edit(host / "skeleton/main.go", '"time"', '"fmt"; "time"')
    edit(host / "skeleton/main.go", "n.term++", 'n.term++; fmt.Println("election")')
    assert conform(host, "raft", "./skeleton", *ONE_NODE).verdict == "upheld"


def test_a_panic_is_reported_with_its_line_and_the_state_of_the_node(host: Path) -> None:
    source = host / "skeleton/main.go"
    edit(source, ", data: map[string]any{}", "")
    line = source.read_text(encoding="utf-8").partition("n.data[request.Key] =")[0].count("\n") + 1
    claim = conform(host, "raft", "./skeleton", *ONE_NODE).claims["no_exceptions"]
    assert "assignment to entry in nil map" in " ".join(claim["story"])
    assert f"main.go:{line}" in " ".join(claim["story"])
    assert "leader = " in run(host, *UPHELD, "show", Path(claim["plan"]).parent, "--all", statuses=(0, 1))


def test_the_counter_is_upheld(host: Path) -> None:
    assert conform(host, "crdt-counter", "./counter", "--runs", "20").verdict == "upheld"


def test_a_counter_that_adds_states_is_refuted(host: Path) -> None:
    edit(host / "counter/main.go", "max(c.counts[id], count)", "c.counts[id] + count")
    assert conform(host, "crdt-counter", "./counter", "--runs", "20", "--claim", "exactly_once").verdict == "refuted"
