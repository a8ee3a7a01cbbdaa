"""A lamp that somebody switches: nodes and clients that handle messages, a workload, and a claim of every kind."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import ClassVar

from upheld import (
    Anomaly,
    Budget,
    Claim,
    Context,
    Derived,
    Evidence,
    Examination,
    Invocation,
    Linearizable,
    Message,
    Refuted,
    Register,
    Reply,
    Request,
    System,
    Trace,
    Trials,
    Undecided,
    Upheld,
    Variant,
    Verdict,
    on_history,
    on_trace,
)
from upheld.harness.plan import PlannedOperation
from upheld.harness.system import Stage
from upheld.harness.workloads import spread
from upheld.impl.node import MS, ClientOutbox, Outbox, Rng


class Switch(Request, frozen=True):
    """To that brightness."""

    to: int


class Look(Request, frozen=True):
    """How bright is it?"""


class Seen(Reply, frozen=True):
    """That bright."""

    brightness: int | None


class Lamp:
    """Has its brightness on its disk, and blinks."""

    def __init__(self, context: Context) -> None:
        self.brightness: int | None = context.stored.get("brightness")
        self.every_ns: int = context.settings["blinks_every_ns"]

    def on_start(self, out: Outbox) -> None:
        """Begin to blink."""
        out.set_timer("blink", self.every_ns)

    def on_message(self, sender: str, message: Message, out: Outbox) -> None:
        """Answer a request."""
        if isinstance(message, Switch):
            self.brightness = message.to
            self.keep(out)
            out.note("switched", message.to)
        if isinstance(message, Request):
            out.send(sender, Seen(in_reply_to=message.msg_id, brightness=self.brightness))

    def on_timer(self, name: str, out: Outbox) -> None:
        """Blink."""
        out.note("blinked")
        out.set_timer(name, self.every_ns)

    def keep(self, out: Outbox) -> None:
        """Make it durable."""
        out.store("brightness", self.brightness)
        self.secure(out)

    def secure(self, out: Outbox) -> None:
        """See that it is on the disk."""
        out.sync()


class Unsure(Lamp):
    """Does nothing to be sure that it is on the disk."""

    def secure(self, out: Outbox) -> None:
        """It will be."""


class Dark(Lamp):
    """Keeps nothing, which does no harm while nobody crashes."""

    masked_by: ClassVar[tuple[type, ...]] = (Unsure,)

    def keep(self, out: Outbox) -> None:
        """Memory is good enough."""


class Person:
    """Asks once."""

    def __init__(self, context: Context) -> None:
        self.node = context.peers[0]
        self.msg_id = 0

    def on_invoke(self, invocation: Invocation, out: ClientOutbox) -> None:
        """Send the request."""
        self.msg_id += 1
        if invocation.action == "write":
            out.send(self.node, Switch(msg_id=self.msg_id, to=invocation.argument))
        else:
            out.send(self.node, Look(msg_id=self.msg_id))

    def on_message(self, sender: str, message: Message, out: ClientOutbox) -> None:  # there is one node
        """The answer is the result."""
        if isinstance(message, Seen) and message.in_reply_to == self.msg_id:
            out.complete("ok", message.brightness)

    def on_timer(self, name: str, out: ClientOutbox) -> None:
        """It sets no timers."""


@dataclass(frozen=True)
class SwitchesAndLooks:
    """Each client switches the lamp, and looks; then all look."""

    minimum: Mapping[str, int] = field(default_factory=lambda: {"write": 1})

    def operations(self, stage: Stage, dice: Rng) -> Sequence[PlannedOperation]:
        """All operations of a run."""
        planned = []
        for client in range(stage.clients):
            for turn, at_ns in enumerate(spread(dice, stage.intensity, stage.begin_ns, stage.heal_ns)):
                action = dice.choice(("write", "read"))
                argument = turn * stage.clients + client + 1 if action == "write" else None
                planned.append(PlannedOperation(client=client, at_ns=at_ns, action=action, argument=argument))
        return [*planned, PlannedOperation(client=0, at_ns=stage.final_ns, action="read")]


class Blinks:
    """A judge of traces."""

    def check(self, trace: Trace) -> Verdict:
        """Whether it ever blinked."""
        if not trace:
            return Undecided("nothing happened")
        blinked = trace.of_kind("blinked")
        return Upheld(len(blinked)) if blinked else Refuted(Anomaly("dark", ("It never blinked.",)))


def restarts(evidence: Evidence) -> int:
    """How often the disk was needed."""
    return len(evidence.trace.of_kind("restart"))


def examined(variant: str, mutants: Sequence[str]) -> Verdict:
    """There is nothing to see."""
    return Upheld((variant, *mutants))


def both(verdicts: Mapping[str, Verdict]) -> Verdict:
    """Whether all of them are upheld."""
    wrong = [name for name, verdict in verdicts.items() if not isinstance(verdict, Upheld)]
    return Undecided(f"{wrong[0]} is not upheld") if wrong else Upheld()


SYSTEM = System(
    name="lamp",
    variants={
        "reference": Variant(
            nodes=Lamp,
            client=Person,
            workloads={"evening": SwitchesAndLooks()},
            mutants=(Dark,),
            masks=(Unsure,),
            settings={"blinks_every_ns": 100 * MS},
            ranges={"blinks_every_ns": lambda dice: dice.choice((50 * MS, 100 * MS))},
            runs=5,
        )
    },
    budget=Budget(faults=frozenset({"crash"}), crashed_max="all"),
    sizes=(1,),
)


def _trials(judge: object) -> Trials:
    return Trials(system="lamp", workload="evening", faults="crashes", checker=judge)


CLAIMS = (
    Claim(
        id="lamp.linearizable",
        chapter="lamps",
        kind="always",
        statement="It is as bright as somebody wanted last.",
        source="this file",
        by=_trials(on_history(Linearizable(Register()))),
        antecedent=restarts,
        must_kill=("dark",),
    ),
    Claim(id="lamp.blinks", kind="always", statement="It blinks.", by=_trials(on_trace(Blinks())), required=False),
    Claim(id="lamp.seen", kind="always", statement="Somebody looked.", by=Examination(examine=examined)),
    Claim(
        id="lamp.good",
        kind="always",
        statement="It is a good lamp.",
        by=Derived(claims=("lamp.linearizable", "lamp.blinks"), checker=both),
    ),
)
