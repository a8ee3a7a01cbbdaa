"""A result that is set aside, and that refutes the history in a usual reading, makes the verdict undecided."""

import pytest
from shorthand import history

from upheld import Refuted, Undecided, Upheld, check_consistency, check_linearizability
from upheld.checkers.inference import readings
from upheld.checkers.invariants import GrowOnly
from upheld.specs.objects import ElementSet, FencedMutex

PUT = '0 put x: "a" -> x: null;'
ADDED_TWICE = '0 add a -> true; 1 add a -> true; 1 read -> ["a"]'


@pytest.mark.parametrize(
    ("text", "model", "name"),
    [
        pytest.param(ADDED_TWICE, None, "add", id="guessed grow-only set"),
        pytest.param("0 insert a -> 1; 1 insert a -> 1; 1 has a -> 1", None, "insert", id="guessed set"),
        pytest.param("0 add a -> 0; 1 contains a -> true", "set", "add", id="a first add returns 0"),
        pytest.param("0 add a -> ; 0 remove a -> 1; 1 remove a -> 1; 1 read -> []", "set", "remove", id="removes"),
        pytest.param(f"{PUT} 0 delete x: -> x: 0; 1 get x: -> x: null", None, "delete", id="a delete finds nothing"),
        pytest.param(f"{PUT} 0 DEL y: -> y: true; 1 EXISTS x: -> x: 1", None, "DEL", id="store with exists"),
        pytest.param("0 incr -> 1; 1 incr -> 1; 1 get -> 2", None, "incr", id="new sums"),
        pytest.param("0 incr -> 0; 1 incr -> 0; 1 get -> 2", None, "incr", id="previous sums"),
        pytest.param(
            '0 APPEND x: "a" -> x: 1; 0 APPEND x: "b" -> x: 1; 1 GET x: -> x: "ab"', None, "APPEND", id="text"
        ),
        pytest.param("0 cas [null,1] -> true; 0 cas [1,2] -> null; 1 read -> 1", None, "cas", id="null beside true"),
    ],
)
def test_the_verdict_names_the_result_and_the_option_that_settles_it(text, model, name):
    verdict = check_linearizability(history(text), model)
    assert isinstance(verdict, Undecided)
    assert f"--accept {name}.result" in verdict.reason
    settled = check_linearizability(history(text), model, accept=[f"{name}.result"])
    assert isinstance(settled, Refuted if name == "cas" else Upheld)


@pytest.mark.parametrize(
    ("text", "model", "expected"),
    [
        pytest.param('0 add a -> true; 1 add b -> true; 1 read -> ["a","b"]', None, Upheld, id="distinct adds"),
        pytest.param(
            "0 add a -> true; 0 remove a -> true; 1 add a -> true; 1 has a -> 1", None, Upheld, id="added anew"
        ),
        pytest.param("0 add 1 -> 1; 1 add 1 -> 1; 1 read -> [1]", "set", Upheld, id="echoes"),
        pytest.param('0 add a -> OK; 1 add a -> OK; 1 read -> ["a"]', "set", Upheld, id="words"),
        pytest.param(ADDED_TWICE, "set-full", Upheld, id="replicas may each add an element"),
        pytest.param("0 incr a -> 1; 1 incr b -> 1; 1 get a -> 1", None, Upheld, id="first increments"),
        pytest.param("0 INCR -> 1; 0 DECR -> 0; 0 INCR -> 1", None, Upheld, id="sums of 0 and 1"),
        pytest.param("0 incr -> 1; 1 incr -> 1; 1 get -> 1", None, Refuted, id="lost in both readings"),
        pytest.param("0 SADD a -> 1; 1 SADD a -> 1; 1 SISMEMBER a -> 1", None, Refuted, id="Redis adds twice"),
        pytest.param(f"{PUT} 0 DEL x: -> x: 1; 1 DEL x: -> x: 1", None, Refuted, id="Redis deletes twice"),
        pytest.param(f"{PUT} 0 DEL x: -> x: 0; 1 GET x: -> x: null", None, Refuted, id="Redis misses a key"),
        pytest.param("0 add 0 -> ; 0 remove 1 -> 0; 0 remove 0 -> 1; 0 remove 0 -> 0", "multiset", Upheld, id="0 of 0"),
        pytest.param("0 acquire 0 -> 1; 1 acquire 0 -> 0", "mutex", Upheld, id="lock 0 is refused"),
        pytest.param(
            '0 lock {"client":1} -> 5; 0 unlock -> true; 1 lock {"client":2} -> 2',
            None,
            Refuted,
            id="token of client 2",
        ),
        pytest.param("0 lock 2 -> 5; 0 unlock 2 -> true; 1 lock 2 -> 2", None, Refuted, id="token of lock 2"),
        pytest.param("0 read -> null; 0 add 1 -> ; 0 read -> [1]", "set", Upheld, id="null is an empty set"),
        pytest.param('0 read -> ""; 0 add 1 -> ; 0 read -> [1]', "set", Upheld, id="so is empty text"),
        pytest.param(
            "0 read -> {}; 0 add 1 -> ; 0 remove 2 -> ; 0 read -> [1]", None, Upheld, id="and an empty object"
        ),
        pytest.param('0 add 1 -> ; 0 read -> ""; 0 read -> [1]', "set", Refuted, id="which lacks an added element"),
        pytest.param("0 read -> unavailable; 0 add 1 -> ; 0 read -> [1]", "set", Refuted, id="an error is not"),
    ],
)
def test_verdict(text, model, expected):
    verdict = check_linearizability(history(text), model)
    assert isinstance(verdict, expected), str(verdict)
    assert not verdict.coverage.unchecked


