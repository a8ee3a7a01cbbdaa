"""What a history is about is told by whoever asks, by its header, or by its operations; and these may be written in many ways."""

from __future__ import annotations

from typing import Any

import pytest

from upheld.checkers.assess import Linearizable
from upheld.checkers.inference import InferenceResult, infer
from upheld.checkers.verdict import verdict_name
from upheld.histories.event import MISSING
from upheld.histories.history import Header, History
from upheld.histories.notation import parse
from upheld.specs.objects import AppendList


def history(text: str, **header: Any) -> History:
    """Lines of notation, parted by semicolons; `0 put 1 -> 2` is an operation that was answered, `0 put 1` one that was not."""
    lines = []
    for line in filter(None, map(str.strip, text.split(";"))):
        asked, arrow, told = line.partition("->")
        process, action, *argument = asked.split(None, 2)
        if action in {"invoke", "ok", "fail", "info"}:
            lines.append(line)
            continue
        lines.append(f"{process} invoke {action} {argument[0] if argument else ''}")
        lines += [f"{process} ok {action} {told}"] if arrow else []
    return parse("\n".join(lines), header=Header(**header))


def about(text: str, **header: Any) -> InferenceResult:
    return infer(history(text, **header))


def told(found: History) -> list[Any]:
    """What each operation says; an answer of null is none."""
    return [
        (
            each.process,
            each.action,
            each.key,
            each.argument,
            each.outcome,
            None if each.result is MISSING else each.result,
        )
        for each in found.operations
    ]


# --- who says what it is about


def test_who_asks_is_believed_before_the_header_and_the_header_before_a_guess() -> None:
    read = history("0 read -> null", model="cas-register")
    assert infer(read, "bank").name == "bank"
    assert infer(read).name == "cas-register"
    assert about("0 read -> null").name == "register"


def test_a_model_of_ones_own_is_given_the_history_as_it_is() -> None:
    mine = history('0 append ["x",1] -> null; 0 read x -> [1]')
    found = infer(mine, AppendList())
    assert found.history is mine
    assert not found.notes


