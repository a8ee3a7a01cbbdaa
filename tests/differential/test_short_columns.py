"""Short columns are hashed, and long ones go through NumPy. Both give the same results."""

from __future__ import annotations

from importlib import import_module

import numpy as np

from upheld.histories.columnar import columns

prepare = import_module("upheld.checkers.linearizability.prepare")


def results_for(table):
    distinct, positions = prepare._distinct(table)
    masks = [columns.is_among(table[0], wanted) for wanted in (set(), {0, 2, 99})]
    return [list(each) for each in (*distinct, positions, *masks, *columns.renumber_codes(table[0] - 1))]


def test_the_length_limit_changes_no_result(monkeypatch):
    rng = np.random.default_rng(0)
    tables = [rng.integers(0, 2 + length % 5, (3, length)) for length in range(1, 60)]
    hashed = [results_for(each) for each in tables]
    for module in (columns, prepare):
        monkeypatch.setattr(module, "SHORT_COLUMN_MAX", 0)
    assert [results_for(each) for each in tables] == hashed
