"""Convergence of maps, lists, text, counters and sets, in the forms in which clients record them."""

from __future__ import annotations

import json
from typing import Any

import pytest

from upheld import Header, History, Refuted, Undecided, Upheld, parse
from upheld.checkers.assess import assess
from upheld.checkers.convergence.witness import InvalidFinalState
from upheld.checkers.verdict import Verdict, verdict_name

LOST, APART = "missing-update", "divergent-finals"


def history(text: str, *finals: str, **header: Any) -> History:
    """Parse `0 put x: 1; 1 get x: -> 1; 0 put x: 2 -> ?`, and add a final read for each process."""
    lines = []
    finals = finals * 2 if len(finals) == 1 else finals
    steps = [*filter(None, map(str.strip, text.split(";")))]
    steps += ["phases"] * bool(finals) + [
        f"{at} {each}" for at, reads in enumerate(finals) for each in reads.split(";")
    ]
    for step in steps:
        if step == "phases":
            lines += [f"phases info {phase}" for phase in ("heal", "quiet", "final")]
            continue
        request, _, result = map(str.strip, step.partition("->"))
        process, action, *rest = request.split(None, 2)
        key = "".join(word for word in "".join(rest).split()[:1] if word.endswith(":") and word[0].isalnum())
        outcome = {"?": "info", "fail": "fail"}.get(result, "ok")
        lines += [
            f"{process} invoke {action} {''.join(rest)}",
            f"{process} {outcome} {action} {key} {result * (outcome == 'ok')}",
        ]
    return History(parse("\n".join(lines)).columns, header=Header(**header), lines=range(1, len(lines) + 1))


def check(recorded: History, **options: Any) -> Verdict:
    return assess(recorded, **{"consistency": "eventual", **options}).verdict


def kind_of(verdict: Verdict) -> str:
    return verdict.anomaly.kind if isinstance(verdict, Refuted) else verdict_name(verdict)


def expect(recorded: History, expected: str) -> None:
    verdict = check(recorded)
    assert kind_of(verdict) == expected, verdict
    if isinstance(verdict, Refuted):
        assert verdict.anomaly.history is not None
        assert kind_of(check(verdict.anomaly.history)) == expected


