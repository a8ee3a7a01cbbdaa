"""Claims about the chat system, for the reference implementation (causal broadcast) and the guide's code."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final

import msgspec

from ...checkers.convergence.eventual import Delivered, missing_at_heal
from ...checkers.runs.progress import Progress
from ...checkers.runs.timeline import Timeline
from ...checkers.sequential.total_order import TotalOrder
from ...checkers.traces.refines import Refines
from ...checkers.verdict import RunChecker, Verdict, all_of, conclude, on_trace
from ...harness.plan import Plan, PlannedOperation
from ...harness.randomness import SeededRng, stream
from ...harness.swarm import DELAY_MAX_NS
from ...harness.system import Budget, Experiment, System, Variant
from ...histories.evidence import Evidence
from ...impl.convergence.chat.as_written import ChatNode as ChatNodeAsWritten
from ...impl.convergence.chat.client import ChatClient
from ...impl.convergence.chat.mutants import MUTANTS
from ...impl.convergence.chat.reference import ChatNode
from ...impl.node import MS, SECOND, Invocation
from ...specs.maps.chat import MAP as CAUSAL_BROADCAST
from ...specs.objects import AppendList
from ..claim import Claim, Trials
from ..clients import check_home_node, refute
from ..combinators import with_further_check
from ..parameters import USUAL_FAULTS, setting
from .broadcast import Broadcasts, broadcast_claims
from .risks import dependent_messages, duplicates, out_of_order_arrivals

POSTS: Final = ("send", "reply")
"""The actions that post their argument as a message."""

ANTI_ENTROPY_NS: Final = 100 * MS
RECOVERY_NS: Final = 4 * SECOND
"""Time from the heal to the quiet phase. It exceeds the delivery bound and the time needed to detect a stuck run."""
SHORT_RECOVERY_NS: Final = 6 * ANTI_ENTROPY_NS
"""The same for short runs, which are extended if a message is still missing."""


class Conversation(Broadcasts):
    """The broadcasts, and one more client that names no node and whose requests do not time out."""

    def adjust(self, plan: Plan, kinds: Sequence[str], /) -> Plan:
        """Add that client, unless it could choose a node that never returns. Its first request is invalid."""
        plan, rng = super().adjust(plan, kinds), SeededRng(stream(plan.seed, "conversation"))
        client, at_ns = 1 + max(each.client for each in plan.operations), rng.below(plan.phases.heal_ns)
        request = partial(PlannedOperation, client, at_ns, timeout_ns=3_600 * SECOND)
        added = request("send", argument=7), request("send", argument="hello"), request("read")
        return plan if plan.forsaken else msgspec.structs.replace(plan, operations=(*plan.operations, *added))


WORKLOADS: Final = {"conversation": Broadcasts(post="send", reply="reply")}

SETTINGS: Final = {
    "anti_entropy_ns": ANTI_ENTROPY_NS,
    "waiting_max": 100,
    "batch_max": 64,
    "retry_ns": 100 * MS,
    "recovery_ns": RECOVERY_NS,
}

SYSTEM: Final = System(
    name="chat",
    variants={
        "reference": Variant(
            nodes=ChatNode,
            client=ChatClient,
            keeps_sessions=True,
            workloads={"conversation": Conversation(post="send", reply="reply")},
            mutants=MUTANTS,
            settings=SETTINGS,
            short_recovery_ns=SHORT_RECOVERY_NS,
            ranges={
                "waiting_max": lambda rng: rng.choice((100, 100, 2, 0)),
                "batch_max": lambda rng: rng.choice((64, 64, 3)),
            },
        ),
        "as-written": Variant(
            nodes=ChatNodeAsWritten,
            client=ChatClient,
            keeps_sessions=True,
            workloads=WORKLOADS,
            settings={**SETTINGS, "retry_ns": 0},
        ),
    },
    budget=Budget(faults=USUAL_FAULTS, crashed_max="all", torn=True, permanent_crashes=True),
    sizes=(2, 3, 4, 5, 6, 7),
    clients_pinned=True,
    experiment=Experiment(
        write=Invocation("send", argument="hello"), read=Invocation("read"), model=AppendList(append="send")
    ),
)


def delivery_bound_ns(evidence: Evidence) -> int:
    """Return 10 anti-entropy periods plus 4 maximum message delays."""
    return 10 * setting(evidence, "anti_entropy_ns") + 4 * DELAY_MAX_NS


def check_delivery(evidence: Evidence) -> Verdict:
    """Check by the notes, which show when it happened, that every message is delivered within the bound."""
    still_ns = 3 * setting(evidence, "anti_entropy_ns") + DELAY_MAX_NS
    return Delivered(bound_ns=delivery_bound_ns(evidence), still_ns=still_ns, adds=POSTS)(evidence)


def check_reply_to(evidence: Evidence) -> Verdict:
    """Check that a reply refers to the last message of its client's last read, and any other post to none."""
    posted = {note.fact("text"): note for note in evidence.trace.of_kind("posted")}
    last_read: dict[object, Any] = {}
    for each in evidence.history.operations:
        if isinstance(each.result, tuple):
            last_read[each.process] = each.result[-1] if each.result else None
        elif each.argument in posted:
            cause = posted.get(last_read.get(each.process)) if each.action == "reply" else None
            expected, actual = cause and cause.fact("message"), posted[each.argument].fact("reply_to")
            if actual != expected:
                return refute("reply-to", "wrong-reply-to", f"This post refers to {actual}, not {expected}:", each)
    return conclude(checker="reply-to")


