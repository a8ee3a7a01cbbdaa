"""Records protobuf messages as text in a full trace, because their bytes do not name the fields."""

from __future__ import annotations

import sys
from typing import Final, Literal
from zlib import crc32

from ..core.link import LINK

TEXT_MAX: Final = 1_000


def record_message(frame: Literal["call", "status"], method: str, message: object, body: object) -> None:
    """Record the text of the message that was serialized to `body`.

    Other types are skipped: their `__str__` is the program's code, and a trace must not change what the program does.
    """
    protobuf = sys.modules.get("google.protobuf.message")
    if not (LINK.is_traced and protobuf and isinstance(message, protobuf.Message) and isinstance(body, bytes)):
        return
    text = " ".join(line.strip() for line in str(message).split("\n") if line)
    if len(text) > TEXT_MAX:
        text = f"{text[:TEXT_MAX]}…"
    LINK.emit("protobuf", frame, str(method), crc32(body), text)
