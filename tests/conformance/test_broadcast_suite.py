"""The suite for causal broadcast upholds correct chats with any kind of vector clock, and finds their bugs."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import naive_chat
import pytest
from suite_checks import assert_upheld, claims_of, refutes

from upheld import Budget, parse
from upheld.checkers.broadcast.notes import OnBroadcastNotes
from upheld.checkers.broadcast.reads import CausalReads, DeliveredOnce, DeliveriesStay, NothingInvented
from upheld.checkers.causality.clocks import ClockCondition
from upheld.checkers.causality.delivery import CausallyDelivered
from upheld.checkers.verdict import Refuted, Verdict, verdict_name
from upheld.claims.conformance.broadcast import REFERENCE, build
from upheld.conformance import Implementation
from upheld.histories.errors import MalformedHistory, UsageError
from upheld.histories.event import MISSING, Kind
from upheld.histories.evidence import Evidence
from upheld.histories.history import History, HistoryBuilder
from upheld.histories.trace import Note, Trace
from upheld.histories.values import freeze
from upheld.usercode.loading import load_object

ROOT = Path(__file__).resolve().parents[2]
SUITE = "causal-broadcast"
CORRECT = {
    "lists": naive_chat.CHAT,
    "dependencies": naive_chat.DependencyClocks,
    "events": naive_chat.EventClocks,
    "gossip": naive_chat.GOSSIP,
    "reference": REFERENCE,
}


@pytest.mark.sampled
@pytest.mark.parametrize("name", CORRECT)
def test_a_correct_chat_is_upheld(name: str) -> None:
    assert_upheld(SUITE, CORRECT[name], range(3), drops_notes=True)


def test_a_request_that_the_client_timeout_cuts_off_is_repeated() -> None:
    assert_upheld(SUITE, naive_chat.AcknowledgesLate, range(2))


@pytest.mark.long
@pytest.mark.parametrize("nodes", [1, 2, 3, 5, 7])
@pytest.mark.parametrize("name", CORRECT)
def test_a_correct_chat_is_upheld_at_every_size(name: str, nodes: int) -> None:
    assert_upheld(SUITE, CORRECT[name], range(1000, 1060), nodes=nodes)


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("name", "mutant", "claim", "seed"),
    [
        ("lists", "fifo-only", "causal_reads", 3),
        ("lists", "fifo-only", "causal_delivery", 1),
        ("lists", "skips-gaps", "causal_reads", 1),
        ("lists", "off-by-one", "causal_reads", 3),
        ("lists", "drains-once", "delivered", 5),
        ("lists", "drops-early-messages", "delivered", 1),
        ("lists", "sorts-by-clock", "stable_order", 1),
        ("lists", "returns-senders", "no_creation", 0),
        ("lists", "notes-lamport-clocks", "clock_condition", 1),
        ("lists", "silent", "available", 1),
        ("lists", "refuses", "available", 0),
        ("gossip", "delivers-copies", "no_duplicates", 1),
        ("gossip", "never-syncs", "survives_crashes", 1),
        ("gossip", "forgets-clock", "no_duplicates", 2),
        ("gossip", "never-retransmits", "survives_loss", 1),
        ("reference", "shows-on-arrival", "causal_reads", 1),
    ],
)
def test_a_bug_is_found(name: str, mutant: str, claim: str, seed: int) -> None:
    assert refutes(SUITE, CORRECT[name], mutant, claim, [seed])


@pytest.mark.parametrize("mutant", ["drops-empty-texts", "identifies-by-text"])
def test_a_bug_with_unusual_texts_is_found(mutant: str) -> None:
    assert refutes(SUITE, naive_chat.CHAT, mutant, "delivered", range(20))


def test_the_skeleton_runs_and_lacks_causal_order() -> None:
    skeleton = load_object(f"{ROOT / 'examples/suites/causal_broadcast.py'}:IMPLEMENTATION")
    assert refutes(SUITE, skeleton, "", "causal_delivery", range(5))


@pytest.mark.parametrize(
    ("options", "untested"),
    [
        ({}, {"survives_loss", "survives_crashes"}),
        ({"features": ["retransmission"]}, {"survives_crashes"}),
        ({"features": ["retransmission", "persistence"]}, set()),
        ({"features": ["retransmission"], "budget": Budget(faults=frozenset({"crash"}))}, {"survives_loss"}),
    ],
)
def test_untested_faults_are_reported(options: dict[str, Any], untested: set[str]) -> None:
    claims = claims_of(SUITE, Implementation(naive_chat.Chat, **options))
    assert {name for name, claim in claims.items() if "were not tested" in claim.not_applicable} == untested


@pytest.mark.parametrize(
    ("options", "message"),
    [({"features": ["persistence"]}, 'needs "retransmission"'), ({"settings": {"retransmit_ns": 0.2}}, "nanoseconds")],
)
def test_an_invalid_description_is_refused(options: dict[str, Any], message: str) -> None:
    with pytest.raises(UsageError, match=message):
        claims_of(SUITE, Implementation(naive_chat.Chat, **options))


def test_the_page_lists_every_claim() -> None:
    page = (ROOT / "docs/suites/crdts.md").read_text()
    assert all(f"`{name}`" in page for name in claims_of(SUITE, REFERENCE))


def history(text: str) -> History:
    """Parse steps such as `1+a` (broadcast at n1), `1-a` (failed), `1?a` (unknown) and `2:ab` (a read at n2).

    A step in parentheses is invoked at the start of the history.
    """
    builder, steps = HistoryBuilder(), text.split()

    def add(process: int, kind: Kind) -> None:
        node, sign, *texts = steps[process].strip("()")
        value = MISSING if (sign == ":") == (kind is Kind.INVOKE) else tuple(texts) if sign == ":" else texts[0]
        builder.add(process, kind, "read" if sign == ":" else "broadcast", value=value, node=f"n{node}")

    for process in (process for process, step in enumerate(steps) if step.startswith("(")):
        add(process, Kind.INVOKE)
    for process, step in enumerate(steps):
        if not step.startswith("("):
            add(process, Kind.INVOKE)
        add(process, Kind.FAIL if "-" in step else Kind.INFO if "?" in step else Kind.OK)
    return builder.build()


def outcome(verdict: Verdict) -> str:
    return verdict.anomaly.kind if isinstance(verdict, Refuted) else verdict_name(verdict)


@pytest.mark.parametrize(
    ("checker", "text", "expected"),
    [
        (NothingInvented(), "1?a 2:a", "upheld"),
        (NothingInvented(), "2:a 1+a", "invented"),
        (NothingInvented(), "1-a 2:a", "failed-but-delivered"),
        (NothingInvented(), "1+a 2:", "undecided"),
        (DeliveredOnce(), "1+a 1+b 2:aba", "duplicate"),
        (DeliveredOnce(), "1+a 2?a 2:aa", "upheld"),
        (DeliveredOnce(), "1+a 2-a 2:aa", "duplicate"),
        (DeliveredOnce(), "1+a 2:aa 2+a", "duplicate"),
        (NothingInvented(), "1-a 2+a 2:a", "upheld"),
        (CausalReads(), "1+a 1+b 1+c 1+a 3:abc", "upheld"),
        (DeliveriesStay(), "1:a 1:ab 2:ba", "upheld"),
        (DeliveriesStay(), "1:ab (1:a)", "upheld"),
        (DeliveriesStay(), "1:ab 1:a", "delivery-lost"),
        (DeliveriesStay(), "1:ab 1:ba", "order-changed"),
        (DeliveriesStay(), "1:ab (1:b)", "order-changed"),
        (CausalReads(), "1+a 2:a 2+b 3:ab", "upheld"),
        (CausalReads(), "1+a 2:a 2+b 3:ba", "delivered-before-its-cause"),
        (CausalReads(), "1+a 1+b 3:b", "delivered-before-its-cause"),
        (CausalReads(), "1+a 2:a 2?b 3:b", "delivered-before-its-cause"),
        (CausalReads(), "1+a 2:a (2+b) 2+c 3:bac", "upheld"),
        (CausalReads(), "1?a 1+b 1+c 3:bca", "upheld"),
        (CausalReads(), "1+a 2+b 3:ba", "undecided"),
    ],
)
def test_reads(checker: Any, text: str, expected: str) -> None:
    assert outcome(checker.check(history(text))) == expected


def check_notes(checker: Any, *steps: tuple[Any, ...]) -> Verdict:
    """Check steps of a node and a text: with a clock for a post, without one for a delivery, and alone for a crash."""
    notes = []
    for time, (node, *facts) in enumerate(steps):
        kind = ("crash", "delivered", "posted")[len(facts)]
        notes.append(Note(time, node, kind, freeze([*facts, None, facts[0]] if kind == "posted" else facts)))
    return OnBroadcastNotes(checker)(Evidence(parse(""), Trace(notes, nodes=("n1", "n2", "n3"))))


@pytest.mark.parametrize(
    ("first", "concurrent", "reply", "expected"),
    [
        pytest.param([1, 0, 0], [0, 0, 1], [1, 1, 0], "upheld", id="lists"),
        pytest.param({"n1": 1}, {"n3": 1}, {"n1": 1, "n2": 2}, "upheld", id="counts deliveries"),
        pytest.param([["n1", 1]], [["n3", 1]], [["n1", 1], ["n2", 1]], "upheld", id="pairs"),
        pytest.param({}, {}, {"n1": 1}, "upheld", id="without itself"),
        pytest.param(*({0: seen, 1: 0, 2: 0} for seen in (0, 0, 1)), "upheld", id="by index without itself"),
        pytest.param([1, 0, 0], [0, 0, 1], [0, 1, 0], "causality-lost", id="not merged"),
        pytest.param([1, 0, 0], [0, 0, 1], [1, 1, 1], "causality-invented", id="merged too much"),
    ],
)
def test_clock_conventions(first: Any, concurrent: Any, reply: Any, expected: str) -> None:
    steps = ("n1", "a", first), ("n3", "c", concurrent), ("n2", "a"), ("n2", "b", reply)
    assert outcome(check_notes(ClockCondition(), *steps)) == expected


def test_a_post_may_be_noted_after_its_delivery() -> None:
    steps = [("n2", "a"), ("n2", "b", [1, 1, 0]), ("n1", "a"), ("n1", "a", [1, 0, 0])]
    assert outcome(check_notes(ClockCondition(), *steps)) == "upheld"
    verdict = check_notes(CausallyDelivered(), *steps, ("n3", "b"))
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.explanation[:2] == ("n3 delivers b before its cause a:", "  n1 posts a at 3 ns")


@pytest.mark.parametrize(("last", "ending"), [([], "the run ends"), ([("n3",)], "a node crashes")])
def test_an_early_delivery_is_explained_with_the_recorded_notes(last: list[Any], ending: str) -> None:
    verdict = check_notes(CausallyDelivered(), ("n1", "a", [0, 0, 0]), ("n1", "b", [1, 0, 0]), ("n2", "b"), *last)
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.explanation[-1].endswith(f"{ending} before it delivers a")
    first, _, delivery = verdict.anomaly.facts
    assert (first.fact("clock"), delivery.kind) == ((0, 0, 0), "delivered")


def test_adjusted_clocks_are_also_shown_as_recorded() -> None:
    verdict = check_notes(ClockCondition(), ("n1", "a", [0, 0, 0]), ("n2", "a"), ("n2", "b", [0, 0, 0]))
    assert isinstance(verdict, Refuted)
    assert "recorded clocks are [0,0,0] and [0,0,0]" in verdict.anomaly.explanation[-1]


def test_the_default_budget_has_no_faults_that_depend_on_volume_clocks_or_disk_errors() -> None:
    system, _ = build("tested", REFERENCE)
    network = {"delay", "reordering", "loss", "duplication", "partition"}
    assert system.budget.faults == {*network, "pause", "crash", "crash-loop", "delivery-after-restart", "disk-slow"}


def test_notes_after_a_crash_are_ignored() -> None:
    steps = ("n1", "a", [1, 0, 0]), ("n2", "a"), ("n2",), ("n2", "b", [0, 1, 0])
    assert outcome(check_notes(ClockCondition(), *steps)) == "upheld"


@pytest.mark.parametrize(
    ("clock", "delivered", "message"), [(["x"], "a", "invalid clock"), ([1], "id", "no delivered")]
)
def test_invalid_notes_are_explained(clock: Any, delivered: str, message: str) -> None:
    with pytest.raises(MalformedHistory, match=message):
        check_notes(ClockCondition(), ("n1", "a", clock), ("n2", delivered))
