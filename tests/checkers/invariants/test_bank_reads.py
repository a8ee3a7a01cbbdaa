"""Bank reads that lack accounts or balances are never passed over in silence."""

import pytest

from upheld import MISSING, Header, History, Refuted, Undecided, Upheld, check_linearizability, parse
from upheld.checkers.invariants import Bank
from upheld.histories.values import Map


def history(*reads):
    lines = ['0 invoke transfer {"from":"a","to":"b","amount":3}', "0 ok transfer"]
    return parse("\n".join(lines + [f"0 invoke read\n0 ok read {each}" for each in reads]))


FULL = '{"a":7,"b":3}'


@pytest.mark.parametrize(
    ("reads", "expected"),
    [
        pytest.param([FULL, FULL, '{"b":3}'], Undecided, id="an account vanishes"),
        pytest.param([FULL, FULL, "{}"], Undecided, id="an empty read"),
        pytest.param([FULL, '{"a":7,"b":3,"c":5}', '{"a":7,"b":3,"c":5}'], Undecided, id="a new account has money"),
        pytest.param([FULL, '{"a":7,"b":3,"c":5}'], Undecided, id="one full read"),
        pytest.param(['{"a":10}', FULL, FULL], Upheld, id="an empty account is omitted"),
        pytest.param([FULL, '{"a":null,"b":3}'], Refuted, id="a null balance"),
    ],
)
def test_reads_that_lack_accounts(reads, expected):
    verdict = check_linearizability(history(*reads))
    assert isinstance(verdict, expected)
    assert [entry.name for entry in verdict.coverage.unchecked] == ["partial-reads"] * (expected is Undecided)


@pytest.mark.parametrize("initial", [MISSING, Map({"a": 10, "b": 0})])
def test_partial_reads_ask_for_the_initial_balances_only_if_they_are_unknown(initial):
    verdict = Bank().check(History(history(FULL, FULL, '{"b":3}').columns, header=Header(initial=initial)))
    (entry,) = verdict.coverage.unchecked
    assert ("--initial" in entry.remedy) == (initial is MISSING)


def test_the_bank_model_asks_for_the_initial_balances():
    verdict = check_linearizability(history(FULL), "bank")
    assert isinstance(verdict, Undecided)
    assert "--initial" in verdict.reason


def test_a_transfer_that_is_undone_gives_no_pass():
    verdict = check_linearizability(history(FULL, FULL, '{"a":10}'))
    assert [entry.name for entry in verdict.coverage.unchecked] == ["lost-updates"]


def test_a_transfer_that_cannot_be_counted_gives_no_pass():
    read = f"0 invoke read\n0 ok read {FULL}\n"
    transfer = '0 invoke transfer {"from":"a","to":"b","amount":0.5}\n0 ok transfer\n'
    verdict = check_linearizability(parse(read + transfer + read))
    assert isinstance(verdict, Undecided)
    assert "integer amount" in verdict.reason
