"""Jepsen's events as JSON, one object per line or in one array. The first event's `index` identifies the format.

[
{"index":0,"type":"invoke","process":0,"f":"read","value":["x",null],"time":120},
{"index":1,"type":"ok","process":0,"f":"read","value":["x",7],"time":380}
]
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from ...columnar.pages import Paged
from ...io.sources import Source
from ...values import to_json
from ..codec import PartialHistory
from ..json.fast_path import add_jepsen_lines
from ..json.json_array import LIST, array_of, read_array
from ..json.jsonl import decode_object
from ..json.objects import first_object
from ..json.positions import index_is_position
from ..line_based.fields import as_integer
from ..line_based.native_lines import NativeLines
from ..line_based.reader import read_lines
from .events import add_jepsen
from .writer import Notation, jepsen_lines

NAME = "jepsen-json"

_BEGINS: Final = re.compile(rb"\s*\[?\s*\{(?!\s*\"upheld\")")
_INDEX: Final = re.compile(rb'"index"\s*:\s*\d')
_NOTATION: Final = Notation(
    begin='{"index":',
    between=",",
    name=lambda name: f",{to_json(name)}:",
    value=to_json,
    word=to_json,
    transaction=to_json,
)


def recognize(head: bytes) -> bool:
    """Return whether the first object is an event with an index, which upheld's own format does not need."""
    if first := first_object(head):
        return type(as_integer(first.get("index"))) is int and "type" in first and not index_is_position(head)
    index = _INDEX.search(head.partition(b"}")[0]) if _BEGINS.match(head) else None
    return index is not None and LIST.search(head, 0, index.start()) is None


def read(source: Source, draft: PartialHistory) -> None:
    draft.pairs = None
    if source.head().lstrip().startswith(b"["):
        read_array(source, draft, add_jepsen, add_jepsen_lines, has_result_field=True)
    else:
        read_lines(source, draft, _line, add_jepsen_lines, native_lines=NativeLines("json", has_result_field=True))


def write(history: Paged) -> Iterator[bytes]:
    """Yield an array with one object per event and line. The first object carries the header.

    Raises:
        UsageError: The history is empty.
    """
    return array_of(jepsen_lines(history, _NOTATION))


def _line(line: bytes, number: int, draft: PartialHistory) -> None:
    add_jepsen(decode_object(line), number, draft)
