"""A guess does not refute, and a weak reading does not hide the violation of a stronger one."""

from contextlib import nullcontext
from itertools import accumulate, permutations, product

import pytest
from shorthand import history

from upheld import Consistent, Refuted, Undecided, Upheld, check_linearizability, parse, read_history
from upheld.checkers.assess import assess

JOBS = '0 add {"job":1} -> null; 0 add {"job":2} -> null; 1 read -> '


@pytest.mark.parametrize(
    "text",
    [
        JOBS + '[{"job":1,"node":"n1"}]',
        JOBS + "[1,2]",
        '0 add 1 -> null; 1 read -> ["run-a"]',
        '0 write {"a":1} -> null; 1 read -> {"b":1}',
        '0 enqueue {"job":1} -> null; 1 dequeue -> {"job":1,"attempt":1}',
    ],
)
def test_reads_that_do_not_resemble_the_writes_are_undecided(text):
    verdict = assess(history(text)).verdict
    assert isinstance(verdict, Undecided)
    assert "do not resemble" in verdict.reason
    assert not any("treated as" in note for note in verdict.notes)
    assert not isinstance(assess(history(text), consistency="eventual.visibility").verdict, Refuted)


@pytest.mark.parametrize("read", ["[]", '[{"job":2}]', '[{"job":3}]', '[{"job":1},{"job":2},7]'])
def test_a_real_loss_or_a_foreign_element_is_refuted(read):
    assert isinstance(assess(history(JOBS + read)).verdict, Refuted)


@pytest.mark.parametrize("empty", ["null", "[]", "{}", '""', "0"])
@pytest.mark.parametrize(
    ("text", "model"),
    [
        ("0 read -> EMPTY; 1 read -> EMPTY", None),
        ("0 get x -> EMPTY", "kv"),
        ("0 dequeue -> EMPTY", None),
        ("0 read -> EMPTY", "counter"),
        ('0 txn [["r","x",null]] -> [["r","x",EMPTY]]', None),
    ],
)
def test_a_run_without_writes_whose_reads_are_empty_is_never_refuted(text, model, empty):
    found = assess(history(text.replace("EMPTY", empty)), model=model, frontier=True)
    assert not any(isinstance(each, Refuted) for each in (found.verdict, *found.models.found.values()))


def test_an_empty_read_of_an_initial_value_is_refuted():
    assert isinstance(assess(history("0 read -> 0", initial=5)).verdict, Refuted)


@pytest.mark.parametrize(
    "text",
    ["0 broadcast 1; 1 read", "0 add 1; 1 read", "0 add 1 -> null; 1 read", "0 append 1; 1 read", "0 push 1; 1 pop"],
)
def test_a_known_workload_without_answers_is_undecided_for_that_reason(text):
    verdict = assess(history(text)).verdict
    assert isinstance(verdict, Undecided)
    assert "succeeded" in verdict.reason


QUEUE = "0 enqueue 1 -> null; 0 enqueue 2 -> null; "
BALANCES = '1 read -> {"a":5,"b":0};'


@pytest.mark.parametrize(
    ("text", "weaker", "stronger"),
    [
        (QUEUE + "1 dequeue -> 2", "bag", "queue"),
        (QUEUE + "1 peek -> 2", "bag", "queue"),
        (QUEUE + "1 dequeue -> null; 1 dequeue -> 1; 1 dequeue -> 2", "jepsen-queue", "bag"),
        (QUEUE + "1 drain -> [1,2,2]", "total-queue", "jepsen-queue"),
        (QUEUE + "1 dequeue -> 2; 1 drain -> [1]", "jepsen-queue", None),
        ("0 add 1 -> null; 1 read -> []; 1 read -> [1]", "set-full", "set"),
        ("0 lock -> true; 0 lock -> true; 0 unlock -> true", "reentrant-mutex", "mutex"),
        ("0 lock -> true; 1 unlock -> true; 1 lock -> true", "mutex", "owned-mutex"),
        ("0 lock -> true; 0 unlock -> true; 1 lock -> true; 0 unlock -> true", "mutex", "owned-mutex"),
        (BALANCES + '0 transfer ["a","b",2] -> true;' + BALANCES + '1 read -> {"a":3,"b":2}', "bank", None),
        ("0 write 1 -> 1; 0 write 2 -> 2; 1 read -> [1]; 1 read -> [1,2]", "causal-reverse", None),
        (
            (
                '0 write [["w",8,1]] -> null; 1 read [["r",8,null],["r",9,null]] -> [["r",8,null],["r",9,null]];'
                '1 read [["r",8,null],["r",9,null]] -> [["r",8,1],["r",9,null]]'
            ),
            "long-fork",
            "multi-register",
        ),
    ],
)
def test_a_refuted_stronger_reading_leaves_the_choice_to_the_user(text, weaker, stronger):
    verdict = assess(history(text)).verdict
    assert isinstance(verdict, Undecided)
    assert f"pass --model {weaker} to allow that" in verdict.reason
    assert isinstance(assess(history(text), model=weaker).verdict, Upheld)
    assert isinstance(assess(history(text, model=weaker)).verdict, Upheld)
    if stronger:
        assert f"pass --model {stronger} to forbid it" in verdict.reason
        assert isinstance(assess(history(text), model=stronger).verdict, Refuted)


