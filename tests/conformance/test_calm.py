"""The claim `settles`: its checker on written evidence, and its runs on stores with planted bugs."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

import log_cores
import pytest
from suite_checks import claims_of, verdicts

from upheld import Event, History, Refuted, Upheld
from upheld.checkers.runs.calm import Settles
from upheld.claims.conformance.calm import new_primaries, new_terms
from upheld.conformance import MS, Get, Implementation, Result
from upheld.histories.event import PHASES, Kind
from upheld.histories.evidence import Evidence
from upheld.histories.history import Header
from upheld.histories.trace import Note, Trace
from upheld.histories.values import freeze
from upheld.impl.node import Error

CHECKER = Settles(bound=2000, period=100, shortest=50, elections=new_terms)
STORE = "linearizable-store"
FLAKY = "+-" * 15
OUTCOMES = {
    "+": (Kind.OK, None, 10),
    "-": (Kind.FAIL, "busy", 10),
    "c": (Kind.FAIL, "Conflict with a newer ballot", 10),
    "t": (Kind.INFO, "timeout", 300),
    "T": (Kind.INFO, "timeout", 2001),
}


def evidence_of(
    n1: str = "++", n2: str = "-", *, notes: Iterable[Note] = (), final: int = 7000, rest: int = 100, link: int = 0
) -> Evidence:
    """Return a run that heals at time 0. Each character of `n1` and `n2` is the outcome of a put at that node."""
    events = [
        Event(process=PHASES, kind=Kind.INFO, action=name, time=at) for name, at in (("heal", 0), ("final", final))
    ]
    now = final
    for node, outcomes in (("n1", n1), ("n2", n2)):
        for kind, error, took in map(OUTCOMES.get, outcomes):
            put = {"process": len(events), "action": "put", "key": "x", "node": node}
            events += [Event(kind=Kind.INVOKE, value=now, time=now, **put)]
            events += [Event(kind=kind, error=error, time=now + took, **put)]
            now += took + rest
    header = Header(extra=freeze({"delays": {"link_ns": link}}))
    return Evidence(History.of_events(events, header=header), Trace(notes, nodes=("n1", "n2")))


def leads(*times: int) -> list[Note]:
    return [Note(time=at, node="n1", kind="leads", facts=(at,)) for at in times]


def name_of(verdict) -> str:
    if isinstance(verdict, Refuted):
        return verdict.anomaly.kind
    if isinstance(verdict, Upheld):
        return "upheld"
    assert verdict.is_vacuous
    return "extended" if verdict.until_ns else "vacuous"


CHURN = leads(3000, 3200, 3400, 3600)
RESTART = [Note(time=2900, node="n2", kind=kind, facts=()) for kind in ("crash", "restart")]


@pytest.mark.parametrize(
    ("run", "options", "expected"),
    [
        pytest.param({"notes": CHURN}, {}, "unstable-leader", id="repeated elections"),
        pytest.param({"notes": CHURN[:3]}, {}, "upheld", id="occasional elections"),
        pytest.param({"notes": CHURN[:1] * 9}, {}, "upheld", id="one term is noted repeatedly"),
        pytest.param({"notes": CHURN}, {"elections": new_primaries}, "upheld", id="a primary renews its epoch"),
        pytest.param({"notes": CHURN, "link": 6}, {}, "vacuous", id="slow links"),
        pytest.param({"notes": RESTART + CHURN}, {}, "extended", id="elections after a restart"),
        pytest.param({"notes": leads(500, 900, 1300, 1900)}, {}, "upheld", id="elections during the recovery"),
        pytest.param({"notes": leads(100, 500), "final": 600}, {}, "extended", id="late election in a short run"),
        pytest.param({"notes": leads(100, 200), "final": 600}, {}, "upheld", id="early election in a short run"),
        pytest.param({"n1": FLAKY}, {}, "keeps-failing", id="repeated errors"),
        pytest.param({"n1": "+T" * 4}, {}, "keeps-failing", id="lost requests"),
        pytest.param({"n1": "+t" * 4}, {}, "extended", id="impatient client"),
        pytest.param({"n1": "-++"}, {}, "extended", id="the first request after a rest fails"),
        pytest.param({"n1": "+---++++++" * 3}, {}, "upheld", id="occasional outages"),
        pytest.param({"n1": "+c" * 15}, {}, "upheld", id="declared conflicts"),
        pytest.param({"n1": "+" + FLAKY, "rest": 1}, {}, "upheld", id="requests without a rest"),
        pytest.param({"n1": "+-" * 4, "final": 600}, {}, "extended", id="errors during the recovery"),
        pytest.param({"n1": "+" * 30, "n2": "-" * 30}, {}, "upheld", id="a follower refuses everything"),
        pytest.param({"n1": FLAKY, "n2": "++"}, {}, "extended", id="another node may be reliable"),
        pytest.param({"n1": FLAKY, "n2": "+" * 30}, {}, "upheld", id="another node is reliable"),
        pytest.param({"n1": FLAKY, "n2": "-" + "+" * 30}, {}, "upheld", id="another node fails once"),
        pytest.param({"n1": "++" + "T" * 11}, {}, "extended", id="the leader may have changed"),
        pytest.param({"n1": "+" + "-" * 30, "n2": "+" * 30}, {}, "upheld", id="the leader has changed"),
        pytest.param({"n1": "+" + "-" * 30, "n2": "-" * 30}, {}, "keeps-failing", id="no node serves any more"),
        pytest.param({"n1": FLAKY, "n2": "+" * 30}, {"at_every_node": True}, "keeps-failing", id="each must serve"),
        pytest.param({"n1": FLAKY}, {"counts": lambda *_: False}, "upheld", id="availability is not promised"),
        pytest.param({"n2": "TTTT"}, {"at_every_node": True}, "keeps-failing", id="one node never serves a key"),
        pytest.param({"n1": "--"}, {}, "vacuous", id="nothing succeeds"),
    ],
)
def test_known_verdicts(run: dict, options: dict, expected: str) -> None:
    assert name_of(replace(CHECKER, **options)(evidence_of(**run))) == expected


def test_an_outage_is_probed_at_all_nodes_in_turn() -> None:
    verdict = CHECKER(evidence_of(n1="+" + "-" * 30))
    assert [each.node for each in verdict.retries[:4]] == ["n1", "n2", "n1", "n2"]


class Cell:
    """A store on one node, which mistreats every third put as its setting `flaw` says."""

    def __init__(self, context) -> None:
        self.data, self.flaw, self.puts = dict(context.stored), context.settings.get("flaw"), 0

    def on_start(self, out) -> None:
        pass

    def on_timer(self, name, out) -> None:
        pass

    def on_message(self, sender, message, out) -> None:
        if not isinstance(message, Get):
            self.puts += 1
            if self.flaw and self.puts % 3 == 0:
                if self.flaw == "code":
                    out.send(sender, Error(message.msg_id, Error.TXN_CONFLICT, "preempted"))
                elif self.flaw != "silence":
                    out.send(sender, Error(message.msg_id, Error.ABORT, self.flaw))
                return
            self.data[message.key] = message.value
            out.store(message.key, message.value)
            out.sync()
        out.send(sender, Result(message.msg_id, self.data.get(message.key)))


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("flaw", "expected"),
    [("", set()), ("conflict", set()), ("code", set()), ("busy", {"keeps-failing"}), ("silence", {"keeps-failing"})],
)
def test_a_lone_client_finds_a_store_that_fails_some_requests(flaw: str, expected: set[str]) -> None:
    store = Implementation(Cell, sizes=(1,), settings={"flaw": flaw, "timeout_ns": 200 * MS})
    found = {name_of(verdict) for _, verdict in verdicts(STORE, store, range(3), only="settles")}
    assert found - {"upheld"} == expected


class KeepsTimerRunning(log_cores.Raft):
    is_heartbeat = False

    def on_message(self, sender, message, out) -> None:
        self.is_heartbeat = hasattr(message, "entries") and self.leader != self.id
        super().on_message(sender, message, out)
        self.is_heartbeat = False

    def reset_timer(self, out) -> None:
        if not self.is_heartbeat:
            super().reset_timer(out)


@pytest.mark.slow
@pytest.mark.parametrize(("core", "expected"), [(log_cores.Raft, "upheld"), (KeepsTimerRunning, "unstable-leader")])
def test_heartbeats_must_reset_the_election_timer(core: type, expected: str) -> None:
    ((_, verdict),) = verdicts("raft", core, [0], only="settles")
    assert name_of(verdict) == expected


def test_the_claim_needs_the_timeouts_of_a_store() -> None:
    assert "timeouts" in claims_of(STORE, Implementation(Cell, settings={"recovery_ns": MS}))["settles"].not_applicable


TICKS_FAST = Implementation(Cell, sizes=(1,), settings={"tick_ns": MS})


@pytest.mark.slow
def test_a_pass_without_a_calm_run_says_so(upheld) -> None:
    options = ("--faults", "calm", "--runs", "2", "--tier", "black-box", "--claim", "store.[sl]*")
    result = upheld("conform", STORE, f"{Path(__file__)}:TICKS_FAST", *options)
    assert result.status == 0
    assert "store.settles: not applicable; no run had a calm end" in result.out
