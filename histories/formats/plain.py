"""Many events at once, where each has a line and nothing about it is unusual: the fast way without the native core.

What is unusual about one of them, or wrong, is left to those who look at each line by itself. No plain event has an object in
it, so that where every line begins with one, none goes on in the next line.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated, Final, TypeAlias, TypeVar

import msgspec

from ..columns import NO_TIME
from ..event import MISSING, Kind
from ..native_table import PlainValue, Scalar
from .codec import Draft

E = TypeVar("E")

ANSWER: Final = "upheld/answer"
"""The field of Jepsen's events with a yes, a no or nothing that Jepsen has no place for."""

_DEPTH: Final = 3
_Long: TypeAlias = Annotated[int, msgspec.Meta(ge=NO_TIME + 1, le=-NO_TIME - 1)]


class _Event(msgspec.Struct, forbid_unknown_fields=True, gc=False):
    process: int | str
    type: Kind
    f: str
    key: Scalar = None
    value: PlainValue | msgspec.UnsetType = msgspec.UNSET
    time: _Long | None = None
    session: int | str | None = None
    node: str | None = None
    error: PlainValue = None
    index: _Long | None = None


class _JepsenEvent(_Event, gc=False):
    answer: Scalar | msgspec.UnsetType = msgspec.field(name=ANSWER, default=msgspec.UNSET)


_LINES: Final = msgspec.json.Decoder(_Event)
_JEPSEN_LINES: Final = msgspec.json.Decoder(_JepsenEvent)


def add_json_lines(lines: Sequence[bytes], first: int, draft: Draft) -> bool:
    """Add the events of JSON Lines, of which the first has that number; whether they were plain, otherwise none is added."""
    events = _decoded(_LINES, lines, draft)
    return events is not None and _add(events, lines, first, draft)


def add_jepsen_lines(lines: Sequence[bytes], first: int, draft: Draft) -> bool:
    """The same for events as Jepsen has them."""
    events = _decoded(_JEPSEN_LINES, lines, draft)
    return events is not None and _add(_answered(events), lines, first, draft)


def _decoded(decoder: msgspec.json.Decoder[E], lines: Sequence[bytes], draft: Draft) -> list[E] | None:
    """The events of these lines of JSON; None where one is not plain."""
    text = b"\n".join(lines)
    each_begins = text.startswith(b"{") and text.count(b"\n{") == len(lines) - 1
    if not each_begins or draft.limits.depth_max < _DEPTH or not draft.takes_all(len(lines)):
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
