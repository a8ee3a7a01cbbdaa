"""Claims about the bank: a replicated state machine, the guide's code as written, and that code with working locks."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Any, Final

from ...checkers.assess import Linearizable
from ...checkers.convergence.reconvergence import Reconverges
from ...checkers.invariants import Bank
from ...checkers.runs.progress import Progress
from ...checkers.traces.refines import Refines
from ...checkers.verdict import Verdict, on_history
from ...harness.plan import PlannedOperation
from ...harness.system import Budget, Experiment, Stage, System, Variant
from ...harness.workloads import RARELY_TO_OFTEN, Usage, drawn, final_reads, places, spread
from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.history import History
from ...histories.values import Map
from ...impl.cap.bank import as_meant, as_written
from ...impl.cap.bank.mutants import MUTANTS
from ...impl.cap.bank.reference import BankClient, ReplicatedBank
from ...impl.node import SECOND, Invocation, Rng
from ...specs.maps.partitioned_register import ExperimentHistory
from ...specs.model import Call
from ...specs.objects.bank import Bank as BankModel
from ...specs.protocols.consistent_register import ConsistentRegister
from ..availability import UnavailableWithoutQuorum
from ..claim import Claim, Trials
from ..clients import Refusals
from ..combinators import with_further_check
from ..conformance.raft_risks import consensus_bound_ns, leader_crashes, longest_election_ns
from ..parameters import LOG_SETTINGS, RAFT_RANGES, USUAL_FAULTS
from .checkers.simultaneity import Conserved

INITIAL_BALANCES: Final = {"a": 10, "b": 10, "c": 10}
"""The initial balances."""
UNKNOWN_ACCOUNT: Final = "x"
"""An account that does not exist."""
MALFORMED: Final = (Map({"from": "a", "to": "b", "amount": 0.5}), Map({"from": "a", "amount": 1}))
BANK: Final = BankModel(Map(INITIAL_BALANCES))
STEPS_MAX: Final = 200_000
"""Step limit of the linearizability search, a few seconds. Each pending transfer can double the search space."""


def _transfer(rng: Rng, invalid_rate: float, malformed: Sequence[Any]) -> Any:
    if malformed and rng.random() < invalid_rate / 2:
        return dict(rng.choice(malformed))
    accounts = (*INITIAL_BALANCES, UNKNOWN_ACCOUNT) if rng.random() < invalid_rate else tuple(INITIAL_BALANCES)
    amount = rng.below(6) - 5 if rng.random() < invalid_rate else 1 + rng.below(12)
    return {"from": rng.choice(accounts), "to": rng.choice(accounts), "amount": amount}


def transfers(stage: Stage, rng: Rng, malformed: Sequence[Any] = ()) -> Sequence[PlannedOperation]:
    """Generate transfers, including overdrafts, and reads of all balances.

    A few transfers are invalid: the amount is not positive, an account does not exist, or it is one of `malformed`.
    """
    weights = {"transfer": 1.0, "read": 1.0}
    invalid_rate = rng.choice(RARELY_TO_OFTEN) / 10
    planned: list[PlannedOperation] = []
    for client in range(stage.clients):
        next_node = places(stage, rng)
        times = spread(rng, min(12, stage.intensity), stage.begin_ns, stage.heal_ns)
        requests = [(at_ns, drawn(rng, weights)) for at_ns in times]
        requests += [(at_ns, "transfer") for at_ns in spread(rng, 3, stage.heal_ns, stage.quiet_ns)]
        for at_ns, action in requests:
            argument = _transfer(rng, invalid_rate, malformed) if action == "transfer" else None
            planned.append(
                PlannedOperation(client=client, at_ns=at_ns, action=action, argument=argument, node=next_node())
            )
    return [*planned, *final_reads(stage, (None,), "read")]


SETTINGS: Final = {"accounts": INITIAL_BALANCES, **LOG_SETTINGS, "recovery_ns": 4 * SECOND}
"""The settings of Raft. The time bounds of all variants are derived from them."""

WORKLOADS: Final = {"transfers": Usage(transfers, {"transfer": 2, "read": 2})}

_variant: Final = partial(Variant, workloads=WORKLOADS, settings=SETTINGS, runs=40, keeps_sessions=True)
SYSTEM: Final = System(
    name="bank",
    variants={
        "reference": _variant(
            nodes=ReplicatedBank,
            client=BankClient,
            workloads={"transfers": Usage(partial(transfers, malformed=MALFORMED), WORKLOADS["transfers"].minimum)},
            mutants=MUTANTS,
            short_recovery_ns=SECOND // 2,
            ranges=RAFT_RANGES,
        ),
        "as-written": _variant(nodes=as_written.BankNode, client=as_written.BankingSystem, front="both"),
        "as-meant": _variant(nodes=as_meant.BankNode, client=as_meant.BankingSystem, front="both"),
    },
    budget=Budget(faults=USUAL_FAULTS, crashed_max="all", torn=True, permanent_crashes=True),
    sizes=(1, 2, 3, 4, 5),
    experiment=Experiment(
        write=Invocation("transfer", argument=Map({"from": "a", "to": "b", "amount": 1})),
        read=Invocation("read"),
        model=BANK,
    ),
)
EXPERIMENT_MAP: Final = ExperimentHistory(ConsistentRegister, (Map(INITIAL_BALANCES), Map({"a": 9, "b": 11, "c": 10})))


def is_valid(operation: Operation) -> bool:
    """Return whether the operation is a read or a valid transfer. Only those are required to succeed after the heal."""
    call = Call(operation.action, argument=operation.argument)
    return operation.argument not in MALFORMED and any(True for _ in BANK.step(BANK.initial(), call))


class LinearizableBank:
    """Checks linearizability without the malformed transfers, which the model cannot parse."""

    def check(self, history: History, /) -> Verdict:
        """Return the verdict on a history."""
        malformed = (each for each in history.operations if each.argument in MALFORMED)
        return Linearizable(BANK, steps_max=STEPS_MAX).check(history.without(malformed))


PROGRESS: Final = Progress(bound=consensus_bound_ns, period=longest_election_ns, counts=lambda each, _: is_valid(each))
REFUSALS: Final = Refusals(must_accept=is_valid, must_refuse=lambda each: not is_valid(each))


# --- antecedents


def overdrafts(evidence: Evidence) -> int:
    """Count the transfers whose amount is negative or exceeds every initial balance."""
    arguments: list[Any] = [each.argument for each in evidence.history.operations if each.action == "transfer"]
    return sum(not 0 <= transfer["amount"] <= max(INITIAL_BALANCES.values()) for transfer in arguments)


def coordinator_failures(evidence: Evidence) -> int:
    """Count coordinator failures: leader crashes or, in variants without a leader, transfers that timed out."""
    if evidence.trace.of_kind("leads"):
        return leader_crashes(evidence)
    return sum(each.action == "transfer" and each.outcome is Kind.INFO for each in evidence.history.operations)


trials: Final = partial(Trials, system="bank", workload="transfers", faults="storm")
"""A `Trials` factory, so that the claims about the bank share their runs."""


GUIDE: Final = "guide, chapter 1, Banking System"
BOUND: Final = (
    "20 maximum election timeouts plus one client timeout and the delays of the network, after the faults heal"
)

_claim: Final = partial(Claim, chapter="cap", variants=tuple(SYSTEM.variants))

CLAIMS: Final = (
    _claim(
        id="bank.total",
        statement="In every read, the balances add up to the initial total.",
        source=f"{GUIDE}: 'Perform transfer atomically'",
        by=trials(
            on_history(
                Bank(
                    accounts=tuple(INITIAL_BALANCES),
                    total=sum(INITIAL_BALANCES.values()),
                    may_be_negative=True,
                    may_grow=True,
                )
            )
        ),
        must_kill=("credits-first",),
    ),
    _claim(
        id="bank.nonnegative",
        statement="No balance is ever negative.",
        source=f"{GUIDE}: 'insufficient funds'",
        by=trials(on_history(Bank(accounts=tuple(INITIAL_BALANCES), may_vary=True, may_grow=True))),
        antecedent=overdrafts,
        must_kill=("no-funds-check",),
    ),
    _claim(
        id="bank.no_torn_read",
        statement="No replica ever shows a debit without its credit.",
        source=f"{GUIDE}: 'Perform transfer atomically'",
        by=trials(Conserved()),
        must_kill=("applies-in-two-steps",),
    ),
    _claim(
        id="bank.all_or_none",
        kind="eventually",
        statement="After the faults heal, each transfer is visible at all replicas or at none.",
        source=f"{GUIDE}: 'Check if all nodes have consistent data'",
        by=trials(Reconverges(bound=consensus_bound_ns, period=longest_election_ns)),
        antecedent=coordinator_failures,
        bound=BOUND,
        must_kill=("forgets-decision",),
    ),
    _claim(
        id="bank.linearizable",
        statement="Transfers and reads are linearizable.",
        source=f"{GUIDE}: 'CP System: Prioritizes Consistency over Availability'",
        by=trials(on_history(LinearizableBank())),
        must_kill=("reads-any-replica",),
    ),
    _claim(
        id="bank.blocks_in_partition",
        statement="A transfer invoked during a partition is not acknowledged without a quorum.",
        source=f"{GUIDE}: 'If network partition occurs, the system becomes unavailable to maintain consistency'",
        by=trials(UnavailableWithoutQuorum(actions=("transfer",)), workload="experiment", faults="partition"),
        must_kill=("commits-without-quorum",),
    ),
    _claim(
        id="bank.recovers",
        kind="eventually",
        statement="After the faults heal, transfers and reads succeed again. Only invalid transfers are ever refused.",
        source=f"{GUIDE}: 'If network partition occurs, the system becomes unavailable'",
        by=trials(with_further_check(PROGRESS, REFUSALS)),
        antecedent=coordinator_failures,
        bound=BOUND,
        must_kill=("never-unlocks",),
    ),
    _claim(
        id="bank.refines",
        statement="Refinement: during a partition, the bank behaves like the specification of a consistent register.",
        source="Gilbert and Lynch, Brewer's conjecture; not stated in the guide",
        by=trials(Refines(EXPERIMENT_MAP), workload="experiment", faults="partition"),
        variants=("reference",),
        must_kill=("commits-without-quorum", "reads-any-replica"),
    ),
)
