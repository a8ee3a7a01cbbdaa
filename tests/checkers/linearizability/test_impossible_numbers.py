"""An offset, a count or a version that no order explains is refuted without a search, however large it is."""

from __future__ import annotations

import pytest

from upheld import Refuted, Upheld, check_linearizability, parse


def pending(request: str) -> str:
    """Return 24 pending operations, whose subsets a search cannot enumerate."""
    return "".join(f"{number} invoke {request.format(number)}\n" for number in range(1, 25))


@pytest.mark.sampled
@pytest.mark.parametrize("number", [1000, 2**61, 2**80, -5])
@pytest.mark.parametrize(
    ("model", "update", "last"),
    [
        ("log", "append {}", "0 invoke append 50\n0 ok append {}"),
        ("log", "append {}", "0 invoke read {}\n0 ok read 3"),
        ("counter", "add 1", "0 invoke read\n0 ok read {}"),
        ("counter", "add {}", "0 invoke read\n0 ok read {}"),
        ("versioned-register", "put {}", '0 invoke put 50\n0 ok put {{"version":{}}}'),
    ],
)
def test_an_impossible_number_is_refuted(model: str, update: str, last: str, number: int) -> None:
    verdict = check_linearizability(parse(pending(update) + last.format(number)), model, steps_max=100)
    assert isinstance(verdict, Refuted)
    assert str(number) in str(verdict.anomaly)


@pytest.mark.parametrize("offset", [2**61, 2**80, -5])
def test_a_read_far_outside_a_log_finds_nothing(offset: int) -> None:
    text = f"{pending('append {}')}0 invoke append 50\n0 ok append 20\n0 invoke read {offset}\n0 ok read null"
    assert isinstance(check_linearizability(parse(text), "log", steps_max=100), Upheld)