MAPS = {
    "a delete reaches all": ("0 put x: 1; 0 delete x:", "get x: -> null", "upheld"),
    "a delete is lost": ("0 put x: 1; 0 del x:", "get x: -> 1", LOST),
    "the delete may not have seen the put": ("0 put x: 1; 1 delete x:", "get x: -> 1", "upheld"),
    "the delete had seen the put": ("0 put x: 1; 1 get x: -> 1; 1 delete x:", "get x: -> 1", LOST),
    "it had seen one of two equal puts": (
        "0 put x: 1; 0 put x: 1; 1 get x: -> 1; 1 delete x:",
        "get x: -> 1",
        "upheld",
    ),
    "each deletes its own equal put": ("0 put x: 1; 1 put x: 1; 0 delete x:; 1 delete x:", "get x: -> 1", LOST),
    "a deleted value comes back": ("0 put x: 1; 0 delete x:; 0 put x: 2", "get x: -> 1", LOST),
    "a put after the delete is lost": ("0 put x: 1; 0 delete x:; 0 put x: 2", "get x: -> null", LOST),
    "remove wins": ("0 delete x:; 0 put x: 1; 1 delete x:; 1 put x: 2", "get x: -> null", "upheld"),
    "the delete timed out": ("0 put x: 1; 2 get x: -> 1; 2 delete x: -> ?", "get x: -> 1", "upheld"),
    "the delete failed": ("0 put x: 1; 0 delete x: -> fail", "get x: -> null", LOST),
    "the delete was refused": ("0 put x: 1; 0 delete x: -> false", "get x: -> 1", "upheld"),
    "deletes return the value": ("0 set x: 7; 0 remove x: -> 7", "get x: -> null", "upheld"),
    "an observed put is lost": ("0 delete y:; 2 put x: 1 -> ?; 1 get x: -> 1", "get x: -> null", LOST),
    "a phantom": ("0 put x: 1; 1 get x: -> 2; 0 delete x:", "get x: -> null", "phantom"),
    "nothing was put": ("0 delete x:", "get x: -> null", "undecided"),
    "keys in arguments": ('0 set ["x",1]; 0 del "x"', 'get "x" -> 1', LOST),
    "whole": ("0 put x: 1; 1 put y: 2; 0 delete x:", 'read -> {"y":2}', "upheld"),
    "whole, as pairs": ("0 put x: 1; 1 put y: 2", 'entries -> [["y",2],["x",1]]', "upheld"),
    "whole, with numbers as keys": ("0 put 1: 5; 1 put 2: 6", 'read -> {"1":5,"2":6}', "upheld"),
    "whole, with floats": ("0 put x: 1", 'read -> {"x":1.0}', "upheld"),
    "whole, lacking a key": ('0 set ["x",1]; 1 set ["y",2]', 'to_py -> {"y":2}', LOST),
    "whole, and empty": ('0 set {"key":"x","value":1}', "read -> {}", LOST),
    "whole, with a foreign key": ('0 set {"x":1}; 1 set {"y":1}', 'read -> {"x":1,"y":1,"z":1}', "phantom"),
    "a register of objects": ('0 write {"x":1}; 1 write {"y":1}', 'read -> {"y":1}', "upheld"),
    "siblings": ("0 put x: 1; 1 put x: 2", "get x: -> [1,2]", "upheld"),
    "siblings of a register": ("0 write 1; 1 write 2; 1 write 3", "read -> [1,3]", "upheld"),
    "siblings that are arrays": ("0 put x: [1]; 1 put x: [2]", "get x: -> [[1],[2]]", "upheld"),
    "a single sibling is bare": ("0 put x: 1; 0 get x: -> 1; 1 put x: 2", "get x: -> [1,2]", "upheld"),
    "siblings with clocks": (
        "0 put x: 1; 1 put x: 2",
        'get x: -> [{"value":1,"vv":[1]},{"value":2,"vv":[0]}]',
        "upheld",
    ),
    "names with the kind": ("0 map_set x: 1; 0 map_delete x:", "map_get x: -> 1", LOST),
    "no sibling is left": ("0 put x: 1", "get x: -> []", LOST),
    "a deleted sibling": ("0 put x: 1; 1 put x: 2; 0 delete x:", "get x: -> [1,2]", LOST),
    "a foreign sibling": ("0 put x: 1; 1 put x: 2", "get x: -> [1,2,3]", "phantom"),
    "a value and its version": ("0 put x: 1", "get x: -> [1,3]", "undecided"),
    "a sibling twice": ("0 put x: 1; 1 put x: 2", "get x: -> [1,2,2]", "duplicate"),
    "no sibling was ever put": ("0 delete x:", "get x: -> []", "undecided"),
    "whole, with a key twice": ("0 put x: 1; 0 put y: 2", 'entries -> [["x",9],["x",1],["y",2]]', "undecided"),
    "whole, but one read is not": ('0 put x: 1; 1 read -> "unavailable"', 'read -> {"x":1}', "undecided"),
    "syncs are recorded": ("0 put x: 1; 1 sync 0; 1 delete x:", "get x: -> null", "upheld"),
}

