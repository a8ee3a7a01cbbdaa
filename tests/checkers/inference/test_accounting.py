"""Interpretation changes nothing without a coverage entry, and what it discards is ignored only if it cannot matter."""

from itertools import permutations

import pytest
from shorthand import history

from upheld import MISSING, History, Undecided, Upheld
from upheld.checkers.assess import assess
from upheld.checkers.inference import infer
from upheld.checkers.inference.view import OperationView
from upheld.checkers.verdict import verdict_name
from upheld.histories.values import same

REWRITTEN = [
    '0 SET ["x",1] -> OK; 1 GET x -> 1; 1 DEL x -> OK; 1 GET x -> nil',
    '0 put {"type":"put","key":"x","value":3,"msg_id":1} -> {"type":"put_ok"}; 1 get {"key":"x"} -> {"value":3,"rev":2}',
    '0 write {"value":5} -> true; 0 write {"value":6}; 1 read {} -> 5; 1 read [] -> {"error":"not found"}',
    "0 write [5] -> [5]; 1 read 5 -> 5; 0 write [6] -> 5",
    "0 write -> 5; 1 read -> 5",
    '0 compareAndSet {"old":null,"new":2} -> null; 0 compareAndSet [2,3] -> {"ok":true}; 1 load -> 3',
    '0 put x: 7 -> x: OK; 0 delete x: 7 -> x: 7; 0 delete x: 8 -> x: 2; 1 get x: -> x: ["x",7]',
    '0 add {"element":1} -> 1; 0 add {"element":1} -> 0; 1 read -> {"elements":[1]}',
    "0 SADD 5 -> 1; 0 SISMEMBER 5 -> 1; 0 SREM 5 -> 1; 0 SREM 5 -> 0",
    '0 INCRBY ["hits",5] -> OK; 0 incr {"key":"hits"} -> true; 1 GET hits -> 6',
    '0 lock {"lock":"a","owner":"c1"} -> {"fence":3}; 0 unlock {"lock":"a"} -> OK',
    "0 acquire 1 -> 1; 0 release 2 -> 2; 0 acquire 3 -> 3",
    '0 move ["a","b",5] -> OK; 1 balances -> [{"id":"a","balance":1},{"id":"b","balance":7}]',
    '0 txn [["write","x",1]] -> null; 1 txn [{"f":"read","key":"x"}] -> [{"f":"read","key":"x","value":1}]',
    '0 write [["w","x",1]] -> null; 1 read [["r","x",null]] -> [["r","x",1]]',
    '0 nextId -> {"type":"generate_ok","id":"a-1"}',
    "0 addFirst 1 -> true; 0 peekLast -> 1; 0 pollFirst -> 1",
]


@pytest.mark.parametrize("text", REWRITTEN)
def test_every_difference_from_the_recorded_history_has_an_entry(text):
    recorded = history(text)
    inferred = infer(recorded)
    assert not inferred.problem
    changes: dict[tuple[str, ...], int] = {}
    for old, new in zip(recorded.operations, inferred.history.operations, strict=True):
        for part in ("action", "key", "argument", "result"):
            if not same(getattr(old, part), getattr(new, part)):
                # Moving a key or a value from one part to another changes both.
                parts = {"argument": ("argument", "key"), "result": ("result", "argument")}.get(part, (part,))
                names = (old.action,) if part == "action" else tuple(f"{old.action}.{each}" for each in parts)
                changes[names] = changes.get(names, 0) + 1
    assert changes
    for names, count in changes.items():
        entries = [entry for entry in inferred.coverage if entry.name in names]
        assert sum(entry.count for entry in entries) >= count, names
        assert all(entry.reason and entry.line for entry in entries)
        assert all(entry.remedy for entry in entries if entry.treatment == "unchecked")


@pytest.mark.parametrize("text", REWRITTEN)
def test_a_history_is_profiled_once_and_rewritten_once(text, monkeypatch):
    calls = []
    for owner, name in ((OperationView, "__init__"), (History, "replace")):
        method = getattr(owner, name)
        monkeypatch.setattr(owner, name, lambda *a, _m=method, _n=name, **k: calls.append(_n) or _m(*a, **k))
    infer(history(text))
    assert calls == ["__init__", "replace"]


def test_a_plain_history_is_not_copied():
    plain = history("0 write 1 -> 1; 0 invoke write 2; 0 info write; 1 read -> 1")
    assert infer(plain).history is plain


