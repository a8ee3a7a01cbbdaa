"""The fast comparison of commands agrees with the general one."""

from __future__ import annotations

from itertools import product

from upheld.checkers.consensus.log_state import is_same
from upheld.histories.values import freeze, same


def test_is_same_agrees_with_same() -> None:
    values = []
    for leaf in (1, True, 1.0, 0.0, -0.0, None, "a", [], {}):
        values += [leaf, [leaf], [leaf, 1], [{"a": leaf}], {"a": leaf}, {"b": leaf}]
        values += [{"a": leaf, "b": 1}, {"b": 1, "a": leaf}, {"b": leaf, "a": 1}]
    for left, right in product(map(freeze, values), map(freeze, values)):
        assert is_same(left, right) == same(left, right), (left, right)
