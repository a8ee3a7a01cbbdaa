"""Splits a file into records without interpreting them: JSON objects, EDN maps, table rows or lines of text."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final, TypeAlias

from ...errors import no_such
from ...io.sources import Source
from ..codec import PartialHistory
from ..jepsen import edn_events
from ..json.objects import read_objects
from ..line_based.fields import decode_lines
from ..tables import csv_table

Records: TypeAlias = Iterator[tuple[int, Any]]
"""Each record with its first line."""

_JSON_START: Final = re.compile(rb'\s*\[?\s*\{\s*["}]')


def _read_text(source: Source, _: PartialHistory) -> Records:
    for first, lines in source.batches():
        numbered = enumerate(decode_lines(lines, first).split("\n"), first)
        yield from ((number, line) for number, line in numbered if line.strip())


DECODERS: Final[Mapping[str, Callable[[Source, PartialHistory], Records]]] = {
    "json": read_objects,
    "jsonl": read_objects,
    "edn": edn_events.read_forms,
    "csv": csv_table.read_rows,
    "text": _read_text,
}


def choose_syntax(source: Source, requested: str | None) -> str:
    """Return the key in `DECODERS` for a file.

    Raises:
        UsageError: There is no decoder with the requested name.
    """
    if requested is not None:
        if requested not in DECODERS:
            raise no_such("format", requested, DECODERS, of="--parse")
        return requested
    head = source.head()
    if _JSON_START.match(head):
        return "json"
    if edn_events.FIRST_MAP.match(head):
        return "edn"
    return "csv" if csv_table.has_header_row(head) else "text"
