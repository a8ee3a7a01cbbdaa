"""The replies of Redis and of similar stores are checked, and correct recordings are upheld without options."""

import pytest
from shorthand import history

from upheld import Refuted, Undecided, Upheld, check_linearizability
from upheld.checkers.inference import readings

SET = '0 SET x: "a" -> x: true;'
PUT = '0 put x: "a" -> x: null;'
CYCLE = f"{PUT} 0 delete x: -> x: 1; 0 delete x: -> x: 0;"


@pytest.mark.parametrize(
    ("text", "model", "expected"),
    [
        ("0 LPUSH a -> 1; 0 LPUSH b -> 2; 1 RPOP -> a; 1 RPOP -> b; 1 RPOP -> null", None, Upheld),
        ("0 RPUSH 1 -> 1; 0 RPUSH 7 -> 2; 0 RPUSH 3 -> 3; 1 LPOP -> 1", None, Upheld),
        ("0 RPUSH 5 -> 1; 0 RPUSH 7 -> 2; 0 RPUSH 2 -> 2; 1 LPOP -> 5", "queue", Refuted),
        ("0 RPUSH a -> 1; 0 RPUSH b -> 1; 1 LPOP -> a", None, Undecided),
        ("0 RPUSH a -> 1; 1 LPOP -> a; 0 RPUSH b -> 1; 1 LPOP -> b", None, Upheld),
        ("0 RPUSH a -> ; 1 LPOP -> null; 1 LPOP -> a", None, Refuted),
        ("0 push a -> ; 0 push b -> ; 1 shift -> b", None, Refuted),
        ("0 LPUSH a -> 1; 0 RPUSH b -> 2; 1 RPOP -> b", None, Upheld),
        ("0 LPUSH a -> 1; 0 LPUSH b -> 3; 1 LPOP -> b", None, Refuted),
        ("0 LPUSH a -> 1; 0 LPUSH b -> 2; 1 LPOP -> b", "stack", Upheld),
        ("0 LPUSH a -> 1; 2 LPUSH b; 0 LPUSH c -> 3; 1 RPOP -> a", None, Upheld),
        ('0 APPEND x: "é" -> x: 2; 0 APPEND x: "b" -> x: 3; 1 GET x: -> x: "éb"', None, Upheld),
        ('0 APPEND x: "a" -> x: 1; 0 APPEND x: "b" -> x: 3; 1 GET x: -> x: "ab"', None, Refuted),
        ('0 append x: "a" -> x: 17; 0 append x: "b" -> x: 18; 1 get x: -> x: "ab"', None, Undecided),
        ('0 append x: "a" -> x: 17; 0 append x: "b" -> x: 18; 1 get x: -> x: "a"', None, Refuted),
        ('0 GET -> null; 0 INCR -> 1; 0 INCR -> 2; 1 GET -> "2"', None, Upheld),
        ('0 GET -> null; 0 INCR -> "1"; 0 INCR -> "2"; 1 GET -> "2"', "counter", Upheld),
        ('0 INCR -> 1; 0 INCR -> 2; 1 GET -> "1"', None, Refuted),
        ("0 INCR -> 1; 0 INCR -> 2; 1 GET -> null", None, Refuted),
        ("0 read -> null; 0 add 2 -> ; 1 read -> 2", None, Upheld),
        ('0 read -> null; 0 add 2 -> ; 1 read -> "2"', "counter", Upheld),
        ('0 add 2 -> ; 1 read -> "2"; 2 read -> 2.0', "counter", Upheld),
        ('0 add 2 -> ; 1 read -> "2"; 2 read -> 3.0', "counter", Refuted),
        ('0 INCR -> 1.0; 0 INCR -> 2.0; 1 GET -> "2"', None, Upheld),
        ("0 incr -> 200; 0 incr -> 200; 1 get -> 2", None, Upheld),
        (f"0 EXISTS x: -> x: 0; {SET} 1 EXISTS x: -> x: 1", None, Upheld),
        (f"{SET} 1 EXISTS x: -> x: 0", None, Refuted),
        (f"{SET} 1 containsKey y: -> y: true", "kv", Refuted),
        ('0 SET ["x",1] -> "OK"; 1 EXISTS "x" -> true; 1 EXISTS "y" -> false', None, Upheld),
        (f"{SET} 1 EXISTS x: -> x: 2", None, Undecided),
        ('0 SETNX x: "a" -> x: 1; 1 SETNX x: "b" -> x: 0; 1 GET x: -> x: "a"', None, Upheld),
        ('0 SETNX x: "a" -> x: true; 1 SETNX x: "b" -> x: true', "kv", Refuted),
        ('0 putIfAbsent x: "a" -> x: null; 1 get x: -> x: "a"', None, Upheld),
        (f"{SET} 1 DEL x: -> x: 2; 1 DEL x: -> x: 0", None, Refuted),
        (f"{CYCLE} {PUT} 1 delete x: -> x: 2", None, Undecided),
        (f"{CYCLE} {PUT} 1 delete x: -> x: 2; 1 delete x: -> x: 1", None, Undecided),
        (f'{CYCLE} {PUT} 1 delete x: -> x: 2; 1 get x: -> x: "a"', None, Refuted),
        ("0 enqueue a -> ; 1 peek -> a; 1 dequeue -> a", None, Upheld),
        ("0 LPUSH a -> 1; 0 LPUSH b -> 2; 1 peek -> b; 1 RPOP -> a", None, Refuted),
        ("0 append a -> ; 0 append b -> ; 1 peek -> b; 1 popleft -> a", None, Refuted),
        ("0 write 1 -> ; 0 exists -> true; 0 read -> 1", None, Upheld),
        ("0 offer a -> true; 1 peek -> a", None, Upheld),
        ("0 put a -> ; 1 peek -> a; 1 take -> a", None, Upheld),
        ("0 enqueue a -> ; 1 peek -> a; 1 drain -> []", None, Refuted),
        ('0 enqueue a -> ; 1 peek -> b; 1 drain -> ["a"]', None, Undecided),
    ],
)
@pytest.mark.sampled
def test_verdict(text, model, expected):
    verdict = check_linearizability(history(text), model)
    assert isinstance(verdict, expected), str(verdict)


