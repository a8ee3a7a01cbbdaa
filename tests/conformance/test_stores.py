"""The store suites accept correct stores of many designs, and find their bugs."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from suite_checks import refutes

from upheld import Budget, Evidence, Refuted, SequentialNode, Undecided, Upheld, UsageError
from upheld.claims.conformance.catalog import suite_named
from upheld.claims.conformance.loading import suite_module, suite_origin
from upheld.claims.conformance.stores.common import RUNS
from upheld.claims.conformance.stores.workloads import INTERRUPTED_EVERY
from upheld.claims.replication.quorum import REFERENCE
from upheld.claims.suite_runs import run_suite
from upheld.conformance import Implementation, Result
from upheld.harness.campaigns.options import Options
from upheld.harness.plan_edits import extend_for
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan
from upheld.histories.trace import LIFECYCLE, Trace
from upheld.impl.node import SECOND
from upheld.impl.replication.quorum.reference import Copy, QuorumNode

NAIVE = Path(__file__).with_name("naive_stores.py")
STORE, BACKUP, QUORUM = "linearizable-store", "primary-backup", "quorum-store"

CORRECT = [
    (STORE, "reference"),
    (STORE, "CAS_PAXOS"),
    (STORE, "SINGLE_LEADER"),
    (BACKUP, "reference"),
    (BACKUP, "SYNCHRONOUS"),
    (BACKUP, "ASYNCHRONOUS"),
    (BACKUP, "LOSSY_FAILOVER"),
    (BACKUP, "PAIR"),
    (QUORUM, "reference"),
    (QUORUM, "DYNAMO"),
    (QUORUM, "NO_OVERLAP"),
    (QUORUM, "ANY_QUORUMS"),
]


def origin(suite: str, name: str) -> str:
    chosen = suite_named(suite)
    return suite_origin(chosen, chosen.reference if name == "reference" else f"{NAIVE}:{name}")


def runs(module: Any, claim: Any, seeds: range, mutant: str = "") -> Iterator[Evidence]:
    for seed in seeds:
        options: dict[str, Any] = {"workload": claim.by.workload, "profile": claim.by.faults, "seed": seed}
        plan = generate_plan(module.SYSTEM, mutants=[mutant] if mutant else [], **options)
        evidence = run_plan(plan, module.SYSTEM).evidence
        verdict = claim.by.checker(evidence) if mutant else None
        if isinstance(verdict, Undecided) and verdict.until_ns:
            evidence = run_plan(extend_for(plan, verdict, is_service=False), module.SYSTEM).evidence
        yield evidence


@pytest.mark.parametrize("seeds", [range(1), pytest.param(range(1, 100), marks=pytest.mark.long)], ids=["one", "many"])
@pytest.mark.parametrize(("suite", "name"), CORRECT)
@pytest.mark.sampled
def test_a_correct_store_is_not_refuted_whichever_note_it_omits(suite: str, name: str, seeds: range) -> None:
    module = suite_module(origin(suite, name))
    applicable = [claim for claim in module.CLAIMS if not claim.not_applicable]
    for workload, example in {claim.by.workload: claim for claim in applicable}.items():
        claims = [claim for claim in applicable if claim.by.workload == workload]
        for evidence in runs(module, example, seeds):
            trace = evidence.trace
            for omitted in ("", *sorted({kind for claim in claims for kind in claim.notes})):
                partial = Evidence(evidence.history, Trace([n for n in trace if n.kind != omitted], nodes=trace.nodes))
                for claim in claims:
                    if not omitted or (claim.notes and omitted not in claim.notes):
                        verdict = claim.by.checker(partial if omitted else evidence)
                        assert isinstance(verdict, Upheld) or getattr(verdict, "is_vacuous", False), (claim.id, verdict)


@pytest.mark.parametrize(("suite", "name"), [(STORE, "CAS_PAXOS"), (BACKUP, "SYNCHRONOUS"), (QUORUM, "DYNAMO")])
def test_black_box_claims_need_no_notes(suite: str, name: str) -> None:
    module = suite_module(origin(suite, name))
    evidence = next(runs(module, module.CLAIMS[0], range(1)))
    bare = Evidence(evidence.history, Trace(evidence.trace.of_kind(*LIFECYCLE), nodes=evidence.trace.nodes))
    checkers = [claim.by.checker for claim in module.CLAIMS if not claim.notes]
    assert [type(check(bare)) for check in checkers] == [type(check(evidence)) for check in checkers]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["RefusesOneKey", "IgnoresOneKey"])
@pytest.mark.parametrize("claim", ["store.durable", "store.available_after_heal"])
def test_a_store_with_an_unreadable_key_is_undecided(name: str, claim: str) -> None:
    module = suite_module(origin(STORE, name))
    by = next(each.by for each in module.CLAIMS if each.id == claim)
    plan = generate_plan(module.SYSTEM, workload=by.workload, profile="calm", seed=1)
    verdict = by.checker(run_plan(plan, module.SYSTEM).evidence)
    if verdict.until_ns:
        verdict = by.checker(run_plan(extend_for(plan, verdict, is_service=False), module.SYSTEM).evidence)
    assert '"x" may be lost' in verdict.reason
    assert not verdict.is_vacuous


@pytest.mark.slow
def test_a_key_that_only_followers_were_asked_for_is_not_unreadable() -> None:
    module = suite_module(suite_origin(suite_named("raft"), f"{NAIVE.with_name('paper_raft.py')}:REJECTS"))
    claim = next(each for each in module.CLAIMS if each.id == "raft.durable")
    verdicts = map(claim.by.checker, runs(module, claim, range(8)))
    assert all(isinstance(each, Upheld) or (each.is_vacuous and "lost" not in each.reason) for each in verdicts)


def slow(*row: str) -> Any:
    return pytest.param(*row, marks=pytest.mark.long)


@pytest.mark.parametrize(
    ("suite", "name", "mutant", "claim"),
    [
        (STORE, "Refuser", "", "available_after_heal"),
        (STORE, "CAS_PAXOS", "needs-every-node", "available_with_majority"),
        (STORE, "CAS_PAXOS", "reads-alone-if-cut-off", "gives_up_availability"),
        (STORE, "CAS_PAXOS", "reads-skip-accept", "linearizable"),
        slow(STORE, "CAS_PAXOS", "half-is-a-quorum", "gives_up_availability"),
        slow(STORE, "CAS_PAXOS", "accepts-old-ballots", "linearizable"),
        slow(STORE, "CAS_PAXOS", "votes-not-synced", "durable"),
        (STORE, "reference", "log-not-persisted", "one_value_per_version"),
        slow(STORE, "reference", "reads-local-state", "gives_up_availability"),
        slow(STORE, "reference", "answers-before-commit", "linearizable"),
        slow(STORE, "reference", "never-times-out", "available_with_majority"),
        (BACKUP, "Refuser", "", "available_after_heal"),
        (BACKUP, "SYNCHRONOUS", "applies-any-later-write", "applies_in_order"),
        slow(BACKUP, "SYNCHRONOUS", "applies-any-later-write", "prefix_reads"),
        slow(BACKUP, "SYNCHRONOUS", "applies-old-writes-again", "prefix_reads"),
        (BACKUP, "SYNCHRONOUS", "resends-only-with-a-write", "reads_converge"),
        (BACKUP, "SYNCHRONOUS", "resends-only-with-a-write", "backups_catch_up"),
        (BACKUP, "SYNCHRONOUS", "log-not-synced", "durable"),
        (BACKUP, "SYNCHRONOUS", "log-not-synced", "persisted_survives"),
        (BACKUP, "SYNCHRONOUS", "backups-serve-gets", "linearizable"),
        (BACKUP, "SYNCHRONOUS", "does-not-wait-for-backups", "copies_before_reply"),
        (BACKUP, "LOSSY_FAILOVER", "never-suspects", "fails_over"),
        (BACKUP, "LOSSY_FAILOVER", "takes-over-any-epoch", "one_primary_per_epoch"),
        (BACKUP, "LOSSY_FAILOVER", "accepts-old-states", "positions_advance"),
        slow(BACKUP, "LOSSY_FAILOVER", "ignores-epochs-of-states", "reads_converge"),
        slow(BACKUP, "HASTY_PAIR", "", "linearizable"),
        slow(BACKUP, "reference", "acknowledges-early", "durable"),
        slow(BACKUP, "reference", "promotes-stale-backup", "linearizable"),
        slow(BACKUP, "reference", "never-fails-over", "fails_over"),
        slow(BACKUP, "reference", "never-persists", "durable"),
        slow(BACKUP, "reference", "backup-skips-deletes", "applies_in_order"),
        (QUORUM, "Refuser", "", "available_after_heal"),
        (QUORUM, "DYNAMO", "reads-too-few", "fresh_reads"),
        (QUORUM, "DYNAMO", "stamps-in-seconds", "version_order"),
        (QUORUM, "DYNAMO", "overwrites-newer-rows", "versions_increase"),
        (QUORUM, "DYNAMO", "rows-not-synced", "versions_increase"),
        (QUORUM, "DYNAMO", "no-read-repair", "replicas_converge"),
        slow(QUORUM, "DYNAMO", "no-read-repair", "reads_converge"),
        slow(QUORUM, "DYNAMO", "keeps-no-tombstones", "fresh_reads"),
        slow(QUORUM, "DYNAMO", "counts-duplicate-replies", "fresh_reads"),
        (QUORUM, "DYNAMO", "takes-zero-for-deleted", "fresh_reads"),
        slow(QUORUM, "DYNAMO", "skips-equal-values", "replicas_converge"),
        (QUORUM, "DYNAMO", "stamps-without-tie-breaker", "one_value_per_version"),
        slow(QUORUM, "DYNAMO", "confuses-keys-with-one-prefix", "valid_reads"),
        (QUORUM, "reference", "small-write-quorum", "copies_before_reply"),
        (QUORUM, "reference", "waits-for-all", "available_with_quorum"),
        slow(QUORUM, "reference", "no-write-back", "linearizable"),
        slow(QUORUM, "reference", "no-tie-breaker", "one_value_per_version"),
        slow(QUORUM, "reference", "partial-write-fails", "valid_reads"),
        slow(QUORUM, "reference", "last-arrival-wins", "fresh_reads"),
        slow(QUORUM, "reference", "never-syncs", "fresh_reads"),
    ],
)
@pytest.mark.sampled
def test_a_bug_is_found_within_the_default_runs(suite: str, name: str, mutant: str, claim: str) -> None:
    module = suite_module(origin(suite, name))
    chosen = next(each for each in module.CLAIMS if each.id.endswith(f".{claim}"))
    assert not chosen.not_applicable
    seeds = range(module.SYSTEM.variant("reference").runs)
    assert any(isinstance(chosen.by.checker(evidence), Refuted) for evidence in runs(module, chosen, seeds, mutant))


class CountsWritesInMemory(QuorumNode):
    """Numbers the writes of each key from 1 again after a restart."""

    def on_start(self, out: Any, /) -> None:
        self.writes: Counter[str] = Counter()
        super().on_start(out)

    def next_version(self, newest: Copy) -> tuple[int, str, int]:
        self.writes[newest.key] += 1
        return newest.version[0] + 1, self.context.id, self.writes[newest.key]


@pytest.mark.slow
def test_a_restart_during_a_write_reveals_state_that_is_not_durable() -> None:
    seeds = range(INTERRUPTED_EVERY - 1, RUNS, INTERRUPTED_EVERY)
    assert refutes(QUORUM, replace(REFERENCE, nodes=CountsWritesInMemory), "", "one_value_per_version", seeds)


@pytest.mark.long
@pytest.mark.parametrize(("suite", "name"), CORRECT)
def test_a_default_run_upholds_a_correct_store(suite: str, name: str) -> None:
    result = run_suite(origin(suite, name), Options())
    assert result.verdict == "upheld", [(row.id, row.reason) for row in result.claims if row.verdict != "upheld"]
    assert name != "reference" or not result.not_applicable


@pytest.mark.parametrize(
    ("suite", "changes", "claim", "reason"),
    [
        (QUORUM, {"settings": {"n": 3, "r": 1, "w": 2}}, "fresh_reads", "R + W = 1 + 2 <= N = 3"),
        (QUORUM, {"settings": {"n": 3, "r": 3, "w": 1}}, "available_with_quorum", "needs all 3 replicas"),
        (QUORUM, {"features": ()}, "linearizable", '"write-back"'),
        (BACKUP, {"features": ["failover"]}, "durable", "may lose acknowledged writes"),
        (BACKUP, {"features": ["failover"], "sizes": (2,)}, "fails_over", "an arbiter"),
        (STORE, {"features": (), "budget": Budget(faults=frozenset({"crash"}))}, "gives_up_availability", "partition"),
        (STORE, {"features": (), "sizes": (1,)}, "gives_up_availability", "several nodes"),
    ],
)
def test_a_claim_that_is_not_promised_says_what_would_enable_it(
    suite: str, changes: Any, claim: str, reason: str
) -> None:
    _, claims = suite_named(suite).build("store", replace(REFERENCE, **changes))
    assert reason in next(each.not_applicable for each in claims if each.id.endswith(f".{claim}"))


@pytest.mark.parametrize(
    ("suite", "changes", "message"),
    [
        (QUORUM, {"settings": {"r": 2}}, "set `n` in `settings`"),
        (QUORUM, {"settings": {"n": "3"}}, "`n` must be an integer"),
        (QUORUM, {"settings": {"n": 3, "w": 4}}, "`w` must be an integer from 1 to n = 3"),
        (QUORUM, {"settings": {"n": 5}, "sizes": (3,)}, "at least 5 nodes"),
        (QUORUM, {"settings": {"N": 3, "R": 1, "W": 1}}, "lower case"),
        (BACKUP, {"settings": {"copies": 0}}, "`copies` must be an integer"),
        (STORE, {"operator": object}, "remove `operator`"),
    ],
)
def test_an_invalid_description_is_refused(suite: str, changes: Any, message: str) -> None:
    with pytest.raises(UsageError, match=message):
        suite_named(suite).build("store", replace(REFERENCE, **changes))


def test_plans_follow_the_timeouts_in_the_settings() -> None:
    system, _ = suite_named(QUORUM).build("store", replace(REFERENCE, settings={"gossip_ns": 3 * SECOND}))
    plan = generate_plan(system, workload="key-value", profile="calm", seed=0)
    assert (plan.client_timeout_ns, plan.settings["recovery_ns"]) == (9 * SECOND, 60 * SECOND)
    assert plan.phases.heal_ns >= 20 * SECOND
    assert plan.phases.final_ns > plan.phases.heal_ns + 69 * SECOND


def test_a_run_without_the_lasting_fault_proves_nothing() -> None:
    module = suite_module(origin(STORE, "CAS_PAXOS"))
    evidence = run_plan(
        generate_plan(module.SYSTEM, workload="lasting-fault", profile="calm", seed=0), module.SYSTEM
    ).evidence
    verdicts = [claim.by.checker(evidence) for claim in module.CLAIMS if claim.by.workload == "lasting-fault"]
    assert [isinstance(verdict, Undecided) and verdict.is_vacuous for verdict in verdicts] == [True, True]


def test_a_store_that_may_lose_writes_need_not_be_linearizable_under_chosen_faults() -> None:
    module = suite_module(origin(BACKUP, "LOSSY_FAILOVER"))
    by = next(claim.by for claim in module.CLAIMS if claim.id.endswith(".linearizable"))
    plan = generate_plan(module.SYSTEM, workload=by.workload, profile="partition", seed=0)
    assert by.checker(run_plan(plan, module.SYSTEM).evidence).is_vacuous


def test_a_store_that_serves_nothing_during_a_partition_passes_but_is_not_called_cp() -> None:
    module = suite_module(origin(STORE, "CAS_PAXOS"))
    claim = next(claim for claim in module.CLAIMS if claim.id.endswith(".gives_up_availability"))
    verdict = claim.by.checker(next(runs(module, claim, range(1), "needs-every-node")))
    assert isinstance(verdict, Upheld)
    assert verdict.evidence["class"] == "undecided"


class SlowStore(SequentialNode):
    """A single node that replies later than the client timeout, but within the recovery time."""

    async def handle(self, sender: str, message: Any) -> None:
        await self.sleep(2 * SECOND)
        self.out.send(sender, Result(message.msg_id))


def test_requests_that_the_client_timeout_cuts_off_do_not_refute_availability() -> None:
    system, claims = suite_named(STORE).build("slow", Implementation(SlowStore, sizes=(1,)))
    by: Any = next(claim.by for claim in claims if claim.id == "store.available_after_heal")
    plan = generate_plan(system, workload=by.workload, profile="calm", seed=0)
    first = by.checker(run_plan(plan, system).evidence)
    assert isinstance(first, Undecided)
    assert isinstance(by.checker(run_plan(extend_for(plan, first, is_service=False), system).evidence), Upheld)
