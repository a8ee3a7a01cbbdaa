"""The witness check accepts no order for a level that brute force refutes."""

from __future__ import annotations

import numpy as np
import pytest
from definitions.isolation import find_upheld
from definitions.isolation_histories import draw_transactions, repeats_values, to_history
from sampling import until

from upheld.checkers.isolation import witness
from upheld.checkers.isolation.encoding import encode
from upheld.checkers.isolation.levels import LEVELS
from upheld.checkers.isolation.result import Witness
from upheld.checkers.isolation.solver import Solver


@pytest.mark.slow
def test_witness_of_another_level_is_rejected(monkeypatch, seeds):
    monkeypatch.setattr(witness, "BLOCK_SIZE", 2)
    errors = set()
    for seed in until(seeds(80, 3_000), lambda: len(errors) >= 8):  # noqa: B023
        transactions = draw_transactions(seed)
        if repeats_values(transactions):
            continue
        table, upheld = encode(to_history(transactions)).table, find_upheld(transactions)
        solver = Solver(table, uses_core=True)
        found = {name: solver.solve(LEVELS[name], 10**6).witness for name in upheld}
        assert not any(witness.find_witness_error(each, table, LEVELS[name]) for name, each in found.items())
        in_order = np.where(table.outcome == 2, -1, np.arange(len(table)))
        for each in {*found.values(), Witness(in_order, in_order)}:
            errors |= {witness.find_witness_error(each, table, LEVELS[name]) for name in LEVELS if name not in upheld}
        assert None not in errors, seed
