"""A recursive-descent parser for TLA+ values and states as TLC prints them.

Strings and model values become `str`, sets and intervals `frozenset`, sequences `tuple`, and records and functions
`FrozenMap`. The time is linear in the text and the sizes of its intervals.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any, Final, TypeVar

from ...histories.values import DEPTH_MAX
from .values import FrozenMap

__all__ = ["StateParser", "TlaSyntaxError", "parse_call", "parse_value"]

INTERVAL_SIZE_MAX: Final = 1_000_000

_T = TypeVar("_T")
_TOKEN: Final = re.compile(r'"[^"\\]*+(?:\\.[^"\\]*+)*+"|-\d+|\w+|<<|>>|\|->|->|:>|@@|\.\.|\\[a-zA-Z]+|\S')
_INTEGER: Final = re.compile(r"-?[0-9]+")
_NAME: Final = re.compile(r"\w+")
_ESCAPE: Final = re.compile(r"\\(.)")
_ESCAPED: Final = {"n": "\n", "t": "\t", "r": "\r", "f": "\f"}
_CONJUNCT: Final = re.compile(r"^/\\ ", re.MULTILINE)
_SET_OPERATORS: Final = frozenset({"SUBSET", "UNION", "Nat", "Int", "STRING", "->", ":", "\\", "\\X", "\\cup", "\\cap"})
_END: Final = ""


class TlaSyntaxError(ValueError):
    """The text is not a value or state that TLC prints. The caller adds the file and line."""


def parse_value(text: str) -> Any:
    """Parse one value, such as `[a |-> <<1, 2>>]`."""
    parser = _Parser(text)
    value = parser.value()
    parser.expect(_END)
    return value


def parse_call(text: str) -> tuple[str, tuple[Any, ...]]:
    """Parse an edge label, such as `Put` or `Put(1, "a")`, into the action's name and its arguments."""
    name, parenthesis, rest = text.partition("(")
    if not parenthesis:
        return name.strip(), ()
    parser = _Parser(rest)
    arguments = parser.list_of(parser.value, ",", ")")
    parser.expect(_END)
    return name.strip(), tuple(arguments)


class StateParser:
    """Parses states. The states of a graph repeat most values, so each distinct `name = value` is parsed once."""

    def __init__(self) -> None:
        self._assignments: dict[str, tuple[str, Any]] = {}

    def parse(self, text: str) -> dict[str, Any]:
        r"""Parse `x = 1`, or lines of the form `/\ x = 1`, into the values of the variables."""
        known = self._assignments
        return dict(known.get(part) or self._parse_assignment(part) for part in _CONJUNCT.split(text) if part)

    def _parse_assignment(self, text: str) -> tuple[str, Any]:
        name, equals, value = (part.strip() for part in text.partition("="))
        if not equals or not _NAME.fullmatch(name):
            raise TlaSyntaxError(f"expected `variable = value`, found {text[:40]!r}")
        try:
            assignment = self._assignments[text] = name, parse_value(value)
        except TlaSyntaxError as error:
            raise TlaSyntaxError(f"variable {name}: {error}") from None
        return assignment


class _Parser:
    def __init__(self, text: str) -> None:
        self._tokens: list[str] = [_END, *reversed(_TOKEN.findall(text))]  # the next token is the last
        self._depth = 0

    def value(self) -> Any:
        self._depth += 1
        if self._depth > DEPTH_MAX:
            raise TlaSyntaxError(f"the value is nested more than {DEPTH_MAX} levels deep")
        value = self._value_from(self._tokens.pop())
        self._depth -= 1
        return value

    def _value_from(self, token: str) -> Any:
        match token:
            case "<<":
                return tuple(self.list_of(self.value, ",", ">>"))
            case "{":
                return frozenset(self.list_of(self.value, ",", "}"))
            case "[":
                return FrozenMap(self.list_of(self._field, ",", "]"))
            case "(":
                return FrozenMap(self.list_of(self._pair, "@@", ")"))
            case "TRUE":
                return True
            case "FALSE":
                return False
        if len(token) > 1 and token[0] == '"':
            return _ESCAPE.sub(lambda match: _ESCAPED.get(match[1], match[1]), token[1:-1])
        if _INTEGER.fullmatch(token):
            return self._interval_from(int(token)) if self._accept("..") else int(token)
        if token in _SET_OPERATORS or not _NAME.fullmatch(token):
            raise self._unexpected(token, "a value")
        return token

    def _interval_from(self, low: int) -> frozenset[int]:
        high = self._tokens.pop()
        if not _INTEGER.fullmatch(high):
            raise self._unexpected(high, "an integer")
        if int(high) - low >= INTERVAL_SIZE_MAX:
            raise TlaSyntaxError(f"the interval {low}..{high} has more than {INTERVAL_SIZE_MAX:,} elements")
        return frozenset(range(low, int(high) + 1))

    def _field(self) -> tuple[str, Any]:
        name = self._tokens.pop()
        if not _NAME.fullmatch(name):
            raise self._unexpected(name, "a field name")
        self.expect("|->")
        return name, self.value()

    def _pair(self) -> tuple[Any, Any]:
        key = self.value()
        self.expect(":>")
        return key, self.value()

    def list_of(self, parse_item: Callable[[], _T], separator: str, end: str) -> list[_T]:
        if self._accept(end):
            return []
        items = [parse_item()]
        while self._accept(separator):
            items.append(parse_item())
        self.expect(end)
        return items

    def _accept(self, token: str) -> bool:
        is_next = self._tokens[-1] == token
        if is_next:
            self._tokens.pop()
        return is_next

    def expect(self, token: str) -> None:
        if (found := self._tokens.pop()) != token:
            raise self._unexpected(found, f"`{token}`" if token else "the end of the value")

    def _unexpected(self, found: str, expected: str) -> TlaSyntaxError:
        if not _SET_OPERATORS.isdisjoint((found, *self._tokens)):
            return TlaSyntaxError("TLC printed a large set as a formula, not as its elements; use smaller constants")
        return TlaSyntaxError(f"expected {expected}, found {f'`{found[:40]}`' if found else 'the end of the value'}")
