"""Jepsen's checkers by name, its versioned registers, and workloads that resemble others."""

from __future__ import annotations

import pytest
from msgspec.structs import replace
from trace_tables import outcome

from upheld import History, Refuted, Undecided, Upheld, parse
from upheld.checkers.assess import assess
from upheld.checkers.inference.named_checkers import NAMED_CHECKERS


def history(text: str) -> History:
    """Parse consecutive operations such as `add 1 > 1; read > [1]`. The result `?` or `fail` is the outcome."""
    lines = []
    for process, operation in enumerate(text.split(";")):
        request, result = map(str.strip, operation.split(">"))
        kind, value = {"?": ("info", ""), "fail": ("fail", "")}.get(result, ("ok", result))
        lines += [f"{process} invoke {request}", f"{process} {kind} {request.split()[0]} {value}"]
    return parse("\n".join(lines))


FORK_WRITES = 'write [["w","x",1]] > [["w","x",1]]; write [["w","y",1]] > [["w","y",1]];'
FORK_READ = 'read [["r","x",null],["r","y",null]] > [["r","x",{}],["r","y",{}]]'
NAMED = {
    "set-full": ("add 1 > 1; read > []; add 2 > 2; read > [1,2]", "add 1 > 1; read > [1,1]"),
    "jepsen-set": ("add 1 > 1; read > [1]; add 2 > 2; read > [1,2]", "add 1 > 1; add 2 > 2; read > [2]"),
    "jepsen-counter": ("add 2 > ?; add 1 > 1; read > 3; read > 1", "add 2 > 2; read > 1"),
    "jepsen-queue": ("enqueue 1 > 1; enqueue 2 > 2; dequeue > 2", "enqueue 1 > 1; dequeue > 1; dequeue > 1"),
    "total-queue": ("enqueue 1 > 1; dequeue > 1; drain > [1]", "enqueue 1 > 1; enqueue 2 > 2; drain > [2]"),
    "long-fork": tuple(f"{FORK_WRITES}{FORK_READ.format(1, 'null')};{FORK_READ.format(x, 1)}" for x in (1, "null")),
    "causal-reverse": ("write 1 > 1; write 2 > 2; read > [1,2]", "write 1 > 1; write 2 > 2; read > [2]"),
    "kafka": tuple(
        f'send [["send",0,1]] > [["send",0,[0,1]]]; poll [["poll"]] > [["poll",{{"0":[[{offset},1]]}}]]'
        for offset in (0, 1)
    ),
    "bank": ('read > {"a":1,"b":2}; read > {"a":2,"b":1}', 'read > {"a":1,"b":2}; read > {"a":2,"b":2}'),
}


@pytest.mark.parametrize("name", [*NAMED_CHECKERS, "bank"])
def test_a_named_checker_decides(name: str) -> None:
    valid, invalid = (assess(history(text), model=name).verdict for text in NAMED[name])
    assert isinstance(valid, Upheld), valid
    assert isinstance(invalid, Refuted), invalid


def test_a_named_checker_does_not_pass_over_other_actions() -> None:
    verdict = assess(history("add 1 > 1; remove 1 > 1; read > [1]"), model="set-full").verdict
    assert outcome(verdict) == "undecided"
    assert "but not remove" in str(verdict)


@pytest.mark.parametrize("model", [None, "set-full"])
def test_a_broadcast_with_duplicates_gives_both_verdicts(model: str | None) -> None:
    duplicated = history("broadcast 1 > 1; read > [1,1]; broadcast 2 > 2; read > [1,2]")
    verdict = assess(duplicated, model=model).verdict
    assert isinstance(verdict, Upheld)
    assert any("(--actions broadcast=add) the history is refuted" in note for note in verdict.notes)
    assert isinstance(assess(duplicated, model=model, actions={"broadcast": "add"}).verdict, Refuted)


@pytest.mark.parametrize(
    ("fields", "expected"), [(',"items":[1]', Undecided), ("", Refuted), (',"value":null,"version":3', Refuted)]
)
def test_a_step_whose_result_may_be_in_an_unknown_field_does_not_refute(fields: str, expected: type) -> None:
    append, read = '[{"f":"append","key":"x","value":1}]', '[{"f":"r","key":"x"%s}]'
    verdict = assess(history(f"txn {append} > {append}; txn {read % ''} > {read % fields}")).verdict
    assert isinstance(verdict, expected)


@pytest.mark.parametrize(("offset", "expected"), [(0, "undecided"), (1, "upheld")], ids=["starts over", "continues"])
def test_unseen_messages_after_an_assign_without_a_recorded_seek(offset: int, expected: str) -> None:
    sends = [f'send [["send","k",{at}]] > [["send","k",[{at},{at}]]]' for at in range(3)]
    poll = 'poll [["poll"]] > [["poll",{{"k":[[{0},{0}]]}}]]'
    events = [*history(";".join([*sends, poll.format(0), 'assign ["k"] > ["k"]', poll.format(offset)]))]
    events[-4:] = [replace(each, process=9) for each in events[-4:]]
    verdict = assess(History.of_events(events)).verdict
    assert outcome(verdict) == expected
    assert any(note.startswith("no poll returned 1 of") for note in verdict.notes) == (expected == "upheld")


