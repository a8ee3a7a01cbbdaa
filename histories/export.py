"""Export of events to a pandas DataFrame, an Arrow table, or an HTML table for notebooks."""

from __future__ import annotations

from collections.abc import Iterable
from importlib import import_module
from typing import Any, Final
lazy from html import escape

import msgspec

from .errors import UsageError
from .event import Event, Missing
from .values import to_json

SHOWN_MAX: Final = 200
"""The maximum number of events shown in a notebook."""

_JSON: Final = ("process", "key", "value", "session", "error", "extra")
_SHOWN: Final = ("index", "process", "kind", "action", "key", "value")


def to_pandas(events: Iterable[Event]) -> Any:
    """Return the events as a pandas DataFrame with one row per event. A missing value becomes None."""
    rows = [msgspec.structs.asdict(event) for event in events]
    for row in rows:
        row["kind"] = str(row["kind"])
        row["value"] = None if isinstance(row["value"], Missing) else row["value"]
    return _import_optional("pandas").DataFrame(rows, columns=list(Event.__struct_fields__))


def to_arrow(events: Iterable[Event]) -> Any:
    """Return the events as an Arrow table. Keys, values and other JSON fields are stored as JSON text."""
    rows = [msgspec.structs.asdict(event) for event in events]
    for row in rows:
        row["kind"] = str(row["kind"])
        row.update({name: None if isinstance(row[name], Missing) else to_json(row[name]) for name in _JSON})
    return _import_optional("pyarrow").Table.from_pylist(rows)


def to_html(events: Iterable[Event]) -> str:
    """Return the first `SHOWN_MAX` events as an HTML table."""
    all_events = list(events)
    head = "".join(f"<th>{name}</th>" for name in _SHOWN)
    rows = "".join(f"<tr>{_cells(event)}</tr>" for event in all_events[:SHOWN_MAX])
    hidden = len(all_events) - SHOWN_MAX
    return f"<table><tr>{head}</tr>{rows}</table>" + (f"<p>{hidden} more events</p>" if hidden > 0 else "")


def _cells(event: Event) -> str:
    key = "" if event.key is None else to_json(event.key)
    value = "" if isinstance(event.value, Missing) else to_json(event.value)
    parts = (event.index, event.process, event.kind, event.action, key, value)
    return "".join(f"<td>{escape(str(part))}</td>" for part in parts)


def _import_optional(module: str) -> Any:
    try:
        return import_module(module)
    except ImportError as error:
        raise UsageError(f"{module} is not installed; run `pip install {module}`") from error
