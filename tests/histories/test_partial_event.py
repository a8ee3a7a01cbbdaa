"""A history that is being built when a run is stopped."""

import pytest

from upheld import Kind
from upheld.histories.history import HistoryBuilder


def test_an_event_whose_addition_was_interrupted_is_discarded():
    builder = HistoryBuilder()
    builder.add(0, Kind.INVOKE, "write", value=1)
    with pytest.raises(TypeError):
        builder.add(0, Kind.OK, "write", time="interrupts the addition")
    builder.discard_partial_event()
    assert [event.kind for event in builder.build()] == [Kind.INVOKE]
