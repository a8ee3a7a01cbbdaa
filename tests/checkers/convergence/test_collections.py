"""Checkers of growing collections: histories of known verdict, what others overlook, and the definitions."""

from __future__ import annotations

from itertools import product

import pytest

from upheld.checkers.convergence.agreement import Convergent, Lossless
from upheld.checkers.convergence.elements import DuplicateFree, PhantomFree
from upheld.checkers.verdict import Checker, Refuted, Undecided, verdict_name
from upheld.histories.errors import MalformedHistory
from upheld.histories.history import Header, History
from upheld.histories.notation import parse

QUIET = "phases info heal\nphases info quiet\nphases info final\n"
ADDED = "0 invoke add 1\n0 ok add\n1 invoke add 2\n1 ok add\n"


def final(*shown: str, after: str = ADDED) -> History:
    """These adds, the phases, and a final read of each node, one after another."""
    reads = "".join(
        f"{process} invoke read node=n{process}\n{process} ok read {elements} node=n{process}\n"
        for process, elements in enumerate(shown, start=10)
    )
    return parse(after + QUIET + reads)


def judged(checker: Checker, history: History) -> str:
    verdict = checker.check(history)
    return verdict.anomaly.kind if isinstance(verdict, Refuted) else verdict_name(verdict)


# --- four things that a search for lost elements in global read order overlooks


@pytest.mark.parametrize("shown", [("[1,2]", "[2]"), ("[2]", "[1,2]")], ids=["lagging last", "lagging first"])
def test_a_lagging_replica_is_found_in_whatever_order_replicas_are_read(shown: tuple[str, str]) -> None:
    assert judged(Lossless(), final(*shown)) == "missing-update"
    assert judged(Convergent(), final(*shown)) == "divergent-finals"


def test_an_element_that_shows_three_times_is_a_duplicate() -> None:
    assert judged(DuplicateFree(), final("[1,1,1,2]")) == "duplicate"


def test_an_element_may_show_once_for_each_add_and_each_initial_copy() -> None:
    for initial, added, shown in product(range(3), range(3), range(2, 6)):
        text = "0 invoke add 1\n0 ok add\n" * added + f"1 invoke read\n1 ok read {[1] * shown}\n"
        history = parse("0 invoke add 2\n0 ok add\n" + text, header=Header(initial=(1,) * initial))
        expected = "upheld" if shown <= initial + added else "duplicate"
        assert judged(DuplicateFree(), history) == expected, (initial, added, shown)


def test_an_element_that_nobody_added_is_a_phantom() -> None:
    assert judged(PhantomFree(), final("[1,2,3]")) == "phantom"


def test_reads_before_the_end_and_the_equality_of_replicas_are_judged_too() -> None:
    early = ADDED + "2 invoke read\n2 ok read [1,1,9]\n"
    assert judged(DuplicateFree(), parse(early)) == "duplicate"
    assert judged(PhantomFree(), parse(early)) == "phantom"
    unacknowledged = ADDED + "2 invoke add 3\n2 info add\n"
    assert judged(Lossless(), final("[1,2]", "[1,2,3]", after=unacknowledged)) == "upheld"
    assert judged(Convergent(), final("[1,2]", "[1,2,3]", after=unacknowledged)) == "divergent-finals"


# --- in the end

