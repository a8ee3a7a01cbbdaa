"""Many events at once, where each has a line and nothing about it is unusual: the fast way for long files.

What is unusual about one of them, or wrong, is left to those who look at each line by itself. No plain event has an object in
it, so that where every line begins with one, none goes on in the next line.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Annotated, Any, Final, TypeAlias, TypeVar

import msgspec
import numpy as np

from ... import native
from ..columns import ABSENT, CODES, NO_TIME, Columns
from ..event import MISSING, Kind
from .codec import Draft

E = TypeVar("E")

ANSWER: Final = "upheld/answer"
"""The field of Jepsen's events with a yes, a no or nothing that Jepsen has no place for."""

_DEPTH: Final = 3
_Scalar: TypeAlias = int | str | bool | None
_List: TypeAlias = tuple[_Scalar | tuple[_Scalar | tuple[_Scalar, ...], ...], ...]
"""As deep as a transaction that reads lists."""
_Long: TypeAlias = Annotated[int, msgspec.Meta(ge=NO_TIME + 1, le=-NO_TIME - 1)]


class _Event(msgspec.Struct, forbid_unknown_fields=True, gc=False):
    process: int | str
    type: Kind
    f: str
    key: _Scalar = None
    value: _Scalar | _List | msgspec.UnsetType = msgspec.UNSET
    time: _Long | None = None
    session: int | str | None = None
    node: str | None = None
    error: _Scalar | _List = None
    index: _Long | None = None


class _JepsenEvent(_Event, gc=False):
    answer: _Scalar | msgspec.UnsetType = msgspec.field(name=ANSWER, default=msgspec.UNSET)


_LINES: Final = msgspec.json.Decoder(_Event)
_JEPSEN_LINES: Final = msgspec.json.Decoder(_JepsenEvent)
_JEPSEN_ARRAY: Final = msgspec.json.Decoder(list[_JepsenEvent])
_Names: TypeAlias = list[int | str]
_Values: TypeAlias = list[_Scalar | _List]
_TABLES: Final = msgspec.json.Decoder(tuple[_Names, list[Kind], list[str], _Values, _Names, list[str], _Values])
_RECORD: Final = b"#jepsen.history.Op{"

code_lines: Final[Callable[..., Any]] = getattr(native.core, "code_lines", lambda *_: None)
code_array: Final[Callable[..., Any]] = getattr(native.core, "code_array", lambda *_: None)
edn_as_json: Final[Callable[[str], str | None]] = getattr(native.core, "edn_as_json", lambda _: None)
"""One JSON array with all forms of a text; None where one is not plain, and where the native core is not there."""


def add_json_lines(lines: Sequence[bytes], first: int, draft: Draft) -> bool:
    """Add the events of JSON Lines, of which the first has that number; whether they were plain, otherwise none is added."""
    if _add_coded(lambda: code_lines(lines, None), len(lines), first, draft):
        return True
    events = _decoded(_LINES, lines, draft)
    return events is not None and _add(events, lines, first, draft)


def add_jepsen_lines(lines: Sequence[bytes], first: int, draft: Draft) -> bool:
    """The same for events as Jepsen has them."""
    if _add_coded(lambda: code_lines(lines, ANSWER), len(lines), first, draft):
        return True
    events = _decoded(_JEPSEN_LINES, lines, draft)
    return events is not None and _add(_answered(events), lines, first, draft)


def add_edn_lines(lines: Sequence[bytes], first: int, draft: Draft) -> bool:
    """The same for lines of EDN, which come with their ends, where the native core is there."""
    text = b"".join(lines)
    if not _may_add(len(lines), draft) or not _begin(text, len(lines), b"{", _RECORD):
        return False
    try:
        told = edn_as_json(text.decode())
        return told is not None and (
            _add_coded(lambda: code_array(told, ANSWER), len(lines), first, draft)
            or _add(_answered(_JEPSEN_ARRAY.decode(told)), lines, first, draft)
        )
    except (msgspec.DecodeError, ValueError):
        return False


def _add_coded(code: Callable[[], Any], size: int, first: int, draft: Draft) -> bool:
    """Add so many events by way of the native core, which makes no object for an event; whether it could."""
    coded = code() if _may_add(size, draft) else None
    if coded is None or len(coded[1][0]) != size:
        return False
    tables, (process, kind, action, key, value, session, node, error), (time, index) = coded
    try:
        processes, kinds, actions, values, sessions, nodes, errors = _TABLES.decode(tables)
    except (msgspec.DecodeError, ValueError):
        return False
    columns = Columns(
        index=np.arange(size),
        process=process,
        kind=np.array([CODES[each] for each in kinds], dtype=np.int8)[kind],
        action=action,
        key=key,
        value=value,
        time=time,
        session=session,
        node=node,
        processes=processes,
        clients=np.zeros(len(processes), dtype=np.bool_),  # the draft finds out, from all events
        actions=actions,
        values=values,
        sessions=sessions,
        nodes=nodes,
        errors={row: errors[error[row]] for row in np.flatnonzero(error != ABSENT).tolist()},
        extras={},
    )
    draft.add_columns(first, columns, index[index != NO_TIME])
    return True


def _decoded(decoder: msgspec.json.Decoder[E], lines: Sequence[bytes], draft: Draft) -> list[E] | None:
    """The events of these lines of JSON; None where one is not plain."""
    text = b"\n".join(lines)
    if not _may_add(len(lines), draft) or not _begin(text, len(lines), b"{"):
        return None
    try:
        return decoder.decode_lines(text)
    except (msgspec.DecodeError, ValueError):
        return None


def _answered(events: list[_JepsenEvent]) -> list[_JepsenEvent]:
    """The same events, of which those that have an answer of their own are ok."""
    for event in events:
        if event.answer is not msgspec.UNSET:
            event.type, event.value = Kind.OK, event.answer
    return events


def _may_add(events: int, draft: Draft) -> bool:
    return draft.limits.depth_max >= _DEPTH and draft.takes_all(events)


def _begin(text: bytes, lines: int, *marks: bytes) -> bool:
    """Whether each line begins with one of these marks."""
    return text.startswith(marks) and sum(text.count(b"\n" + mark) for mark in marks) == lines - 1


def _add(events: Sequence[_Event], lines: Sequence[bytes], first: int, draft: Draft) -> bool:
    if len(events) != len(lines):
        return False
    draft.add_all(
        first,
        index=[event.index for event in events],
        process=[event.process for event in events],
        kind=[event.type for event in events],
        action=[event.f for event in events],
        key=[event.key for event in events],
        value=[MISSING if event.value is msgspec.UNSET else event.value for event in events],
        time=[event.time for event in events],
        session=[event.session for event in events],
        node=[event.node for event in events],
        error=[event.error for event in events],
    )
    return True