AB = '0 insert [0,"a"]; 1 insert [0,"b"]; '
HELLO = '1 insert [0,"!"]; 0 insert [0,"hello"]; '
LISTS = {
    "inserts": (AB, 'read -> ["b","a"]', "upheld"),
    "a lost insert": (AB, 'read -> ["b"]', LOST),
    "everything is lost": (AB, "read -> []", LOST),
    "a duplicate": (AB, 'read -> ["b","a","a"]', "duplicate"),
    "a phantom": (AB + '0 read -> ["a","c"]', 'read -> ["a","b"]', "phantom"),
    "a repeated element": (AB + '1 insert [1,"a"]', 'read -> ["b","a","a"]', "upheld"),
    "one of a repeated element is lost": (AB + '1 insert [1,"a"]', 'read -> ["b","a"]', LOST),
    "a delete": (AB + "0 delete 0", 'read -> ["b"]', "upheld"),
    "two deletes of one element": (AB + "0 delete 0; 1 delete 0", 'read -> ["b"]', "upheld"),
    "a lost delete": (AB + "0 delete 0", 'read -> ["a","b"]', LOST),
    "a delete cannot remove a later insert": (AB + '0 delete 0; 1 insert [0,"c"]', 'read -> ["a","b"]', LOST),
    "a deleted element comes back": (
        AB + '0 read -> ["a","b"]; 0 delete 0; 0 read -> ["b"]; 1 delete 0',
        'read -> ["a"]',
        LOST,
    ),
    "the only editor's delete hits another element": (
        '0 insert [0,"a"]; 0 insert [1,"b"]; 0 delete 0',
        'read -> ["a"]',
        LOST,
    ),
    "positions count from 1": ('0 insert [1,"a"]; 0 insert [2,"b"]; 0 delete 1', 'read -> ["b"]', "upheld"),
    "a delete returns its element": (AB + '0 delete 0 -> "a"; 1 delete 0 -> "a"', "read -> []", LOST),
    "a delete returns nothing": (AB + '0 pop -> "a"; 0 pop -> null', 'read -> ["b"]', "upheld"),
    "a delete by element": (AB + '0 remove "a"', 'read -> ["b"]', "upheld"),
    "a lost delete by element": (AB + '0 remove "a"', 'read -> ["a","b"]', LOST),
    "an element that has not arrived": (AB + '0 remove "b"', 'read -> ["a","b"]', "upheld"),
    "numbers are elements": ("0 insert [0,1]; 0 insert [1,0]; 0 remove 1", "read -> [0]", "upheld"),
    "the position comes last": ("0 insert [7,0]; 1 insert [8,0]", "read -> [7,8]", "upheld"),
    "the position is the key": ('0 insert 0: "a"; 1 insert 0: "b"; 1 delete 0:', 'read -> ["a"]', "upheld"),
    "objects": ('0 insertAt {"index":0,"value":"a"}; 1 insertAt {"pos":0,"value":"b"}', 'toArray -> ["a"]', LOST),
    "anchors": ('0 insert [null,"a"]; 0 insert {"after":"a","value":"b"}; 0 delete "a"', 'read -> ["b"]', "upheld"),
    "several elements at once": ("0 insert [0,[1,2,3]]; 1 push 4; 0 delete [0,2]", "read -> [3,4]", "upheld"),
    "a replaced element": (AB + '0 set [0,"c"]; 1 set [0,"d"]', 'read -> ["d","b"]', "upheld"),
    "a move undoes a delete": (AB + "0 delete 0; 1 move [0,1]", 'read -> ["b","a"]', "upheld"),
    "a delete of the whole list": ("0 rpush k: 1; 0 rpush k: 2; 0 del k:", "get k: -> []", "upheld"),
    "clear": (AB + "0 clear", 'read -> ["b"]', "upheld"),
    "two lists": ('0 insert p: [0,"a"]; 1 insert q: [0,"b"]', 'read p: -> ["a"]; read q: -> []', LOST),
    "an insert timed out": (AB + '2 insert [0,"c"] -> ?', 'read -> ["a","b"]', "upheld"),
    "and was read": (AB + '2 insert [0,"c"] -> ?; 0 read -> ["c","a"]', 'read -> ["a","b"]', LOST),
    "a set of pairs": ('0 insert [0,"a"]; 1 insert [0,"b"]', 'read -> [[0,"b"],[0,"a"]]', "upheld"),
    "an unknown form": (AB + '0 delete {"where":1}', 'read -> ["a"]', "undecided"),
    "a delete by an unknown ID": (AB + '0 delete "id-1"', 'read -> ["a"]', "undecided"),
    "completions repeat the index": ("0 insert [0,0]; 1 insert [0,1]; 0 delete 0 -> 0", "read -> [0]", "upheld"),
    "only deletes have positions": ('0 insert "a"; 1 insert "b"; 0 delete 0', 'read -> ["b"]', "upheld"),
    "no position is recorded": ('0 insert "a"; 1 insert "b"; 1 insert "c"; 0 delete', 'read -> "cb"', "upheld"),
    "elements are objects": ('0 push {"text":"x"}; 1 push {"text":"y"}', 'read -> [{"text":"y"}]', LOST),
    "elements have IDs": ('0 insert {"index":0,"value":"a","id":"p"}; 0 delete {"id":"p"}', 'read -> ["a"]', LOST),
    "only edits name the list": ('0 insert p: [0,"a"]', 'read -> "a"', "undecided"),
    "a range": (HELLO + "0 delete [1,3]", 'text -> "ho!"', "upheld"),
    "a range with an end": (HELLO + "0 delete [1,3]", 'text -> "hlo!"', "upheld"),
    "a range that removes too much": (HELLO + '0 delete {"index":1,"length":2}', 'text -> "ho!"', LOST),
    "a range that is lost": (HELLO + '0 delete {"from":1,"to":3}', 'text -> "hello!"', LOST),
    "a range past the end": (HELLO + "0 delete [3,9]", 'text -> "hel!"', "upheld"),
    "a range of which too little is gone": (HELLO + '0 delete {"index":0,"count":3}', 'text -> "llo!"', LOST),
    "a delete of what others inserted is lost": (AB + '2 delete {"index":1,"count":1}', 'read -> ["a","b"]', LOST),
    "a delete beyond all inserts": (AB + '2 delete {"index":2,"count":1}', 'read -> ["a","b"]', "upheld"),
    "a delete of all inserts is lost": (AB + '2 delete {"count":2,"index":0}', 'read -> ["a","b"]', LOST),
    "a delete of more than all inserts": (AB + '2 delete {"count":3,"index":0}', 'read -> ["a","b"]', "upheld"),
    "a delete after an empty read": (AB + "2 read -> []; 2 delete 0", 'read -> ["a","b"]', "undecided"),
    "a lost clear": (AB + "0 clear", 'read -> ["a","b"]', LOST),
    "a clear at an empty replica": (AB + "2 clear", 'read -> ["a","b"]', "upheld"),
    "a delete by element removes equal ones": (AB + '1 insert [0,"a"]; 0 remove "a"', 'read -> ["b"]', "upheld"),
    "pop takes the last": ("0 push 1; 0 push 2; 0 pop", "read -> [1]", "upheld"),
    "pop takes the first": ("0 push 1; 0 push 2; 0 pop", "read -> [2]", LOST),
    "shift takes the last": ("0 push 1; 0 push 2; 0 shift", "read -> [1]", LOST),
    "positions after a timeout": ('0 insert [0,"a"]; 0 insert [0,"b"] -> ?; 0 delete 0', "read -> []", "upheld"),
    "a read belies the positions": (
        '0 insert [0,"a"]; 0 insert [1,"b"]; 0 read -> ["b","a"]; 0 delete 0',
        'read -> ["a"]',
        "upheld",
    ),
    "a replacement hides another for a while": (
        AB + '1 set [0,"d"]; 2 set [0,"c"]; 1 insert [1,"x"]; 0 read -> ["d","b"]; 0 delete 1; 0 read -> ["c","b"]',
        'read -> ["d","b"]',
        "upheld",
    ),
    "a splice": (HELLO + '0 splice [0,1,"J"]', 'toString -> "Jello!"', "upheld"),
    "text as characters": (HELLO + "0 delete 0", 'read -> ["e","l","l","o","!"]', "upheld"),
    "lengths in UTF-16": ('0 insert [0,"a🙂b"]; 0 splice {"pos":1,"del":2}', 'read -> "ab"', "upheld"),
    "lengths in bytes": ('0 insert [0,"é日b"]; 0 splice {"pos":2,"del":3}', 'read -> "éb"', "upheld"),
    "lengths in graphemes": ('0 insert [0,"👩‍💻🇩🇪b"]; 0 splice {"pos":0,"del":2}', 'read -> "b"', "upheld"),
    "a broken emoji": ('0 insert [0,"a🙂"]; 1 insert [0,"b"]', 'read -> "ba\ufffd"', "phantom"),
}