def check_retries(evidence: Evidence) -> Verdict:
    """Check that a request without a timeout is answered after the heal, even if its first attempt was lost."""
    timeline = Timeline(evidence)
    pending = [each for each in evidence.history.operations if each.completion is None]
    retry_ns = setting(evidence, "retry_ns")
    if not pending or not retry_ns or timeline.removed or timeline.heal_ns is None:
        return conclude(checker="retries")
    since_ns = max(timeline.heal_ns, pending[0].invoked_ns or 0) + retry_ns
    deadline = Progress(bound=delivery_bound_ns).deadline(evidence, since_ns)
    return deadline.missing("a response", operations=pending[:1])


def undelivered_at_heal(evidence: Evidence) -> int:
    """Count the deliveries still outstanding at the heal."""
    return missing_at_heal(evidence, POSTS)


trials: Final = partial(Trials, system="chat", workload="conversation", faults="storm")
"""The default trials. All chat claims share their runs."""


GUIDE: Final = "guide, chapter 5, Vector Clocks"
CAUSAL_PAPER: Final = "Birman, Schiper and Stephenson, Lightweight causal and atomic group multicast"

_claim: Final = partial(Claim, chapter="convergence")

BOUND: Final = "10 anti-entropy periods plus 4 maximum message delays after the heal"


def _shared_claim(name: str, statement: str, checker: RunChecker, *, kind: Any) -> Claim:
    if name == "available":
        statement += " A client retries at its own node, and its replies refer to the last message that it read."
        checker = with_further_check(checker, all_of(check_home_node, check_retries, check_reply_to))
    return _claim(
        id=f"chat.{name}",
        kind=kind,
        statement=statement,
        source="what readers expect of a chat; not stated in the guide",
        by=trials(with_further_check(check_delivery, checker) if name == "delivered" else checker),
        bound=BOUND if kind == "eventually" else "",
    )


SHARED: Final = broadcast_claims(_shared_claim, on_notes=on_trace, bound=delivery_bound_ns)

CLAIMS: Final = (
    replace(
        SHARED["clock_condition"],
        source=f"{GUIDE}: 'Vector clocks are used to track causality in distributed systems'",
        antecedent=dependent_messages,
    ),
    replace(
        SHARED["causal_delivery"],
        id="chat.causal_order",
        source=f"{CAUSAL_PAPER}, section 2; not stated in the guide",
        antecedent=out_of_order_arrivals,
    ),
    replace(
        SHARED["delivered"],
        source="guide, chapter 5, What is Eventual Consistency: 'the system will eventually become consistent'",
        antecedent=undelivered_at_heal,
    ),
    _claim(
        id="chat.concurrent_order",
        kind="sometimes",
        statement="Two nodes can deliver concurrent messages in different orders.",
        source=f"{CAUSAL_PAPER}, section 2: causal order leaves concurrent messages unordered; not stated in the guide",
        by=trials(on_trace(TotalOrder())),
    ),
    replace(SHARED["no_duplicates"], antecedent=duplicates),
    *(
        replace(SHARED[name], variants=("reference",))
        for name in ("no_creation", "stable_order", "causal_reads", "available")
    ),
    _claim(
        id="chat.refines",
        statement="Refinement: the trace of posts and deliveries is a behavior of the causal broadcast specification.",
        source=f"{CAUSAL_PAPER}, section 5.1; not stated in the guide",
        by=trials(Refines(CAUSAL_BROADCAST)),
        antecedent=dependent_messages,
        variants=("reference",),
        must_kill=("shows-on-arrival",),
    ),
)
