"""The client that connects the reference chat to the suite for causal broadcast."""

from __future__ import annotations

from ...conformance.broadcast import BroadcastClient
from ...conformance.store import Result
from ...node import ClientOutbox, Context, Invocation, Message, NodeId, Request
from .messages import GetMessages, Messages, Send, Sent


class ChatBroadcastClient(BroadcastClient):
    """The suite's client, with the messages of the chat."""

    def __init__(self, context: Context) -> None:
        super().__init__(context, retries_writes=True)

    def request(self, msg_id: int, invocation: Invocation) -> Request:
        return GetMessages(msg_id) if invocation.action == "read" else Send(msg_id, str(invocation.argument))

    def on_message(self, sender: NodeId, message: Message, out: ClientOutbox, /) -> None:
        match message:
            case Sent():
                message = Result(message.in_reply_to)
            case Messages():
                message = Result(message.in_reply_to, tuple(each.text for each in message.messages))
        super().on_message(sender, message, out)
