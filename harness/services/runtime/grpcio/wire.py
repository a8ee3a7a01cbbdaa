"""The frames of a connection, and the state that both ends keep for a call.

A frame is a JSON array on one line, followed by a body, so that the traffic in a report is readable. The array has the
kind of frame, its fields, and the size of the body.

    hello                                       both ends, first
    call     number, method, timeout, metadata  the client; the body is the request
    cancel   number                             the client
    headers  number, metadata                   the server
    status   number, code, details, metadata    the server; the body is the response
    goaway                                      a server that is stopping
"""

from __future__ import annotations

import asyncio
import json
import re
import time
from collections.abc import Callable
from typing import Any, Final, NamedTuple, TypeAlias

from grpc import StatusCode

from ..core.errors import refuse
from .io_thread import io_loop
from .options import ADVICE, set_keepalive

METADATA_BYTES_MAX: Final = 8 << 10
"""Above this size, grpcio begins to reject calls at random."""

EncodedMetadata: TypeAlias = tuple[tuple[str, str], ...]


class Metadatum(NamedTuple):
    """An entry of metadata. The value is bytes if the key ends with `-bin`."""

    key: str
    value: str | bytes


class Status(NamedTuple):
    """The outcome of a call, with the trailing metadata and the serialized response."""

    code: StatusCode
    details: str = ""
    metadata: EncodedMetadata = ()
    body: bytes = b""


def encode_metadata(metadata: Any) -> EncodedMetadata:
    """Validate the program's metadata, and return it with one character for each byte."""
    pairs = []
    for given_key, given_value in metadata or ():
        key = _as_characters(given_key)
        value = _as_characters(given_value)
        if key.endswith("-bin") and not isinstance(given_value, bytes):
            raise TypeError(f"the metadata {key} must be bytes, got {given_value!r}")
        is_value_valid = key.endswith("-bin") or re.fullmatch(r"[ -~]*", value)
        if not (is_value_valid and re.fullmatch(r"[a-z0-9_.-]+", key)):
            raise ValueError(f"metadata was invalid: {metadata}")
        pairs.append((key, value))
    if sum(len(key) + len(value) for key, value in pairs) > METADATA_BYTES_MAX:
        refuse("gRPC metadata of more than 8 KiB", ADVICE)
    return tuple(pairs)


def _as_characters(text: object) -> str:
    data = text.encode() if isinstance(text, str) else text
    if not isinstance(data, bytes):
        raise TypeError(f"metadata must be str or bytes, got {text!r}")
    return data.decode("latin-1")


def decode_metadata(pairs: EncodedMetadata | None) -> tuple[Metadatum, ...]:
    return tuple(Metadatum(key, text.encode("latin-1") if key.endswith("-bin") else text) for key, text in pairs or ())


class Call:
    """One end of a call.

    Attributes:
        headers: The server's initial metadata, or None until it is sent.
        status: None until the call ends.
        on_end: The functions that the core calls then.
    """

    def __init__(self, method: str, timeout_s: float | None, metadata: EncodedMetadata, request: bytes) -> None:
        self.method = method
        self.metadata = metadata
        self.request = request
        self.headers: EncodedMetadata | None = None
        self.status: Status | None = None
        self.on_end: list[Callable[[], object]] = []
        self._deadline = None if timeout_s is None else time.monotonic() + timeout_s

    def time_remaining(self) -> float | None:
        return None if self._deadline is None else max(self._deadline - time.monotonic(), 0)

    def enforce_deadline(self) -> None:
        expired = Status(StatusCode.DEADLINE_EXCEEDED, "Deadline Exceeded")
        if self.time_remaining() == 0:
            self.end(expired)
        elif self._deadline is not None:
            self.on_end.append(io_loop().call_at(self._deadline, self.end, expired).cancel)

    def end(self, status: Status) -> None:
        """End the call, unless it has already ended."""
        if self.status is None:
            self.status = status
            while self.on_end:
                self.on_end.pop(0)()


class Connection(asyncio.Protocol):
    """One end of a connection. A subclass has a method `on_KIND(body, *fields)` for each frame that it receives."""

    transport: asyncio.Transport

    def __init__(self, options: dict[str, Any]) -> None:
        self.calls: dict[int, Any] = {}
        self._options = options
        self._buffer = bytearray()

    def connection_made(self, transport: Any) -> None:
        self.transport = transport
        set_keepalive(transport.get_extra_info("socket"), self._options)
        self.send("hello")

    def connection_lost(self, _: Exception | None) -> None:
        for call in list(self.calls.values()):
            call.end(Status(StatusCode.UNAVAILABLE, "Socket closed"))

    def send(self, kind: str, *fields: Any, body: bytes = b"") -> None:
        if not self.transport.is_closing():
            header = json.dumps([kind, *fields, len(body)], separators=(",", ":"))
            self.transport.write(header.encode() + b"\n" + body)

    def data_received(self, data: bytes) -> None:
        self._buffer += data
        while self._buffer:
            if not b'["'.startswith(self._buffer[:2]):
                refuse("a connection between grpcio and another library", ADVICE)
            start = self._buffer.find(b"\n") + 1
            if not start:
                return
            kind, *fields, size = json.loads(self._buffer[:start])
            if len(self._buffer) < start + size:
                return
            body = bytes(self._buffer[start : start + size])
            del self._buffer[: start + size]
            getattr(self, f"on_{kind}")(body, *fields)

    def find_size_error(self, message: bytes, direction: str) -> Status | None:
        """Return the status for a message that is too large to "send" or "receive", or None if it fits."""
        limit = self._options[f"grpc.max_{direction}_message_length"]
        if 0 <= limit < len(message):
            verb = "Sent" if direction == "send" else "Received"
            return Status(StatusCode.RESOURCE_EXHAUSTED, f"{verb} message larger than max ({len(message)} vs. {limit})")
        return None