def test_a_header_that_names_another_object_than_it_tells_of_is_a_problem() -> None:
    assert "does not have push" in about("0 push 1 -> null", model="register").problem
    assert "the models are register" in about("0 push 1 -> null", model="heap").problem


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("bank", '0 transfer {"from":0,"to":1,"amount":5} -> true; 1 read -> {"0":10,"1":5}'),
        ("set", "0 add 1 -> null; 1 read -> [1]"),
        ("set", "0 broadcast 1 -> null; 1 read -> []"),
        ("set of writes", "0 write 1 -> null; 1 read -> [1]"),
        ("counter", "0 add 1 -> null; 1 read -> 1"),
        ("append-list", "0 append 1 -> null; 1 read -> [1]"),
        ("counter", "0 increment -> null; 1 read -> 1"),
        ("counter", "0 incr -> null; 1 value -> 1"),
        ("counter", "0 getAndIncrement -> 0; 1 get -> 1"),
        ("counter", "0 deposit 5 -> null; 1 withdraw 3 -> null; 1 balance -> 2"),
        ("counter", '0 INCRBY ["hits",5] -> 5; 1 GET hits -> 5'),
        ("set", "0 insert 1 -> null; 1 members -> [1]"),
        ("set", "0 add 1 -> null; 1 get -> [1]"),
        ("set", "0 add 1 -> true; 1 has 1 -> true; 1 remove 1 -> true; 1 members -> []"),
        ("kv", "0 setValue 1 -> null; 1 cell.get_value -> 1"),
        ("queue", "0 offer 1 -> true; 1 poll -> 1"),
        ("queue", "0 put 1 -> null; 1 take -> 1"),
        ("queue", "0 lpush 1; 1 rpop -> 1"),
        ("kv", '0 insert ["x",1] -> null; 1 lookup x -> 1; 1 remove x -> null'),
        ("mutex", "0 take -> true; 0 release -> true"),
        ("bank", '0 move ["a","b",5] -> null; 1 balances -> {"a":1,"b":7}'),
        ("queue", "0 enqueue 1 -> null; 1 drain -> [1]"),
        ("queue", "0 enqueue 1 -> null; 1 dequeue -> 1"),
        ("queue", "0 dequeue -> 1"),
        ("unique ids", "0 generate -> 1"),
        ("echo", "0 echo hello -> hello"),
        ("log", '0 send [["send","k",7]] -> [["send","k",[0,7]]]; 0 assign ["k"] -> ["k"]; 0 poll [["poll"]]'),
        ("long forks", '0 write [["w",8,1]]; 1 read [["r",8,null],["r",9,null]] -> [["r",8,1],["r",9,null]]'),
        ("multi-register", '0 txn [["w",8,3]]; 1 txn [["r",8,null],["w",9,4]] -> [["r",8,3],["w",9,4]]'),
        ("kv", "0 put 1; 1 get -> 1"),
        ("kv", "0 set 1; 1 read -> 1; 1 DELETE -> null"),
        ("cas-register", "0 r -> 1; 1 w 2; 2 compareAndSet [1,2]"),
        ("queue", "0 enq 1; 1 deq -> 1"),
        ("mutex", "0 acquire -> null; 0 release -> null"),
        ("mutex", "0 lock -> true; 1 lock -> false; 0 unlock -> true"),
        ("mutex", "0 acquire -> null; 1 release -> null; 0 acquire -> null"),
        ("owned-mutex", '0 acquire {"client":"c1"} -> true; 0 release {"client":"c1"} -> true'),
        ("reentrant-mutex", "0 acquire -> null; 0 acquire -> null; 0 release -> null"),
        ("fenced-mutex", '0 acquire 7 -> {"client":"c1","fence":3}; 0 release 8 -> {"client":"c1","fence":0}'),
    ],
)
def test_a_workload_is_known_by_what_its_operations_ask_and_answer(name: str, text: str) -> None:
    found = about(text)
    assert (found.name, found.problem) == (name, "")
    assert found.notes
    assert found.model is not None or found.checker is not None


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("0 add 1 -> null; 0 read -> null", "pass --model counter"),
        ("0 add 1 -> null; 0 read", "no read succeeded"),
        ("0 pop -> 1", "pass --model stack"),
        ('0 txn [["prepend","x",1]] -> [["prepend","x",1]]', "no checker for this yet"),
        ("0 elect n1 -> true", "no built-in model has the action 'elect'"),
        ("0 offer 1 -> true; 1 size -> 1; 1 poll -> 1", "what size does. Without it this is a history of a queue"),
        (
            "0 increment -> null; 0 reset -> null; 1 value -> 0",
            "what reset does. Without it this is a history of a counter",
        ),
        ('0 txn {"compare":1} -> true', "no checker for this yet"),
        ('0 put ["x",1] -> null; 0 append ["x",2] -> null; 0 get x -> [1,2]', "no checker for this yet"),
        ("0 generate -> null", "do not include the generated ID"),
        ("", "no client operations"),
    ],
)
def test_what_nobody_can_judge_is_said_with_what_to_do(text: str, problem: str) -> None:
    assert problem in about(text).problem


# --- requests and answers in other forms


PLAIN = "0 invoke put cart: 3; 0 ok put cart:; 1 invoke get cart:; 1 ok get cart: 3"


@pytest.mark.parametrize(
    "text",
    [
        '0 put ["cart",3] -> null; 1 get cart -> 3',
        '0 put ["cart",3] -> ["cart",3]; 1 get ["cart"] -> 3',
        '0 put ["cart",3] -> true; 1 get ["cart",null] -> ["cart",3]',
        '0 put {"key":"cart","value":3} -> OK; 1 get {"key":"cart"} -> 3',
        '0 put {"k":"cart","v":3} -> {"k":"cart","v":3}; 1 get {"k":"cart"} -> {"k":"cart","v":3}',
        '0 put {"Key":"cart","Value":3} -> true; 1 get {"Key":"cart"} -> [{"Key":"cart","Value":3,"ModifyIndex":7}]',
        '0 put {"key":"cart","value":3} -> null; 1 get cart -> {"kvs":[{"key":"cart","value":3,"version":1}],"count":1}',
        '0 put {"cart":3} -> null; 1 get cart -> {"cart":3}',
        (
            '0 put {"type":"put","key":"cart","value":3,"msg_id":1} -> {"type":"put_ok","in_reply_to":1}; '
            '1 get {"type":"get","key":"cart","msg_id":2} -> {"type":"get_ok","value":3}'
        ),
    ],
)
def test_a_key_may_stand_in_the_argument(text: str) -> None:
    found = about(text)
    assert told(found.history) == told(history(PLAIN))
    assert {"get.key", "put.key"} <= {entry.name for entry in found.coverage}


