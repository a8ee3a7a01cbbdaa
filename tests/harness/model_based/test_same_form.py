"""The quick test of equality accepts nothing that the full comparison rejects."""

from __future__ import annotations

from enum import IntEnum
from itertools import product

import pytest

from upheld.harness.model_based.drivers.copies import snapshot
from upheld.harness.model_based.values import comparison
from upheld.harness.model_based.values.same_form import is_plainly_equal
from upheld.specs.formats.values import FrozenMap
from upheld.specs.protocols import Immutable

Color, Size = IntEnum("Color", "RED"), IntEnum("Size", "SMALL")


class Commit(Immutable):
    n: object


class Abort(Immutable):
    n: object


class Vote(Immutable):
    m: object


def wrapped(values):
    forms = [Commit, Abort, Vote, lambda x: (x,), lambda x: (x, x), lambda x: frozenset([x])]
    forms += [lambda x: FrozenMap({x: 0}), lambda x: FrozenMap(n=x), lambda x: FrozenMap(m=x)]
    return [form(value) for form in forms for value in values]


@pytest.mark.slow
def test_it_agrees_with_the_full_comparison(monkeypatch):
    scalars = [1, True, "1", None, (), Color.RED, Size.SMALL]
    values = [*scalars, *wrapped(scalars), *wrapped(wrapped([1, True])), frozenset({1, "1"})]
    reports = [*values, *map(snapshot, values), *([snapshot(each)] for each in wrapped([1, True]))]
    monkeypatch.setattr(comparison, "is_plainly_equal", lambda *_: False)
    accepted = [pair for pair in product(values, reports) if is_plainly_equal(*pair)]
    for expected, reported in accepted:
        assert not comparison.differences({"x": expected}, {"x": reported})
    assert all(is_plainly_equal(each, each) for each in values[:14])
    assert len(accepted) > len(values)
