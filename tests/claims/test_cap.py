"""What systems give up in a partition, measured: nobody told the experiment what to find."""

from __future__ import annotations

from dataclasses import replace

import msgspec
import pytest

from upheld.checkers.verdict import Refuted, Undecided, Upheld, Verdict
from upheld.claims.cap import bank, feed
from upheld.claims.cap.chooser import check_measured_classes
from upheld.claims.cap.classes import CLAIM_PREFIX, CapExperiment, cap_claim, cap_claims, check_sacrifices_one
from upheld.claims.cap.theorem import check_preserves_one
from upheld.claims.consensus import multipaxos, raft
from upheld.claims.convergence import chat
from upheld.claims.groups import run_groups
from upheld.claims.outcomes import result_of_verdict
from upheld.claims.registry import open_registry
from upheld.claims.replication import catalog, profiles, quorum
from upheld.claims.sharding import orders, transactions
from upheld.harness.campaigns.options import Options
from upheld.harness.system import Experiment, System
from upheld.impl.node import Context, Invocation
from upheld.impl.replication.quorum.reference import Copy, QuorumNode
from upheld.reports.partitions import partition_rows
from upheld.specs.objects import AppendList


@pytest.mark.parametrize(
    ("system", "variant", "kept"),
    [
        (raft.SYSTEM, "reference", "CP"),
        (raft.SYSTEM, "as-written", "neither"),
        (multipaxos.SYSTEM, "reference", "CP"),
        (catalog.SYSTEM, "reference", "neither"),
        (feed.SYSTEM, "reference", "AP"),
        (feed.SYSTEM, "as-written", "AP"),
        (feed.SYSTEM, "as-meant", "AP"),
        (chat.SYSTEM, "reference", "AP"),
        (orders.SYSTEM, "as-written", "CP"),
        (chat.SYSTEM, "as-written", "AP"),
        (bank.SYSTEM, "as-meant", "CP"),
        (transactions.SYSTEM, "reference", "CP"),
    ],
    ids=lambda part: part.name if isinstance(part, System) else str(part),
)
@pytest.mark.slow
def test_a_system_is_of_the_class_that_it_shows(system: System, variant: str, kept: str) -> None:
    verdict = CapExperiment(system)(variant)
    assert isinstance(verdict, Upheld)
    assert verdict.evidence["class"] == kept