@pytest.mark.parametrize(
    ("text", "model", "actions"),
    [
        ('0 INCR -> 1; 0 INCR -> 2; 1 GET -> "2"', "counter", {"INCR": "add-and-get", "GET": "read"}),
        ("0 add 5 -> 5; 0 add 2 -> 7; 1 read -> 7", "counter", {"add": "add-and-get"}),
        ('0 NX x: "a" -> x: 1; 1 HAS x: -> x: 1', None, {"NX": "putIfAbsent", "HAS": "exists"}),
        ('0 NX x: "a" -> x: 1; 1 HAS x: -> x: 1', "kv", {"NX": "put-if-absent", "HAS": "exists"}),
    ],
)
def test_actions_can_be_mapped(text, model, actions):
    assert isinstance(check_linearizability(history(text), model, actions=actions), Upheld)


def test_a_peek_among_ambiguous_names_suggests_the_queue():
    recorded = history("0 put a -> ; 1 peek -> a; 1 get -> a")
    assert "--model queue" in check_linearizability(recorded).reason
    assert isinstance(check_linearizability(recorded, "queue"), Upheld)


def test_a_list_that_was_not_empty_is_pointed_out():
    verdict = check_linearizability(history("0 RPUSH a -> 3; 0 RPUSH b -> 4; 0 LPOP -> z"))
    assert "--initial" in str(verdict)


def test_lengths_that_a_quick_search_does_not_decide_are_named(monkeypatch):
    monkeypatch.setattr(readings, "quick_step_limit", lambda _: 1)
    recorded = history("0 RPUSH a -> 1; 0 RPUSH b -> 2; 0 LPOP -> a")
    assert "--accept RPUSH.result" in check_linearizability(recorded).reason
    assert isinstance(check_linearizability(recorded, accept=["RPUSH.result"]), Upheld)


def test_an_empty_dequeue_of_an_unordered_queue_is_accounted_for():
    verdict = check_linearizability(history("0 enqueue a -> ; 1 dequeue -> null; 1 dequeue -> a"))
    assert isinstance(verdict, Undecided)
    assert [(each.treatment, each.count) for each in verdict.coverage if each.name == "dequeue.result"] == [
        ("ignored", 1)
    ]
    assert "--model bag to forbid it" in verdict.reason
