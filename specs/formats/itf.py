"""A reader for the Informal Trace Format (ITF) of Apalache, Quint and `upheld spec explore --itf`.

Source: Apalache's ADR-015.

The package `itf-py` is not used because it decodes records and variants to named tuples. Variants with different tags
then compare equal, as do records with different field names, and a field such as `from` cannot be decoded.
"""

from __future__ import annotations

import json
import re
from functools import cache
from pathlib import Path
from typing import Any, Final, NamedTuple

import msgspec

from ...histories.errors import MalformedHistory
from ...histories.io.sources import open_source
from ...histories.values import DEPTH_MAX
from .values import LIMITS, FrozenMap

__all__ = ["ItfState", "ItfTrace", "Unserializable", "read_itf"]

_HINT: Final = "Write traces with `quint run --mbt --out-itf`, Apalache or `upheld spec explore --itf`"
_INTEGER: Final = re.compile(r"-?[0-9]+")
_GROUP_DIGITS: Final = 14
_EXPONENT_MAX: Final = 4000


class Unserializable(msgspec.Struct, frozen=True):
    """A value that the writer of a trace could only describe, such as the set `Int`."""

    text: str


class ItfState(NamedTuple):
    """A state of a trace.

    Attributes:
        variables: The values by their full names, without the parameters.
        unserializable: The names of the variables that contain an `Unserializable`.
        action: The action that led to the state if upheld wrote the trace, or else empty.
        arguments: The arguments of that action.
    """

    variables: dict[str, Any]
    unserializable: frozenset[str]
    action: str
    arguments: tuple[Any, ...]


class ItfTrace(NamedTuple):
    """A trace. Of a lasso, it has the listed states; ITF does not record the step that closes the loop.

    Attributes:
        path: The name of the file in messages.
        specification: The name of the specification's file, or empty if the trace does not give it.
        parameters: The values of the constants that `params` lists.
        states: At least one state. All have the same variables.
    """

    path: str
    specification: str
    parameters: FrozenMap
    states: list[ItfState]


class _Document(msgspec.Struct):
    states: list[dict[str, Any]]
    vars: list[str]
    params: list[str] | None = None
    meta: dict[str, Any] | None = msgspec.field(name="#meta", default=None)


def read_itf(path: Path | str) -> ItfTrace:
    """Read a trace.

    Raises:
        UsageError: The file cannot be read.
        MalformedHistory: It is not an ITF trace.
    """
    with open_source(path, LIMITS) as source:
        name, text = source.path, b"\n".join(source)
    try:
        document = msgspec.convert(json.loads(text), _Document)
    except json.JSONDecodeError as error:
        raise MalformedHistory(f"invalid JSON: {error.msg}", path=name, line=error.lineno, hint=_HINT) from None
    except (ValueError, RecursionError, msgspec.ValidationError) as error:
        raise MalformedHistory(f"this is not an ITF trace: {error}", path=name, hint=_HINT) from None
    if not document.states:
        raise MalformedHistory("the trace has no states", path=name, hint="Check that `init` can be satisfied")
    meta = document.meta or {}
    is_own = meta.keys() == {"format", "description"} and all("chosen" in _meta(each) for each in document.states[1:])
    decoder = _Decoder(is_own=is_own)
    states: list[ItfState] = []
    parameters: dict[str, Any] = {}
    for index, encoded in enumerate(document.states):
        try:
            state = decoder.state(encoded)
            found = {each: state.variables.pop(each) for each in document.params or () if each in state.variables}
            parameters = found | parameters
            if states and (odd := state.variables.keys() ^ states[0].variables.keys()):
                raise ValueError(f"only one of this state and state 0 has the variable {min(odd)}")  # noqa: TRY301
        except ValueError as error:
            raise MalformedHistory(str(error), path=f"{name}, state {index}") from None
        states.append(state)
    return ItfTrace(name, str(meta.get("source", "")), FrozenMap(parameters), states)


def _meta(state: dict[str, Any]) -> dict[str, Any]:
    meta = state.get("#meta")
    return meta if isinstance(meta, dict) else {}


class _Decoder:
    """Decodes the states of one trace. In upheld's own traces, a variant stands for None or a Python record."""

    def __init__(self, *, is_own: bool) -> None:
        self._is_own = is_own
        self._unserializable_count = 0

    def state(self, encoded: dict[str, Any]) -> ItfState:
        variables, unserializable = {}, set()
        for name, value in encoded.items():
            if name != "#meta":
                count = self._unserializable_count
                try:
                    variables[name] = self._value(value, 0)
                except ValueError as error:
                    raise ValueError(f"variable {name}: {error}") from None
                if self._unserializable_count > count:
                    unserializable.add(name)
        match _meta(encoded):
            case {"action": str(action), "chosen": list(chosen)}:
                return ItfState(variables, frozenset(unserializable), action, self._value(chosen, 0))
        return ItfState(variables, frozenset(unserializable), "", ())

    def _value(self, value: Any, depth: int) -> Any:
        if not isinstance(value, dict | list):
            return value
        if depth > DEPTH_MAX:
            raise ValueError(f"the value is nested more than {DEPTH_MAX} levels deep")
        depth += 1
        match value:
            case {"#bigint": str(digits)} if _INTEGER.fullmatch(digits):
                return int(digits)
            case list(items) | {"#tup": list(items)}:
                return tuple(self._value(each, depth) for each in items)
            case {"#set": list(items)}:
                return frozenset(self._value(each, depth) for each in items)
            case {"#map": list(pairs)} if all(isinstance(pair, list) and len(pair) == 2 for pair in pairs):
                return FrozenMap((self._value(key, depth), self._value(each, depth)) for key, each in pairs)
            case {"#unserializable": text}:
                self._unserializable_count += 1
                return Unserializable(str(text))
            case {"tag": str(tag), "value": dict(fields)} if self._is_own and all(map(str.isidentifier, fields)):
                values = (self._value(each, depth) for each in fields.values())
                return None if tag == "None" else _record_type(tag, tuple(fields))(*values)
        if any(name.startswith("#") for name in value):
            raise ValueError(f"{json.dumps(value)[:60]} is not an ITF value")
        record = FrozenMap((name, self._value(each, depth)) for name, each in value.items())
        return _big_number(record) or record


def _big_number(record: FrozenMap) -> int | None:
    """Return the integer that `record` stands for, or None if it is an ordinary record.

    With its Rust backend, Quint writes an integer of 16 digits or more as the fields of a bignumber.js object: the sign,
    the decimal exponent, and the digits in groups of 14 without the trailing groups of zeros.
    """
    match record:
        case {"s": 1 | -1 as sign, "e": int(exponent), "c": (int(first), *rest)} if len(record) == 3:
            last, width = divmod(exponent, _GROUP_DIGITS)
            is_aligned = 15 <= exponent <= _EXPONENT_MAX and len(str(first)) == width + 1 and len(rest) <= last
            if is_aligned and all(isinstance(each, int) and 0 <= each < 10**_GROUP_DIGITS for each in rest):
                digits = str(first) + "".join(str(each).zfill(_GROUP_DIGITS) for each in rest)
                return int(sign) * int(digits.ljust(exponent + 1, "0"))
    return None


@cache
def _record_type(name: str, fields: tuple[str, ...]) -> type[msgspec.Struct]:
    return msgspec.defstruct(name, fields, frozen=True)