def test_an_acknowledgement_is_no_evidence():
    assert check_linearizability(history("0 read -> []; 0 add a -> true; 0 remove a -> true"), "set").is_vacuous


def test_reports_start_from_the_initial_state():
    removed = "0 remove a -> true; 1 contains a -> false"
    assert isinstance(check_linearizability(history(removed), "set"), Undecided)
    assert isinstance(check_linearizability(history(removed, initial=("a",)), "set"), Upheld)
    deleted = history("0 delete x: -> x: true; 1 get x: -> x: null")
    assert isinstance(check_linearizability(deleted, "kv"), Undecided)
    assert not check_linearizability(deleted, "kv", outside="start").coverage.unchecked
    added = history('0 add a -> true; 1 read -> ["a"]', initial=("a",))
    assert isinstance(check_linearizability(added, "set"), Undecided)


@pytest.mark.parametrize(
    ("text", "initial", "expected"),
    [
        pytest.param("0 decr -> 0; 1 get -> 0", 1, Upheld, id="new total"),
        pytest.param("0 decr -> 1; 1 get -> 0", 1, Upheld, id="previous total"),
        pytest.param("0 decr -> 0; 1 decr -> 0; 1 get -> -1", 1, Undecided, id="the last one is taken twice"),
    ],
)
def test_a_constant_total_depends_on_the_initial_one(text, initial, expected):
    assert isinstance(check_linearizability(history(text, initial=initial), "counter"), expected)


@pytest.mark.parametrize(
    ("text", "model", "expected"),
    [
        ("0 delete x: -> x: true; 0 set x: 1 -> x: null; 1 get x: -> x: 1", "lossy-map", Upheld),
        ("0 get x: -> x: 7; 0 delete x: -> x: true; 0 set x: 1 -> x: null; 1 get x: -> x: 1", "lossy-map", Upheld),
        (
            "0 delete x: -> x: true; 0 delete x: -> x: true; 0 set x: 1 -> x: null; 1 get x: -> x: 1",
            "lossy-map",
            Undecided,
        ),
        ("0 incr x: -> x: 1; 1 get x: -> x: 1; 1 get y: -> y: 7", "counter", Upheld),
    ],
)
def test_reports_allow_for_an_unknown_initial_state(text, model, expected):
    verdict = check_linearizability(history(text), model, outside="start")
    assert isinstance(verdict, expected), str(verdict)


def test_a_stale_read_does_not_hide_the_reports_from_a_weaker_model():
    deletes = f'{PUT} 0 get x: -> x: "a"; 0 delete x: -> x: 1; 0 delete x: -> x: 1;'
    recorded = history(deletes + "0 put y: 1 -> y: null; 1 get y: -> y: null")
    assert isinstance(check_linearizability(recorded), Refuted)
    assert "delete.result" in check_consistency(recorded, "causal").reason
    assert isinstance(check_consistency(recorded, "causal", accept=["delete.result"]), Upheld)


def test_convergence_allows_each_replica_to_report_the_same_change():
    assert not check_consistency(history(ADDED_TWICE), "eventual").coverage.unchecked


def test_reports_that_a_short_search_does_not_decide_are_unchecked(monkeypatch):
    monkeypatch.setattr(readings, "quick_step_limit", lambda _: 1)
    monkeypatch.setattr(readings, "STRONGER_STEPS_MAX", 1)
    verdict = check_linearizability(history("0 RPUSH a -> 1; 0 LPOP -> a; 0 RPUSH b -> 1; 0 LPOP -> b"))
    assert "a short search does not decide" in verdict.reason


