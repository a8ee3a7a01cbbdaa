"""The short text notation for single events. `notation` applies it to whole histories.

    0 invoke write 7            process, kind, action, value
    1 invoke put x: "a b"       a key precedes the value and ends in a colon
    1 ok     put x: time=120    other fields are named: time, node, session, error, or any extra field
    nemesis info partition ["n1"]      # a named process with only info events is not a client

Values are JSON, and a bare word is a string. A `#` at the start of a word begins a comment. A completion without a
value has no result, which differs from the result `null`.
"""

from __future__ import annotations

import json
import re
from typing import Any, Final

import msgspec

from .errors import MalformedHistory, UsageError
from .event import MISSING, Event, Kind, Missing
from .values import DEPTH_HINT, DEPTH_MAX, Map, Value, freeze, to_json

_KINDS: Final = {str(kind): kind for kind in Kind}
_NAMED: Final = ("time", "node", "session", "error")
_RESERVED: Final = frozenset({"process", "type", "f", "key", "value", *_NAMED})
_BARE: Final = re.compile(r"[A-Za-z_](?:[\w./-]*\w)?", re.ASCII)
_NAME: Final = re.compile(r"([A-Za-z_][\w./-]*)=", re.ASCII)
_NUMBER: Final = re.compile(r"-?\d")
_LITERALS: Final[dict[str, Value]] = {"null": None, "true": True, "false": False}
_JSON: Final = json.JSONDecoder()


def render_event(event: Event) -> str:
    """Return `event` as one line of the short notation.

    Raises:
        UsageError: An extra field has the name of a standard field.
    """
    tokens = [format_token(event.process), str(event.kind), format_token(event.action)]
    if event.key is not None:
        tokens.append(format_token(event.key) + ":")
    if not isinstance(event.value, Missing):
        tokens.append(format_token(event.value))
    named = [(name, getattr(event, name)) for name in _NAMED]
    tokens += [f"{format_token(name)}={format_token(value)}" for name, value in named if value is not None]
    return " ".join(tokens) + render_extra(event.extra)


def render_extra(extra: Map) -> str:
    """Return the extra fields as `name=value` items, each preceded by a space.

    Raises:
        UsageError: An extra field has the name of a standard field.
    """
    if reserved := sorted(_RESERVED & extra.keys()):
        raise UsageError(f"an extra field cannot be called {reserved[0]!r}: the name is reserved")
    return "".join(f" {format_token(name)}={format_token(value)}" for name, value in extra.items())


def parse_event(line: str, depth_max: int = DEPTH_MAX) -> Event | None:
    """Parse one line. Return None if it is blank or a comment.

    Raises:
        MalformedHistory: The line is not a valid event.
    """
    tokens = _Tokenizer(line, depth_max)
    if tokens.done():
        return None
    process, kind, action = tokens.value("process"), tokens.value("type"), tokens.value("f")
    if type(process) is not int and not isinstance(process, str):
        raise MalformedHistory(
            f"{to_json(process)} is not a valid process", field="process", hint="Use an integer or a name"
        )
    if not isinstance(kind, str) or kind not in _KINDS:
        raise MalformedHistory(f"unknown type {to_json(kind)}", field="type", hint="Use one of invoke, ok, fail, info")
    if not isinstance(action, str):
        raise MalformedHistory(f"{to_json(action)} is not a valid action", field="f", hint="Use a word, such as read")
    key = tokens.key()
    value = tokens.value("value") if tokens.has_value() else MISSING
    named = tokens.named()
    return Event(process=process, kind=_KINDS[kind], action=action, key=key, value=value, **_fields(named))


def _fields(named: dict[str, Value]) -> dict[str, Any]:
    """Convert named values to `Event` fields. Unknown names go into `extra`."""
    for name, types in (("time", (int,)), ("node", (str,)), ("session", (int, str))):
        if type(named.get(name)) not in {*types, type(None)}:
            raise MalformedHistory(f"{to_json(named[name])} is not a valid {name}", field=name)
    fields: dict[str, Any] = {name: named.pop(name) for name in _NAMED if name in named}
    return {**fields, "extra": Map(named)}


