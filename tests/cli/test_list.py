"""`upheld list mutants --matrix` prints stored results, and must not present them as fresh ones."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest

RECOMPUTE = "python benchmarks/stored.py --only kills"


@pytest.mark.slow
def test_the_matrix_labels_each_system_as_stored_with_the_command_that_recomputes_it(
    upheld: Callable[..., Any],
) -> None:
    data = json.loads(upheld("list", "mutants", "--matrix", "--json").out)
    systems = {row["system"] for row in data["mutants"]}
    assert "raft-kv" in systems
    assert set(data["stored_kills"]) == systems
    result = upheld("list", "mutants", "--matrix")
    assert result.status == 0
    for system in sorted(systems):
        assert data["stored_kills"][system]["command"] == f"{RECOMPUTE} {system}"
        (label,) = [line for line in result.out.splitlines() if line.startswith(f"{system}: stored result")]
        assert label.endswith(f"; recompute: {RECOMPUTE} {system}")


def test_a_plain_list_of_mutants_has_no_such_label(upheld: Callable[..., Any]) -> None:
    result = upheld("list", "mutants", "raft-kv")
    assert "votes-twice" in result.out
    assert "stored result" not in result.out
