"""Progress during a lasting partition, and of membership changes, is required only if it was possible."""

from __future__ import annotations

from collections.abc import Sequence

import pytest
from msgspec.structs import replace

from upheld.checkers.consensus.membership import ChangesComplete
from upheld.checkers.consensus.pre_votes import CampaignsAfterPreVote
from upheld.checkers.consensus.under_faults import ServesInPartitions
from upheld.checkers.verdict import Verdict, is_vacuous, verdict_name
from upheld.claims.consensus.raft import CLAIMS, SYSTEM
from upheld.harness.plan import Phases
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan
from upheld.histories.event import Event, Kind
from upheld.histories.evidence import Evidence
from upheld.histories.history import History
from upheld.histories.trace import Note, Trace
from upheld.histories.values import Map

NODES = ("n1", "n2", "n3")


def word(verdict: Verdict) -> str:
    return "vacuous" if is_vacuous(verdict) else verdict_name(verdict)


def evidence(events: Sequence[Event]) -> Evidence:
    return Evidence(History.of_events(sorted(events, key=lambda event: event.time or 0)), Trace([], nodes=NODES))


def fault(kind: str, *targets: str) -> Event:
    return Event(process="nemesis", kind=Kind.INFO, action=kind, value=targets, time=0)


def phase(name: str, time: int) -> Event:
    return Event(process="phases", kind=Kind.INFO, action=name, time=time)


def puts(begin: int, end: int, nodes: Sequence[str] = NODES, ok: str = "") -> list[Event]:
    """Return a put at each node. All time out, except the one at the node `ok`."""
    events = []
    for process, node in enumerate(nodes):
        kind, error = (Kind.OK, None) if node == ok else (Kind.INFO, "timeout")
        events.append(Event(process=process, kind=Kind.INVOKE, action="put", key="x", value=1, time=begin, node=node))
        events.append(Event(process=process, kind=kind, action="put", key="x", time=end, error=error))
    return events


CUT = fault("partition", "n2>n1", "n3>n1")


@pytest.mark.parametrize(
    ("events", "expected"),
    [
        pytest.param([CUT, *puts(20, 31)], "refuted", id="all writes time out"),
        pytest.param([CUT, *puts(20, 31, ok="n2")], "upheld", id="one write succeeds"),
        pytest.param([CUT, *puts(19, 31)], "vacuous", id="before the deadline"),
        pytest.param([CUT, *puts(20, 30)], "vacuous", id="impatient clients"),
        pytest.param([CUT, *puts(20, 41)], "vacuous", id="the partition ends first"),
        pytest.param([CUT, *puts(20, 40)], "vacuous", id="the writes end with it"),
        pytest.param([CUT, *puts(20, 31)[::2]], "vacuous", id="the writes are pending"),
        pytest.param([CUT, *(replace(each, action="get") for each in puts(20, 31))], "vacuous", id="only reads"),
        pytest.param([CUT, *puts(20, 31, NODES[:2])], "vacuous", id="a node is not asked"),
        pytest.param([CUT, fault("partition", "n2>n3"), *puts(20, 31)], "vacuous", id="no connected majority"),
        pytest.param([CUT, fault("partition", "c1>n2"), *puts(20, 31)], "vacuous", id="a client is cut off"),
        pytest.param([CUT, fault("pause", "n2"), *puts(20, 31)], "vacuous", id="another fault"),
    ],
)
def test_writes_during_a_partition(events: list[Event], expected: str) -> None:
    assert word(ServesInPartitions(bound=20, timeout=10)(evidence([*events, phase("heal", 40)]))) == expected


def test_a_crash_excuses_the_writes() -> None:
    history = evidence([CUT, *puts(20, 31), phase("heal", 40)]).history
    crashed = Evidence(history, Trace([Note(5, "n2", "crash", ("bug",))], nodes=NODES))
    assert word(ServesInPartitions(bound=20, timeout=10)(crashed)) == "vacuous"


def join(node: str, begin: int, end: int, outcome: Kind) -> list[Event]:
    steps = ((Kind.INVOKE, begin), (outcome, end))
    return [Event(process="operator", kind=kind, action="join", value=node, time=time) for kind, time in steps]


@pytest.mark.parametrize(
    ("events", "expected"),
    [
        pytest.param([], "vacuous", id="no change"),
        pytest.param(join("n4", 0, 15, Kind.OK), "upheld", id="complete"),
        pytest.param(join("n4", 0, 30, Kind.INFO), "undecided", id="pending before the deadline"),
        pytest.param(join("n4", 0, 31, Kind.INFO), "refuted", id="pending after the deadline"),
        pytest.param(join("n4", 0, 15, Kind.OK) + join("n5", 15, 31, Kind.INFO), "undecided", id="queued"),
        pytest.param([fault("forsake", "n1", "n2"), *join("n4", 0, 31, Kind.INFO)], "vacuous", id="no quorum"),
    ],
)
def test_membership_changes_after_the_heal(events: list[Event], expected: str) -> None:
    assert word(ChangesComplete(bound=20)(evidence([*events, phase("heal", 10)]))) == expected


