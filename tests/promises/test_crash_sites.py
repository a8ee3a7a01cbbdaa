"""A crash note contains the location of the `raise`, so the digests of saved runs depend on these locations."""

from pathlib import Path

import pytest

import upheld
from upheld.harness.programs.protocol import Misbehaviour
from upheld.harness.simulator.kernel import locate_error


@pytest.mark.parametrize(
    ("how", "location"),
    [
        ("node-exited", "child.py:133"),
        ("not-started", "node.py:57"),
        ("unknown-destination", "node.py:100"),
        ("malformed-reply", "node.py:109"),
        ("malformed-message", "protocol.py:82"),
    ],
)
def test_a_protocol_violation_keeps_its_location(how, location):
    assert locate_error(Misbehaviour(how, "")) == location


def test_the_raise_for_an_unknown_address_stays_on_its_line():
    lines = (Path(upheld.__file__).parent / "harness/simulator/network.py").read_text().splitlines()
    assert "raise LookupError(" in lines[62 - 1]