WRITTEN = "write [0,[null,4]] > [0,[1,4]]; write [1,[null,2]] > [1,[1,2]];"
READ = "read [0,[null,null]] > [0,{}]"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        pytest.param(
            READ.format("[null,null]") + ";" + WRITTEN + READ.format("[1,4]"), Upheld, id="absent, then written"
        ),
        pytest.param(WRITTEN + "cas [0,[null,[4,5]]] > [0,[2,[4,5]]];" + READ.format("[2,5]"), Upheld, id="cas"),
        pytest.param(WRITTEN + "cas [0,[null,[3,5]]] > fail;" + READ.format("[1,4]"), Upheld, id="failed cas"),
        pytest.param(WRITTEN + "write [0,[null,4]] > ?;" + READ.format("[2,4]"), Upheld, id="pending write"),
        pytest.param(WRITTEN + "cas [0,[null,[3,5]]] > [0,[2,[3,5]]]", Refuted, id="cas of another value"),
        pytest.param(WRITTEN + "write [0,[null,4]] > [0,[2,4]];" + READ.format("[1,4]"), Refuted, id="stale version"),
        pytest.param(WRITTEN + "write [0,[null,3]] > [0,[1,3]]", Refuted, id="version given twice"),
        pytest.param(WRITTEN + READ.format("[null,null]"), Refuted, id="lost write"),
    ],
)
def test_versions_in_pairs_are_checked(text: str, expected: type) -> None:
    verdict = assess(history(text)).verdict
    assert isinstance(verdict, expected), verdict


@pytest.mark.parametrize(
    ("text", "name", "expected"),
    [
        pytest.param('read > {"0":5,"1":5}; read > {"0":5,"1":5}', "bank", "upheld", id="bank without transfers"),
        pytest.param('read > {"0":5,"1":5}; read > {"0":11,"1":-1}', "bank", "negative-balance", id="overdrawn"),
        pytest.param("add [0,0] > [0,0]; add [0,1] > [0,1]; read [0,null] > [0,1]", "set", "upheld", id="keyed set"),
    ],
)
def test_a_workload_is_not_taken_for_another(text: str, name: str, expected: str) -> None:
    assessment = assess(history(text))
    assert (assessment.about.name, outcome(assessment.verdict)) == (name, expected)


@pytest.mark.parametrize(
    ("text", "outside"),
    [
        ('read > {"x":-1,"y":2}; read > {"x":-1,"y":2}', "start"),
        ('read > {"x":1,"y":2}; read > {"x":1,"y":3}', "anything"),
    ],
)
def test_objects_that_a_register_may_hold_are_not_refuted_as_balances(text: str, outside: str) -> None:
    assert isinstance(assess(history(text), outside=outside).verdict, Upheld)


@pytest.mark.parametrize(
    ("name", "text", "expected"),
    [
        ("set-full", "add 1 > 1; add 2 > 2; read > [1]; read > [1]", Refuted),
        ("set-full", "add 1 > 1; add 2 > 2; read > [1]; add 3 > 3", Refuted),
        ("set-full", "add 1 > 1; read > []; read > [1]", Upheld),
        ("set-full", "add 1 > 1; read > [1]; add 2 > 2", Upheld),
        ("set-full", "read > []; add 1 > 1", Undecided),
        ("jepsen-set", "add 1 > 1; read > [1]; read > []", Refuted),
        ("jepsen-set", "add 1 > 1; read > []; read > [1]", Upheld),
        ("jepsen-set", "add 1 > 1; read > [1]; add 2 > 2", Refuted),
        ("total-queue", "enqueue 1 > 1; dequeue > 1", Upheld),
        ("total-queue", "enqueue 1 > 1; enqueue 2 > 2; dequeue > 1", Refuted),
        ("total-queue", "enqueue 1 > 1; enqueue 2 > 2; dequeue > ?; drain > [2]", Refuted),
        ("jepsen-counter", "add 1 > 1; add 5 > ?; read > 3", Upheld),
    ],
)
def test_a_named_checker_has_jepsens_definition(name: str, text: str, expected: type) -> None:
    assert isinstance(assess(history(text), model=name).verdict, expected)


def test_a_read_without_a_value_found_nothing() -> None:
    append, read = 'txn [["append","x",1]] > [["append","x",1]]', 'txn [["r","x",null]] > [["r","x"%s]]'
    assert isinstance(assess(history(f"{read % ''}; {append}; {read % ',[1]'}")).verdict, Upheld)
    assert isinstance(assess(history(f"{append}; {read % ''}")).verdict, Refuted)