@pytest.mark.parametrize(
    ("leaving", "crashed", "expected"),
    [
        pytest.param(("n1", "n2"), (), "refuted", id="leaving nodes still run"),
        pytest.param(("n1",), ("n1",), "refuted", id="the leaving node is down"),
        pytest.param(("n1",), ("n2",), "vacuous", id="no quorum in the new configuration"),
        pytest.param(("n1",), ("n1", "n2"), "vacuous", id="no quorum in the old configuration"),
        pytest.param(NODES, (), "refuted", id="the other removals are still queued"),
    ],
)
def test_a_pending_removal_needs_both_quorums(leaving: Sequence[str], crashed: Sequence[str], expected: str) -> None:
    steps = ((Kind.INVOKE, 0), (Kind.INFO, 31))
    events = [Event(process="operator", kind=kind, action="leave", value="n1", time=time) for kind, time in steps]
    events += [fault("leave", *leaving), *(fault("forsake", node) for node in crashed), phase("heal", 10)]
    assert word(ChangesComplete(bound=20)(evidence(events))) == expected


def test_the_removal_of_the_last_node_need_not_complete() -> None:
    events = [fault("leave", *NODES)]
    for node, outcome in zip(NODES, (Kind.OK, Kind.OK, Kind.INFO), strict=True):
        request = Event(process="operator", kind=Kind.INVOKE, action="leave", value=node, time=0)
        events += [request, replace(request, kind=outcome, time=0 if outcome is Kind.OK else 31)]
    assert word(ChangesComplete(bound=20)(evidence([*events, phase("heal", 10)]))) == "vacuous"


@pytest.mark.parametrize("name", ["raft.membership", "raft.snapshots"])
def test_safety_alone_does_not_uphold_a_claim_of_recovery(name: str) -> None:
    claims = {claim.id: claim.by.checker for claim in CLAIMS}
    plan = generate_plan(SYSTEM, workload="key-value", profile="calm", seed=1, nodes=3)
    run = run_plan(replace(plan, forsaken=("n1", "n2")), SYSTEM).evidence
    assert word(claims["raft.linearizable"](run)) == "upheld"
    assert word(claims[name](run)) == "vacuous"


@pytest.mark.parametrize(
    ("cut", "votes", "expected"),
    [
        pytest.param(CUT, [(10, 1, "n1"), (60, 2, "n1")], "refuted", id="two terms while cut off"),
        pytest.param(CUT, [(10, 1, "n1")], "upheld", id="one term on earlier pre-votes"),
        pytest.param(CUT, [(10, 1, "n1"), (60, 1, "n1")], "upheld", id="one vote noted twice"),
        pytest.param(CUT, [(-1, 1, "n1"), (5, 1, "n1"), (10, 2, "n1")], "upheld", id="an earlier vote noted again"),
        pytest.param(CUT, [(10, 1, "n1"), (60, 2, "n2")], "upheld", id="a vote for another node"),
        pytest.param(CUT, [(10, 1, "n1"), (100, 2, "n1")], "upheld", id="the second term is after the heal"),
        pytest.param(CUT, [(50, 1, "n1")], "vacuous", id="the candidate has no time for a second term"),
        pytest.param(fault("partition", "n2>n1"), [(10, 1, "n1"), (60, 2, "n1")], "vacuous", id="a majority in reach"),
        pytest.param(
            replace(CUT, extra=Map({"messages": ("vote",)})),
            [(10, 1, "n1"), (60, 2, "n1")],
            "vacuous",
            id="pre-votes pass",
        ),
    ],
)
def test_each_term_needs_a_pre_vote(cut: Event, votes: list[tuple[int, int, str]], expected: str) -> None:
    trace = Trace([Note(time, "n1", "voted", (term, candidate)) for time, term, candidate in votes], nodes=NODES)
    run = Evidence(History.of_events([cut, phase("heal", 100)]), trace)
    assert word(CampaignsAfterPreVote(timeout=50)(run)) == expected


@pytest.mark.parametrize("other", [fault("pause", "n2"), replace(CUT, value=None)], ids=["a pause", "unnamed links"])
def test_another_fault_excuses_two_terms(other: Event) -> None:
    trace = Trace([Note(10, "n1", "voted", (1, "n1")), Note(60, "n1", "voted", (2, "n1"))], nodes=NODES)
    run = Evidence(History.of_events([CUT, other, phase("heal", 100)]), trace)
    assert word(CampaignsAfterPreVote(timeout=50)(run)) == "vacuous"


def test_a_slow_link_does_not_prevent_a_pre_vote() -> None:
    settings = {"pre_vote": True, "check_quorum": True}
    setup = {"workload": "partial-partitions", "profile": "partition", "mutants": ["reuses-pre-votes"]}
    plan = generate_plan(SYSTEM, seed=0, nodes=3, settings=settings, **setup)
    plan = replace(plan, phases=Phases(*[4 * plan.settings["election_max_ns"]] * 4), operations=())
    slow = replace(plan, faults=tuple(replace(each, mode="slow", amount_ns=10**9) for each in plan.faults))
    checker = CampaignsAfterPreVote(timeout=plan.settings["election_max_ns"])
    assert [word(checker(run_plan(each, SYSTEM).evidence)) for each in (plan, slow)] == ["refuted", "vacuous"]