OTHERS = {
    "inc and dec": ("0 inc; 1 inc 3; 1 dec", "value -> 3", "upheld"),
    "a lost decrement": ("0 inc 5; 1 dec 2", "get -> 5", LOST),
    "signed decrements": ("0 inc 5; 1 dec -2", "get -> 3", "upheld"),
    "floats": ("0 increment 5; 1 increment 2.0", "read -> 7.0", "upheld"),
    "local sums": ("0 incr -> 1; 1 incr -> 1; 1 incr -> 2", "get -> 3", "upheld"),
    "all counters at once": ("0 inc x: 1; 1 inc y: 2; 1 inc x: 2", 'read -> {"x":3,"y":2}', "upheld"),
    "one of them is missing": ("0 add x: 1; 1 add y: 2", 'read -> {"x":1}', LOST),
    "a register": ("0 set 1; 1 set 2", "get -> 1", "upheld"),
    "each removes its own add": ("0 add 1; 1 add 1; 0 remove 1; 1 remove 1", "read -> [1]", LOST),
    "the element is the key": ("0 add a:; 1 add b:; 0 del a:", 'read -> ["b"]', "upheld"),
    "membership": ("0 add 1; 0 add 2; 0 remove 1; 1 contains 1 -> true", "read -> [2]", "upheld"),
    "only membership": ("0 add 1; 0 add 2; 0 remove 1", "contains 1 -> false; contains 2 -> true", "upheld"),
    "membership, and no array": ('0 add 1; 1 read -> "unavailable"', "contains 1 -> true", "undecided"),
    "membership that is no boolean": ('0 add 1; 1 contains 2 -> "unavailable"', "read -> [1]", "undecided"),
    "a set that is unavailable": ('0 add 1; 1 read -> "unavailable"', "read -> [1]", "undecided"),
    "final membership": ("0 add 1; 0 remove 1", "has 1 -> true", LOST),
}
CASES = {
    f"{kind}: {name}": case
    for kind, each in (("map", MAPS), ("list", LISTS), ("other", OTHERS))
    for name, case in each.items()
}