@pytest.mark.parametrize(
    ("text", "plain"),
    [
        ("0 write -> 5; 1 read -> 5", "0 write 5; 0 ok write; 1 read -> 5"),
        ("0 write 5 -> OK; 1 read -> 5", "0 write 5; 0 ok write; 1 read -> 5"),
        ('0 write {"value":5} -> null; 1 read -> {"type":"read_ok","value":5}', "0 write 5; 0 ok write; 1 read -> 5"),
        ("0 write 5 -> null; 1 read 5 -> 5", "0 write 5; 0 ok write; 1 invoke read; 1 ok read 5"),
        ("0 cas [1,2] -> [1,2]; 1 read -> 2", "0 cas [1,2] -> true; 1 read -> 2"),
        ("0 cas [1,2] -> null; 0 cas [1,2] -> false", "0 cas [1,2] -> true; 0 cas [1,2] -> false"),
        ('0 cas {"old":1,"new":2} -> {"ok":true}; 1 read -> 2', "0 cas [1,2] -> true; 1 read -> 2"),
        ('0 cas {"from":1,"to":2} -> swapped; 1 read -> 2', "0 cas [1,2] -> true; 1 read -> 2"),
        ("0 write [5] -> null; 1 read [] -> 5", "0 write 5; 0 ok write; 1 read -> 5"),
        ("0 write 5 -> null; 1 read {} -> 5", "0 write 5; 0 ok write; 1 read -> 5"),
        ('0 read -> {"error":"not found"}; 0 write 5 -> null', "0 read -> null; 0 write 5; 0 ok write"),
        (
            '0 read -> {"status":404,"message":"no such key"}; 0 write 5 -> null',
            "0 read -> null; 0 write 5; 0 ok write",
        ),
        (
            "0 enqueue 5; 0 ok enqueue; 1 dequeue -> 5; 1 dequeue -> empty",
            "0 enqueue 5; 0 ok enqueue; 1 dequeue -> 5; 1 dequeue -> null",
        ),
        (
            '0 invoke put x: 1; 0 ok put x:; 1 put ["x",2] -> null; 0 invoke get x:; 0 ok get x: 2',
            "0 invoke put x: 1; 0 ok put x:; 1 invoke put x: 2; 1 ok put x:; 0 invoke get x:; 0 ok get x: 2",
        ),
        ("0 add -> 5; 1 read -> [5]", "0 add 5; 0 ok add; 1 read -> [5]"),
        ('0 generate -> {"type":"generate_ok","id":"a-1"}', "0 generate -> a-1"),
        (
            '0 cas [1,2] -> true; 0 cas {"old":2,"new":3} -> {"type":"cas_ok"}; 1 read -> {"value":3}; 1 read -> 3',
            "0 cas [1,2] -> true; 0 cas [2,3] -> true; 1 read -> 3; 1 read -> 3",
        ),
        (
            '0 transfer ["a","b",5] -> null; 1 read -> {"balances":{"a":0,"b":5}}',
            '0 transfer {"from":"a","to":"b","amount":5} -> null; 1 read -> {"a":0,"b":5}',
        ),
        (
            '0 transfer {"source":0,"target":1,"amount":5} -> null; 1 read -> [0,5]; 1 read -> [{"id":0,"balance":7}]',
            '0 transfer {"from":0,"to":1,"amount":5} -> null; 1 read -> {"0":0,"1":5}; 1 read -> {"0":7}',
        ),
        (
            '0 txn [["write","x",1]] -> null; 1 txn [{"f":"read","key":"x"}] -> [{"f":"read","key":"x","value":1}]',
            '0 txn [["w","x",1]] -> [["w","x",1]]; 1 txn [["r","x",null]] -> [["r","x",1]]',
        ),
        (
            '0 cas ["x",1,2] -> true; 1 read x -> 2',
            "0 invoke cas x: [1,2]; 0 ok cas x: true; 1 invoke read x:; 1 ok read x: 2",
        ),
    ],
)
def test_requests_and_answers_are_understood_however_they_are_written(text: str, plain: str) -> None:
    assert told(about(text).history) == told(history(plain))


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("0 put 3 -> null; 1 get cart -> 3", 'get("cart") -> 3 seems to name a key, but put(3) -> null does not'),
        ("0 write -> 5; 1 invoke write", "the value of write() is unknown"),
        ("0 write 5 -> false", "is ok but returned false"),
        ("0 cas [1,2] -> 7", "unclear whether cas([1,2]) -> 7 took effect"),
        ('0 put ["a",1] -> null; 1 mget ["a","b"] -> [1,2]', "reads several keys"),
        ("0 withdraw 5 -> false; 1 balance -> 0", "if it did not take effect, record it as a fail"),
        ('0 put ["x",1] -> null; 1 get x -> [1,{"version":7}]', "record reads in the same form as writes"),
        ("0 enqueue 1 -> null; 0 enqueue 2 -> null; 1 dequeue -> [1,2]", "record reads in the same form as writes"),
        ('0 add 1 -> null; 1 read -> [{"id":1,"at":7}]', "record reads in the same form as writes"),
        ("0 write 1 -> null; 0 write 2 -> null; 1 read -> [2]", "a register's value or the list of all values written"),
        ("0 generate -> [1,2]; 0 generate -> [2,3]", "each could be one ID or several"),
    ],
)
def test_what_may_mean_several_things_is_asked_about(text: str, problem: str) -> None:
    assert problem in about(text).problem


