"""Describes the frames of simulated gRPC connections, whose format is in `harness/services/runtime/grpcio/wire.py`."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final
from zlib import crc32

import msgspec

from ...harness.services.exchanges.http import Span
from ...harness.services.exchanges.redaction import GRPC_HELLO
from ...histories.text import escape
from ...histories.trace import PROTOBUF, Trace
from .payloads import TEXT_MAX, describe_bytes

HEADER: Final = re.compile(rb'\["[^\n]*,(\d{1,18})\]\n')


class GrpcFrames:
    """Reads the streams of one trace. A client's stream must come before the server's, which names no methods."""

    def __init__(self, trace: Trace) -> None:
        self._texts = {note.facts[:-1]: note.facts[-1] for note in trace.of_kind(PROTOBUF) if note.facts}
        self._methods: dict[tuple[int, int], str] = {}

    def read(self, stream: bytes, connection: int) -> Iterator[Span]:
        """Yield the complete frames with which a stream starts, or nothing if it has another protocol."""
        at = 0
        while stream.startswith(GRPC_HELLO) and (header := HEADER.match(stream, at)):
            at = header.end() + int(header[1])
            if at > len(stream):
                return
            try:
                fields = msgspec.json.decode(header[0])
            except ValueError, RecursionError:
                return
            text = self._describe(fields[:-1], stream[header.end() : at], connection)
            yield Span(at, "frame", f"gRPC {text}")

    def _describe(self, fields: list[Any], body: bytes, connection: int) -> str:
        match fields:
            case ["call", int(number), str(method), timeout_s, metadata]:
                self._methods[connection, number] = method
                parts = [f"call {number}", escape(method), self._describe_body("call", method, body)]
                if isinstance(timeout_s, int | float):
                    parts.append(f"timeout {round(timeout_s, 3)}s")
            case ["status", int(number), str(code), str(details), metadata]:
                parts = [f"reply {number}", escape(code)]
                if details:
                    parts.append(_format_field(details))
                if code == "OK":
                    parts.append(self._describe_body("status", self._methods.get((connection, number), ""), body))
            case _:
                return " ".join(map(_format_field, fields))
        if metadata:
            parts.append(f"metadata {_format_field(metadata)}")
        return " ".join(parts)

    def _describe_body(self, frame: str, method: str, body: bytes) -> str:
        text = self._texts.get((frame, method, crc32(body)))
        return describe_bytes(body) if text is None else escape(f"{{{text}}}")


def _format_field(field: object) -> str:
    return escape(str(field)[:TEXT_MAX])
