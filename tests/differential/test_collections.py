"""Where what reads showed stands among what was added: the native core answers as its twin in Python does."""

from __future__ import annotations

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from upheld import native
from upheld.checkers.convergence.columns import element_places, element_places_fallback
from upheld.histories.values import Value

pytestmark = pytest.mark.skipif(native.core is None, reason="the native core is not there")

ELEMENTS: st.SearchStrategy[Value] = st.sampled_from((0, 1, 2, 3, 2**70, "1", True, 1.0))


@given(
    st.one_of(st.permutations(range(4)), st.lists(ELEMENTS, max_size=4)),
    st.lists(st.one_of(st.none(), st.lists(st.one_of(st.integers(0, 3), ELEMENTS), max_size=4).map(tuple)), max_size=4),
)
def test_the_places_of_elements(added: list[Value], answers: list[tuple[Value, ...] | None]) -> None:
    codes = np.arange(len(added)), np.arange(len(added), len(added) + len(answers))
    found, expected = (find((*added, *answers), *codes) for find in (element_places, element_places_fallback))
    assert (found is None) is (expected is None)
    assert all(map(np.array_equal, found or (), expected or ()))