ENDS: dict[str, tuple[History, str, str]] = {
    "all agree": (final("[1,2]", "[1,2]"), "upheld", "upheld"),
    "order is another question": (final("[1,2]", "[2,1]"), "upheld", "upheld"),
    "all agree, and an element is lost": (final("[1]", "[1]"), "upheld", "missing-update"),
    "all agree on nothing": (final("null", "[]"), "upheld", "missing-update"),
    "one shows an element more often": (final("[1,2]", "[1,1,2]"), "divergent-finals", "upheld"),
    "a single replica has nobody to agree with": (final("[1,2]"), "undecided", "upheld"),
    "nobody was read": (final(), "undecided", "undecided"),
    "a failed add need not be there": (
        final("[1,2]", "[1,2]", after=ADDED + "2 invoke add 3\n2 fail add\n"),
        "upheld",
        "upheld",
    ),
    "a replica that does not answer may hide anything": (
        parse(
            ADDED
            + QUIET
            + "2 invoke read\n2 ok read [1,2]\n3 invoke read\n3 ok read [1,2]\n4 invoke read\n4 info read\n"
        ),
        "undecided",
        "undecided",
    ),
    "what is wrong already is wrong whoever does not answer": (
        parse(
            ADDED + QUIET + "2 invoke read\n2 ok read [1]\n3 invoke read\n3 ok read [2]\n4 invoke read\n4 info read\n"
        ),
        "divergent-finals",
        "missing-update",
    ),
    "reads before the final phase may lag": (
        final("[1,2]", "[1,2]", after=ADDED + "2 invoke read\n2 ok read []\n"),
        "upheld",
        "upheld",
    ),
    "each key is a collection of its own": (
        parse(
            "0 invoke add x: 1\n0 ok add x:\n0 invoke add y: 1\n0 ok add y:\n"
            + QUIET
            + "2 invoke read x:\n2 ok read x: [1]\n3 invoke read y:\n3 ok read y: []\n"
            "4 invoke read x:\n4 ok read x: [1]\n5 invoke read y:\n5 ok read y: []\n"
        ),
        "upheld",
        "missing-update",
    ),
    "true and 1 are two elements": (final("[true,2]", "[1,2]"), "divergent-finals", "missing-update"),
}


@pytest.mark.parametrize(("history", "convergent", "lossless"), ENDS.values(), ids=ENDS)
def test_in_the_end(history: History, convergent: str, lossless: str) -> None:
    assert judged(Convergent(), history) == convergent
    assert judged(Lossless(), history) == lossless


RESTLESS = {
    "no phases": (ADDED, "there are no final reads: mark the reads"),
    "no final phase": (ADDED + "phases info heal\nphases info quiet\n", "there is no phase 'final'"),
    "phases in another order": (
        ADDED + "phases info quiet\nphases info heal\nphases info final\n",
        "are out of order",
    ),
    "a fault after the heal": (
        ADDED + "phases info heal\nnemesis info crash\nphases info quiet\nphases info final\n",
        "crash at event 5 comes after the heal",
    ),
    "an add that begins in quiet times": (
        "phases info heal\nphases info quiet\n" + ADDED + "phases info final\n",
        "process 0: add(1) had not completed",
    ),
    "an add that is still waited for": (
        "0 invoke add 1\n" + QUIET + "0 ok add\n",
        "process 0: add(1) had not completed",
    ),
    "an add that nobody ended": ("0 invoke add 1\n" + QUIET, "process 0: add(1) -> ? had not completed"),
}


@pytest.mark.parametrize(("text", "reason"), RESTLESS.values(), ids=RESTLESS)
@pytest.mark.parametrize("checker", [Convergent(), Lossless()], ids=["convergent", "lossless"])
def test_quiescence_is_declared_and_checked(checker: Checker, text: str, reason: str) -> None:
    history = parse(text + "8 invoke read\n8 ok read []\n9 invoke read\n9 ok read [7]\n")
    verdict = checker.check(history)
    assert isinstance(verdict, Undecided)
    assert reason in verdict.reason


def test_faults_that_end_at_the_heal_and_adds_that_gave_up_before_are_no_unrest() -> None:
    text = ADDED + "nemesis info crash\n2 invoke add 3\n2 info add\nphases info heal\nnemesis info undo-crash\n"
    reads = "8 invoke read\n8 ok read [1,2]\n9 invoke read\n9 ok read [2,1]\n"
    assert judged(Convergent(), parse(text + "phases info quiet\nphases info final\n" + reads)) == "upheld"


def test_where_times_give_the_order_phases_go_by_time_too() -> None:
    text = (
        "phases info final time=30\nphases info heal time=10\nphases info quiet time=20\n"
        "0 invoke add 1 time=0\n0 ok add time=5\n"
        "1 invoke read time=40\n1 ok read [] time=50\n2 invoke read time=25\n2 ok read [1] time=26\n"
    )
    assert judged(Lossless(), parse(text, header=Header(order="time"))) == "missing-update"


# --- never

