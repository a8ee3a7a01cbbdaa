"""Every format of histories, and which of them a file is in."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final, TypeVar

from ..errors import MalformedHistory, no_such
from ..event import Kind
from ..sources import HEAD_BYTES, Source
from . import (
    edn_events,
    etcd,
    jepsen_json,
    jepsen_log,
    json_array,
    jsonl,
    kv_log,
    logfmt,
    logs,
    porcupine,
    records,
    short,
    spans,
    table,
)
from .codec import Codec, Draft, Writer

C = TypeVar("C", bound=Codec)

CODECS: Final[Sequence[Codec]] = (
    etcd, porcupine, spans, records, jepsen_json, jsonl, json_array, kv_log, edn_events, jepsen_log, table, logfmt, short,
)  # fmt: skip
"""Every format that histories are read from, in the order in which they are tried."""

WRITERS: Final[Sequence[Writer]] = (jsonl, json_array, edn_events, jepsen_json, table, short)
"""Every format that histories are written in."""

MINIMAL: Final = (
    '{"process":0,"type":"invoke","f":"write","value":7}',
    '{"process":0,"type":"ok","f":"write"}',
)
"""The lines of a history as short as can be."""

LONG_HEAD_BYTES: Final = 1 << 20
"""How far into a file the first event is looked for, where others write before it."""

_BANNER_BYTES: Final = 1 << 16
"""How long a banner may be: whether the history begins behind it is asked at each of its lines."""

_BEGINS: Final = str(Kind.INVOKE).encode()
_FIRST_BYTES: Final = 500
"""How far into a history the word for that has to stand which others wrote something before."""


def named(name: str, codecs: Sequence[C]) -> C:
    """The format of this name.

    Raises:
        UsageError: there is none.
    """
    for codec in codecs:
        if name == codec.NAME:
            return codec
    raise no_such("format", name, [codec.NAME for codec in codecs])


def recognise(source: Source, draft: Draft, codecs: Sequence[Codec] = CODECS) -> Codec:
    """The codec for a file, which is made ready for it: without what stands around the events.

    Raises:
        MalformedHistory: it is empty, or in no known format.
    """
    if not source.head().strip():
        raise empty()
    found = _recognised(source, codecs)
    if len(codecs) == 1:
        return codecs[0]  # it says what is wrong
    head = source.head()
    if draft.columns and found not in {porcupine, etcd, spans}:
        is_logfmt = found is logfmt or logfmt.is_asked_for(head, draft.columns)
        return records if head.lstrip()[:1] in {b"{", b"["} else logfmt if is_logfmt else table
    if found:
        return found
    if records.tells_operations(head):
        return records  # it says which column is missing
    if head.lstrip().startswith(b"{"):
        return jsonl  # it says which field is missing
    if found := _behind_a_banner(source, draft):
        return found
    if table.looks_like_a_table(head):
        return table
    raise _unknown(head)


def _recognised(source: Source, codecs: Sequence[Codec] = CODECS) -> Codec | None:
    """The codec for a file whose events are a list in an object, or stand behind what a logger writes, or as they are."""
    if found := _first(codecs, source.head()):
        return found
    head = source.head(LONG_HEAD_BYTES)
    if _BEGINS in head and (found := _inside(source, head, codecs)):
        return found
    if records in codecs and logs.is_log_of_rows(head):
        source.rewrite(logs.row_in)
        return records
    return logfmt if logfmt in codecs and logfmt.recognise(head) else None


def _inside(source: Source, head: bytes, codecs: Sequence[Codec]) -> Codec | None:
    """The codec for events that are a list in an object, or stand behind what a logger writes."""
    if (at := json_array.list_in(head) or edn_events.list_in(head)) and (found := _first(codecs, head[at:])):
        source.skip(at)
        source.is_enclosed = True
        return found
    if jepsen_log in codecs and jepsen_log.recognise(head):
        return jepsen_log
    if logs.is_log(head) and (found := _first(codecs, b"".join(map(logs.event_in, head.splitlines(keepends=True))))):
        source.rewrite(logs.event_in)
        return found
    return None


def _first(codecs: Sequence[Codec], head: bytes) -> Codec | None:
    return next((codec for codec in codecs if codec.recognise(head)), None)


def _behind_a_banner(source: Source, draft: Draft) -> Codec | None:
    """The codec for what follows some lines that are none of the history.

    Raises:
        MalformedHistory: there are such lines, and the draft is not lenient.
    """
    head = source.head(_BANNER_BYTES)
    for at in (match.end() for match in re.finditer(rb"\n(?=[^\S\n]*\S)", head)):
        rest = head[at : at + HEAD_BYTES]
        if (_BEGINS in rest[:_FIRST_BYTES] or rest.startswith((b'{"', b"[{", b"[\n"))) and (
            found := _first(CODECS, rest)
        ):
            line = head.count(b"\n", 0, at) + 1
            told = f"no event; the history begins in line {line}. --lenient leaves out what stands before it"
            draft.leave_out(MalformedHistory(told, line=1))
            source.skip(at)
            return found
    return None


def is_history(source: Source) -> bool:
    """Whether it begins like a history; it is made ready to be read."""
    return _recognised(source) is not None


def empty() -> MalformedHistory:
    """What to say of a file without a line."""
    return MalformedHistory("the file is empty", hint="A history has at least one line")


def _unknown(head: bytes) -> MalformedHistory:
    """What to say of a file that begins like this, and in which nobody recognises a history."""
    return MalformedHistory(
        "in no known format" if _is_text(head) else "not UTF-8 text, and in no known format",
        hint=f"A history has at least two lines, such as {' and '.join(MINIMAL)}; `upheld list formats` has all formats",
    )


def _is_text(head: bytes) -> bool:
    try:
        head[: head.rfind(b"\n") + 1].decode()
    except UnicodeDecodeError:
        return False
    return b"\0" not in head
