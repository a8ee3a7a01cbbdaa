"""The checks of refusals, retries, caches and duplicates each refute a system with one broken method."""

from __future__ import annotations

from typing import Any

import pytest

from upheld import parse
from upheld.checkers.verdict import Refuted, Upheld
from upheld.claims.clients import Refusals
from upheld.claims.convergence import chat
from upheld.claims.groups import run_groups
from upheld.claims.registry import open_registry
from upheld.claims.replication import catalog
from upheld.harness.campaigns.options import Options
from upheld.harness.plan import Delivery, Phases, Plan, PlannedOperation
from upheld.harness.simulator.run import run_plan
from upheld.histories.evidence import Evidence
from upheld.impl.cap.bank.reference import Ledger
from upheld.impl.cap.feed.client import FeedClient
from upheld.impl.cap.feed.reference import FeedNode
from upheld.impl.convergence.chat.client import ChatClient
from upheld.impl.convergence.chat.messages import Send
from upheld.impl.node import SECOND
from upheld.impl.replication.catalog.client import CatalogClient
from upheld.impl.replication.profiles.reference import ProfileNode
from upheld.impl.sharding.cache.reference import CacheNode

REGISTRY = open_registry()


@pytest.mark.parametrize(
    ("value", "outcome", "expected"),
    [
        (1, "ok", Upheld),
        (1, "fail", Refuted),
        (1, "info", Upheld),
        (-1, "ok", Refuted),
        (-1, "fail", Upheld),
        (-1, "info", Upheld),
    ],
)
def test_only_invalid_requests_are_refused(value: int, outcome: str, expected: type) -> None:
    checker = Refusals(must_accept=lambda each: each.argument == 1, must_refuse=lambda each: each.argument == -1)
    assert isinstance(checker(Evidence(parse(f"0 invoke write {value}\n0 {outcome} write"))), expected)


def ignore(*_: Any) -> None:
    """Replace a method with one that does nothing."""


def append_without_sync(node: FeedNode, _sender: str, entries: Any, out: Any) -> None:
    for entry in entries:
        if entry.number == node.counts.get(entry.node, 0) + 1:
            node.append(entry, out)


def omit_reply_to(client: ChatClient, invocation: Any, request_for: Any = ChatClient.request_for) -> Any:
    request = request_for(client, invocation)
    return Send(request.msg_id, request.text) if isinstance(request, Send) else request


def accept_fractions(ledger: Ledger, action: str, argument: Any, is_valid: Any = Ledger.is_valid) -> bool:
    return argument["amount"] == 0.5 or is_valid(ledger, action, argument)


def alternate(client: CatalogClient) -> str:
    return client.nodes[client.replica == client.nodes[0]]


def ignore_view(node: CacheNode, request: Any) -> bool:
    return request.life == node.incarnation and node.serves(request.key)


@pytest.mark.parametrize(
    ("claim", "owner", "method", "broken", "kind"),
    [
        ("bank.recovers", Ledger, "is_valid", accept_fractions, "invalid-request-accepted"),
        ("feed.fails_over", FeedClient, "cache_feed", ignore, "unanswered"),
        ("feed.survives_restart", FeedNode, "on_news", append_without_sync, "not-retained"),
        ("chat.available", ChatClient, "request_for", omit_reply_to, "wrong-reply-to"),
        ("chat.available", ChatClient, "on_timer", ignore, None),
        ("replication.reads_distributed", CatalogClient, "next_replica", alternate, "skips-replica"),
        ("profiles.overwrites", ProfileNode, "is_duplicate", lambda *_: False, "applied-twice"),
        ("cache.coherent", CacheNode, "is_addressed_here", ignore_view, None),
    ],
    ids=lambda each: each if isinstance(each, str) else "",
)
@pytest.mark.slow
def test_a_broken_method_is_refuted(
    *, claim: str, owner: type, method: str, broken: Any, kind: str | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    (group,) = run_groups([REGISTRY.claim(claim)], REGISTRY, Options())
    group.plans.draw(1)  # calibrates the styles, which is cached, on the correct code
    monkeypatch.setattr(owner, method, broken)
    verdicts = (
        group.judge.decide(group.properties[0], group.judge.run(group.plans.draw(seed)))[1] for seed in range(200)
    )
    assert any(isinstance(each, Refuted) and kind in {None, each.anomaly.kind} for each in verdicts)


@pytest.mark.parametrize("retry_ns", [0, 60 * SECOND])
def test_a_chat_client_need_not_retry_sooner_than_its_settings_say(retry_ns: int) -> None:
    plan = Plan(
        system="chat",
        settings={**chat.SETTINGS, "retry_ns": retry_ns},
        operations=(PlannedOperation(0, 0, "read", node="n1", timeout_ns=3_600 * SECOND),),
        deliveries={"c0>n1#1": Delivery(delay_ns=None)},
        phases=Phases(SECOND, SECOND, SECOND, 8 * SECOND),
    )
    evidence = run_plan(plan, chat.SYSTEM).evidence
    assert evidence.history.operations[0].completion is None
    assert not isinstance(chat.check_retries(evidence), Refuted)


def test_reads_that_name_their_node_need_not_take_turns() -> None:
    reads = tuple(PlannedOperation(0, SECOND, "get", "p1", node="n1") for _ in range(3))
    plan = Plan(system="catalog", settings=dict(catalog.SETTINGS), operations=reads, phases=Phases(*[2 * SECOND] * 4))
    evidence = run_plan(plan, catalog.SYSTEM).evidence
    assert [each.outcome.value for each in evidence.history.operations] == ["ok"] * 3
    assert isinstance(catalog.check_round_robin(evidence), Upheld)
