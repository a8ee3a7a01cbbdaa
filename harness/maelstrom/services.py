"""The services that Maelstrom offers to nodes: three key-value stores, and a source of timestamps."""

from __future__ import annotations

from abc import ABC, abstractmethod
from bisect import bisect_right
from collections.abc import Hashable, Mapping
from operator import itemgetter
from typing import Any, ClassVar, Final, TypeAlias

from ...histories.event import MISSING
from ...histories.values import freeze, identity, same, to_json
from ...impl.node import Context, Error, Message, NodeId, Outbox
from ..programs.protocol import Body, body_of
from ..system import NodeFactory

Fields: TypeAlias = dict[str, Any]

STATES_KEPT: Final = 32
"""So far back a read of `seq-kv` may go."""


def refusal(code: int, text: str) -> Fields:
    """The body of an error."""
    return {"type": "error", "code": code, "text": text}


class Answering(ABC):
    """Answers each request at once."""

    knows: ClassVar[tuple[str, ...]] = ("read", "write", "cas")

    def __init__(self, context: Context) -> None:
        self.rng = context.rng

    def on_start(self, out: Outbox, /) -> None:  # noqa: B027  # a node has it
        """Nothing."""

    def on_timer(self, name: str, out: Outbox, /) -> None:  # noqa: B027  # a node has it
        """It sets none."""

    def on_message(self, sender: NodeId, message: Message, out: Outbox, /) -> None:
        """Answer."""
        assert isinstance(message, Body)
        request, sender = message.fields, message.src or sender
        if request.get("type") in self.knows:
            reply = self.answer(sender, identity(freeze(request.get("key"))), request)
        else:
            reply = refusal(Error.NOT_SUPPORTED, f"this service knows {', '.join(self.knows)}")
        out.send(sender, body_of({**reply, "in_reply_to": request.get("msg_id")}))

    @abstractmethod
    def answer(self, sender: NodeId, key: Hashable, request: Fields) -> Fields:
        """The reply to a request that it knows."""


def _applied(request: Fields, held: Any) -> tuple[Fields, Any]:
    """The reply of a key that holds this value, or MISSING; and what is written, or MISSING."""
    action = request["type"]
    if action == "write":
        return {"type": "write_ok"}, freeze(request.get("value"))
    if held is MISSING and not (action == "cas" and request.get("create_if_not_exists")):
        return refusal(Error.KEY_DOES_NOT_EXIST, "key does not exist"), MISSING
    if action == "read":
        return {"type": "read_ok", "value": held}, MISSING
    if held is not MISSING and not same(held, freeze(request.get("from"))):
        return refusal(Error.PRECONDITION_FAILED, f"the key holds {to_json(held)}"), MISSING
    return {"type": "cas_ok"}, freeze(request.get("to"))


class SeqKv(Answering):
    """Sequentially consistent: what changes nothing may see an old state, but none older than its sender has seen."""

    kept: ClassVar[int] = STATES_KEPT

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self._newest = 0
        self._versions: dict[Hashable, list[tuple[int, Any]]] = {}
        self._seen: dict[NodeId, int] = {}

    def answer(self, sender: NodeId, key: Hashable, request: Fields) -> Fields:
        """From some state that the sender may see; from the newest, where it would write."""
        versions = self._versions.setdefault(key, [(0, MISSING)])
        oldest = max(self._seen.get(sender, 0), self._newest - self.kept + 1)
        state = oldest + self.rng.below(self._newest - oldest + 1)
        reply, written = _applied(request, versions[bisect_right(versions, state, key=itemgetter(0)) - 1][1])
        if written is not MISSING:
            reply, written = _applied(request, versions[-1][1])
            state = self._newest = self._newest + 1
            if written is not MISSING:
                versions.append((state, written))
                del versions[: -self.kept]
        self._seen[sender] = state
        return reply


class LinKv(SeqKv):
    """Linearizable: there is no state but the newest."""

    kept = 1


class LwwKv(Answering):
    """Two replicas, either of which answers; now and then one learns from the other, and the last write wins."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self._writes = 0
        self._replicas: dict[Hashable, list[tuple[int, Any]]] = {}

    def answer(self, sender: NodeId, key: Hashable, request: Fields) -> Fields:  # noqa: ARG002  # all are alike to it
        """From one of the two."""
        replicas = self._replicas.setdefault(key, [(0, MISSING)] * 2)
        teacher, learner, asked = (self.rng.below(2) for _ in range(3))
        replicas[learner] = max(replicas[learner], replicas[teacher], key=itemgetter(0))
        reply, written = _applied(request, replicas[asked][1])
        if written is not MISSING:
            self._writes += 1
            replicas[asked] = self._writes, written
        return reply


class LinTso(Answering):
    """Counts, from 0."""

    knows = ("ts",)
    _last = -1

    def answer(self, sender: NodeId, key: Hashable, request: Fields) -> Fields:  # noqa: ARG002  # all are alike to it
        """The next timestamp."""
        self._last += 1
        return {"type": "ts_ok", "ts": self._last}


SERVICES: Final[Mapping[str, NodeFactory]] = {"lin-kv": LinKv, "seq-kv": SeqKv, "lww-kv": LwwKv, "lin-tso": LinTso}
