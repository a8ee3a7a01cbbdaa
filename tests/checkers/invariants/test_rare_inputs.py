"""Rare inputs of the invariants: operations that failed or are pending, unknown reads, and options."""

import pytest
from shorthand import REFUTED, UNDECIDED, UPHELD, case, history, verdicts
from trace_tables import outcome

from upheld.checkers.invariants import Bank, Echo, GrowOnly, Logs, LongFork, MonotonicKeys, SetFull
from upheld.checkers.verdict import verdict_name
from upheld.histories.values import freeze


def send(value, offset):
    return f'0 send [["send","k","{value}"]] -> [["send","k",[{offset},"{value}"]]];'


def poll(*pairs):
    polled = ",".join(f'[{offset},"{value}"]' for offset, value in pairs)
    return f'1 poll [["poll"]] -> [["poll",{{"k":[{polled}]}}]];'


def read(process, x, y):
    return f'{process} txn [["r","x",null],["r","y",null]] -> [["r","x",{x}],["r","y",{y}]];'


SENT = send("a", 0) + send("b", 1) + poll((0, "a"))
AGAIN = poll((0, "a"), (1, "b"))
WRITE_X, WRITE_Y = '0 txn [["w","x",1]] -> [["w","x",1]];', '0 txn [["w","y",1]] -> [["w","y",1]];'
FORK = read(1, 1, "null") + read(2, "null", 1)


@pytest.mark.parametrize(
    ("checker", "text", "expected"),
    [
        pytest.param(
            Logs(), f'{SENT} 1 assign ["k"] -> ; {AGAIN}', "nonmonotonic-poll", id="assign keeps the position"
        ),
        pytest.param(
            Logs(), f'{SENT} 1 subscribe ["k"]; 1 fail subscribe; {AGAIN}', "nonmonotonic-poll", id="failed subscribe"
        ),
        pytest.param(Logs(), f'{SENT} 1 assign ["k"]; 1 info assign; {AGAIN}', "upheld", id="pending assign"),
        pytest.param(
            Logs(),
            f'{SENT} 1 send [["send","k","c"]]; 1 info send; {AGAIN}',
            "nonmonotonic-poll",
            id="a pending send keeps the position",
        ),
        pytest.param(
            Logs(),
            '0 txn [["send","k","a"],["poll"]] -> [["send","k",[0,"a"]],["poll",{"k":[[0,"a"]]}]]',
            "precommitted-read",
            id="a transaction polls its own send",
        ),
        pytest.param(
            Logs(), send("a", 1) + send("b", 0) + poll((0, "b"), (1, "a")), "nonmonotonic-send", id="two sends"
        ),
        pytest.param(
            LongFork(),
            f'3 txn [["w","x",1]]; 3 fail txn; {WRITE_X} {WRITE_Y} {FORK}',
            "long-fork",
            id="a failed write is no second one",
        ),
        pytest.param(
            LongFork(), f'3 txn [["w","x",1]]; {WRITE_X} {WRITE_Y} {FORK}', "undecided", id="a pending one is"
        ),
        pytest.param(
            LongFork(),
            f'{WRITE_X} {WRITE_Y} {read(1, 1, "null")} {read(1, 1, 1)} 2 txn [["r","x",null],["r","y",1]]',
            "upheld",
            id="a pending read has seen nothing",
        ),
        pytest.param(
            SetFull(), "2 add 1; 0 add 1 -> ; 1 final-read -> []", "lost-element", id="a retry is acknowledged"
        ),
        pytest.param(GrowOnly(), '0 create ["a",1] -> ; 1 get a -> 1; 1 get b -> null', "upheld", id="gets"),
        pytest.param(GrowOnly(), '0 create ["a",1] -> ; 1 get a -> null', "not-linearizable", id="a get misses it"),
        pytest.param(GrowOnly(), '0 create ["a",1]; 1 get a -> null; 1 get a -> 1', "upheld", id="it is pending"),
        pytest.param(Echo(), '0 echo {"a":1} -> {"a":1}; 1 echo b; 1 fail echo', "upheld", id="echo of an object"),
    ],
)
def test_verdict(checker, text, expected):
    assert outcome(checker.check(history(text))) == expected


test_jepsens_checkers = verdicts(
    case("an unacknowledged element is lost", REFUTED, "0 add 1; 1 read -> [1]; 1 read -> []", model="jepsen-set"),
    case("an add follows the last read", REFUTED, "0 add 1 -> ; 1 read -> [1]; 0 add 2 -> ", model="jepsen-set"),
    case("set-full allows that", UPHELD, "0 add 1 -> ; 1 read -> [1]; 0 add 2 -> ", model="set-full"),
    case("set-full reads nothing", UNDECIDED, "0 add 1; 1 read -> []; 0 ok add", model="set-full"),
    case("no dequeue returns it", REFUTED, "0 enqueue 1 -> ; 0 enqueue 2 -> ; 1 dequeue -> 2", model="total-queue"),
    case(
        "a drain is pending",
        UNDECIDED,
        "0 enqueue 1 -> ; 0 enqueue 2 -> ; 1 dequeue -> 2; 1 drain",
        model="total-queue",
    ),
    case("it was never enqueued", REFUTED, "0 enqueue 1 -> ; 1 dequeue -> 2; 1 drain", model="total-queue"),
)


@pytest.mark.parametrize(
    ("options", "read", "expected"),
    [
        pytest.param({"total": 7}, '{"a":3,"b":4}', UPHELD, id="the total overrides the header"),
        pytest.param({"total": 7}, '{"a":3,"b":2}', REFUTED, id="so the header's total is wrong"),
        pytest.param({"accounts": ("a", "b", "c")}, '{"a":3,"b":1,"c":1}', UPHELD, id="the accounts override it"),
        pytest.param({}, '{"a":3,"b":1,"c":1}', REFUTED, id="an unknown account"),
        pytest.param({}, '{"a":3,"b":2}; 1 read -> {"a":3}', UNDECIDED, id="a partial read"),
        pytest.param({"may_vary": True}, '{"a":3,"b":3}; 1 read -> {"a":3}', UPHELD, id="the total may vary"),
    ],
)
def test_options_of_a_bank(options, read, expected):
    recorded = history(
        f'0 transfer {{"from":"a","to":"b","amount":2}} -> ; 1 read -> {read}', initial=freeze({"a": 5, "b": 0})
    )
    assert verdict_name(Bank(**options).check(recorded)) == expected


@pytest.mark.parametrize(("last", "expected"), [(1, REFUTED), (2, UPHELD)])
def test_an_unknown_read_does_not_hide_the_order_of_versions(last, expected):
    recorded = history(f"1 read -> 2; 1 read -> null; 1 read -> {last}", nil_read="unknown")
    assert verdict_name(MonotonicKeys().check(recorded)) == expected


def test_a_send_after_the_last_empty_poll_is_not_lost():
    seek = '1 assign ["k"] "seek-to-beginning?"=true -> ;'
    pending = '0 send [["send","k","b"]];'
    acknowledged = '0 ok send [["send","k",[1,"b"]]];'
    polls = seek + poll((0, "a")) + poll()
    assert outcome(Logs().check(history(send("a", 0) + pending + acknowledged + polls))) == "lost-write"
    assert outcome(Logs().check(history(send("a", 0) + pending + polls + acknowledged))) == UNDECIDED
