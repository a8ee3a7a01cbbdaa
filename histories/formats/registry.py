"""The list of history formats, and detection of a file's format."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from functools import cached_property, partial
from importlib import import_module
from types import ModuleType
from typing import Any, Final, TypeVar

from ..errors import MalformedHistory, no_such
from ..event import Kind
from ..io.sources import HEAD_BYTES, Source
from .codec import Codec, PartialHistory, Writer
from .json.objects import first_object
from .line_based.fields import FIELDS
from .log_lines import LONG_HEAD_BYTES, is_log_line, try_decode
from .sampling import sample_log_lines, sample_starts
lazy from . import embedded_events

C = TypeVar("C", bound=Codec)


class _Format:
    """A stand-in for the module of a format, which is imported on first use.

    Args:
        module: The module's name, relative to this package.
        sign: A pattern that matches the start of every file in the format. Other files do not import the module.
    """

    def __init__(self, module: str, sign: bytes = b"") -> None:
        self._name, self._sign = module, re.compile(sign, re.DOTALL)

    @cached_property
    def module(self) -> ModuleType:
        return import_module(self._name, __package__)

    def recognize(self, head: bytes) -> bool:
        return self._sign.match(head) is not None and self.module.recognize(head)

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):  # `copy` and `pickle` ask before `__init__` has run
            raise AttributeError(name)
        return getattr(self.module, name)


_JSON: Final = rb"\s*[\[{](?![\s{]*:)"
_EDN: Final = rb".*?:type"

etcd = _Format(".third_party.etcd", _JSON)
porcupine = _Format(".third_party.porcupine", _JSON)
otlp = _Format(".third_party.otlp", _JSON)
records = _Format(".tables.records", _JSON)
jepsen_json = _Format(".jepsen.jepsen_json", _JSON)
jsonl = _Format(".json.jsonl", _JSON)
json_array = _Format(".json.json_array", _JSON)
kv_log = _Format(".jepsen.kv_log", _EDN)
edn_events = _Format(".jepsen.edn_events", _EDN)
jepsen_log = _Format(".jepsen.jepsen_log", rb".*?[\s\x80-\xff]:")
csv_table = _Format(".tables.csv_table")
logfmt = _Format(".tables.logfmt")
short = _Format(".short")

CODECS: Final[Sequence[_Format]] = (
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

_BANNER_BYTES: Final = 1 << 16
"""The maximum size of a banner before the history."""

_INVOKE: Final = str(Kind.INVOKE).encode()
_FIRST_LINE_BYTES: Final = 1 << 10
_ANY_LINE: Final[Sequence[Codec]] = (jepsen_log, csv_table, logfmt)
"""The formats that are recognized by any of many lines. The others look only at the start of the text."""
_FIRST_FIELD: Final = re.compile(rb'\s*\[?\s*\{\s*"([^"]*)"')
_EVENT_FIELDS: Final = FIELDS | {"upheld", "index"}
_SHORT_EVENT: Final = re.compile(rb"^\S+[ \t]+(\S+)[ \t]+(\S+)", re.MULTILINE)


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
        raise MalformedHistory("the file is empty", hint="A history has at least one line")
    detected = _detect(source, codecs)
    draft.log_lines.is_log = detected is records and not records.recognize(source.head())
    if len(codecs) == 1:
        return codecs[0]  # its reader reports any error
    head = source.head()
    if draft.columns and detected not in {porcupine, etcd, otlp}:
        lines = [] if detected is csv_table else sample_log_lines(source.head(LONG_HEAD_BYTES))
        if found := _detect_rows(lines, codecs, draft.columns):
            draft.log_lines.is_log = not (first_object(head) or head.lstrip().startswith(b"{"))
            return found
        is_logfmt = detected is logfmt or any(f"{name}=".encode() in head for name in draft.columns.values())
        return records if head.lstrip()[:1] in {b"{", b"["} else logfmt if is_logfmt else csv_table
    if detected in {None, json_array} and _is_other_document(source):
        raise _unknown_format_error(head)
    if detected:
        return detected
    if records.has_operation_rows(head):
        return records  # its reader reports the missing column
    first_line = head.lstrip().partition(b"\n")[0].rstrip()
    if first_line == b"{" or (first_line.startswith(b"{") and first_object(head) and not first_object(first_line)):
        problem = "the first JSON object spans several lines, and has no list of events that upheld recognizes"
        raise MalformedHistory(problem, hint="Write one JSON object per line, or pass --parse")
    if head.lstrip().startswith(b"{"):
        return jsonl  # its reader reports the missing field
    if detected := _detect_after_banner(source, draft):
        return detected
    if csv_table.looks_like_a_table(head):
        return csv_table
    raise _unknown_format_error(head)


def _is_other_document(source: Source) -> bool:
    """Return whether `source` starts with a huge JSON object that is no event, which would be slow to decode."""
    first_field = _FIRST_FIELD.match(source.head())
    if source.opening or first_field is None or first_field[1].decode(errors="replace") in _EVENT_FIELDS:
        return False
    head = source.head(LONG_HEAD_BYTES)
    return len(head) == LONG_HEAD_BYTES and b"\n" not in head and not first_object(head)


def _detect(source: Source, codecs: Sequence[Codec] = CODECS) -> Codec | None:
    """Detect the format of events that are bare, nested in an object, or embedded in log lines."""
    first = _first_match(codecs, source.head())
    if first is not None and not _may_be_other_output(first, source.head()):
        return first
    head = source.head(LONG_HEAD_BYTES)
    lines = sample_log_lines(head)
    if _INVOKE in head and (detected := _detect_embedded(source, head, lines, codecs)):
        return detected
    return _detect_rows(lines, codecs, {}) or first


def _may_be_other_output(codec: Codec, head: bytes) -> bool:
    """Return whether the line by which `codec` recognized `head` may be an unrelated one, such as an access line."""
    if codec is records:
        layout = records.find_layout(head, {})
        return head.startswith(b"{") and bool(layout.names) and not (layout.is_complete and layout.has_data)
    if codec is short:  # prose such as `server info starting`
        return not _has_operation(head)
    return codec is logfmt and not logfmt.find_layout(head, {}).has_data


def _detect_rows(lines: Sequence[bytes], codecs: Sequence[Codec], columns: Mapping[str, str]) -> Codec | None:
    """Return the format of the rows among the sampled `lines` of a log. Rows with keys or values take precedence."""
    sample, detected = b"".join(lines), None
    is_json = bool(lines) and isinstance(try_decode(lines[0]), dict)
    has_records = is_json or any(is_log_line(line.decode(errors="replace")) for line in lines)
    for codec in (records, logfmt) if has_records else (logfmt,):
        layout = codec.find_layout(sample if codec in codecs else b"", columns)
        if layout.is_complete and layout.has_data:
            return codec
        if layout.is_complete or (codec is records and layout.names and not is_json):
            detected = codec  # its reader reports any missing column
    return detected


def _detect_embedded(source: Source, head: bytes, lines: Sequence[bytes], codecs: Sequence[Codec]) -> Codec | None:
    """Detect the format of events that are nested in an object, or embedded in the sampled `lines` of a log."""
    anchored, log = [codec for codec in codecs if codec not in _ANY_LINE], b"".join(lines)
    if (at := json_array.find_event_list(head) or edn_events.find_event_list(head)) and (
        detected := _first_match(anchored, head[at:])
    ):
        source.skip(at)
        source.opening = head[:at].decode(errors="replace")
        return detected
    if jepsen_log in codecs and jepsen_log.recognize(log):
        return jepsen_log
    for is_short in (False, True):
        if not embedded_events.is_log(log, is_short=is_short):
            continue
        extract = partial(embedded_events.extract_event, is_short=is_short)
        events = b"".join(map(extract, lines))
        detected = _first_match([codec for codec in codecs if codec not in {csv_table, logfmt}], events)
        if (
            detected is short
            and not _has_operation(events)
            and (len(head) > _BANNER_BYTES or _detect_rows(lines, codecs, {}))
        ):
            return None
        if detected is not None:
            source.rewrite(extract)
            return detected
    return None


def _has_operation(events: bytes) -> bool:
    """Return whether some action is both invoked and completed. Prose such as `will invoke it` only looks like an event."""
    pairs = {(kind == _INVOKE, action) for kind, action in _SHORT_EVENT.findall(events)}
    return any(is_invocation and (False, action) in pairs for is_invocation, action in pairs)


def _first_match(codecs: Sequence[Codec], head: bytes) -> Codec | None:
    return next((codec for codec in codecs if codec.recognize(head)), None)


def _detect_after_banner(source: Source, draft: PartialHistory) -> Codec | None:
    """Detect the format of a history that follows unrelated lines, and skip those.

    Raises:
        MalformedHistory: There are such lines and reading is not lenient.
    """
    head = source.head(_BANNER_BYTES)
    for at in sample_starts(head):
        if detected := _match_at_start(head[at : at + HEAD_BYTES]):
            line = head.count(b"\n", 0, at) + 1
            message = f"not an event; the history starts on line {line}. Pass --lenient to skip the lines before it"
            draft.skip_or_raise(MalformedHistory(message, line=1))
            source.skip(at)
            return detected
    return None


def _match_at_start(text: bytes) -> Codec | None:
    """Return the format of a history that starts on the first line of `text`."""
    lines = text.split(b"\n", 2)
    start = b"\n".join(lines[: 2 if text.startswith(b'"{""upheld""') else 1])[:_FIRST_LINE_BYTES] + b"\n"
    return next((codec for codec in CODECS if codec.recognize(start if codec in _ANY_LINE else text)), None)


def is_history(source: Source) -> bool:
    """Return whether `source` starts like a history, and if so set it up for reading."""
    return _detect(source) is not None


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
