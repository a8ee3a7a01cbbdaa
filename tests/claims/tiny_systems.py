"""Nodes, a client and workloads that do almost nothing, so that a whole campaign takes milliseconds."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from upheld.harness.plan import PlannedOperation
from upheld.harness.system import Stage
from upheld.impl.node import SECOND, ClientOutbox, Context, Invocation, Message, NodeId, Outbox, Reply, Request, Rng

LATE_NS = 3600 * SECOND
"""A time that only an extended run reaches."""


class Call(Request, frozen=True):
    action: str


class Answer(Reply, frozen=True):
    is_ok: bool


class PanicException(BaseException):
    """Has the name of the exception that a panic in a Rust extension becomes."""


class DeliberateError(Exception):
    """An exception that counts as a crash, and not as a programming error."""


class Node:
    """Serves every action except `ignored` and `refused`."""

    def __init__(self, context: Context) -> None:
        pass

    def on_start(self, out: Outbox) -> None:
        pass

    def on_timer(self, name: str, out: Outbox) -> None:
        pass

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        if isinstance(message, Call) and message.action != "ignored":
            out.send(sender, Answer(message.msg_id, message.action != "refused"))


class Raises(Node):
    """Raises `error` at its second request, so that the first one succeeds."""

    error: type[BaseException] = DeliberateError

    def on_message(self, sender: NodeId, message: Message, out: Outbox) -> None:
        if isinstance(message, Call) and message.msg_id == 2:
            raise self.error
        super().on_message(sender, message, out)


class Panics(Raises):
    error = PanicException


class MakesMistake(Raises):
    error = NameError


class FailsWhenExtended(Node):
    def on_start(self, out: Outbox) -> None:
        out.set_timer("expiry", LATE_NS // 2)

    def on_timer(self, name: str, out: Outbox) -> None:
        raise KeyError(name)


class Client:
    """Sends each request once."""

    def __init__(self, context: Context) -> None:
        self.sent = 0

    def on_invoke(self, invocation: Invocation, out: ClientOutbox) -> None:
        self.sent += 1
        out.send("n1", Call(self.sent, invocation.action))

    def on_message(self, sender: NodeId, message: Message, out: ClientOutbox) -> None:
        if isinstance(message, Answer) and message.in_reply_to == self.sent:
            out.complete("ok" if message.is_ok else "fail")

    def on_timer(self, name: str, out: ClientOutbox) -> None:
        pass


@dataclass(frozen=True)
class Calls:
    """Spreads `calls` over the fault phase, and ends with a ping whose argument is "final"."""

    calls: tuple[str, ...] = ("ping",)
    minimum: Mapping[str, int] = field(default_factory=dict)

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        gap_ns = (stage.heal_ns - stage.begin_ns) // len(self.calls)
        early = [PlannedOperation(0, stage.begin_ns + turn * gap_ns, action) for turn, action in enumerate(self.calls)]
        return [*early, PlannedOperation(0, stage.final_ns, "ping", argument="final")]


class RandomCalls(Calls):
    """Has only the final ping in about half of the runs."""

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        planned = super().operations(stage, rng)
        return rng.choice((planned, planned[-1:]))
