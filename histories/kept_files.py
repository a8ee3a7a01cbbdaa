"""Writing a kept file: JSON Lines with the record of a run in its header, and its events and notes in order of time.

    {"upheld":1,"upheld_run":{"claims":[...],"events":4,"notes":31,"nodes":["n1","n2","n3"]},"system":"raft-kv"}
    {"process":"phases","type":"info","f":"storm","time":0}
    {"time":62276000,"node":"n3","kind":"leads","facts":[1]}

The reader of JSON Lines reads it as any other history, and puts the rest in `History.kept`.
"""

from __future__ import annotations

from collections.abc import Sequence
from heapq import merge
from operator import itemgetter
from typing import Final

import msgspec

from .formats.json import jsonl
from .formats.json.kept_header import decode_record
from .formats.json.notes import encode_note
from .history import History
from .kept import RECORD_FIELD, RecordedVerdict, RunRecord
from .masking import current_masker
from .trace import Note
from .values import to_json

_NOTE_START: Final = b'{"time":'


def encode(history: History, notes: Sequence[Note], record: RunRecord) -> bytes:
    """Return the contents of a kept file."""
    # The claims come first, where a person looks.
    header = {"upheld": jsonl.VERSION, RECORD_FIELD: msgspec.to_builtins(record)}
    header.update(jsonl.header_fields(history.recorded_header))
    _, *event_lines = b"".join(jsonl.write(history)).splitlines(keepends=True)
    timed_events = zip(history.columns.time.tolist(), event_lines, strict=True)
    timed_notes = ((note.time, encode_note(note)) for note in notes)
    lines = (line for _, line in merge(timed_events, timed_notes, key=itemgetter(0)))
    return b"".join((to_json(header).encode(), b"\n", *lines))


def read_claims(content: bytes) -> tuple[RecordedVerdict, ...]:
    """Return the claims in the contents of a kept file."""
    return decode_record(jsonl.decode_object(content[: content.index(b"\n")])[RECORD_FIELD]).claims


def with_claims(content: bytes, claims: Sequence[RecordedVerdict]) -> bytes:
    """Return the contents of a kept file with other claims."""
    first, _, rest = content.partition(b"\n")
    header = jsonl.decode_object(first)
    record = msgspec.structs.replace(decode_record(header[RECORD_FIELD]), claims=tuple(claims))
    header[RECORD_FIELD] = msgspec.to_builtins(record)
    return b"".join((to_json(header).encode(), b"\n", rest))


def hide_secrets(content: bytes) -> bytes:
    """Return the contents of a kept file with its events masked as in a history, and the rest as in a trace."""
    masker = current_masker()
    lines = []
    for number, line in enumerate(content.splitlines(keepends=True)):
        is_event = number > 0 and not line.startswith(_NOTE_START)
        lines.append(masker.mask(line) if is_event else masker.redact(masker.redact_payloads(line)))
    return b"".join(lines)
