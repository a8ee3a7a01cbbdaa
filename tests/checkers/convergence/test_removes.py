"""Removes: what final reads owe to them whatever the semantics."""

from __future__ import annotations

import pytest

from upheld.checkers.convergence.agreement import Lossless
from upheld.checkers.convergence.decision import decide
from upheld.checkers.verdict import Refuted, verdict_name
from upheld.histories.history import Header
from upheld.histories.notation import parse

QUIET = "phases info heal\nphases info quiet\nphases info final\n"


def update(action: str, process: int, node: str = "a", *, element: int = 1, kind: str = "ok") -> str:
    return f"{process} invoke {action} {element} node={node}\n{process} {kind} {action} node={node}\n"


def read(shown: str, process: int = 9, node: str = "a") -> str:
    return f"{process} invoke read node={node}\n{process} ok read {shown} node={node}\n"


def judged(checker: Lossless, text: str) -> str:
    verdict = checker.check(parse(text))
    return verdict.anomaly.kind if isinstance(verdict, Refuted) else verdict_name(verdict)


# --- in the end: an add, a remove, and what a final read then may show. `both`: it may show the element, or not

THERE, GONE, EITHER = {"shown"}, {"not shown"}, {"shown", "not shown"}
OWED: dict[str, tuple[str, set[str]]] = {
    "added": (update("add", 0), THERE),
    "removed where it was added": (update("add", 0) + update("remove", 1), GONE),
    "removed elsewhere, perhaps before the add had come": (update("add", 0) + update("remove", 1, "b"), EITHER),
    "removed elsewhere, where it had been seen": (
        update("add", 0) + read("[1]", 7, "b") + update("remove", 1, "b"),
        GONE,
    ),
    "removed at the same time": (
        "0 invoke add 1 node=a\n1 invoke remove 1 node=a\n0 ok add node=a\n1 ok remove node=a\n",
        EITHER,
    ),
    "added again where it was removed": (update("add", 0) + update("remove", 1) + update("add", 2), THERE),
    "added again elsewhere": (update("add", 0) + update("remove", 1) + update("add", 2, "b"), EITHER),
    "removed where one of two adds was seen": (
        update("add", 0) + update("add", 2, "c") + read("[1]", 7, "b") + update("remove", 1, "b"),
        EITHER,
    ),
    "nobody knows of the remove": (update("add", 0) + update("remove", 1, kind="info"), EITHER),
    "the remove failed": (update("add", 0) + update("remove", 1, kind="fail"), THERE),
    "nobody knows of the add": (update("add", 0, kind="info") + update("remove", 1), EITHER),
    "removed, and never added": (update("add", 0, element=2) + update("remove", 1), EITHER),
}


@pytest.mark.parametrize(("text", "allowed"), OWED.values(), ids=OWED)
def test_final_reads_owe_what_every_semantics_does(text: str, allowed: set[str]) -> None:
    shows = {"shown": "[1,2]", "not shown": "[2]"}
    nodes = [node for node in "abc" if f"node={node}" in text]
    for case, shown in shows.items():
        finals = "".join(read(shown, 20 + at, node) for at, node in enumerate(nodes))
        verdict = judged(Lossless(), text + QUIET + finals)
        assert verdict == ("upheld" if case in allowed else "missing-update")


def test_what_the_collection_held_at_first_is_gone_when_it_was_removed() -> None:
    text = update("remove", 0) + QUIET + read("[1]")
    verdict = Lossless().check(parse(text, header=Header(initial=(1,))))
    assert isinstance(verdict, Refuted)


def test_the_story_of_a_remove_that_does_not_arrive() -> None:
    text = update("add", 0) + update("remove", 1) + QUIET + read("[]") + read("[1]", 8, "b")
    verdict = Lossless().check(parse(text))
    assert isinstance(verdict, Refuted)
    headline, *rows, extent = verdict.anomaly.explanation
    assert headline == "The removal of 1 was acknowledged before the final read at b, which contains it:"
    assert all(each in row for each, row in zip(("add(1)", "remove(1)", "lacks 1", "contains 1"), rows, strict=True))
    assert extent == "1 of 2 acknowledged writes is lost; 1 of 2 final reads is incomplete."
    assert verdict.anomaly.history is not None
    assert [operation.action for operation in verdict.anomaly.history.operations] == ["add", "remove", "read"]


def test_a_verdict_says_how_many_elements_are_contested() -> None:
    text = OWED["removed elsewhere, perhaps before the add had come"][0] + QUIET + read("[]") + read("[]", 8, "b")
    verdict = decide(parse(text), ["eventual.visibility"])["eventual.visibility"]
    assert verdict_name(verdict) == "upheld"
    assert verdict.evidence["contested"] == 1
