"""Every recorded kind of fault has traits, and an unknown kind neither excuses a violation nor proves one."""

from __future__ import annotations

import pytest
from trace_tables import MS, trace

from upheld import Event, Evidence, History, Kind, Register, Verdict, parse
from upheld.checkers.consensus.paxos import ChosenByQuorum
from upheld.checkers.consensus.paxos_notes import AcceptorsDurable, OnPossibleVotes, OnSyncedNotes
from upheld.checkers.consensus.under_faults import DecidesUnderDelays
from upheld.checkers.consensus.votes import RemembersVotes
from upheld.checkers.linearizability import LinearizabilityCheck
from upheld.checkers.linearizability.conditions import check_condition
from upheld.checkers.runs.requests import classify_requests
from upheld.checkers.verdict import RunChecker, is_vacuous, verdict_name
from upheld.claims.availability import Availability
from upheld.claims.conformance.broadcast import losses
from upheld.harness.faults import ALL_FAULTS, without_passive
from upheld.harness.maelstrom.plans import NEMESES
from upheld.harness.servers import faults as servers
from upheld.harness.services.plans.faults import SUPPORTED
from upheld.histories.fault_traits import TRAITS
from upheld.histories.values import Value


def run(
    kind: str, target: Value = ("n1",), *, notes: str = "", until_ms: int = 150, reply: Kind = Kind.FAIL
) -> Evidence:
    """Return a run with one fault from 1 ms on, and one request to n1 at 10 ms."""
    events = [
        Event(process="nemesis", kind=Kind.INFO, action=kind, value=target, time=MS),
        Event(process=0, kind=Kind.INVOKE, action="write", value=1, node="n1", time=10 * MS),
        Event(process=0, kind=reply, action="write", node="n1", time=20 * MS),
        Event(process="nemesis", kind=Kind.INFO, action=f"undo-{kind}", value=target, time=until_ms * MS),
        Event(process="phases", kind=Kind.INFO, action="heal", time=200 * MS),
    ]
    events.sort(key=lambda event: event.time)
    return Evidence(History.of_events(events), trace(notes, nodes=("n1", "n2", "n3")))


def outcome(verdict: Verdict) -> str:
    return "vacuous" if is_vacuous(verdict) else verdict_name(verdict)


def test_the_table_has_the_kinds_of_every_world() -> None:
    recorded = {*ALL_FAULTS, "forsake", *servers.ACTIONS, *SUPPORTED, *NEMESES.values()}
    assert set(TRAITS) == recorded, "declare the effects of each kind in histories/fault_traits.py"
    assert [kind for kind in TRAITS if "unknown" in TRAITS[kind]] == ["power-loss", "truncate", "bit-flip", "restart"]
    assert {kind for kind in servers.ACTIONS if TRAITS[kind].node in {"down", "paused", "unknown"}} == servers.STOPPING


def test_an_unknown_kind_must_fire_and_is_no_evidence_of_loss() -> None:
    assert without_passive(["custom", "delivery-after-restart"]) == ("custom",)
    assert [losses(run(kind)) for kind in ("custom", "bandwidth", "queue")] == [0, 0, 1]


@pytest.mark.parametrize(
    ("kind", "with_decision", "without_decision"),
    [
        ("delay", "upheld", "refuted"),
        ("loss", "vacuous", "vacuous"),
        ("bandwidth", "vacuous", "vacuous"),
        ("custom", "vacuous", "undecided"),
    ],
)
def test_a_decision_is_owed_only_without_losses(kind: str, with_decision: str, without_decision: str) -> None:
    checker = DecidesUnderDelays(bound=100 * MS, asks=lambda _: True)
    assert outcome(checker(run(kind, notes="@50 n1 committed 1 1"))) == with_decision
    assert outcome(checker(run(kind))) == without_decision