@pytest.mark.parametrize(
    "text",
    [
        "0 write 5 -> null; 1 read -> 5",
        "0 write [1,2] -> null; 1 read -> [1,2]",
        '0 put {"key":"cart","value":3} -> null; 1 get -> {"key":"cart","value":3}',
        "0 invoke put x: 1; 0 ok put x:; 1 invoke get x:; 1 ok get x: 1",
    ],
)
def test_what_is_written_plainly_stays_as_it_is(text: str) -> None:
    assert verdict_name(Linearizable(about(text).model).check(about(text).history)) == "upheld"
    assert about(text).history == history(text)


def test_registers_begin_with_what_their_clients_found_before_anybody_wrote() -> None:
    assert about("0 read-init -> 0; 0 write 1 -> null").history.header.initial == 0
    assert about("0 read-init -> 0; 1 read-init -> 1; 0 write 1 -> null").history.header.initial is MISSING


def test_text_that_looks_like_the_number_that_was_written_is_pointed_out() -> None:
    assert any('"1" was read, which is text' in note for note in about('0 write 1 -> null; 1 read -> "1"').notes)
    assert any("1 was read, which is a number" in note for note in about('0 write "1" -> null; 1 read -> 1').notes)
    assert any('"7" was read' in note for note in about('0 add 7 -> null; 1 read -> ["7"]').notes)
    assert len(about("0 write 1 -> null; 1 read -> 2").notes) == 1


def test_a_name_that_several_clients_give_is_that_of_a_lock() -> None:
    found = about("0 acquire a -> null; 1 acquire b -> null; 0 release a -> null; 1 acquire a -> null")
    assert (found.name, [operation.key for operation in found.history.operations]) == ("mutex", ["a", "b", "a", "a"])
    assert "may name a lock, or its holder" in about("0 acquire a -> null; 1 acquire b -> null").problem
    assert "whether process 0: acquire() -> 0.5 succeeded" in about("0 acquire -> 0.5").problem
    assert (
        "process 1: acquire() -> null has no result, unlike others"
        in about("0 acquire -> OK; 1 acquire -> null").problem
    )


def test_a_part_of_a_history_of_locks_is_taken_for_the_same_lock() -> None:
    assert about("0 acquire -> null; 0 release -> null").history.header.model == "mutex"


def test_numbers_that_acquire_answers_are_fences_unless_they_only_say_yes_or_no() -> None:
    assert about("0 lock -> 1; 0 unlock -> 1; 1 lock -> 2").problem
    assert about("0 lock -> 1; 0 unlock -> null; 1 lock -> 2").name == "fenced-mutex"
    plain = about("0 lock -> 1; 1 lock -> 0; 0 unlock -> 1")
    assert (plain.name, [each.result for each in plain.history.operations]) == ("mutex", [True, False, True])


def test_names_of_actions_are_told_where_others_are_used() -> None:
    found = about("0 lock -> null")
    assert [event.action for event in found.history] == ["acquire", "acquire"]
    assert str(found.coverage[0]).startswith("action lock: treated as acquire")
    assert about("0 w 1 -> null; 0 juggle").history == history("0 w 1 -> null; 0 juggle")
    assert infer(history("0 set 1 -> null; 0 get -> null"), "lossy-map").notes == ()


def test_clients_of_a_bounded_queue_may_be_told_no() -> None:
    found = infer(history("0 enqueue 1 -> true; 0 enqueue 2 -> false"), "bounded-queue")
    assert (found.name, found.problem) == ("bounded-queue", "")
    assert [operation.result for operation in found.history.operations] == [True, False]
