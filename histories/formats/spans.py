"""Spans of OpenTelemetry as JSON (OTLP): what a collector's file exporter writes, one object a line.

    {"resourceSpans":[{"scopeSpans":[{"spans":[{"name":"put","startTimeUnixNano":"1772359200100000000",
      "endTimeUnixNano":"1772359200200000000","attributes":[{"key":"client","value":{"intValue":"0"}}, ...]}]}]}]}

A span is an operation; who did it, on which key and what came of it is said by its attributes, or those of its resource, which
are columns: `--columns process=thread.id,key=cache.key`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from itertools import chain
from typing import Any, Final

from ..errors import MalformedHistory
from ..sources import Source
from .codec import Draft
from .headings import Headings
from .objects import objects
from .record_parts import Records
from .row_parts import PART_ROWS

NAME = "otlp"

_SPANS: Final = b'"resourceSpans"'
_WHOLE: Final = re.compile(r"-?\d{1,20}", re.ASCII)
_CLIENT: Final = 3
_FINE: Final = (0, 1)
"""A status that nobody set says that nothing went wrong."""


def recognise(head: bytes) -> bool:
    """Whether it begins with an object that holds the spans of resources."""
    return head.lstrip()[:1] in {b"{", b"["} and _SPANS in head[:200]


def read(source: Source, draft: Draft) -> None:
    """Add the operations that spans tell; spans that lack the attribute which says what was done are no operations."""
    names, of_clients = dict[str, None](), set[str]()
    shelf, part = draft.shelf(), list[tuple[int, dict[str, Any]]]()
    for line, told in objects(source, draft):
        for span in _spans(told):
            names.update(dict.fromkeys(span))
            if span["span.kind"] == _CLIENT:
                of_clients.update(span)
            part.append((line, span))
        if len(part) >= PART_ROWS:
            shelf.put(part)
            part = []
    shelf.put(part)
    headings = Headings(list(names), draft.columns)
    action = headings.names[headings.places["action"]] if "action" in headings.places else "name"
    records, others = Records(draft), 0
    for line, span in chain.from_iterable(shelf):
        kind = span.pop("span.kind")
        if action in span and (kind == _CLIENT or action not in of_clients):
            records.add(line, span)
        else:
            others += 1
    if others:
        draft.notes.append(f"passed over {others} spans that are no operations of clients")
    records.end()


def _spans(told: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    """The fields of each span, in the words of tables, with its attributes and those of its resource."""
    for group in _each(told, "resourceSpans"):
        shared = _attributes(_part(group, "resource"))
        for scope in (*_each(group, "scopeSpans"), *_each(group, "instrumentationLibrarySpans")):
            for span in _each(scope, "spans"):
                status = _part(span, "status")
                yield {
                    **shared,
                    **_attributes(span),
                    "name": span.get("name"),
                    "start_ns": _nanoseconds(span.get("startTimeUnixNano")),
                    "end_ns": _nanoseconds(span.get("endTimeUnixNano")),
                    "status": "ok" if status.get("code", 0) in _FINE else "error",
                    "span.kind": span.get("kind"),
                }


def _each(told: Mapping[str, Any], name: str) -> list[Mapping[str, Any]]:
    found = told.get(name) or []
    if not isinstance(found, list) or not all(isinstance(each, Mapping) for each in found):
        raise MalformedHistory("not an array of objects", field=name, hint="Write spans as OTLP's JSON has them")
    return found


def _part(told: Mapping[str, Any], name: str) -> Mapping[str, Any]:
    found = told.get(name)
    return found if isinstance(found, Mapping) else {}


def _attributes(told: Mapping[str, Any]) -> dict[str, Any]:
    return {str(each.get("key")): _value(each.get("value")) for each in _each(told, "attributes")}


def _value(told: Any) -> Any:
    """What an attribute says. Whole numbers are text there, since they may have 64 bits."""
    if not isinstance(told, Mapping) or not told:
        return None
    kind, value = next(iter(told.items()))
    match kind:
        case "intValue" if _WHOLE.fullmatch(str(value)):
            return int(value)
        case "arrayValue":
            return [_value(each) for each in _each(_part(told, kind), "values")]
        case "kvlistValue":
            return {str(each.get("key")): _value(each.get("value")) for each in _each(_part(told, kind), "values")}
    return value


def _nanoseconds(told: Any) -> int | None:
    """A time; 0 is what a span has that did not end."""
    return int(told) or None if isinstance(told, int | str) and _WHOLE.fullmatch(str(told)) else None
