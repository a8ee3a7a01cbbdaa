"""Decides `causal` on the chat and `read-your-writes` on the feed, whose actions the general checkers do not know.

Each system has a claim that comes close. But the claim is about nodes and the model is about sessions, so each function
here takes the verdict on the claim, and checks what remains.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from ...checkers.broadcast.reads import DeliveredOnce, DeliveriesStay, NothingInvented
from ...checkers.convergence.elements import Retained
from ...checkers.verdict import Refuted, Undecided, Upheld, Verdict, is_vacuous
from ...harness.plan import Plan
from ...histories.evidence import Evidence
from ...histories.history import History
from ...specs.consistency.causal_name import CAUSAL, required_models
from ..registry import Registry
from .claim_checks import check_claim
from .sessions import describe_missing_calls
from .updates import calls_of, writes_of


def _decide_causal(by_claim: Verdict, history: History) -> Verdict:
    if isinstance(by_claim, Refuted):
        cause, effect, _ = by_claim.anomaly.operations
        if cause.session == effect.session:
            return by_claim
        return Undecided(f"chat.causal_reads is refuted, but it also orders the different clients of {effect.node}")
    for necessary in (NothingInvented(), DeliveredOnce(), Retained(adds=("send", "reply"), own=True)):
        if isinstance(verdict := necessary.check(history), Refuted):
            return verdict
    # Causal memory needs a stable order, but causal convergence lets a node reorder concurrent messages.
    if isinstance(verdict := DeliveriesStay().check(history), Refuted):
        return Undecided(f"chat.stable_order is refuted: {verdict.anomaly.explanation[0]}")
    if is_vacuous(by_claim):
        reason = (
            "nothing was proven: no read returned a message that another node sent after it had seen an earlier one"
        )
        return Undecided(reason, is_vacuous=True)
    return by_claim


def _decide_read_your_writes(by_claim: Verdict, history: History) -> Verdict:
    if isinstance(by_claim, Refuted):
        return by_claim
    # The claim skips a read that the client's cache or, after a failover, another node has answered.
    without_nodes = History.of_events([replace(event, node=None) for event in history], header=history.header)
    by_session = Retained(adds=("post",), own=True).check(without_nodes)
    if isinstance(by_session, Refuted):
        return Undecided("a client missed its own post after a failover, which feed.read_your_writes does not cover")
    if isinstance(by_session, Upheld):
        return by_session
    return Undecided(describe_missing_calls("read-your-writes"), is_vacuous=True)


GUARANTEES: Final = {
    "chat.causal_reads": (CAUSAL, _decide_causal),
    "feed.read_your_writes": ("session.read-your-writes", _decide_read_your_writes),
}
"""For each claim, the consistency model that it helps to decide, and the function that does so."""


def check_by_claim(name: str, plan: Plan, evidence: Evidence, registry: Registry) -> Verdict | None:
    """Return the verdict on a consistency model, or None if the system has no claim that decides it."""
    for claim in registry.claims_of(plan.system):
        if claim.id not in GUARANTEES:
            continue
        model, decide = GUARANTEES[claim.id]
        if required_models(name) != (model,):
            continue
        writes = [write for call in calls_of(evidence) for write in writes_of(call)]
        if len(set(writes)) < len(writes):
            return Undecided(f"{claim.id} cannot tell equal texts apart; write distinct ones")
        verdict = check_claim(claim, plan, evidence, registry.system(plan.system), is_finished=False)
        if isinstance(verdict, Undecided) and not verdict.is_vacuous:
            return verdict
        return decide(verdict, evidence.history)
    return None