@pytest.mark.parametrize(("text", "final", "expected"), CASES.values(), ids=CASES)
@pytest.mark.sampled
def test_replicas_that_agree(text: str, final: str, expected: str) -> None:
    expect(history(text, final), expected)


@pytest.mark.parametrize(
    ("text", "one", "other", "expected"),
    [
        ("0 put x: 1; 1 delete x:", "get x: -> 1", "get x: -> null", APART),
        ("0 put x: 1; 1 put y: 1", 'read -> {"x":1,"y":1}', 'read -> {"y":1}', APART),
        ("0 put x: 1; 1 put x: 2", "get x: -> [1,2]", "get x: -> [2]", APART),
        ("0 put x: 1; 1 put x: 2", "get x: -> [1,2]", "get x: -> [2,1]", "upheld"),
        (AB, 'read -> "ab"', 'read -> "ba"', APART),
        ("0 push 1; 1 push 2", "read -> [1,2]", "read -> [2,1]", APART),
        ("0 insert 1; 1 insert 2", "read -> [1,2]", "read -> [2,1]", "upheld"),
    ],
)
def test_replicas_that_differ(text: str, one: str, other: str, expected: str) -> None:
    expect(history(text, one, other), expected)


@pytest.mark.parametrize(
    ("text", "final", "initial", "expected"),
    [
        ('0 insert [0,"a"]; 1 delete 0', 'read -> "ay"', "xy", "upheld"),
        ('0 insert [0,"a"]', 'read -> "ay"', "xy", LOST),
        ("0 put y: 2", 'read -> {"x":1,"y":2}', parse('0 invoke put {"x":1}')[0].value, "upheld"),
        ('0 insert x: [0,"a"]', 'read x: -> "ab"; read y: -> ""', "b", LOST),
        ('0 insert [0,"a"] -> ?; 0 delete 0 -> "p"; 0 insert [0,"b"] -> ?', 'read -> ["p"]', ("p",), LOST),
        ("0 add 3", "contains 1 -> true; contains 2 -> false; contains 3 -> true", (1,), "upheld"),
        ("0 add 3", "contains 1 -> false; contains 3 -> true", (1,), LOST),
        ("0 put y: 2", 'read -> {"y":2}', parse('0 invoke put {"x":1}')[0].value, LOST),
        ("0 put x: 1; 0 delete x:", 'get x: -> ""', "", "upheld"),
    ],
)
def test_an_initial_state(text: str, final: str, initial: Any, expected: str) -> None:
    assert kind_of(check(history(text, final, initial=initial))) == expected


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        (AB + '0 final-read -> "ab"', "two final reads"),
        (AB + '0 final-read -> "ab"; 2 read -> "a"; 1 final-read -> "ab"', "may only be stale"),
        (AB + '0 final-read -> "ab"; 0 delete 0; 1 final-read -> "b"', "had not completed"),
        (AB + '0 read -> "ab"; 1 read -> "ab"', "no final reads"),
    ],
)
def test_final_reads_that_do_not_show_convergence(text: str, reason: str) -> None:
    verdict = check(history(text))
    assert isinstance(verdict, Undecided)
    assert reason in verdict.reason


def test_unmarked_reads_name_the_option_and_its_verdict() -> None:
    recorded = history(AB + '0 text -> "ab"; 1 text -> "ba"')
    assert "pass --settle 0s; the verdict is then refuted" in check(recorded).notes[-1]
    assert kind_of(check(recorded, settle_ns=0)) == APART


