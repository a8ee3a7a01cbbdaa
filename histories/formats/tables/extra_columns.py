"""The columns of a table that have no standard role. Those that may matter are kept in `Event.extra`."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from functools import lru_cache
from typing import Any, Final

from msgspec import UNSET

from ....platforms import shell
from ...coverage import CoverageEntry
from ...event import MISSING, NOTHING
from ...field_names import MESSAGES, field_role, may_hold_data
from ...outcomes.actions import OBSERVERS, classify_action, needs_value, shows_only_presence, stores_value
from ...tally import ignored_field
from ...values import Map, Value
from ..codec import PartialHistory
from ..parsing.headings import EXTRA
from .column_table import ColumnTable
from .row_reader import RowReader

_NAMED_MAX: Final = 10
_DESCRIPTIONS: Final = {
    "process": "read as the client",
    "type": "read as the event type",
    "action": "read as the action",
    "key": "read as the key",
    "value": "read as the value",
    "result": "read as the result",
    "session": "read as the session",
    "node": "read as the node",
}
"""The roles whose columns get no other entry in the coverage."""


def extra_cells(reader: RowReader, *, without: Collection[str] = ()) -> Iterator[tuple[int, str, Value]]:
    """Yield the row, the column name and the value of each cell that is kept and not empty, except in some roles."""
    yield from reader.unplaced
    for role, name in reader.headings.extras.items():
        for row, value in enumerate(() if role in without else reader.columns.values(role)):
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


def account_for_columns(table: ColumnTable, draft: PartialHistory) -> None:
    """Record the role of each column, or that it is ignored."""
    headings = table.headings
    for role, place in headings.indices.items():
        if description := _DESCRIPTIONS.get("key" if role in headings.key_parts else role):
            name = headings.names[place].strip()
            code = "value-column" if role == "value" and role not in headings.key_parts else UNSET
            entry = CoverageEntry(kind="field", name=name, treatment="checked", reason=description, code=code)
            draft.tally.add(entry, count=0)
    for _, name in headings.signals.values():
        entry = CoverageEntry(kind="field", name=name, treatment="interpreted", reason="reports the outcome")
        draft.tally.add(entry, count=0)
    constant = table.survey.constant_scopes if headings.has_operation_rows and not draft.is_part else ()
    for name in sorted(headings.extras[role] for role in constant):
        reason = "is the same in every row"
        draft.tally.add(CoverageEntry(kind="field", name=name, treatment="ignored", reason=reason), count=0)
    suspects = {entry.name: entry for entry in _suspect_columns(table, draft)}
    draft.coverage += suspects.values()
    for name in headings.ignored:
        if name not in suspects:
            draft.tally.add(ignored_field(name), count=0)
    if headings.indices.keys() >= {"start", "end", "duration"}:
        draft.tally.add(ignored_field(headings.names[headings.indices["duration"]].strip()), count=0)
    needed = ("key", "value", "result") if headings.has_operation_rows else ("key", "value")
    candidates = [name for name in headings.unused if may_hold_data(name) and name not in suspects]
    if candidates and (lacking := [role for role in needed if role not in headings.indices]):
        more = f" and {len(candidates) - _NAMED_MAX} more" if len(candidates) > _NAMED_MAX else ""
        draft.notes.append(
            f"ignored columns: {', '.join(candidates[:_NAMED_MAX])}{more}; if one holds the {' or '.join(lacking)}, "
            f"pass --columns {lacking[0]}=NAME"
        )


def _suspect_columns(table: ColumnTable, draft: PartialHistory) -> Iterator[CoverageEntry]:
    """Yield an unchecked entry for each column of unknown meaning that may hold what the operations lack."""
    headings, survey = table.headings, table.survey
    if not headings.candidates:
        return
    bare = [draft.standard_action(name) for name, has_value in survey.actions.items() if not has_value]
    lacks_value = "value" not in headings.indices and any(map(needs_value, bare))
    lacks_result = "result" not in headings.indices and any(
        classify_action(name) in OBSERVERS and not shows_only_presence(name) for name in bare
    )
    for role, name in headings.candidates.items():
        roles = ["key"] if "key" not in headings.indices and survey.may_hold_keys(role) else []
        if (lacks_value or lacks_result) and survey.has_cells(role):
            roles.append("value" if lacks_value else "result")
        if roles:
            is_only_presence = roles == ["value"] and not any(survey.actions.values()) and any(map(stores_value, bare))
            yield CoverageEntry(
                kind="field",
                name=name,
                treatment="unchecked",
                reason=f"may hold the {' or '.join(roles)}, for which no column was found",
                remedy="if it does, pass " + " or ".join(f"--columns {each}={shell.quote(name)}" for each in roles),
                ambiguous_events=() if is_only_presence else range(len(draft)),
            )
