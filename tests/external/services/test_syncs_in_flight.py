"""Campaigns on a store whose threads run while it syncs."""

from pathlib import Path

import pytest

pytestmark = [pytest.mark.linux("runs simulated services"), pytest.mark.long]

STORE = Path(__file__).parents[2] / "harness/services/programs/logged_store.py"


@pytest.mark.parametrize(
    ("name", "status"), [("LOCKED", 0), ("GROUPED", 0), ("OVERLAPPING", 0), ("DIRTY_READ", 1), ("IMPATIENT", 1)]
)
def test_only_a_store_that_waits_for_its_syncs_is_upheld(upheld, name, status):
    runs = "100" if name == "IMPATIENT" else "33"  # only about one run in twenty shows that bug
    result = upheld("run", f"{STORE}:{name}", "--runs", runs, "--executor", "inline")
    assert result.status == status, result.out + result.err