def test_a_release_returns_no_token():
    class Lease(FencedMutex):
        pass

    recorded = history("0 acquire 7 -> 1; 0 release 7 -> 7; 0 acquire 7 -> 2")
    assert isinstance(check_linearizability(recorded, Lease()), Upheld)


def test_an_error_is_not_an_empty_grow_only_map():
    assert isinstance(GrowOnly().check(history("0 list -> unavailable")), Refuted)


@pytest.mark.parametrize("model", ["versioned-register", "versioned-kv"])
@pytest.mark.parametrize(
    ("result", "expected"),
    [
        ("false", Undecided),
        ('"conflict"', Undecided),
        ('{"applied":false}', Undecided),
        ('"OK"', Refuted),
        ('{"term":0}', Refuted),
    ],
)
def test_an_unknown_result_of_a_versioned_put_may_be_a_refusal(model, result, expected):
    recorded = history(f'0 put x: {{"value":1}} -> x: {result}; 0 get x: -> x: null')
    assert isinstance(check_linearizability(recorded, model), expected)


@pytest.mark.parametrize("consistency", ["linearizable", "eventual"])
@pytest.mark.parametrize(("last", "expected"), [(1, Upheld), (2, Refuted)])
@pytest.mark.parametrize("read", ["read", "value"])
def test_an_unknown_read_of_a_counter_is_not_zero(consistency, last, expected, read):
    recorded = history(f"0 add 1 -> OK; 0 {read} -> null; 0 final-read -> {last}", nil_read="unknown")
    assert isinstance(check_consistency(recorded, consistency, "counter"), expected)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ('0 write 1 -> OK; 0 read -> "1"', Undecided),
        ('0 add 1 -> OK; 0 read -> ["1"]', Undecided),
        ('0 write 1 -> OK; 0 read -> 1; 0 read -> "1"', Refuted),
        ('0 write 1 -> OK; 0 read -> "1"; 0 write 2 -> OK; 0 read -> "2"', Undecided),
    ],
)
def test_a_store_may_return_numbers_as_text(text, expected):
    assert isinstance(check_linearizability(history(text)), expected)


@pytest.mark.parametrize(("second", "expected"), [(1, Undecided), (2, Upheld)])
def test_the_count_of_sadd_is_no_echo_of_the_element_one(second, expected):
    recorded = history(f"0 SADD 1 -> 1; 0 SADD {second} -> 1; 0 SISMEMBER 1 -> 1")
    assert isinstance(check_linearizability(recorded), expected)


@pytest.mark.parametrize("read", ["", "0 read -> 2"])
def test_increments_that_all_return_one_name_the_option_that_checks_them(read):
    recorded = history(f"0 increment -> 1; 1 increment -> 1; {read}")
    verdict = check_linearizability(recorded)
    assert isinstance(verdict, Undecided)
    assert "--actions increment=increment-and-get" in str(verdict)
    assert isinstance(check_linearizability(recorded, actions={"increment": "increment-and-get"}), Refuted)


class OwnSet(ElementSet):
    """A subclass without rules of its own."""


class SetOfOne(ElementSet):
    """A set that refuses a second element."""

    def step(self, state, call):
        return [(state, False)] if call.action == "add" and state else super().step(state, call)


@pytest.mark.parametrize(
    ("text", "model", "expected"),
    [
        pytest.param(ADDED_TWICE, OwnSet, Undecided, id="added twice"),
        pytest.param('0 add a -> true; 1 add b -> true; 1 read -> ["a","b"]', OwnSet, Upheld, id="distinct adds"),
        pytest.param('0 add a -> true; 1 add a -> false; 1 read -> ["a"]', OwnSet, Upheld, id="right flags"),
        pytest.param('0 add a -> false; 1 add a -> true; 1 read -> ["a"]', OwnSet, Refuted, id="wrong flags"),
        pytest.param('0 add a -> OK; 1 add a -> ERR; 1 read -> ["a"]', OwnSet, Undecided, id="an error"),
        pytest.param("0 add a -> true; 1 add b -> false; 1 contains b -> false", SetOfOne, Upheld, id="own rule kept"),
        pytest.param("0 add a -> ; 1 add b -> ; 1 contains b -> true", SetOfOne, Refuted, id="own rule broken"),
        pytest.param("0 add a -> true; 1 add b -> true; 1 contains a -> true", SetOfOne, Undecided, id="own report"),
    ],
)
def test_a_subclass_of_the_set_has_its_results_and_its_own_rules_checked(text, model, expected):
    assert isinstance(check_linearizability(history(text), model()), expected)
