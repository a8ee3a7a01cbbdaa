"""Operations of Porcupine, a checker for Go, as its `encoding/json` writes them: one after the other, or in one array.

    {"ClientId":0,"Input":{"Op":"put","Key":"x","Value":"1"},"Call":100,"Output":{"Value":""},"Return":200}
    {"ClientId":1,"Input":{"Op":"get","Key":"x","Value":""},"Call":300,"Output":{"Value":"7"},"Return":400}

What stands in `Input` and `Output` is up to each test; the usual names of columns are understood there. Its events, a call and
a return with one `Id`, are read too.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from itertools import chain
from typing import Any, Final

import msgspec

from ..errors import MalformedHistory
from ..event import MISSING, Missing
from ..sources import Source
from ..values import same
from .codec import Draft
from .fields import brief
from .headings import name_of
from .objects import first_object, objects
from .record_parts import Records

NAME = "porcupine"

_OPERATION: Final = frozenset({"Input", "Call", "Output", "Return"})
_EVENT: Final = frozenset({"Kind", "Value", "Id"})
_NEVER: Final = 2**63 - 1
"""When an operation returns that did not."""
_BY_NUMBER: Final = ("get", "put", "append")
"""What numbers mean in Porcupine's own test of a key-value store, and in those that were made after it."""
_ZEROS: Final = ("", 0)
"""What Go's variables hold at first."""


def recognise(head: bytes) -> bool:
    """Whether the first object has the fields of its operations, or of its events."""
    first = first_object(head)
    return first.keys() >= _OPERATION or (first.keys() >= _EVENT and isinstance(first["Kind"], bool))


def read(source: Source, draft: Draft) -> None:
    """Add the operations."""
    found = objects(source, draft)
    first = next(found, None)
    told = chain(() if first is None else (first,), found)
    records, seen = Records(draft), _Seen()
    for line, each in _joined(told, draft) if first and not first[1].keys() >= _OPERATION else told:
        try:
            row = _row(each)
        except MalformedHistory as problem:
            draft.leave_out(problem.located(line=line))
            continue
        seen.look_at(row)
        row["op"] = _BY_NUMBER[row["op"]] if type(row["op"]) is int else row["op"]
        records.add(line, row)
    if seen.has_numbers:
        draft.notes.append(f"operations 0, 1 and 2 are taken for {', '.join(_BY_NUMBER)}, as in Porcupine's own tests")
    zero = next((zero for zero in _ZEROS if zero in seen.read - seen.written), MISSING)
    if not isinstance(zero, Missing):
        draft.header = msgspec.structs.replace(draft.header, initial=zero)
        draft.notes.append(f"everything holds {brief(zero)} at first, as in Go: it was read, and never written")
    records.end()


def _joined(events: Iterable[tuple[int, dict[str, Any]]], draft: Draft) -> Iterator[tuple[int, dict[str, Any]]]:
    """The operations of which these events are the calls and returns; their order is all that is known of their times."""
    called: dict[Any, tuple[int, dict[str, Any]]] = {}
    for place, (line, event) in enumerate(events):
        name = brief(event.get("Id"))
        if event.get("Kind") is False:
            told = {"ClientId": event.get("ClientId", 0), "Input": event.get("Value"), "Call": place}
            called[name] = (line, told)
        elif name in called:
            begun, told = called.pop(name)
            yield begun, {**told, "Output": event.get("Value"), "Return": place}
        else:
            draft.leave_out(
                MalformedHistory(
                    f"{name} returns, and was never called",
                    line=line,
                    field="Id",
                    hint="A return has the Id of its call",
                )
            )
    for line, told in called.values():
        yield line, {**told, "Output": None, "Return": _NEVER}


def _row(told: Mapping[str, Any]) -> dict[str, Any]:
    """An operation as a row of a table."""
    if lacking := sorted(_OPERATION - told.keys()):
        raise MalformedHistory("missing", field=lacking[0], hint="An operation has Input, Call, Output and Return")
    asked, answered = _parts(told["Input"]), _parts(told["Output"])
    action = _said(asked, "action")
    if isinstance(action, bool) or (type(action) is int and not 0 <= action < len(_BY_NUMBER)):
        raise MalformedHistory(
            f"{brief(action)} may be any operation", field="Input", hint="Write its name, such as get"
        )
    is_absent = any(answered.get(name) is False for name in ("Found", "Exists"))
    return {
        "client": told.get("ClientId", 0),
        "op": action,
        "key": _said(asked, "key"),
        "value": None if action in (0, "get", "Get", "read", "Read") else _said(asked, "value"),
        "result": None if is_absent else _said(answered, "result", "value"),
        "error": _said(answered, "error") or None,
        "start": told["Call"],
        "end": None if told["Return"] == _NEVER else told["Return"],
    }


class _Seen:
    """What was seen in all operations.

    Attributes:
        has_numbers: whether one had a number for its name.
        read, written: which of the values were read, and written, that Go's variables hold at first.
    """

    def __init__(self) -> None:
        self.has_numbers = False
        self.read, self.written = set[Any](), set[Any]()

    def look_at(self, row: Mapping[str, Any]) -> None:
        """See one more."""
        self.has_numbers |= type(row["op"]) is int
        value, result = row["value"], row["result"]
        self.written.update(zero for zero in _ZEROS if same(value, zero))
        self.read.update(zero for zero in _ZEROS if value is None and same(result, zero))


def _parts(told: Any) -> Mapping[str, Any]:
    return told if isinstance(told, Mapping) else {"value": told}


def _said(told: Mapping[str, Any], *meanings: str) -> Any:
    """The first field that means one of these."""
    for meaning in meanings:
        if (name := name_of(meaning, told)) is not None:
            return told[name]
    return None
