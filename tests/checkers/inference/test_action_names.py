"""Actions are recognized by the names of common libraries, and `--actions` maps or sets aside the others."""

from pathlib import Path

import pytest
from shorthand import history

from upheld import Upheld, UsageError
from upheld.checkers.assess import assess
from upheld.checkers.inference import infer
from upheld.specs.objects import AppendList


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("model", "name", "text"),
    [
        (None, "deque", "0 addLast 1 -> null; 0 offerFirst 2 -> true; 0 removeFirst -> 2; 0 pollLast -> 1"),
        (None, "deque", "0 add 1 -> true; 0 push 2 -> null; 0 peekLast -> 1; 0 peek -> 2; 0 pop -> 2"),
        (None, "deque", "0 append 1 -> null; 0 appendleft 2 -> null; 0 pop -> 1; 0 popleft -> 2"),
        (None, "deque", "0 emplace_back 1 -> null; 0 push_front 2 -> null; 0 back -> 1; 0 pop_front -> 2"),
        (None, "deque", "0 PushBack 1 -> null; 0 PushFront 2 -> null; 0 PopFront -> 2"),
        (None, "deque", "0 LPUSH a -> null; 0 LPUSH b -> null; 0 LPOP -> b"),
        (None, "queue", "0 add 1 -> true; 0 element -> 1; 0 remove -> 1"),
        (None, "queue", "0 add 1 -> true; 0 remove -> 1"),
        (None, "queue", "0 offer 1 -> true; 0 peek -> 1; 0 poll -> 1"),
        (None, "queue", "0 send 1 -> null; 0 recv -> 1"),
        (None, "kv", '0 __setitem__ ["x",1] -> null; 0 __getitem__ x -> 1; 0 __delitem__ x -> null'),
        (None, "kv", '0 Store ["x",1] -> null; 0 CompareAndSwap ["x",1,2] -> true; 0 Load x -> 2; 0 Delete x -> null'),
        (None, "kv", '0 PUT ["x",1] -> 201; 0 GET x -> 1; 0 DELETE x -> 204'),
        (None, "kv", '0 put ["x",1] -> null; 0 remove x -> null; 0 get x -> null'),
        (None, "cas-register", "0 store 1 -> null; 0 compare_exchange_strong [1,2] -> true; 0 load -> 2"),
        (None, "counter", "0 incrementAndGet -> 1; 0 getAndAdd 2 -> 1; 0 intValue -> 3"),
        (None, "set", "0 insert 1 -> true; 0 insert 1 -> false; 0 erase 1 -> true; 0 __contains__ 1 -> false"),
        (None, "set", "0 SADD s: a -> s: 1; 0 SISMEMBER s: a -> s: 1; 0 SREM s: b -> s: 0"),
        (None, "mutex", "0 Lock -> true; 1 TryLock -> false; 0 Unlock -> true"),
        ("register", "register", "0 PUT 1 -> null; 0 GET -> 1"),
        ("kv", "kv", '0 POST ["x",1] -> 201; 0 GET x -> 1'),
        ("lossy-map", "lossy-map", '0 put ["x",1] -> null; 0 get x -> 1; 0 remove x -> null'),
        ("lru-cache", "lru-cache", '0 set ["x",1] -> null; 0 get x -> 1'),
        ("queue", "queue", "0 push 1 -> null; 0 push 2 -> null; 0 front -> 1; 0 pop -> 1"),
        ("queue", "queue", "0 put_nowait 1 -> null; 0 get_nowait -> 1"),
        ("queue", "queue", "0 append 1 -> null; 0 append 2 -> null; 0 popleft -> 1"),
        ("stack", "stack", "0 append 1 -> null; 0 append 2 -> null; 0 pop -> 2"),
        ("stack", "stack", "0 addFirst 1 -> null; 0 peekFirst -> 1; 0 pollFirst -> 1"),
        ("stack", "stack", "0 push 1 -> null; 0 top -> 1"),
        ("deque", "deque", "0 addFirst 1 -> null; 0 peekLast -> 1"),
        ("priority-queue", "priority-queue", "0 heappush 2 -> null; 0 heappush 1 -> null; 0 heappop -> 1"),
        ("bounded-queue", "bounded-queue", "0 offer 1 -> true; 0 poll -> 1"),
        ("blocking-queue", "blocking-queue", "0 put 2 -> true; 0 take -> 2"),
        ("semaphore", "semaphore", "0 wait -> null; 0 post -> null"),
        ("set", "set", "0 broadcast 1 -> null; 0 read -> [1]"),
        ("multiset", "multiset", "0 insert 2 -> true; 0 count 2 -> 1; 0 erase 2 -> 1"),
        ("log", "log", "0 add a -> 0; 0 get 0 -> a"),
        ("unique-ids", "unique-ids", "0 incrementAndGet -> 1; 0 incrementAndGet -> 2"),
    ],
)
def test_common_names_are_recognized(model, name, text):
    found = assess(history(text), model=model)
    assert (found.about.name, type(found.verdict)) == (name, Upheld), str(found.verdict)


