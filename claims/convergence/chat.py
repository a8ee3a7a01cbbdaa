"""Claims about the chat system, for the reference implementation (causal broadcast) and the guide's code."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Any, Final

from ...checkers.causality.clocks import ClockCondition
from ...checkers.causality.delivery import CausallyDelivered
from ...checkers.convergence.elements import DuplicateFree
from ...checkers.convergence.eventual import Delivered, missing_at_heal
from ...checkers.sequential.total_order import TotalOrder
from ...checkers.traces.refines import Refines
from ...checkers.verdict import Verdict, on_history, on_trace
from ...harness.plan import PlannedOperation
from ...harness.swarm import DELAY_MAX_NS
from ...harness.system import Budget, Experiment, Stage, System, Variant
from ...harness.workloads import RARELY_TO_OFTEN, Usage, drawn, final_reads, spread
from ...histories.evidence import Evidence
from ...impl.convergence.chat.as_written import ChatNode as ChatNodeAsWritten
from ...impl.convergence.chat.client import ChatClient
from ...impl.convergence.chat.mutants import MUTANTS
from ...impl.convergence.chat.reference import ChatNode
from ...impl.node import MS, SECOND, Invocation, Rng
from ...specs.maps.chat import MAP as CAUSAL_BROADCAST
from ...specs.objects import AppendList
from ..claim import Claim, Trials
from ..parameters import USUAL_FAULTS
from .risks import dependent_messages, duplicates, out_of_order_arrivals

POSTS: Final = ("send", "reply")
"""The actions that post their argument as a message."""

ANTI_ENTROPY_NS: Final = 100 * MS
RECOVERY_NS: Final = 4 * SECOND
"""Time from the heal to the quiet phase. It exceeds the delivery bound and the time needed to detect a stuck run."""


def plan_conversation(stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
    """Plan a workload in which clients post messages, reply to messages they have read, and read.

    Message texts are unique. Each client is pinned to one node, and every node is read once at the end.
    """
    weights = {"send": 1.0, "read": 1.0, "reply": rng.choice(RARELY_TO_OFTEN)}
    homes = rng.shuffled(stage.nodes)
    soon_ns = stage.heal_ns + (stage.quiet_ns - stage.heal_ns) // 10
    planned: list[PlannedOperation] = []
    for client in range(stage.clients):
        home = homes[client % len(homes)]
        times = spread(rng, stage.intensity, stage.begin_ns, stage.heal_ns)
        requests = [(at_ns, drawn(rng, weights)) for at_ns in times]
        requests += [(at_ns, "send") for at_ns in spread(rng, 1, stage.heal_ns, soon_ns)]
        for at_ns, action in requests:
            text = f"m{len(planned) + 1}" if action in POSTS else None
            planned.append(PlannedOperation(client=client, at_ns=at_ns, action=action, argument=text, node=home))
    return [*planned, *final_reads(stage, (None,), "read")]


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
            workloads={"conversation": Usage(plan_conversation, {"send": 3, "read": 1})},
            mutants=MUTANTS,
            settings=SETTINGS,
            ranges={
                "waiting_max": lambda rng: rng.choice((100, 100, 2)),
                "batch_max": lambda rng: rng.choice((64, 64, 3)),
            },
        ),
        "as-written": Variant(
            nodes=ChatNodeAsWritten,
            client=ChatClient,
            workloads={"conversation": Usage(plan_conversation, {"send": 3, "read": 1})},
            settings={**SETTINGS, "retry_ns": 0},
        ),
    },
    budget=Budget(faults=USUAL_FAULTS, crashed_max="all", torn=True),
    sizes=(2, 3, 4, 5, 6, 7),
    clients_pinned=True,
    experiment=Experiment(
        write=Invocation("send", argument="hello"), read=Invocation("read"), model=AppendList(append="send")
    ),
)


def check_delivery(evidence: Evidence) -> Verdict:
    """Check that every message is delivered within 10 anti-entropy periods plus 4 maximum message delays."""
    settings: Any = evidence.history.header.extra.get("settings") or {}
    period_ns = settings.get("anti_entropy_ns", ANTI_ENTROPY_NS)
    checker = Delivered(bound_ns=10 * period_ns + 4 * DELAY_MAX_NS, still_ns=3 * period_ns + DELAY_MAX_NS, adds=POSTS)
    return checker(evidence)


def undelivered_at_heal(evidence: Evidence) -> int:
    """Count the deliveries still outstanding at the heal."""
    return missing_at_heal(evidence, POSTS)


trials: Final = partial(Trials, system="chat", workload="conversation", faults="storm")
"""The default trials. All chat claims share their runs."""


GUIDE: Final = "guide, chapter 5, Vector Clocks"
CAUSAL_PAPER: Final = "Birman, Schiper and Stephenson, Lightweight causal and atomic group multicast"

_claim: Final = partial(Claim, chapter="convergence")

CLAIMS: Final = (
    _claim(
        id="chat.clock_condition",
        statement="Strong clock condition: the chat's vector clock of one message is less than that of another if and "
        "only if the first happened before the second.",
        source=f"{GUIDE}: 'Vector clocks are used to track causality in distributed systems'",
        by=trials(on_trace(ClockCondition())),
        antecedent=dependent_messages,
    ),
    _claim(
        id="chat.causal_order",
        statement="Causal delivery: no node delivers a message, such as a reply, before one that happened before it.",
        source=f"{CAUSAL_PAPER}, section 2; not stated in the guide",
        by=trials(on_trace(CausallyDelivered())),
        antecedent=out_of_order_arrivals,
    ),
    _claim(
        id="chat.delivered",
        kind="eventually",
        statement="Eventual delivery: every node delivers every acknowledged message.",
        source="guide, chapter 5, What is Eventual Consistency: 'the system will eventually become consistent'",
        by=trials(check_delivery),
        antecedent=undelivered_at_heal,
        bound="10 anti-entropy periods plus 4 maximum message delays after the heal",
    ),
    _claim(
        id="chat.concurrent_order",
        kind="sometimes",
        statement="Two nodes can deliver concurrent messages in different orders.",
        source=f"{CAUSAL_PAPER}, section 2: causal order leaves concurrent messages unordered; not stated in the guide",
        by=trials(on_trace(TotalOrder())),
    ),
    _claim(
        id="chat.no_duplicates",
        statement="No duplication: a read returns each message at most once.",
        source="what readers expect of a chat; not stated in the guide",
        by=trials(on_history(DuplicateFree(adds=POSTS, read="read"))),
        antecedent=duplicates,
    ),
    _claim(
        id="chat.refines",
        statement="Refinement: the trace of posts and deliveries is a behavior of the causal broadcast specification.",
        source=f"{CAUSAL_PAPER}, section 5.1; not stated in the guide",
        by=trials(Refines(CAUSAL_BROADCAST)),
        antecedent=dependent_messages,
        variants=("reference",),
    ),
)
