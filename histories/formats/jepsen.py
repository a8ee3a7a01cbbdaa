"""What Jepsen means by the fields of an event, whether they are written as EDN or as JSON.

A completion repeats what was asked for, an operation that was refused has failed, and a value may be `[key value]`
(`pairs`). What upheld knows beyond that stands in fields of its own, which others pass over: the first event carries the
header, and a yes or no that Jepsen has no place for is the `upheld/answer`.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

import msgspec

from ..turns import READS
from .codec import Draft
from .fields import add_fields
from .jsonl import add_header
from .pairs import TRANSACTION
from .plain import ANSWER

HEADER: Final = "upheld"
PAIRS: Final = "pairs"
_ENDS: Final = ("ok", "fail", "info")
"""No set: what a damaged line has for its type may have no hash."""


def add_jepsen(told: Mapping[str, Any], line: int, draft: Draft) -> None:
    """Add the event that these fields tell.

    Raises:
        MalformedHistory: a field is missing, or is not what it should be.
    """
    if HEADER in told or ANSWER in told or told.get("f") is None:
        told = _translated(dict(told), draft)
    if "process" not in told and told.get("type") in _ENDS and (draft.anonymous or not len(draft)):
        _add_anonymous(told, line, draft)
    else:
        add_fields(told, line, draft)


def _add_anonymous(told: Mapping[str, Any], line: int, draft: Draft) -> None:
    """Add an operation of which only the end was written down, and not whose it was: it may have begun at any time before."""
    if not len(draft):
        draft.anonymous = True
        draft.header = msgspec.structs.replace(draft.header, order="time")
        draft.notes.append("no event names its process: each operation is a session of its own, begun when all began")
    whose = {**told, "process": len(draft) // 2, "index": None}
    asked = {"value": None} if str(told.get("f")) in READS else {}
    add_fields({**whose, **asked, "type": "invoke", "time": 0}, line, draft)
    add_fields({**whose, "time": len(draft)}, line, draft)


def _translated(told: dict[str, Any], draft: Draft) -> dict[str, Any]:
    if isinstance(header := told.pop(HEADER, None), Mapping):
        about = dict(header)
        draft.pairs = bool(about.pop(PAIRS, False))
        add_header(about, draft)
    if ANSWER in told:
        told |= {"type": "ok", "value": told.pop(ANSWER)}
    if told.get("f") is None and _is_transaction(told.get("value")):
        told["f"] = TRANSACTION
    return told


def _is_transaction(value: Any) -> bool:
    """Whether it is a list of micro-operations, such as `[:r 3 nil]`."""
    return isinstance(value, list | tuple) and all(
        isinstance(part, list | tuple) and part and isinstance(part[0], str) for part in value
    )
