"""The reference implementations of Paxos, connected to the conformance suites."""

from __future__ import annotations

from typing import Any, Final

from ...conformance.paxos import MultiPaxosNotes, ProposerClient
from ...conformance.store import Result
from ...node import ClientOutbox, Invocation, Message, NodeId, Outbox, Request
from ..messages import Answer
from . import multi_mutants, mutants
from .acceptor import Acceptor
from .messages import Learn, Propose
from .multi import MultiPaxos
from .reference import Paxos


class PaxosProposerClient(ProposerClient):
    """The suite's client, with the messages of the reference."""

    def request(self, msg_id: int, invocation: Invocation) -> Request:
        return Propose(msg_id, invocation.argument) if invocation.action == "propose" else Learn(msg_id)

    def on_message(self, sender: NodeId, message: Message, out: ClientOutbox, /) -> None:
        reply = Result(message.in_reply_to, message.result) if isinstance(message, Answer) else message
        super().on_message(sender, reply, out)


def _note_start(acceptor: Acceptor[Any], out: Outbox) -> None:
    accepted = {slot: vote.ballot for slot, vote in acceptor.accepted.items()}
    MultiPaxosNotes(out).acceptor_started(acceptor.promised, accepted, compacted=acceptor.snapshot_slot)


class ConformingPaxos(Paxos):
    """Single-decree Paxos that also notes the state with which it starts."""

    def on_start(self, out: Outbox) -> None:
        _note_start(self, out)
        super().on_start(out)


class ConformingMultiPaxos(MultiPaxos):
    """Multi-Paxos that also notes the state with which it starts."""

    def on_start(self, out: Outbox) -> None:
        _note_start(self, out)
        super().on_start(out)


def _mutants_of(node: type[Any], originals: tuple[type[Any], ...]) -> tuple[type[Any], ...]:
    return tuple(type(each.__name__, (each, node), {"__doc__": each.__doc__}) for each in originals)


MUTANTS: Final = _mutants_of(ConformingPaxos, mutants.MUTANTS)
MULTI_MUTANTS: Final = _mutants_of(ConformingMultiPaxos, multi_mutants.MUTANTS)
