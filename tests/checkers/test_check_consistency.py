"""`check_consistency` takes the names of `upheld check --consistency`, and gives the same verdicts."""

import pytest

from upheld import Refuted, Register, Undecided, Upheld, UsageError, check_consistency, parse, read_history
from upheld.specs.consistency.models import MODELS

STALE_READ = """
    0 invoke write x: 1
    0 ok write x:
    1 invoke read x:
    1 ok read x: null
    1 invoke read x:
    1 ok read x: 1
"""
UNREAD_OWN_WRITE = """
    0 invoke write x: 1
    0 ok write x:
    0 invoke read x:
    0 ok read x: null
"""
WRITE_SKEW = """
    0 invoke txn [["r", "x", null], ["w", "y", 1]]
    1 invoke txn [["r", "y", null], ["w", "x", 1]]
    0 ok txn [["r", "x", null], ["w", "y", 1]]
    1 ok txn [["r", "y", null], ["w", "x", 1]]
    0 invoke txn [["r", "x", null], ["r", "y", null]]
    0 ok txn [["r", "x", 1], ["r", "y", 1]]
"""

FAMILIES = sorted({name.partition(".")[0] for name in MODELS} - MODELS.keys())
OTHER_SPELLINGS = ["causal.*", "Causal", "causal, eventual", "pram", "read-your-writes", "snapshot-isolation"]
INVALID = ["", "convergence", "casual", "cursor-stability"]
STATUSES = {Upheld: 0, Refuted: 1, Undecided: 3}


@pytest.mark.parametrize("name", [*MODELS, *FAMILIES, *OTHER_SPELLINGS, *INVALID])
@pytest.mark.sampled
def test_the_verdict_is_that_of_the_command(upheld, tmp_path, name):
    path = tmp_path / "history.txt"
    for text in (STALE_READ, UNREAD_OWN_WRITE, WRITE_SKEW):
        path.write_text(text)
        try:
            status = STATUSES[type(check_consistency(read_history(path), name))]
        except UsageError:
            status = 2
        assert upheld("check", path, "--consistency", name).status == status


@pytest.mark.parametrize(
    ("text", "name", "expected"),
    [
        (STALE_READ, "causal", Upheld),
        (STALE_READ, "causal,linearizable", Refuted),
        (UNREAD_OWN_WRITE, "causal", Refuted),
        (WRITE_SKEW, "snapshot-isolation", Upheld),
        (WRITE_SKEW, "serializable", Refuted),
    ],
)
def test_known_verdicts(text, name, expected):
    assert isinstance(check_consistency(parse(text), name), expected)


def test_it_takes_a_model_and_options():
    history = parse("0 invoke store 1\n0 ok store\n0 invoke read\n0 ok read 0")
    verdict = check_consistency(history, "causal", Register(0), actions={"store": "write"})
    assert isinstance(verdict, Refuted)


@pytest.mark.parametrize("name", [None, ["causal"], Register()])
def test_the_names_must_be_a_string(name):
    with pytest.raises(UsageError, match="consistency must be a string"):
        check_consistency(parse(STALE_READ), name)