@pytest.mark.parametrize(
    ("evidence", "expected"),
    [
        pytest.param(run("delay"), "refuted", id="running node"),
        pytest.param(run("pause"), "vacuous", id="halted node"),
        pytest.param(run("power-loss"), "undecided", id="kind that other tools record without an end"),
        pytest.param(run("restart"), "undecided", id="ambiguous kind"),
        pytest.param(run("custom"), "undecided", id="unknown fault on the node"),
        pytest.param(run("custom", None), "undecided", id="without a target"),
        pytest.param(run("custom", "majority"), "undecided", id="with an unknown target"),
        pytest.param(run("custom", ("n2",)), "refuted", id="on another node"),
        pytest.param(run("custom", until_ms=10), "refuted", id="before the request"),
        pytest.param(run("custom", reply=Kind.OK), "upheld", id="answered in time"),
    ],
)
def test_a_response_is_owed_only_by_a_running_node(evidence: Evidence, expected: str) -> None:
    assert outcome(Availability(bound_ns=50 * MS, nodes=evidence.trace.nodes)(evidence)) == expected


@pytest.mark.parametrize(
    ("checker", "notes"),
    [
        pytest.param(
            RemembersVotes(sparse=True),
            "@10 n1 voted 2 n2; @50 n1 crash fault; @60 n1 restored 1 null 0 0",
            id="forgotten vote",
        ),
        pytest.param(
            OnSyncedNotes(AcceptorsDurable()),
            "@10 n1 promised 5; @50 n1 crash fault; @60 n1 acceptor_started null []",
            id="forgotten promise",
        ),
        pytest.param(OnPossibleVotes(ChosenByQuorum()), "@10 n2 accepted 0 1 a; @20 n2 decided 0 a", id="missing vote"),
    ],
)
def test_a_violation_that_a_pause_would_excuse_is_undecided(checker: RunChecker, notes: str) -> None:
    assert outcome(checker(run("delay", notes=notes))) == "refuted"
    assert outcome(checker(run("pause", notes=notes))) != "refuted"
    assert outcome(checker(run("custom", ("n2",), notes=notes))) == "refuted"
    verdict = checker(run("custom", notes=notes))
    assert outcome(verdict) == "undecided"
    assert "unknown effects ('custom')" in verdict.reason


@pytest.mark.parametrize(
    ("fault", "first_read", "expected"),
    [
        pytest.param("crash", "null", "refuted", id="crash"),
        pytest.param("power-cut", "null", "undecided", id="unknown kind"),
        pytest.param("power-cut", "1", "upheld", id="unknown kind that changes nothing"),
        pytest.param("kill all", "null", "undecided", id="unknown kind with a value"),
        pytest.param("crash n1", "null", "upheld", id="crash of one node"),
        pytest.param("delay", "null", "upheld", id="harmless kind"),
        pytest.param("undo-delay", "null", "upheld", id="end of a fault"),
    ],
)
def test_an_unknown_fault_may_be_a_crash_of_the_whole_system(fault, first_read, expected):
    history = parse(f"""
        0 invoke write 1
        nemesis info {fault}
        1 invoke read
        1 ok read {first_read}
        1 invoke read
        1 ok read 1
    """)
    assert outcome(check_condition("strict", LinearizabilityCheck(Register()), history)) == expected


def test_a_retry_is_not_a_possible_crash():
    history = parse("""
        0 invoke write 1
        retries info write
        1 invoke read
        1 ok read null
        1 invoke read
        1 ok read 1
    """)
    assert outcome(check_condition("strict", LinearizabilityCheck(Register()), history)) == "upheld"


@pytest.mark.parametrize(("reply", "kinds"), [(Kind.FAIL, ["custom"]), (Kind.OK, [])], ids=["refused", "answered"])
def test_only_a_failed_request_lists_its_possible_halts(reply: Kind, kinds: list[str]) -> None:
    (request,) = classify_requests(run("custom", reply=reply).history, bound_ns=100 * MS).requests
    assert [each.kind for each in request.possible_halts] == kinds
