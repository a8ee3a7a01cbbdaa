"""The columns of a table that have no standard role. Those that may matter are kept in `Event.extra`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import lru_cache
from typing import Any, Final

from ...coverage import CoverageEntry
from ...event import MISSING, NOTHING
from ...field_names import MESSAGES, field_role, is_metadata
from ...tally import ignored_field
from ...values import Map, Value
from ..codec import PartialHistory
from ..parsing.headings import EXTRA, Headings
from .row_reader import RowReader

_NAMED_MAX: Final = 10


def extra_cells(reader: RowReader) -> Iterator[tuple[int, str, Value]]:
    """Yield the row, the column name and the value of each cell that is kept and not empty."""
    yield from reader.unplaced
    for role, name in reader.headings.extras.items():
        for row, value in enumerate(reader.columns.values(role)):
            if name == EXTRA and isinstance(value, Map):
                yield from ((row, inner, each) for inner, each in value.items())
            elif value is not MISSING and name != EXTRA:
                yield row, name, value


@lru_cache(maxsize=4096)
def is_in_request(name: str) -> bool:
    """Return whether the column of an operation belongs to its invocation, as opposed to its completion."""
    message = name.partition(".")[0]
    if message in MESSAGES:
        return message == "request"
    return field_role(name) not in {"version", "result"}


def extra_column(fields: Mapping[int, dict[str, Value]], size: int) -> list[Map]:
    """Return the `Event.extra` of each row, given the fields of some rows. `request.ttl` goes into `request`."""
    column = [NOTHING] * size
    for row, named in fields.items():
        column[row] = Map(named if "." not in "".join(named) else _nest(named))
    return column


def _nest(fields: Mapping[str, Value]) -> dict[str, Value]:
    nested: dict[str, Any] = {}
    for name, value in fields.items():
        message, _, inner = name.partition(".")
        if message in MESSAGES and inner and message not in fields:
            nested[message] = Map({**nested.get(message, {}), inner: value})
        else:
            nested[name] = value
    return nested


def account_for_columns(headings: Headings, draft: PartialHistory) -> None:
    """Record the columns that report outcomes, and those that are ignored."""
    for _, name in headings.signals.values():
        entry = CoverageEntry(kind="field", name=name, treatment="interpreted", reason="reports the outcome")
        draft.tally.add(entry, count=0)
    for name in headings.ignored:
        draft.tally.add(ignored_field(name), count=0)
    if headings.indices.keys() >= {"start", "end", "duration"}:
        draft.tally.add(ignored_field(headings.names[headings.indices["duration"]].strip()), count=0)
    needed = ("key", "value", "result") if headings.has_operation_rows else ("key", "value")
    candidates = [name for name in headings.unused if not is_metadata(name)]
    if candidates and (lacking := [role for role in needed if role not in headings.indices]):
        more = f" and {len(candidates) - _NAMED_MAX} more" if len(candidates) > _NAMED_MAX else ""
        draft.notes.append(
            f"ignored columns: {', '.join(candidates[:_NAMED_MAX])}{more}; if one holds the {' or '.join(lacking)}, "
            f"pass --columns {lacking[0]}=NAME"
        )