def format_token(value: Value) -> str:
    """Format `value` as one token. A string is quoted only if necessary."""
    if isinstance(value, str) and _BARE.fullmatch(value) and value not in _LITERALS:
        return value
    return to_json(value)


def parse_token(word: str) -> Value:
    """Parse one token as a value.

    Raises:
        MalformedHistory: The token is not a valid value.
    """
    return _Tokenizer(word).value("value") if word[:1] in '"[{' else _parse_bare(word)


class _Tokenizer:
    """A tokenizer for one line."""

    def __init__(self, line: str, depth_max: int = DEPTH_MAX) -> None:
        self._line, self._at, self._depth_max = line, 0, depth_max

    def done(self) -> bool:
        """Skip whitespace, and return whether only a comment or nothing remains."""
        while self._peek(1) and self._peek(1) in " \t\r":
            self._at += 1
        return self._peek(1) in {"", "#"}

    def value(self, field: str) -> Value:
        """Read the next token as a value. `field` names it in errors."""
        if self.done():
            raise MalformedHistory("missing", field=field, hint="The syntax is: process kind action [key:] [value]")
        value = self._scan()
        if not self._at_space():
            raise MalformedHistory(
                f"unexpected {self._peek(20)!r} directly after a value", field=field, hint="Put a space between them"
            )
        return value

    def key(self) -> Value:
        """Read the next token if it is a key, which ends in a colon. Otherwise consume nothing and return None."""
        start = self._at
        if not self.done() and not _NAME.match(self._line, self._at):
            key = self._scan(ends=":")
            if self._peek(1) == ":":
                self._at += 1
                if key is None or not self._at_space():
                    raise MalformedHistory(
                        "invalid key", field="key", hint="Write a non-null value, a colon and a space"
                    )
                return key
        self._at = start
        return None

    def has_value(self) -> bool:
        """Return whether the next token is a plain value, as opposed to `name=value`."""
        if self.done() or _NAME.match(self._line, self._at):
            return False
        start = self._at
        self._scan()
        at, self._at = self._at, start
        return self._line[at : at + 1] != "="

    def named(self) -> dict[str, Value]:
        """Read the rest of the line as `name=value` items."""
        items: dict[str, Value] = {}
        while not self.done():
            if match := _NAME.match(self._line, self._at):
                name, self._at = match[1], match.end()
            else:
                name = self._quoted_name()
            if name in items or name in _RESERVED - set(_NAMED):
                raise MalformedHistory(f"{name!r} is given twice", field=name)
            items[name] = self.value(name)
        return items

    def _quoted_name(self) -> str:
        name = self._scan()
        if not isinstance(name, str) or self._peek(1) != "=":
            raise MalformedHistory(
                f"unexpected extra value {to_json(name)}",
                hint="The syntax is: process kind action [key:] [value] [name=value]",
            )
        self._at += 1
        return name

    def _scan(self, ends: str = "") -> Value:
        """Read the value at the current position, which may be only part of a token."""
        if self._peek(1) and self._peek(1) in '"[{':
            return self._scan_json()
        start = self._at
        while not self._at_space() and not (ends and self._peek(1) in ends and self._at_space(1)):
            self._at += 1
        return _parse_bare(self._line[start : self._at])

    def _scan_json(self) -> Value:
        try:
            value, self._at = _JSON.raw_decode(self._line, self._at)
            return freeze(value, depth_max=self._depth_max)
        except RecursionError as error:
            raise MalformedHistory("a value is nested too deeply", hint=DEPTH_HINT, code="depth") from error
        except json.JSONDecodeError as error:
            raise MalformedHistory(f"not JSON: {error}") from error
        except ValueError as error:
            raise MalformedHistory("a number has far too many digits") from error

    def _peek(self, length: int) -> str:
        return self._line[self._at : self._at + length]

    def _at_space(self, ahead: int = 0) -> bool:
        at = self._at + ahead
        return at >= len(self._line) or self._line[at] in " \t\r"


def _parse_bare(text: str) -> Value:
    if text in _LITERALS:
        return _LITERALS[text]
    if not _NUMBER.match(text):
        return text
    try:
        return freeze(msgspec.json.decode(text))
    except (msgspec.DecodeError, ValueError) as error:
        raise MalformedHistory(
            f"{text} is not a valid number", hint="Quote a string that starts with a digit"
        ) from error
