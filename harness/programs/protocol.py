"""Maelstrom's protocol (JSON lines with `src`, `dest` and `body`), and the `done` line of cooperative time."""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache
from typing import Annotated, Any, Final

import msgspec

from ...impl.node import Message

QUOTED_MAX: Final = 120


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


class _Typed(msgspec.Struct, frozen=True):
    type: Any = "message"


_OUTPUT: Final = msgspec.json.Decoder(Output)
_TYPED: Final = msgspec.json.Decoder(_Typed)


@lru_cache(maxsize=256)
def _class_of(tag: str) -> type[Body]:
    subclass = msgspec.defstruct("Body", (), bases=(Body,), tag=tag, frozen=True, module=__name__)
    assert issubclass(subclass, Body)
    return subclass


def body_of(fields: Mapping[str, Any]) -> Body:
    """Return the message with these fields."""
    return _class_of(fields["type"])(msgspec.json.encode(fields, enc_hook=dict).decode())


def parse_output(line: bytes) -> tuple[Output, Body | None]:
    """Parse an output line. Return it with its message body, or with None for a `done` line.

    Raises:
        Misbehaviour: The line is neither a message nor a `done` line.
    """
    try:
        output = _OUTPUT.decode(line)
        if output.done:
            return output, None
        return output, _class_of(str(_TYPED.decode(output.body).type))(str(output.body, "utf-8"), output.src or "")
    except (ValueError, msgspec.DecodeError, RecursionError) as error:
        what = f"printed a line that is no message with `dest` and `body` (logs belong on standard error): {quoted(line.decode(errors='replace'))}"
        raise Misbehaviour("malformed-message", what) from error


def quoted(text: str) -> str:
    """Truncate `text` for use in a message."""
    return text if len(text) <= QUOTED_MAX else f"{text[:QUOTED_MAX]}..."
