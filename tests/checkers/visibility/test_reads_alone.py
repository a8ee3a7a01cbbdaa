"""The model decides what a read means, also if the history has no update that shows it."""

import pytest

from upheld import Refuted, check_consistency, parse


@pytest.mark.parametrize("consistency", ["causal", "monotonic-writes", "sequential", "fifo.pram"])
@pytest.mark.parametrize(("model", "initial"), [("set", "[]"), ("counter", "0")])
def test_a_read_of_the_initial_state_is_not_refuted(model, initial, consistency):
    history = parse(f"0 invoke read\n0 ok read {initial}")
    assert not isinstance(check_consistency(history, consistency, model), Refuted)


@pytest.mark.parametrize("consistency", ["causal", "monotonic-writes", "sequential"])
@pytest.mark.parametrize(("model", "invented"), [("set", "[5]"), ("counter", "5")])
def test_a_read_of_something_that_was_never_added_is_refuted(model, invented, consistency):
    history = parse(f"0 invoke read\n0 ok read {invented}")
    assert isinstance(check_consistency(history, consistency, model), Refuted)
