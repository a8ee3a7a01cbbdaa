"""The suites report mistakes in the use of their interface: wrong timers, replies, message values and notes."""

from __future__ import annotations

from collections.abc import Mapping
from types import SimpleNamespace
from typing import Any

import naive_multi_paxos
import paper_raft
import pytest
import rpc_raft

from upheld import Message
from upheld.claims.conformance.catalog import suite_named
from upheld.claims.conformance.raft import build
from upheld.claims.conformance.timers import check_timers
from upheld.conformance import MS, Implementation, Result
from upheld.harness.campaigns.run_group import RunGroup
from upheld.harness.randomness import SeededRng, stream
from upheld.harness.simulator.messages import body_of
from upheld.histories.errors import UsageError
from upheld.impl.conformance.broadcast import BroadcastClient
from upheld.impl.conformance.paxos import ProposerClient
from upheld.impl.conformance.primary_backup import PrimaryBackupClient
from upheld.impl.conformance.store import KeyValueClient
from upheld.usercode.loading import load_object


class Ping(Message, frozen=True):
    clock: tuple[int, ...] = ()
    table: Mapping[str, int] | None = None
    inner: tuple[Ping, ...] = ()


def ticking(tick_ns: Any, ticks: int, *, greets: bool = False) -> type:
    """Return a node that sends to its peers after every `ticks` ticks."""

    class Ticking:
        def __init__(self, context):
            self.peers, self.count = context.peers, 0

        def on_start(self, out):
            self.count = -1 if greets else 0
            out.set_timer("tick", 0 if greets else tick_ns)

        def on_timer(self, name, out):
            self.count += 1
            out.set_timer("tick", tick_ns)
            for peer in self.peers if self.count % ticks == 0 else ():
                out.send(peer, Ping())

        def on_message(self, sender, message, out):
            pass

    return Ticking


def measure(suite: str, target: Any) -> None:
    chosen = suite_named(suite)
    system, _ = chosen.build("tested", chosen.prepare(target))
    check_timers(RunGroup(system=system, properties=(), variant="reference", workload="key-value", profile="calm"))


@pytest.mark.parametrize(
    ("suite", "nodes", "message"),
    [
        pytest.param("raft", ticking(1000 * MS, 1), "waited 1000 to 1000 ms .* is 300 ms", id="slow timer"),
        pytest.param("multi-paxos", ticking(100 * MS, 10), "slower than their settings", id="slow ticks"),
        pytest.param("raft", ticking(1000 * MS, 1, greets=True), "slower", id="slow after a greeting"),
        pytest.param("raft", ticking(150, 1), "every 1.. ns. Delays are in nanoseconds", id="milliseconds"),
        pytest.param("raft", ticking(0.15, 1), "int of nanoseconds", id="seconds"),
    ],
)
@pytest.mark.slow
def test_timers_that_contradict_the_settings_are_refused(suite: str, nodes: type, message: str) -> None:
    with pytest.raises(UsageError, match=message):
        measure(suite, nodes)


def test_timers_that_match_the_settings_are_accepted() -> None:
    for target in (ticking(MS, 300), ticking(50 * MS, 7)):
        measure("raft", target)


@pytest.mark.long
def test_the_timers_of_all_correct_implementations_are_accepted() -> None:
    for suite, modules in {"raft": (paper_raft, rpc_raft), "multi-paxos": (naive_multi_paxos,)}.items():
        measure(suite, load_object(suite_named(suite).reference))
        for target in (each for module in modules for each in vars(module).values()):
            if isinstance(target, Implementation):
                measure(suite, target)


@pytest.mark.parametrize(
    ("client", "action", "used_id"),
    [
        (KeyValueClient, "get", 1),
        (BroadcastClient, "read", 1),
        (ProposerClient, "learn", 1),
        (PrimaryBackupClient, "get", 1),
        (PrimaryBackupClient, "get-local", -1),
    ],
)
def test_clients_report_wrong_replies_and_ignore_duplicates(client: type, action: str, used_id: int) -> None:
    completed = []
    ignored = dict.fromkeys(("send", "set_timer", "cancel_timer"), lambda *_: None)
    out = SimpleNamespace(complete=lambda *result: completed.append(result), **ignored)
    code = client(SimpleNamespace(peers=("n1",), settings={}, rng=SeededRng(stream(0, "test"))))
    code.on_invoke(SimpleNamespace(action=action, key="k", argument=None, node="n1"), out)
    with pytest.raises(TypeError, match="n1 sent Ping to a client, which is not a reply"):
        code.on_message("n1", Ping(), out)
    for wrong_id in (2, -2, None, ("text",)):
        with pytest.raises(ValueError, match="never used"):
            code.on_message("n1", Result(wrong_id), out)
    for _ in range(2):
        code.on_message("n1", Result(used_id, 7), out)
    assert completed == [("ok", 7)]


@pytest.mark.parametrize(
    ("message", "field"),
    [
        (Ping(clock=[1]), "Ping.clock"),
        (Ping(clock={"n1": 1}), "Ping.clock"),
        (Ping(inner=(Ping(clock=({1},)),)), "Ping.clock"),
        (Result(1, {"texts": ["a"]}), "Result.value"),
    ],
)
def test_mutable_values_are_refused_on_request(message: Message, field: str) -> None:
    body_of(message)
    with pytest.raises(UsageError, match=f"{field} is mutable"):
        body_of(message, checks_values=True)


def test_a_declared_mapping_may_be_a_dict() -> None:
    body_of(Ping(table={"n1": 1}, inner=(Ping((1, 2)),)), checks_values=True)


NODES = """
from upheld.conformance import Put, RaftNotes, Result


class WrongNote:
    def __init__(self, context):
        self.values = {}

    def on_start(self, out):
        RaftNotes(out).voted(1, "n1")
        RaftNotes(out).voted(1, "n2")

    def on_timer(self, name, out):
        pass

    def on_message(self, sender, message, out):
        if isinstance(message, Put):
            self.values[message.key] = message.value
        out.send(sender, Result(message.msg_id, self.values.get(message.key)))


class LiveList(WrongNote):
    def on_message(self, sender, message, out):
        out.send(sender, Result(message.msg_id, []))
"""
QUICK = ("--nodes", "1", "--runs", "2", "--faults", "delay")


@pytest.mark.slow
def test_a_verdict_that_rests_on_notes_says_so(upheld, tmp_path) -> None:
    (tmp_path / "noting.py").write_text(NODES)
    result = upheld("conform", "raft", "noting.py:WrongNote", *QUICK)
    text = " ".join(result.out.split())
    assert result.status == 1
    assert "Clients saw nothing wrong" in text
    assert "rests on the note `voted`" in text
    assert "docs/suites/consensus.md" in text


@pytest.mark.slow
def test_a_list_in_a_reply_is_refused_before_the_campaign(upheld, tmp_path) -> None:
    (tmp_path / "listing.py").write_text(NODES)
    result = upheld("conform", "causal-broadcast", "listing.py:LiveList", *QUICK)
    assert result.status == 2
    assert "Result.value is mutable" in " ".join(result.err.split())


def test_the_claims_about_votes_come_before_election_safety() -> None:
    claims = build("raft-test", Implementation(paper_raft.PaperRaft))[1]
    white_box = [claim.id.removeprefix("raft.") for claim in claims if claim.notes]
    assert white_box[:4] == ["remembers_votes", "votes_once", "elected_by_majority", "election_safety"]