class NeedsAll(QuorumNode):
    """A consistent store that serves nothing during a partition."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.r = self.w = len(context.peers)


class NeverWrites(QuorumNode):
    """No read is stale, because every write fails."""

    async def write(self, copy: Copy) -> bool:
        return copy.value is None


class DropsWrites(NeedsAll):
    """Acknowledges writes without storing them, which no read during a partition can show."""

    async def write(self, copy: Copy) -> bool:
        return True


class NeverReads(QuorumNode):
    """No read is stale, because every read fails."""

    async def write_back(self, copy: Copy) -> bool:
        return False


def store_of(nodes: type[QuorumNode]) -> System:
    return replace(quorum.SYSTEM, variants={"reference": replace(quorum.SYSTEM.variant("reference"), nodes=nodes)})


@pytest.mark.parametrize(
    ("system", "variant", "expected"),
    [
        pytest.param(store_of(NeedsAll), "reference", "CP", id="refuses everything until the heal"),
        pytest.param(store_of(NeverWrites), "reference", "undecided", id="never writes"),
        pytest.param(store_of(NeverReads), "reference", "undecided", id="never reads"),
        pytest.param(store_of(DropsWrites), "reference", "neither", id="drops writes"),
        pytest.param(bank.SYSTEM, "as-written", "CP", id="writes to all nodes"),
        pytest.param(profiles.SYSTEM, "as-written", "neither", id="replicates after the acknowledgment"),
    ],
)
def test_a_system_is_cp_only_if_a_read_returned_the_write(system: System, variant: str, expected: str) -> None:
    verdict = CapExperiment(system)(variant)
    assert verdict.evidence["class"] == expected
    assert ("CP" in verdict.method) == (expected == "CP")


@pytest.mark.parametrize(("name", "expected"), [("quorum", "CP"), ("quorum-r1-w1", "AP")])
def test_overlapping_quorums_are_cp_and_quorums_of_one_are_ap(name: str, expected: str) -> None:
    claim = open_registry().claim(f"cap.experiment.{name}")
    assert claim.by.examine("reference", ()).evidence["class"] == expected


@pytest.mark.parametrize("given_up", ["consistency", "availability"])
def test_giving_up_one_property_does_not_show_the_other(given_up: str) -> None:
    verdicts = {"cap.experiment.bank": Upheld(evidence={"given_up": {given_up: {}}, "preserved": []})}
    assert check_sacrifices_one(verdicts).evidence["classes"] == {"bank": "undecided"}
    assert isinstance(check_preserves_one(verdicts), Undecided)
    assert isinstance(check_measured_classes(verdicts), Undecided)


@pytest.mark.slow
def test_the_row_the_diagram_and_the_json_of_every_system_agree() -> None:
    registry = open_registry()
    claims = [claim for claim in registry.claims.values() if claim.id.startswith(CLAIM_PREFIX)]
    examined = [(claim, registry.system_of(claim)) for claim in claims]
    examined.append((cap_claim("mute", CapExperiment(store_of(NeverReads))), "mute"))
    labels = {
        ("preserved", "given up"): ("CP", "CP"),
        ("given up", "preserved"): ("AP", "AP"),
        ("given up", "given up"): ("neither", "neither"),
        ("undecided", "given up"): ("undecided", "consistency undecided, availability given up"),
    }
    for claim, system in examined:
        for variant in claim.variants:
            result = result_of_verdict(claim, system, variant, claim.by.examine(variant, ()))
            (row,) = partition_rows([result])
            name, description = labels[row.consistency, row.availability]
            document = msgspec.json.encode(result).decode()
            assert row.systems == {variant: [claim.id.removeprefix(CLAIM_PREFIX)]}
            assert f'"class":"{name}"' in document
            assert f'"{description} in 20 partitions"' in document
            assert (name == "undecided") == (system == "mute")


def test_an_experiment_that_seems_to_show_both_is_defective() -> None:
    read = Invocation("read")
    blind = replace(chat.SYSTEM, experiment=Experiment(write=read, read=read, model=AppendList("send")))
    verdict = CapExperiment(blind)("reference")
    assert isinstance(verdict, Undecided)
    assert "the experiment was defective" in verdict.reason


def test_a_careless_system_refutes_that_one_must_choose_and_shows_both_losses() -> None:
    lost = {"consistency": {"story": ["a stale read"]}, "availability": {"story": ["no answer"]}}
    found: dict[str, Verdict] = {
        "cap.experiment.store": Upheld(evidence={"given_up": {"availability": {}}, "preserved": ["consistency"]}),
        "cap.experiment.shop": Upheld(evidence={"given_up": lost}),
    }
    assert isinstance(check_sacrifices_one(found), Upheld)
    verdict = check_preserves_one(found)
    assert isinstance(verdict, Refuted)
    assert [line.strip() for line in verdict.anomaly.explanation[1::2]] == ["a stale read", "no answer"]
    del found["cap.experiment.shop"]
    assert isinstance(check_preserves_one(found), Upheld)


@pytest.mark.parametrize(
    ("claim", "mutant"),
    [("cap.consistency_rejects", "commits-without-quorum"), ("cap.single_node_ca", "reads-cache")],
)
def test_the_claim_kills_its_mutant(claim: str, mutant: str) -> None:
    registry = open_registry()
    (group,) = run_groups([registry.claim(claim)], registry, Options(mutants=(mutant,)))
    (asked,) = group.properties
    assert any(
        isinstance(group.judge.check(asked, group.judge.run(group.plans.draw(seed))), Refuted) for seed in range(20)
    )


@pytest.mark.parametrize("claim", ["cap.single_node_ca", "feed.available"])
def test_runs_without_a_storm_prove_something(claim: str) -> None:
    registry = open_registry()
    (group,) = run_groups([registry.claim(claim)], registry, Options())
    found = group.result([claim], 0)
    assert found.lacking == ""
    assert found.judged[claim].word == "upheld"


def test_only_a_system_that_names_its_experiment_has_a_claim_about_it() -> None:
    assert [claim.id for claim in cap_claims(chat.SYSTEM)] == ["cap.experiment.chat"]
    assert cap_claims(replace(chat.SYSTEM, experiment=None)) == ()