NEVER: dict[str, tuple[str, str, str]] = {
    "what was added": ("0 invoke add 1\n0 ok add\n1 invoke read\n1 ok read [1]\n", "upheld", "upheld"),
    "what is being added": ("0 invoke add 1\n1 invoke read\n1 ok read [1]\n0 ok add\n", "upheld", "upheld"),
    "what may have been added": ("0 invoke add 1\n0 info add\n1 invoke read\n1 ok read [1]\n", "upheld", "upheld"),
    "what was added while the read went on": ("1 invoke read\n0 invoke add 1\n1 ok read [1]\n", "upheld", "upheld"),
    "what is added later": ("1 invoke read\n1 ok read [1]\n0 invoke add 1\n0 ok add\n", "phantom", "upheld"),
    "what was refused": ("0 invoke add 1\n0 fail add\n1 invoke read\n1 ok read [1]\n", "phantom", "upheld"),
    "what was added under another key": (
        "0 invoke add x: 1\n0 ok add x:\n1 invoke read y:\n1 ok read y: [1]\n",
        "phantom",
        "upheld",
    ),
    "twice, added twice": (
        "0 invoke add 1\n0 ok add\n2 invoke add 1\n1 invoke read\n1 ok read [1,1]\n",
        "upheld",
        "upheld",
    ),
    "twice, added once": ("0 invoke add 1\n0 ok add\n1 invoke read\n1 ok read [1,1]\n", "upheld", "duplicate"),
    "twice, added once more later": (
        "0 invoke add 1\n0 ok add\n1 invoke read\n1 ok read [1,1]\n2 invoke add 1\n",
        "upheld",
        "duplicate",
    ),
}


@pytest.mark.parametrize(("text", "phantom", "duplicate"), NEVER.values(), ids=NEVER)
def test_what_is_read_at_any_time(text: str, phantom: str, duplicate: str) -> None:
    assert judged(PhantomFree(), parse(text)) == phantom
    assert judged(DuplicateFree(), parse(text)) == duplicate


def test_what_a_collection_holds_at_first_is_no_phantom() -> None:
    history = parse("1 invoke read\n1 ok read [0]\n", header=Header(initial=(0,)))
    assert judged(PhantomFree(), history) == "upheld"


def test_a_read_that_shows_no_collection_is_malformed() -> None:
    with pytest.raises(MalformedHistory, match="did not return a collection"):
        PhantomFree().check(parse("1 invoke read\n1 ok read 7\n"))


def test_actions_may_have_other_names() -> None:
    history = parse('0 invoke send "hi"\n0 ok send\n1 invoke get\n1 ok get ["hi","hi"]\n')
    assert judged(DuplicateFree(adds=("send", "reply"), read="get"), history) == "duplicate"


# --- stories


@pytest.mark.parametrize(
    ("checker", "shown", "headline", "actions", "extent"),
    [
        pytest.param(
            Lossless(),
            ("[1,2]", "[2]"),
            "1 was acknowledged before the final read at n11, which lacks it:",
            ["add(1)", "read() -> [1,2]", "read() -> [2]"],
            "1 of 2 acknowledged writes is lost; 1 of 2 final reads is incomplete.",
            id="missing element",
        ),
        pytest.param(
            Convergent(),
            ("[1,2]", "[2]"),
            "The final reads at n10 and at n11 disagree about 1:",
            ["add(1)", "read() -> [1,2]", "read() -> [2]"],
            "1 of 2 elements differs between the 2 final reads.",
            id="divergent reads",
        ),
        pytest.param(
            DuplicateFree(),
            ("[1,2,2]",),
            "A read at n10 returned 2 twice, but it was added once by then:",
            ["add(2)", "read() -> [1,2,2]"],
            "1 of 1 read has duplicates.",
            id="duplicate",
        ),
        pytest.param(
            PhantomFree(),
            ("[1,2,3,4]",),
            "A read at n10 returned 3, which was never added:",
            ["read() -> [1,2,3,4]"],
            "2 elements are unexpected (3, 4).",
            id="phantom",
        ),
    ],
)
def test_an_explanation_has_a_headline_numbered_operations_and_the_extent(
    checker: Checker, shown: tuple[str, ...], headline: str, actions: list[str], extent: str
) -> None:
    verdict = checker.check(final(*shown))
    assert isinstance(verdict, Refuted)
    first, *rows, last = verdict.anomaly.explanation
    assert (first, last, verdict.evidence["extent"]) == (headline, extent, extent)
    for number, (row, action) in enumerate(zip(rows, actions, strict=True), 1):
        assert row.startswith(f"  {number}. ")
        assert action in row
