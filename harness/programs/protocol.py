"""Maelstrom's protocol: one JSON object a line, with `src`, `dest` and `body`; and the line by which a program is done."""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache
from typing import Annotated, Any, Final

import msgspec

from ...impl.node import Message

QUOTED_MAX: Final = 120


class Misbehaviour(Exception):
    """A program has done what no node may; the text follows its name in a sentence, and `how` is the kind of anomaly."""

    def __init__(self, how: str, what: str) -> None:
        super().__init__(what)
        self.how = how


class Body(Message, frozen=True):
    """The body of a message, as its sender wrote it. There is a subclass for each `type`, which a trace tells.

    `src` is whom a program names as the sender: one that passes a request on may leave the client there.
    """

    json: str
    src: str = ""

    @property
    def fields(self) -> dict[str, Any]:
        """What it says."""
        return msgspec.json.decode(self.json, type=dict[str, Any])


class Output(msgspec.Struct, frozen=True):
    """A line of a program: a message, or that it is `done` until input comes or `wake_after_ns` have passed."""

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
    made = msgspec.defstruct("Body", (), bases=(Body,), tag=tag, frozen=True, module=__name__)
    assert issubclass(made, Body)
    return made


def body_of(fields: Mapping[str, Any]) -> Body:
    """The message that says this."""
    return _class_of(fields["type"])(msgspec.json.encode(fields, enc_hook=dict).decode())


def parse_output(line: bytes) -> tuple[Output, Body | None]:
    """A line of a program, and its message if it is one.

    Raises:
        Misbehaviour: it is neither a message, nor does it say that the program is done.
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
    """As much of it as a sentence holds."""
    return text if len(text) <= QUOTED_MAX else f"{text[:QUOTED_MAX]}..."
