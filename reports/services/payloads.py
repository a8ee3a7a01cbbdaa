"""Describes the bytes of a connection as HTTP messages, escaped text or a short dump."""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from itertools import accumulate, pairwise
from typing import Final, NamedTuple

from ...checkers.parts import Part
from ...histories.text import counted, escape

TEXT_MAX: Final = 1_000
DUMP_BYTES_MAX: Final = 8
STRINGS_MAX: Final = 60

HEAD: Final = re.compile(
    rb"(?:([A-Z]+ \S+) HTTP/1\.[01]|HTTP/1\.[01] (\d{3}[^\r\n]*))\r\n((?:[^\r\n]+\r\n)*)\r\n",
)
LENGTH: Final = re.compile(rb"(?im)^content-length: *(\d{1,18})")
CHUNKED: Final = re.compile(rb"(?im)^transfer-encoding:.*chunked")
CHUNK: Final = re.compile(rb"(?:\r\n)?(?:0\r\n\r\n|([0-9a-fA-F]{1,15})[^\r\n]*\r\n)")
REDIS_ARRAYS: Final = re.compile(rb"(?:\*\d+\r\n(?:\$\d+\r\n[^\r\n]*\r\n)+)+")
REDIS_LENGTHS: Final = re.compile(rb"(\r\n\*\d+)?\r\n\$\d+\r\n")
NOT_TEXT: Final = re.compile("[\0-\x08\x0e-\x1a\ufffd]")


class Span(NamedTuple):
    """A part of a stream that ends before the offset `end`. `title` describes an HTTP header or a gRPC frame."""

    end: int
    kind: str
    title: str = ""


def escape_bytes(data: bytes) -> str:
    text = escape(data.replace(b"\\", b"\\\\").decode(errors="backslashreplace"))
    return f"'{text}'"


def is_binary(data: bytes) -> bool:
    """Return whether more than a tenth of the data is not text."""
    return len(NOT_TEXT.findall(data.decode(errors="replace"))) * 10 > len(data)


def describe_bytes(data: bytes) -> str:
    """Return text in quotes with escapes, or the size, first bytes and strings of binary data."""
    size = counted(len(data), "byte")
    if is_binary(data):
        strings = b" ".join(re.findall(rb"[A-Za-z_]{4}[\w./-]*", data))[:STRINGS_MAX].decode()
        dump = data[:DUMP_BYTES_MAX].hex(" ") + " …" * (len(data) > DUMP_BYTES_MAX)
        return f"{size}: {dump}" + (f" |{strings}|" if strings else "")
    if len(data) <= TEXT_MAX and REDIS_ARRAYS.fullmatch(data):  # their lengths would take most of the line
        words = REDIS_LENGTHS.sub(lambda match: b"; " if match[1] else b" ", b"\r\n" + data.removesuffix(b"\r\n"))
        return escape_bytes(words.removeprefix(b"; "))[1:-1]
    return escape_bytes(data[:TEXT_MAX]) + (f"… of {size}" if len(data) > TEXT_MAX else "")


def describe_stream(segments: Sequence[bytes], frames: Sequence[Span] = ()) -> Iterator[str]:
    """Yield a description of each segment of one direction of a connection. One with a dump has the role `binary`.

    Without `frames`, the stream is read as HTTP as far as possible.
    """
    stream = b"".join(segments)
    spans = [*(frames or _http_spans(stream)), Span(len(stream), "other")]
    starts = [0, *(span.end for span in spans)]
    for begin, end in pairwise(accumulate(map(len, segments), initial=0)):
        parts, payloads = [], []
        for index in range(bisect_right(starts, begin) - 1, bisect_right(starts, end - 1)):
            start, span = starts[index], spans[index]
            first, last = max(begin, start), min(end, span.end)
            share = f"bytes {first - start + 1}-{last - start} of {span.end - start}"
            is_split = (first, last) != (start, span.end)
            if span.kind in {"header", "frame"}:
                parts.append(span.title + f" [{span.kind} {share}]" * is_split)
            elif span.kind == "body" and first < last:
                payloads.append(stream[first:last])
                parts.append("body " * (not parts) + describe_bytes(stream[first:last]) + f" [{share}]" * is_split)
            elif span.kind == "other":
                payloads.append(stream[first:last])
                parts.append(describe_bytes(stream[first:last]))
        text = " ".join(parts) or f"chunk marker {describe_bytes(stream[begin:end])}"
        yield with_binary_size(text, payloads)


def with_binary_size(text: str, payloads: Sequence[bytes]) -> str:
    """Return the description of payloads, with the size of the first binary one as its subject if there is one."""
    return next((Part(text, "binary", len(each)) for each in payloads if is_binary(each)), text)


def _http_spans(stream: bytes) -> Iterator[Span]:
    """Yield the parts of the HTTP/1 messages with which the stream starts."""
    at = 0
    while head := HEAD.match(stream, at):
        at = head.end()
        yield Span(at, "header", escape((head[1] or head[2])[:TEXT_MAX].decode(errors="backslashreplace")))
        if CHUNKED.search(head[3]):
            while chunk := CHUNK.match(stream, at):
                at = min(chunk.end() + int(chunk[1] or b"0", 16), len(stream))
                yield from (Span(chunk.end(), "marker"), Span(at, "body"))
                if not chunk[1]:
                    break
        elif not (head[2] and HEAD.match(stream, at)):  # a response to HEAD has a length but no body
            length = LENGTH.search(head[3])
            at = min(at + int(length[1]), len(stream)) if length else len(stream) if head[2] else at
            yield Span(at, "body")
