"""Maelstrom's protocol (JSON lines with `src`, `dest` and `body`), and the `done` line of cooperative time."""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache
from typing import Annotated, Any, Final

import msgspec

from ...impl.node import Message

QUOTED_MAX: Final = 120

VIOLATIONS: Final = ("node-exited", "not-started", "unknown-destination", "malformed-reply", "malformed-message")
"""The values of `Misbehaviour.how`."""


class Misbehaviour(Exception):
    """A protocol violation by a program. The message follows the node's name, and `how` is the kind of anomaly."""

    def __init__(self, how: str, what: str) -> None:
        super().__init__(what)
        self.how = how


class Body(Message, frozen=True):
    """A message body, exactly as sent. Each `type` has its own subclass, so that the trace shows it.

    `src` is the sender that the program named. A program that forwards a request may leave the client's address there.
    """

    json: str
    src: str = ""

    @property
    def fields(self) -> dict[str, Any]:
        """The decoded body."""
        return msgspec.json.decode(self.json, type=dict[str, Any])


class Output(msgspec.Struct, frozen=True):
    """An output line: a message, or `done`, meaning idle until the next input or until `wake_after_ns` has passed."""

    src: str | None = None
    dest: str = ""
    body: msgspec.Raw = msgspec.Raw(b"null")
    done: bool = False
    wake_after_ns: Annotated[int, msgspec.Meta(ge=0)] | None = None


class _StrictOutput(Output, frozen=True, forbid_unknown_fields=True):
    """The fields that Maelstrom allows. A cooperative program may also pass on the clocks of its input."""

    id: int = 0
    monotonic_ns: int = 0
    wall_ns: int = 0


class _Typed(msgspec.Struct, frozen=True):
    type: Any = "message"


_OUTPUT: Final = msgspec.json.Decoder(Output)
_STRICT_OUTPUT: Final = msgspec.json.Decoder(_StrictOutput)
_TYPED: Final = msgspec.json.Decoder(_Typed)


@lru_cache(maxsize=256)
def _class_of(tag: str) -> type[Body]:
    subclass = msgspec.defstruct("Body", (), bases=(Body,), tag=tag, frozen=True, module=__name__)
    assert issubclass(subclass, Body)
    return subclass


def body_of(fields: Mapping[str, Any]) -> Body:
    """Return the message with these fields."""
    return _class_of(fields["type"])(msgspec.json.encode(fields, enc_hook=dict).decode())


def parse_output(line: bytes, *, is_strict: bool = False) -> tuple[Output, Body | None]:
    """Parse an output line. Return it with its message body, or with None for a `done` line.

    Raises:
        Misbehaviour: The line is neither a message nor a `done` line, or `is_strict` and Maelstrom would reject it.
    """
    try:
        output = (_STRICT_OUTPUT if is_strict else _OUTPUT).decode(line)
        if output.done:
            return output, None
        return output, _class_of(str(_TYPED.decode(output.body).type))(str(output.body, "utf-8"), output.src or "")
    except (ValueError, msgspec.DecodeError, RecursionError) as error:
        if is_strict and parse_output(line):  # which raises if the line is no message at all
            what = f"sent a message that Maelstrom rejects ({error}): {quoted(line.decode(errors='replace'))}"
            raise Misbehaviour("malformed-message", what) from error
        what = f"printed a line that is no message with `dest` and `body` (logs belong on standard error): {quoted(line.decode(errors='replace'))}"
        raise Misbehaviour("malformed-message", what) from error


def check_reply_fields(reply: Mapping[str, Any], *allowed: str) -> None:
    """Raise ValueError if a reply has fields that Maelstrom's schema does not allow."""
    if unknown := [name for name in reply if name not in {"type", "in_reply_to", "msg_id", *allowed}]:
        raise ValueError(f"Maelstrom does not allow the field `{quoted(unknown[0])}` in this reply")
    if type(reply.get("msg_id", 0)) is not int:
        raise ValueError("`msg_id` must be an integer, or be omitted")


def quoted(text: str) -> str:
    """Truncate `text` for use in a message."""
    return text if len(text) <= QUOTED_MAX else f"{text[:QUOTED_MAX]}..."
