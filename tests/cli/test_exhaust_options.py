"""The shared options of `upheld exhaust`."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

CELL = Path(__file__).parents[2] / "examples" / "cell.py"


@pytest.mark.parametrize(("faults", "status", "crashes"), [("calm", 3, 0), ("kill", 1, 1), ("partition", 3, 0)])
def test_faults_set_the_bounds(upheld, faults: str, status: int, crashes: int) -> None:
    """The claim is at risk only after a crash, so it is undecided without one."""
    result = upheld("exhaust", CELL, "--variant", "as-written", "--faults", faults, "--json")
    assert (result.status, json.loads(result.out)["searches"][0]["bounds"]["crashes"]) == (status, crashes)


@pytest.mark.parametrize(("faults", "message"), [("torn", "cannot inject torn"), ("duplication", "duplicates=1")])
def test_a_fault_that_the_search_would_leave_out_is_refused(upheld, faults: str, message: str) -> None:
    result = upheld("exhaust", CELL, "--faults", faults)
    assert result.status == 2
    assert message in result.err


@pytest.mark.slow
def test_keep_going_searches_again_for_the_other_claims(upheld) -> None:
    result = upheld("exhaust", "raft-kv", "--mutant", "counts-a-stale-grant", "--states", 300, "-k", "--json")
    first, second, *_ = (
        {row["id"]: row["verdict"] for row in each["claims"]} for each in json.loads(result.out)["searches"]
    )
    assert result.status == 1
    assert second.keys() == {claim for claim, verdict in first.items() if verdict != "refuted"}


def test_a_failure_is_printed_if_the_store_cannot_be_written(upheld) -> None:
    Path("file").touch()
    result = upheld("exhaust", CELL, "--variant", "as-written", "--store", "file")
    assert (result.status, "The shortest failing schedule" in result.out) == (2, True)