def test_the_columns_of_the_view_cannot_be_changed_without_a_decision():
    view = OperationView(history("0 write 1 -> OK"))
    with pytest.raises(ValueError, match="read-only"):
        view.result[0] = 0
    with pytest.raises(AttributeError):
        view.result = view.argument


def test_an_entry_has_a_count_a_line_an_example_and_a_remedy():
    (entry,) = assess(history("0 put 1 -> null; 0 put 2 -> 41; 0 put 3 -> 42; 0 get -> 3")).verdict.coverage.unchecked
    assert (entry.name, entry.count, entry.line) == ("put.result", 2, 3)
    assert "as in put(2) -> 41" in entry.reason
    assert "--model" in entry.remedy


BANK = '; 1 read -> {"a":0,"b":5}; 1 read -> {"a":0,"b":5}'


@pytest.mark.parametrize(
    ("text", "model", "name"),
    [
        ('0 write 1 -> null; 1 read -> {"value":1,"owner":"a"}', None, "response.owner"),
        ('0 write 1 -> null; 1 read -> {"value":1,"owner":"a"}', "register", "response.owner"),
        ('0 write 1 -> null; 1 read -> {"header":{"epoch":7},"value":1}', None, "response.header.epoch"),
        ('0 write 1 -> null; 1 read -> {"value":1,"found":false}', None, "response.found"),
        ('0 write 1 -> {"ok":false}; 1 read -> null', None, "response.ok"),
        ('0 write 1 -> {"size":3}; 1 read -> 1', None, "response.size"),
        ("0 write 1 -> ERROR; 1 read -> null", "register", "write.result"),
        ('0 put ["x",1] -> null; 1 get x -> {"key":"y","value":1}', None, "response.key"),
        ('0 put ["x",1] -> null; 1 get {"key":"x","header":{"stale":true}} -> null', None, "request.header.stale"),
        ('0 put {"key":"x","value":1,"ttl":5} -> null; 1 get x -> null', None, "request.ttl"),
        ('0 put ["x",1] -> null; 0 delete {"key":"x","value":2} -> null; 1 get x -> 1', None, "delete.argument"),
        ("0 put x: 1 -> x: null; 1 get x: 4 -> x: 1", None, "get.argument"),
        ("0 put x: 1 -> x: null; 0 delete x: 2 -> x: null; 1 get x: -> x: 1", None, "delete.argument"),
        ("0 put x: 1 -> x: null; 0 delete x: -> x: 3; 1 get x: -> x: null", "kv", "delete.result"),
        ("0 set 1 -> null; 0 get -> 1; 0 delete -> false", "lossy-map", "delete.result"),
        ("0 send a -> 1; 0 send b -> 2; 1 poll -> a", "queue", "send.result"),
        ("0 add 5 -> 5; 0 add 2 -> 7; 1 read -> 7", None, "add.result"),
        ("0 add 5 -> false; 1 read -> []", None, "add.result"),
        ('0 cas [null,1] -> {"ok":true,"was":4}; 1 read -> 1', None, "response.was"),
        (
            '0 lock {"lock":"a","mode":"shared"} -> true; 1 lock {"lock":"a","mode":"shared"} -> true',
            None,
            "request.mode",
        ),
        ('0 lock -> 2; 0 unlock {"token":9} -> true; 1 lock -> 3', None, "request.token"),
        ("0 acquire 2 -> true; 1 acquire 2 -> true", "semaphore", "acquire.argument"),
        ('0 transfer {"from":"a","to":"b","amount":5,"fee":1} -> true' + BANK, None, "request.fee"),
        ('0 txn [{"f":"w","k":"x","v":1,"if":3}] -> null; 1 txn [["r","x",null]] -> [["r","x",1]]', None, "request.if"),
    ],
)
@pytest.mark.sampled
def test_discarded_information_makes_the_verdict_undecided(text, model, name):
    verdict = assess(history(text), model=model).verdict
    assert isinstance(verdict, Undecided)
    assert [entry.name for entry in verdict.coverage.unchecked] == [name]
    assert not isinstance(assess(history(text), model=model, accept=[name]).verdict, Undecided)


