"""The list of history formats, and detection of a file's format."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final, TypeVar

from ..errors import MalformedHistory, no_such
from ..event import Kind
from ..io.sources import HEAD_BYTES, Source
from . import embedded_events, short
from .codec import Codec, PartialHistory, Writer
from .jepsen import edn_events, jepsen_json, jepsen_log, kv_log
from .json import json_array, jsonl
from .tables import csv_table, logfmt, records
from .third_party import etcd, otlp, porcupine

C = TypeVar("C", bound=Codec)

CODECS: Final[Sequence[Codec]] = (
    etcd, porcupine, otlp, records, jepsen_json, jsonl, json_array, kv_log, edn_events, jepsen_log, csv_table, logfmt, short,
)  # fmt: skip
"""The readable formats, in the order in which detection tries them."""

WRITERS: Final[Sequence[Writer]] = (jsonl, json_array, edn_events, jepsen_json, csv_table, short)
"""The writable formats."""

MINIMAL: Final = (
    '{"process":0,"type":"invoke","f":"write","value":7}',
    '{"process":0,"type":"ok","f":"write"}',
)
"""The lines of a minimal history, shown in error messages."""

LONG_HEAD_BYTES: Final = 1 << 20
"""How far to search for the first event if other output precedes it."""

_BANNER_BYTES: Final = 1 << 16
"""The maximum size of a banner before the history. Detection is retried at each of its lines."""

_INVOKE: Final = str(Kind.INVOKE).encode()
_INVOKE_OFFSET_MAX: Final = 500
"""After a banner, the word `invoke` must occur within this many bytes of the start of the history."""


def find_format(name: str, codecs: Sequence[C]) -> C:
    """Return the format called `name`.

    Raises:
        UsageError: There is no such format.
    """
    for codec in codecs:
        if name == codec.NAME:
            return codec
    raise no_such("format", name, [codec.NAME for codec in codecs])


def detect_format(source: Source, draft: PartialHistory, codecs: Sequence[Codec] = CODECS) -> Codec:
    """Detect the format of `source`, and set up `source` to strip any text around the events.

    Raises:
        MalformedHistory: The file is empty or its format is unknown.
    """
    if not source.head().strip():
        raise empty_file_error()
    detected = _detect(source, codecs)
    if len(codecs) == 1:
        return codecs[0]  # its reader reports any error
    head = source.head()
    if draft.columns and detected not in {porcupine, etcd, otlp}:
        is_logfmt = detected is logfmt or logfmt.has_named_column(head, draft.columns)
        return records if head.lstrip()[:1] in {b"{", b"["} else logfmt if is_logfmt else csv_table
    if detected:
        return detected
    if records.has_operation_rows(head):
        return records  # its reader reports the missing column
    if head.lstrip().startswith(b"{"):
        return jsonl  # its reader reports the missing field
    if detected := _detect_after_banner(source, draft):
        return detected
    if csv_table.looks_like_a_table(head):
        return csv_table
    raise _unknown_format_error(head)


def _detect(source: Source, codecs: Sequence[Codec] = CODECS) -> Codec | None:
    """Detect the format of events that are bare, nested in an object, or embedded in log lines."""
    if detected := _first_match(codecs, source.head()):
        return detected
    head = source.head(LONG_HEAD_BYTES)
    if _INVOKE in head and (detected := _detect_embedded(source, head, codecs)):
        return detected
    if records in codecs and embedded_events.is_log_of_rows(head):
        source.rewrite(embedded_events.extract_row)
        return records
    return logfmt if logfmt in codecs and logfmt.recognize(head) else None


def _detect_embedded(source: Source, head: bytes, codecs: Sequence[Codec]) -> Codec | None:
    """Detect the format of events that are nested in an object or embedded in log lines."""
    if (at := json_array.find_event_list(head) or edn_events.find_event_list(head)) and (
        detected := _first_match(codecs, head[at:])
    ):
        source.skip(at)
        source.is_enclosed = True
        return detected
    if jepsen_log in codecs and jepsen_log.recognize(head):
        return jepsen_log
    if embedded_events.is_log(head) and (
        detected := _first_match(codecs, b"".join(map(embedded_events.extract_event, head.splitlines(keepends=True))))
    ):
        source.rewrite(embedded_events.extract_event)
        return detected
    return None


def _first_match(codecs: Sequence[Codec], head: bytes) -> Codec | None:
    return next((codec for codec in codecs if codec.recognize(head)), None)


def _detect_after_banner(source: Source, draft: PartialHistory) -> Codec | None:
    """Detect the format of a history that follows unrelated lines, and skip those.

    Raises:
        MalformedHistory: There are such lines and reading is not lenient.
    """
    head = source.head(_BANNER_BYTES)
    for at in (match.end() for match in re.finditer(rb"\n(?=[^\S\n]*\S)", head)):
        rest = head[at : at + HEAD_BYTES]
        if (_INVOKE in rest[:_INVOKE_OFFSET_MAX] or rest.startswith((b'{"', b"[{", b"[\n"))) and (
            detected := _first_match(CODECS, rest)
        ):
            line = head.count(b"\n", 0, at) + 1
            message = f"not an event; the history starts on line {line}. Pass --lenient to skip the lines before it"
            draft.skip_or_raise(MalformedHistory(message, line=1))
            source.skip(at)
            return detected
    return None


def is_history(source: Source) -> bool:
    """Return whether `source` starts like a history, and if so set it up for reading."""
    return _detect(source) is not None


def empty_file_error() -> MalformedHistory:
    return MalformedHistory("the file is empty", hint="A history has at least one line")


def _unknown_format_error(head: bytes) -> MalformedHistory:
    return MalformedHistory(
        "unrecognized format" if _is_text(head) else "unrecognized format, and not UTF-8 text",
        hint=f"A history has at least two lines, such as {' and '.join(MINIMAL)}; see `upheld list formats`",
    )


def _is_text(head: bytes) -> bool:
    try:
        head[: head.rfind(b"\n") + 1].decode()
    except UnicodeDecodeError:
        return False
    return b"\0" not in head
