"""The check that the clients of the suites apply to each message that they receive."""

from __future__ import annotations

from ..node import Message, NodeId, Reply


def require_reply(sender: NodeId, message: Message, used_ids: range) -> Reply:
    """Return the message, which must be a reply to a request of this client. It may be late or a duplicate.

    Raises:
        TypeError: The message is not a reply.
        ValueError: It answers a `msg_id` that is not among `used_ids`.
    """
    name = type(message).__name__
    if not isinstance(message, Reply):
        raise TypeError(
            f"{sender} sent {name} to a client, which is not a reply; "
            "answer with Result(request.msg_id, value) from upheld.conformance"
        )
    if type(message.in_reply_to) is not int or message.in_reply_to not in used_ids:
        raise ValueError(
            f"{sender} sent {name} in reply to {message.in_reply_to!r:.60}, a msg_id that this client never used; "
            "the first field of a reply is the msg_id of the request, and the reply goes to the sender of that request"
        )
    return message