@pytest.mark.parametrize(
    "text",
    [
        QUEUE + "1 dequeue -> 1",
        "0 invoke enqueue 1; 1 enqueue 2 -> null; 0 ok enqueue; 2 dequeue -> 2; 2 dequeue -> 1",
        "0 invoke add 1; 1 read -> []; 0 ok add; 1 read -> [1]",
    ],
)
def test_a_history_that_satisfies_both_readings_is_upheld(text):
    verdict = assess(history(text)).verdict
    assert isinstance(verdict, Upheld)
    assert any("the history is also upheld" in each for each in verdict.notes), verdict.notes


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        pytest.param("0 incr -> 1; 0 decr -> 0; 0 incr -> 1; 0 incr -> 2", Upheld, id="sums after the change"),
        pytest.param("0 incr -> 0; 0 incr -> 1; 0 decr -> 2", Upheld, id="sums before the change"),
        pytest.param("0 incr -> 1; 0 incr -> 2; 0 decr -> 0", Refuted, id="neither"),
        pytest.param("0 incr -> null; 1 value -> 1; 1 value -> 0", Refuted, id="a counter is not only within bounds"),
        pytest.param('0 append a -> null; 0 append b -> null; 1 read -> ["a","b"]', Upheld, id="a list of strings"),
        pytest.param("0 put 1 -> true; 0 put 2 -> false; 1 get -> 1", Undecided, id="a put that may be refused"),
    ],
)
def test_a_guess_refutes_only_if_every_plausible_reading_does(text, expected):
    assert isinstance(assess(history(text)).verdict, expected)


@pytest.mark.parametrize("returns", ["before", "after"])
def test_a_correct_counter_is_upheld_whichever_sum_it_returns(returns):
    for opening in product((-1, 0, 1), repeat=2):
        amounts = (*opening, 5, 7)
        sums = [0, *accumulate(amounts)]
        results = sums[:-1] if returns == "before" else sums[1:]
        text = ";".join(f"0 incr {amount} -> {result}" for amount, result in zip(amounts, results, strict=True))
        assert isinstance(assess(history(text)).verdict, Upheld), text


@pytest.mark.parametrize(("first", "second"), list(permutations((1, 2, 3), 2)))
def test_small_fencing_tokens_must_rise(first, second):
    text = f"0 lock -> {first}; 0 unlock -> true; 1 lock -> {second}"
    assert isinstance(assess(history(text)).verdict, Upheld if first < second else Refuted)


def test_a_client_may_release_its_lock_after_a_timeout():
    text = "0 invoke lock; 0 info lock; 5 invoke unlock session=0; 5 ok unlock true; 1 lock -> true; 2 lock -> false"
    assert isinstance(assess(history(text)).verdict, Upheld)


def transactions(*steps):
    return "".join(f"{process} txn {each} -> {each};" for process, each in enumerate(steps))


TRANSFER = '0 transfer ["a","b",2] -> true;'
UNSEEN = '[["r",8,null],["r",9,null]]'


@pytest.mark.parametrize(
    ("text", "weak", "later"),
    [
        (QUEUE + "1 dequeue -> 1; 1 dequeue -> null;", "jepsen-queue", "1 dequeue -> 2"),
        (QUEUE + "1 dequeue -> 1; 1 dequeue -> null;", "jepsen-queue", "1 dequeue"),
        (BALANCES + TRANSFER + BALANCES, "bank", '1 read -> {"a":3,"b":2}'),
        (TRANSFER + BALANCES + TRANSFER + BALANCES, "bank", '1 read -> {"a":3,"b":2}'),
        (transactions('[["w",8,1]]', UNSEEN, UNSEEN), "long-fork", transactions('[["r",8,1],["r",9,null]]')),
        ("0 write 1 -> 1; 0 write 2 -> 2; 0 write 3 -> 3; 1 read -> [1,2];", "causal-reverse", "1 read -> [1,2,3]"),
    ],
)
def test_a_guess_tells_lost_updates_from_delayed_ones(text, weak, later):
    verdict = assess(history(text)).verdict
    assert isinstance(verdict, Undecided)
    assert f"--model {weak} to allow it" in verdict.reason
    assert isinstance(assess(history(text), model=weak).verdict, Upheld)
    assert isinstance(assess(history(text), accept=["lost-updates"]).verdict, Upheld)
    assert isinstance(assess(history(text + later), accept=["weaker-reading"]).verdict, Upheld)


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("text", "expected"),
    [
        pytest.param(QUEUE + "1 drain -> [1,2]", Upheld, id="drained"),
        pytest.param(QUEUE + "1 dequeue -> 2; 1 drain -> [1]", Undecided, id="reordered"),
        pytest.param(QUEUE + "1 drain -> [2]", Refuted, id="lost"),
        pytest.param(QUEUE + "1 dequeue -> 1; 1 dequeue -> null", Undecided, id="perhaps lost"),
        pytest.param("0 add 1 -> null; 1 read -> [1]", Upheld, id="set"),
        pytest.param("0 generate -> 1; 0 generate -> 1", Refuted, id="ids"),
        pytest.param(transactions('[["w","x",1],["append","y",1]]', '[["r","y",[]]]'), Refuted, id="mixed steps"),
    ],
)
def test_all_entry_points_agree(text, expected, check_history):
    recorded = history(text)
    verdicts = assess(recorded).verdict, check_linearizability(recorded), Consistent("linearizable").check(recorded)
    assert {*map(type, verdicts)} == {expected}
    with nullcontext() if expected is Upheld else pytest.raises((AssertionError, pytest.fail.Exception)):
        check_history(recorded)


