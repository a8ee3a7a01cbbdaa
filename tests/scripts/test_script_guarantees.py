"""The names of guarantees work on the guide's chat and feed, within the preconditions of their claims."""

from __future__ import annotations

import pytest
from chain_stores import GUARANTEES, KEEPING, WITH_OWN_CLIENT

from upheld import Refuted, SequentialNode, SimulatedCluster
from upheld.conformance import Implementation, Result

VARIANTS = pytest.mark.parametrize(("variant", "expected"), [("reference", "upheld"), ("as-written", "refuted")])


class IgnoresWrites(SequentialNode):
    async def handle(self, sender, message):
        self.out.send(sender, Result(message.msg_id))


IGNORING = Implementation(IgnoresWrites, features=GUARANTEES)


def chat(variant: str, action: str = "reply", text: str = "Yes", client: str | None = None) -> SimulatedCluster:
    cluster = SimulatedCluster("chat", variant=variant)
    cluster.partition(cut=["n1>n3"])
    cluster.call("send", "Lunch?", at="n1")
    cluster.sleep(0.01)
    assert cluster.call("read", at="n3") == []
    assert cluster.call("read", at="n2") == ["Lunch?"]
    cluster.call(action, text, at="n2", client=client)
    cluster.sleep(1)
    cluster.call("read", at="n3")
    return cluster


def feed(variant: str = "reference") -> SimulatedCluster:
    cluster = SimulatedCluster("feed", variant=variant)
    cluster.partition(cut=["n1>n2", "n1>n3"])
    cluster.call("post", "ann", "Hello", at="n1", client="ann")
    assert cluster.call("read", "ann", at="n2") == []
    return cluster


@VARIANTS
@pytest.mark.parametrize("action", ["send", "reply"])
def test_causal_is_decided_on_the_chat(variant, expected, action) -> None:
    cluster = chat(variant, action)
    assert cluster.check("causal").verdict == expected
    assert cluster.check("causal.*").verdict == "undecided"


@pytest.mark.slow
@VARIANTS
def test_the_verdict_replays(variant, expected, tmp_path, upheld) -> None:
    cluster = chat(variant)
    cluster.check("causal")
    assert upheld("replay", cluster.save(tmp_path)).status == (expected == "refuted")


@pytest.mark.parametrize(
    ("change", "reason"), [({"client": "bob"}, "different clients"), ({"text": "Lunch?"}, "equal")]
)
def test_causal_is_undecided_if_the_claim_says_something_else(change, reason) -> None:
    result = chat("as-written", **change).check("causal")
    assert result.verdict == "undecided"
    assert reason in str(result)


@pytest.mark.parametrize(("node", "expected"), [("n1", "refuted"), ("n2", "undecided")])
def test_a_chat_that_forgets_messages_does_not_pass_as_causal(node, expected) -> None:
    cluster = SimulatedCluster("chat", variant="as-written")
    for text in ("Lunch?", "Anyone?"):
        cluster.call("send", text, at="n1")
        cluster.sleep(0.01)
    cluster.call("read", at="n2")
    cluster.crash(node)
    cluster.restart()
    assert cluster.call("read", at=node) == []
    assert cluster.check("causal_reads")
    assert cluster.check("causal").verdict == expected


@VARIANTS
def test_read_your_writes_is_decided_on_the_feed(variant, expected) -> None:
    cluster = feed(variant)
    assert cluster.check("read-your-writes").is_vacuous
    cluster.call("read", "ann", client="ann")
    assert cluster.check("read-your-writes").verdict == expected


def test_a_post_that_is_missed_after_a_failover_does_not_pass() -> None:
    cluster = feed()
    cluster.call("read", "ann", client="ann")
    cluster.crash("n1")
    cluster.heal()
    assert cluster.call("read", "ann", client="ann") == []
    result = cluster.check("read-your-writes")
    assert result.verdict == "undecided"
    assert "failover" in str(result)


@pytest.mark.parametrize("names", [(), ("read-your-writes",), ("feed.read_your_writes",)])
def test_a_client_that_moves_is_outside_the_claims(names) -> None:
    cluster = feed()
    cluster.call("read", "ann", client="ann")
    assert cluster.call("read", "ann", at="n2", client="ann") == []
    result = cluster.check(*names)
    assert result.verdict == "undecided"
    assert "moves from n1 to n2" in str(result)


def test_a_counterexample_names_only_the_guarantee_that_it_breaks() -> None:
    cluster = SimulatedCluster(IGNORING, suite="available-store")
    cluster.call("put", "x", 1, at="n1")
    cluster.call("get", "x", at="n1")
    result = cluster.check()
    assert isinstance(result.verdicts["ap.monotonic_writes"], Refuted)
    assert str(result).splitlines()[0] == "refuted: ap.read_your_writes"


def test_an_undecided_model_names_claims_and_no_option() -> None:
    cluster = feed()
    cluster.finish()
    message = str(cluster.check("eventual"))
    assert "feed.converges" in message
    assert "--actions" not in message


@pytest.mark.parametrize("store", [KEEPING, WITH_OWN_CLIENT])
def test_a_timeout_ends_the_session_of_a_client_in_a_suite(store) -> None:
    cluster = SimulatedCluster(store, suite="available-store")
    cluster.partition("n1")
    cluster.call("put", "x", 1, at="n1", client="ann")
    cluster.crash("n1")
    assert cluster.start("get", "x", client="ann").wait().outcome == "info"
    assert cluster.call("get", "x", at="n2", client="ann") is None
    assert cluster.check("read-your-writes").verdict == "undecided"
    assert not any(isinstance(each, Refuted) for each in cluster.check().verdicts.values())
