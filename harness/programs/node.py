"""Adapts a program to the node interface: messages become its input and output, and its waits become a timer."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final

from ...impl.node import SECOND, Context, Message, NodeId, Outbox
from .child import Launch
from .protocol import Body, Misbehaviour, body_of, quoted
from .time_control import TimeController

GREETER: Final = "c00"
"""The address that sends `init`. No real client has it."""

GREETING_NS: Final = 10 * SECOND
"""The time that Maelstrom waits for `init_ok`."""


class ProgramNode:
    """One incarnation of a program. Client requests are held until it has replied to `init` and any other greeting."""

    def __init__(
        self, context: Context, controller: TimeController, launch: Launch, greetings: Iterable[Mapping[str, Any]]
    ) -> None:
        self._id, self._controller, self._launch = context.id, controller, launch
        self._greetings = deque([{"type": "init", "node_id": context.id, "node_ids": context.peers}, *greetings])
        self._greeted = 0
        self._held_requests: list[tuple[NodeId, Body]] = []

    def on_start(self, out: Outbox, /) -> None:
        """Start the process."""
        with self._report_violations(out):
            self._controller.start(self._launch)
            self._greet(out)

    def on_message(self, sender: NodeId, message: Message, out: Outbox, /) -> None:
        """Pass the message to the process."""
        assert isinstance(message, Body)
        if self._greetings and sender.startswith("c"):
            self._held_requests.append((sender, message))
            return
        with self._report_violations(out):
            self._step(self._controller.line(sender, self._id, message), out)

    def on_timer(self, name: str, out: Outbox, /) -> None:
        """Wake the process, send the next greeting, or report that it did not start."""
        with self._report_violations(out):
            if name == "wake":
                self._step(self._controller.alarm(self._id), out)
            elif name == "greet":
                self._greet(out)
            else:
                text = f"did not answer {self._greetings[0]['type']} within {GREETING_NS // SECOND} s: does it flush its output?"
                raise Misbehaviour("not-started", text)

    @contextmanager
    def _report_violations(self, out: Outbox) -> Iterator[None]:
        try:
            yield
        except Misbehaviour as error:
            out.note("misbehaved", error.how if self._greeted else "not-started", f"{self._id} {error}")
            raise

    def _greet(self, out: Outbox) -> None:
        """Send the next greeting, or else the next held request: one per step, since any may be the last."""
        if self._greetings:
            out.set_timer("silence", GREETING_NS)
            self._step(
                self._controller.line(GREETER, self._id, body_of({**self._greetings[0], "msg_id": self._greeted + 1})),
                out,
            )
        elif self._held_requests:
            out.set_timer("greet", 0)
            sender, body = self._held_requests.pop(0)
            self._step(self._controller.line(sender, self._id, body), out)

    def _step(self, line: bytes, out: Outbox) -> None:
        controller = self._controller
        try:
            wake_ns = controller.step(line)
        finally:
            sent, controller.sent = controller.sent, []
            for to, body in sent:
                self._send(to, body, out)
        if wake_ns is None:
            out.cancel_timer("wake")
        else:
            out.set_timer("wake", wake_ns)

    def _send(self, to: NodeId, body: Body, out: Outbox) -> None:
        if to == GREETER:
            self._on_greeting_reply(body, out)
            return
        try:
            out.send(to, body)
        except LookupError as error:
            raise Misbehaviour("unknown-destination", f"sent to {quoted(to)!r}, and nobody has that address") from error

    def _on_greeting_reply(self, body: Body, out: Outbox) -> None:
        fields = body.fields
        if not self._greetings or fields.get("in_reply_to") in range(1, self._greeted + 1):
            return
        kind, number = self._greetings.popleft()["type"], self._greeted + 1
        if (fields.get("type"), fields.get("in_reply_to")) != (f"{kind}_ok", number):
            text = f"answered {kind} with {quoted(body.json)}, and not with {kind}_ok in reply to {number}"
            raise Misbehaviour("malformed-reply", text)
        self._greeted = number
        out.cancel_timer("silence")
        out.set_timer("greet", 0)