@pytest.mark.parametrize("add", ["add", "broadcast"])
def test_a_stale_read_is_not_called_linearizable(add):
    stale = history(f"0 {add} 1 -> null; 1 read -> []; 0 {add} 2 -> null; 1 read -> [1,2]")
    assert isinstance(Consistent("linearizable").check(stale), Undecided)


def test_constant_totals_are_not_called_linearizable():
    stale = history(TRANSFER + BALANCES + TRANSFER + BALANCES + '1 read -> {"a":3,"b":2}')
    assert isinstance(assess(stale).verdict, Upheld)
    assert isinstance(Consistent("linearizable").check(stale), Undecided)


@pytest.mark.parametrize(("error", "expected"), [("empty", Undecided), ("refused", Upheld)])
def test_a_failed_dequeue_shows_a_loss_if_it_says_that_the_queue_is_empty(error, expected):
    enqueues = "".join(f"0 invoke enqueue {each}\n0 ok enqueue\n" for each in range(3))
    recorded = parse(f"{enqueues}1 invoke dequeue\n1 ok dequeue 0\n1 invoke dequeue\n1 fail dequeue error={error}")
    assert isinstance(assess(recorded).verdict, expected)
    assert isinstance(assess(recorded, model="jepsen-queue").verdict, Upheld)
    assert isinstance(assess(recorded, model="total-queue").verdict, Refuted)


def test_jepsens_counter_counts_only_the_reads_outside_its_bounds():
    verdict = assess(history("0 add 2; 1 read -> 1; 1 read -> 2; 1 read -> 9"), model="jepsen-counter").verdict
    assert "1 of 3 reads" in str(verdict.anomaly)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("1 drain -> [1,2]; 2 drain -> []", Upheld),
        ("1 drain -> []; 2 drain -> [1,2]", Undecided),
        ("1 drain -> [1]; 2 dequeue -> 2", Undecided),
        ("1 dequeue -> null; 1 drain -> [1,2]", Undecided),
    ],
)
def test_a_drain_that_leaves_elements_is_not_called_linearizable(text, expected):
    assert isinstance(Consistent("linearizable").check(history(QUEUE + text)), expected)


def test_total_queue_is_undecided_after_a_drain_without_a_response():
    assert isinstance(assess(history(QUEUE + "1 dequeue -> 1; 1 drain"), model="total-queue").verdict, Undecided)


@pytest.mark.parametrize(
    ("cause", "expected"), [("", Undecided), (":error :exhausted", Undecided), (":error :connection-refused", Upheld)]
)
def test_a_failed_dequeue_of_unknown_cause_may_have_found_nothing(cause, expected, tmp_path):
    calls = [("enqueue", 1, ":ok :value 1"), ("enqueue", 2, ":ok :value 2"), ("dequeue", "nil", ":ok :value 1")]
    path = tmp_path / "history.edn"
    path.write_text(
        "".join(
            f"{{:process 0 :f :{action} :type :invoke :value {value}}}\n{{:process 0 :f :{action} :type {end}}}\n"
            for action, value, end in [*calls, ("dequeue", "nil", f":fail {cause}")]
        )
    )
    assert isinstance(assess(read_history(path)).verdict, expected)


def test_put_and_get_without_keys_may_be_those_of_a_queue():
    fifo = history("0 put 1 -> null; 0 put 2 -> null; 1 get -> 1; 1 get -> 2")
    assert "--model queue or --model kv" in assess(fifo).verdict.reason
    assert isinstance(assess(fifo, model="queue").verdict, Upheld)
    assert isinstance(assess(fifo, model="kv").verdict, Refuted)
    assert isinstance(assess(history("0 put 1 -> null; 0 put 2 -> null; 1 get -> 1; 1 get -> 1")).verdict, Refuted)
    assert isinstance(assess(history("0 put 1 -> null; 0 put 2 -> null; 1 get -> 1")).verdict, Refuted)
    assert isinstance(assess(history("0 put 1 -> null; 1 get -> 1")).verdict, Upheld)
