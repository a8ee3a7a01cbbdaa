"""The Python fast path for JSON: decodes many plain events at once, one per line, without the Rust core.

A batch with any unusual or invalid event is left to the line-by-line reader. A plain event contains no nested object,
so if every line starts with a brace, no event spans two lines.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated, Final, TypeAlias, TypeVar

import msgspec

from ...columnar.columns import NO_TIME
from ...columnar.native_table import PlainValue, Scalar
from ...event import MISSING, Kind
from ..codec import PartialHistory

E = TypeVar("E")

RESULT_FIELD: Final = "upheld/answer"
"""The extra field in Jepsen's formats for a boolean or null result, which Jepsen's conventions cannot express."""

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
    answer: Scalar | msgspec.UnsetType = msgspec.field(name=RESULT_FIELD, default=msgspec.UNSET)


_LINES: Final = msgspec.json.Decoder(_Event)
_JEPSEN_LINES: Final = msgspec.json.Decoder(_JepsenEvent)


def add_json_lines(lines: Sequence[bytes], first: int, draft: PartialHistory) -> bool:
    """Add JSON Lines events starting at line `first`. Return False, and add nothing, unless all are plain."""
    events = _decode(_LINES, lines, draft)
    return events is not None and _add(events, lines, first, draft)


def add_jepsen_lines(lines: Sequence[bytes], first: int, draft: PartialHistory) -> bool:
    """Like `add_json_lines`, but for Jepsen's events."""
    events = _decode(_JEPSEN_LINES, lines, draft)
    return events is not None and _add(_apply_result_field(events), lines, first, draft)


def _decode(decoder: msgspec.json.Decoder[E], lines: Sequence[bytes], draft: PartialHistory) -> list[E] | None:
    """Decode the lines, or return None if any is not plain."""
    text = b"\n".join(lines)
    each_begins = text.startswith(b"{") and text.count(b"\n{") == len(lines) - 1
    if not each_begins or draft.limits.depth_max < _DEPTH or not draft.takes_all(len(lines)):
        return None
    try:
        return decoder.decode_lines(text)
    except msgspec.DecodeError, ValueError:
        return None


def _apply_result_field(events: list[_JepsenEvent]) -> list[_JepsenEvent]:
    """Turn each event that has an `upheld/answer` into an ok with that value."""
    for event in events:
        if event.answer is not msgspec.UNSET:
            event.type, event.value = Kind.OK, event.answer
    return events


def _add(events: Sequence[_Event], lines: Sequence[bytes], first: int, draft: PartialHistory) -> bool:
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