def test_an_upheld_list_says_what_was_not_checked() -> None:
    recorded = history(AB + "0 delete 0", 'read -> ["b"]')
    verdict = check(recorded)
    assert isinstance(verdict, Upheld)
    assert {"order", "deleted-elements"} <= {entry.name for entry in verdict.coverage}
    verdict.witness.recheck(recorded)
    with pytest.raises(InvalidFinalState):
        verdict.witness.recheck(history(AB + "0 delete 0", 'read -> ["a"]'))


def test_the_family_does_not_hide_an_explicit_question_about_strong_convergence() -> None:
    recorded = history("0 put x: 1; 1 put x: 2", "get x: -> 1")
    assert [each.consistency for each in assess(recorded, consistency="eventual").verdicts] == ["eventual.visibility"]
    assert isinstance(check(recorded, consistency="eventual.strong"), Undecided)


def test_other_models_in_the_question_do_not_change_the_verdict() -> None:
    verdicts = assess(history(AB, 'read -> ["b","a"]'), consistency="eventual,session.monotonic-reads").verdicts
    assert [*map(verdict_name, verdicts)] == ["upheld", "undecided"]
    siblings = history("0 put x: 1; 1 put x: 2", "get x: -> [1,2]")
    assert isinstance(assess(siblings, consistency="eventual,linearizable").verdicts[0], Upheld)


@pytest.mark.parametrize(
    ("text", "final"),
    [
        (AB, 'read -> ["b","a"]'),
        ('0 insert 0: "a"; 1 insert 0: "b"', 'read -> ["b","a"]'),
        ("0 put x: 1; 1 put x: 2", "get x: -> [1,2]"),
        ("0 put x: 1; 1 put y: 2", 'read -> {"x":1,"y":2}'),
    ],
)
def test_the_default_check_refers_to_convergence(text: str, final: str) -> None:
    verdict = assess(history(text, final)).verdict
    assert isinstance(verdict, Undecided)
    assert verdict.reason.endswith("pass --consistency eventual, which is upheld")


def test_the_default_check_refutes_a_list_that_does_not_converge() -> None:
    assert kind_of(assess(history(AB, 'read -> "ab"', 'read -> "ba"')).verdict) == APART


@pytest.mark.parametrize(("second_read", "status"), [(["b", "a"], 0), (["a", "b"], 1)])
def test_a_field_index_that_does_not_number_the_events_is_a_position(upheld, tmp_path, second_read, status):
    events = []
    for element in "ab":
        events += [
            {"process": 0, "type": kind, "f": "insert", "index": 0, "value": element} for kind in ("invoke", "ok")
        ]
    for process, result in enumerate((["b", "a"], second_read)):
        read = {"process": process, "f": "read", "final": True}
        events += [{**read, "type": "invoke"}, {**read, "type": "ok", "value": result}]
    (tmp_path / "list.jsonl").write_text("\n".join(map(json.dumps, events)))
    assert upheld("check", "list.jsonl", "--consistency", "eventual").status == status


BOTH_READ = "0 put x: 1; 1 put x: 2; 0 get x: -> [1,2]"


@pytest.mark.parametrize(
    ("text", "final", "expected"),
    [
        pytest.param(f"{BOTH_READ}; 0 put x: 9", "[1,2]", LOST, id="lost to siblings that it had read"),
        pytest.param(f"{BOTH_READ}; 0 put x: 9", "[2]", LOST, id="lost to one of them"),
        pytest.param(f"{BOTH_READ}; 0 put x: 9 -> ?", "[1,2]", "upheld", id="the put timed out"),
        pytest.param(f"{BOTH_READ}; 0 put x: 9; 1 put x: 2", "[2]", "upheld", id="a later put may replace it"),
        pytest.param(f"{BOTH_READ}; 1 put x: 9", "[1]", "upheld", id="its replica had not read the winner"),
        pytest.param(f"{BOTH_READ}; 0 put x: 9; 2 delete x:", "[1,2]", "upheld", id="a delete may remove it"),
        pytest.param("1 put x: 2; 0 get x: -> [2]; 0 put x: 9", "[2]", "upheld", id="a clock may decide"),
    ],
)
def test_a_put_that_is_lost_to_older_siblings(text: str, final: str, expected: str) -> None:
    recorded = history(text, *[f"get x: -> {final}"] * 3)
    expect(recorded, expected)