def test_a_deque_is_not_mistaken_for_the_named_queue():
    with pytest.raises(UsageError, match="has no action"):
        assess(history("0 addFirst 1 -> null; 0 addLast 2 -> null; 0 pollFirst -> 1"), model="queue")


@pytest.mark.parametrize("model", [None, "deque"])
def test_the_user_maps_and_ignores_actions(model):
    recorded = history("0 cons 1 -> null; 0 size -> 1; 0 size; 1 snoc 2 -> null; 1 uncons -> 1")
    actions = {"cons": "push-front", "snoc": "addLast", "uncons": "pop_front", "size": "ignore", "absent": "pop-back"}
    found = assess(recorded, model=model, actions=actions)
    assert isinstance(found.verdict, Upheld)
    assert [each.action for each in found.about.history.operations] == ["push_front", "push_back", "pop_front"]
    entries = {entry.name: (entry.treatment, entry.count) for entry in found.verdict.coverage if entry.kind == "action"}
    assert entries == {"size": ("accepted", 2), **dict.fromkeys(("cons", "snoc", "uncons"), ("interpreted", 1))}


def test_two_actions_can_be_swapped():
    found = infer(history("0 read 1 -> null; 0 write -> 1"), actions={"read": "write", "write": "read"})
    assert [each.action for each in found.history.operations] == ["write", "read"]


def test_actions_are_mapped_for_a_model_of_ones_own():
    recorded = history('0 post {"value":1} -> null; 0 ping -> null; 0 feed -> [{"value":1}]')
    actions = {"post": "append", "feed": "read", "ping": "ignore"}
    assert isinstance(assess(recorded, model=AppendList(), actions=actions).verdict, Upheld)


@pytest.mark.parametrize(
    ("model", "message"),
    [
        (None, "--actions cons=push-frnt: there is no action 'push-frnt'; did you mean push_front"),
        (
            "register",
            "--actions cons=push-frnt: the model register has no action 'push-frnt'; it has read, write, ignore",
        ),
        (AppendList(), "the model append-list has no action"),
    ],
)
def test_an_unknown_target_is_an_error(model, message):
    with pytest.raises(UsageError, match=message):
        infer(history("0 cons 1 -> null"), model, actions={"cons": "push-frnt"})


@pytest.mark.parametrize(
    ("text", "header", "advice"),
    [
        ("0 frob -> 1", {}, "--actions NAME=ACTION"),
        ("0 write 1 -> null; 0 read -> 1; 0 ping -> null", {}, "--actions ping=ignore"),
        ("0 write 1 -> null; 0 ping -> null", {"model": "register"}, "--actions ping=ACTION"),
    ],
)
def test_a_message_about_an_unknown_action_names_the_option(text, header, advice):
    assert advice in infer(history(text, **header)).problem


def test_the_command_refutes_with_mapped_actions(upheld):
    Path("h.txt").write_text("0 invoke keep 1\n0 ok keep\n0 invoke ping\n0 ok ping\n0 invoke show\n0 ok show null\n")
    assert upheld("check", "h.txt", "--actions", "keep=write,show=read,ping=ignore").status == 1
    assert upheld("check", "h.txt", "--actions", "keep=wrte").status == 2