@pytest.mark.parametrize(
    "text",
    [
        *(
            f"0 write 5 -> {ack}; 0 write 6 -> {ack}; 1 read -> 6"
            for ack in ("OK", "true", "0", "1", "204", '""', "{}")
        ),
        '0 write 5 -> {"type":"write_ok","in_reply_to":1}; 1 read -> {"value":5,"status":200,"latency_ms":3,"node":"n1"}',
        '0 put ["x",5] -> {"key":"x","value":5}; 1 get x -> {"kvs":[{"key":"x","value":5}],"count":1}',
        '0 get x -> {"found":false,"value":""}; 0 put ["x",5] -> x; 1 get x -> {"found":true,"value":5,"error":null}',
        '0 put x: 5 -> x: null; 1 get x: "" -> x: 5; 0 delete x: 5 -> x: true; 1 get x: -> x: null',
        '0 lock -> 2; 0 unlock {"token":2,"request_id":8} -> true; 1 lock -> 3',
        '0 transfer {"from":"a","to":"b","amount":5,"id":17} -> OK' + BANK,
        '0 SADD a -> 1; 1 SADD a -> 0; 1 SMEMBERS -> ["a"]',
    ],
)
def test_envelopes_echoes_and_acknowledgements_leave_a_history_upheld(text):
    assert isinstance(assess(history(text)).verdict, Upheld)


def test_a_violation_that_does_not_rest_on_an_unchecked_result_is_refuted():
    stale = history("0 enqueue a -> 1; 0 enqueue b -> 2; 1 dequeue -> b")
    assert verdict_name(assess(stale, model="queue").verdict) == "refuted"


@pytest.mark.parametrize(
    ("results", "model", "expected"),
    [
        pytest.param("1 0", None, "upheld", id="correct counts"),
        pytest.param("true false", None, "upheld", id="correct booleans"),
        pytest.param("OK OK", None, "upheld", id="acknowledgements"),
        pytest.param("0 1", None, "refuted", id="wrong counts"),
        pytest.param("false true", "kv", "refuted", id="wrong booleans"),
        pytest.param("false true", None, "undecided", id="the first delete may have been refused"),
        pytest.param("1 1", None, "undecided", id="1 may be an acknowledgement"),
        pytest.param("true true", None, "undecided", id="true may be an acknowledgement"),
    ],
)
def test_the_result_of_a_delete_is_checked(results, model, expected):
    deletes = "".join(f"0 delete x -> {each};" for each in results.split())
    assert (
        verdict_name(assess(history(f'0 put ["x",5] -> null; {deletes} 1 get x -> null'), model=model).verdict)
        == expected
    )


@pytest.mark.parametrize("value", [7, 8])
def test_a_delete_with_a_value_does_not_make_checkers_contradict_each_other(value):
    found = assess(history(f"0 put x: 7 -> x: null; 0 delete x: {value} -> x: null; 1 get x: -> x: 7"), frontier=True)
    assert not found.contradiction
    assert verdict_name(found.verdict) == ("refuted" if value == 7 else "undecided")
    assert found.about.history[2].value is MISSING


@pytest.mark.parametrize(
    "values", [(8, 8, 7), *(pytest.param(each, marks=pytest.mark.slow) for each in ((7, 8, 8), (8, 7, 8)))], ids=str
)
def test_a_delete_of_one_value_may_have_kept_any_other_that_was_put_last(values):
    """An order names each of three puts twice: at its invocation, and at its completion."""
    orders = {each for each in permutations((0, 0, 1, 1, 2, 2)) if each.index(0) < each.index(1) < each.index(2)}
    for order in sorted(orders):
        events = [
            f"{put} ok put x:" if put in order[:at] else f"{put} invoke put x: {values[put]}"
            for at, put in enumerate(order)
        ]
        text = ";".join([*events, "3 delete x: 7 -> x: null", "3 get x: -> x: 8"])
        may_be_last = {values[put] for put in order[order.index(2) :]}  # the others had completed before it began
        expected = "undecided" if 8 in may_be_last else "refuted"
        assert verdict_name(assess(history(text)).verdict) == expected, text


@pytest.mark.parametrize(("argument", "expected"), [('["x",7]', "refuted"), ('["y","x"]', "undecided")])
def test_a_delete_may_carry_a_key_and_a_value_but_not_two_keys(argument, expected):
    text = f'0 put ["x",7] -> null; 0 delete {argument} -> null; 1 get x -> 7'
    assert verdict_name(assess(history(text)).verdict) == expected
