"""An incremental parser that converts EDN, Clojure's data notation, to JSON values.

Keywords (without the colon), symbols and characters become strings. Vectors and lists become arrays, sets become sorted
arrays, and maps and records become objects. Ratios, decimals that a float cannot represent, and values with other tags
become strings.

Jepsen writes its files with Clojure's printer, whose output is more than EDN. Regular expressions (`#"a+"`), vars
(`#'ns/f`), unreadable objects (`#<Foo>`), array classes and the `#` of an elided collection become strings, and metadata
is dropped. Inside an error, which no verdict depends on, even an invalid map, string or number is kept as it is written.
"""

from __future__ import annotations

import re
from decimal import Decimal
from math import isfinite
from typing import Any, Final, TypeAlias

from ...errors import MalformedHistory
from ...header import key_name
from ...values import Map, Value, check_depth, normalize_numbers, to_json

_TOKEN: Final = re.compile(
    r"""[\s,]*+(
        \#?"[^"\\]*+(?:\\.[^"\\]*+)*+" | \#?".*+    # a string or regex; the last one may continue in the next chunk
      | \[(?: (?<=\#object\[\[)\[*+[A-Z][^\s\]]*+ | \[{0,9}+L[\w$]++(?:\.[\w$]++)++;(?:@\w++)? )   # an array class
      | [\[\](){}^] | \#[{_] | ;[^\n]*+
      | \#<(?:->|[^<>\n]|<[^<>\n]*+>){0,2000}>      # an unreadable object
      | \#\(                                        # a function literal
      | \\(?:[^\s,\[\](){}";]++|.) | [^\s,\[\](){}";]++
    )""",
    re.VERBOSE | re.DOTALL,
)
_STRING: Final = re.compile(r'#?"[^"\\]*+(?:\\.[^"\\]*+)*+"', re.DOTALL)
_STRING_ENDS: Final = re.compile(r'[^"\\]*+(?:\\.[^"\\]*+)*+"', re.DOTALL)
_NUMBER: Final = re.compile(r"[+-]?\d+(?P<fraction>\.\d*)?(?P<exponent>[eE][+-]?\d+)?[NM]?", re.ASCII)
_RECORD: Final = re.compile(r"#(?:[\w$-]+\.)+[A-Z]\w*")
_ESCAPE: Final = re.compile(r"\\(?:u([0-9a-fA-F]{4})|([0-7]{1,3})|(.))", re.DOTALL)
_ESCAPED: Final = {"n": "\n", "t": "\t", "r": "\r", "b": "\b", "f": "\f", '"': '"', "\\": "\\", "/": "/"}
_CHARACTERS: Final = {
    "newline": "\n", "space": " ", "tab": "\t", "return": "\r", "formfeed": "\f", "backspace": "\b",
}  # fmt: skip
_CLOSES: Final = {"[": "]", "(": ")", "{": "}", "#{": "}", "#(": ")"}
_BRACKETS_CLOSING: Final = frozenset("])}")
_DISCARDS: Final = frozenset({"#_", "^"})
"""The prefixes of a value that is dropped."""
_QUOTES: Final = frozenset({"'", "`", "~", "~@", "@"})
"""The prefixes that the pretty printer writes before a collection."""
_TAG: Final = re.compile(r"""#(?![#'"\s,]|<.*>\Z).""", re.DOTALL)
_ERROR_KEYS: Final = ("error", "exception")
_ERROR_TAGS: Final = frozenset({"#error", "#object"})
PAIR_TAG: Final = "#jepsen.independent"
"""The prefix of Jepsen's tag for a key-value pair."""
_PLAIN_TAGS: Final = ("#inst", "#uuid", PAIR_TAG)

_CACHE_SIZE_MAX: Final = 1 << 16
_NONE: Final = object()
"""A sentinel for a token that produces no value."""

_Frame: TypeAlias = tuple[str, list[Any]]
"""An open bracket, `#_` or tag, and the values read inside it so far."""


def parse_edn(text: str, *, depth_max: int) -> Value:
    """Parse `text` as a single EDN value.

    Raises:
        MalformedHistory: It does not hold exactly one value, or the value is nested deeper than `depth_max`.
    """
    if text.endswith("#error {"):  # the first line of an exception, in a log that is read line by line
        return text
    reader = EdnReader(depth_max=depth_max)
    forms: list[Value] = reader.feed(text)
    if reader.is_open or len(forms) != 1:
        raise MalformedHistory(
            "expected exactly one complete EDN value", hint="A bracket or a quotation mark may be missing"
        )
    return forms[0]


def split_edn(text: str) -> tuple[str, str]:
    """Split `text` after its first value. If that value is incomplete, all of `text` is the first part."""
    depth, values = 0, 1
    for match in _TOKEN.finditer(text):
        lexeme = match[1]
        if lexeme in _CLOSES:
            depth += 1
        elif lexeme in _BRACKETS_CLOSING:
            depth -= 1
        elif lexeme[0] == ";" or _is_prefix(lexeme):
            values += depth == 0 and lexeme in _DISCARDS
            continue  # a value follows
        values -= depth <= 0
        if not values:
            return text[: match.end()], text[match.end() :]
    return text, ""


def _is_prefix(lexeme: str) -> bool:
    """Return whether `lexeme`, which is not a bracket, applies to the value after it."""
    return lexeme == "^" or lexeme in _QUOTES or _TAG.match(lexeme) is not None


class EdnReader:
    """An incremental EDN parser: takes text in chunks and returns the completed forms.

    Args:
        depth_max: The maximum nesting depth of a form.
        enclosed: Whether to unwrap a single vector or list around all forms.
        ignore_rest: Whether to ignore the text after that enclosing collection.

    Attributes:
        tags: The tags seen so far.
        rest: The tokens that were ignored.
    """

    def __init__(self, *, depth_max: int, enclosed: bool = False, ignore_rest: bool = False) -> None:
        self._depth_max, self._enclosed, self._enclosure = depth_max, enclosed, ""
        self._ignore_rest, self._is_finished = ignore_rest, False
        self._stack: list[_Frame] = [("", [])]
        self._string: list[str] = []
        self._cache: dict[str, Value] = {"nil": None, "true": True, "false": False}
        self.tags: set[str] = set()
        self.rest: list[str] = []

    @property
    def in_form(self) -> bool:
        """Whether a form is incomplete."""
        return len(self._stack) > 1 or bool(self._string)

    @property
    def between_forms(self) -> bool:
        """Whether the parser is between two top-level forms."""
        return not (self._enclosed or self.in_form or self._is_finished)

    @property
    def is_open(self) -> bool:
        """Whether a form or the enclosing collection is incomplete."""
        return self.in_form or bool(self._enclosure)

    def feed(self, text: str) -> list[Any]:
        """Return the forms completed by `text`. A chunk must not end inside a word, a comment or an escape.

        Raises:
            MalformedHistory: The text is not valid EDN.
        """
        cache, items, has_open_tag = self._cache, self._stack[-1][1], self._has_open_tag
        tokens = iter(self._tokens(text))
        for lexeme in () if self._is_finished else tokens:
            value = cache.get(lexeme, _NONE)
            if value is _NONE:
                if lexeme.isdigit() and lexeme.isascii() and len(lexeme) < 20:
                    value = int(lexeme)  # most unknown words are times and indices
                else:
                    value = self._parse_lexeme(lexeme)
                    items, has_open_tag = self._stack[-1][1], self._has_open_tag
                    if self._is_finished:
                        break
                    if value is _NONE:
                        continue
            items.append(value)
            while has_open_tag and items:
                self._end_tag()
                items, has_open_tag = self._stack[-1][1], self._has_open_tag
        self.rest += tokens
        forms = self._stack[0][1]
        self._stack[0] = ("", [])
        return forms

    @property
    def _has_open_tag(self) -> bool:
        """Whether a tag or `#_` is waiting for its value."""
        opening = self._stack[-1][0]
        return bool(opening) and opening not in _CLOSES

    @property
    def _in_error(self) -> bool:
        """Whether the current value is part of an error or of a printed object."""
        return any(
            opening in _ERROR_TAGS or (opening == "{" and len(items) % 2 and items[-1] in _ERROR_KEYS)
            for opening, items in self._stack
        )

    def _parse_lexeme(self, lexeme: str) -> Any:
        """Return the value of `lexeme`, or `_NONE` for an opening token or a comment."""
        if lexeme[0] == ";":
            return _NONE
        if lexeme in _BRACKETS_CLOSING:
            return self._close(lexeme)
        if lexeme in _CLOSES or _is_prefix(lexeme):
            self._open(lexeme)
            return _NONE
        try:
            return self._atom(lexeme)
        except MalformedHistory:
            if self._in_error:
                return lexeme
            raise

    def _tokens(self, text: str) -> list[str]:
        if self._string:
            end = _STRING_ENDS.match(text)
            if end is None:
                self._string.append(text)
                return []
            text = "".join((*self._string, text))
            self._string.clear()
        tokens: list[str] = _TOKEN.findall(text)
        if tokens and tokens[-1].startswith(('"', '#"')) and _STRING.fullmatch(tokens[-1]) is None:
            self._string.append(tokens.pop())
        return tokens

    def _open(self, lexeme: str) -> None:
        if self._enclosed and len(self._stack) == 1:
            self._enclosed = False
            if lexeme in "[(":
                self._enclosure = _CLOSES[lexeme]
                return
        check_depth(self._depth_max + 1 - len(self._stack))
        self._stack.append((lexeme, []))

    def _close(self, lexeme: str) -> Any:
        """Return the collection that this bracket closes, or `_NONE` if it is the enclosing collection."""
        if len(self._stack) == 1 and lexeme == self._enclosure:
            self._enclosure, self._is_finished = "", self._ignore_rest
            return _NONE
        opening, items = self._stack.pop() if len(self._stack) > 1 else ("", [])
        if _CLOSES.get(opening) != lexeme:
            raise MalformedHistory(f"unmatched {lexeme!r}", hint="A bracket may be missing before it")
        if opening == "{":
            try:
                return _map(items)
            except MalformedHistory:
                if not self._in_error:
                    raise
        return tuple(_sorted(items) if opening == "#{" else items)

    def _end_tag(self) -> None:
        """Apply the open tag to the value that was just read."""
        tag, (value,) = self._stack.pop()
        if tag in _DISCARDS:
            return
        self.tags.add(tag)
        if tag.startswith("#:") and isinstance(value, Map):
            value = Map({name if "/" in name else f"{tag[2:]}/{name}": inner for name, inner in value.items()})
        elif not tag.startswith(_PLAIN_TAGS) and not (isinstance(value, Map) and _RECORD.fullmatch(tag)):
            value = f"{tag} {to_json(value)}"
        self._stack[-1][1].append(value)

    def _atom(self, lexeme: str) -> Value:
        if lexeme[0] == '"':
            return _string(lexeme)
        if _NUMBER.match(lexeme) and (number := _number(lexeme)) is not None:
            return number
        word = _character(lexeme[1:]) if lexeme[0] == "\\" else lexeme.removeprefix(":")
        if len(self._cache) < _CACHE_SIZE_MAX:
            self._cache[lexeme] = word
        return word


def _map(items: list[Any]) -> Map:
    if len(items) % 2:
        raise MalformedHistory("a map has a key without a value")
    names = items[::2]
    if not {*map(type, names)} <= {str}:
        names = [*map(key_name, names)]
    mapping = dict(zip(names, items[1::2], strict=True))
    if len(mapping) < len(names):
        raise MalformedHistory("a map has two keys that are equal as JSON")
    return Map(mapping)


def _sorted(items: list[Any]) -> list[Any]:
    """Sort the elements of a set, so that equal sets become equal arrays."""
    if {*map(type, items)} in ({int}, {str}) or all(type(normalize_numbers(item)) is int for item in items):
        return sorted(items)
    return sorted(items, key=lambda item: to_json(normalize_numbers(item)))


def _string(quoted: str) -> str:
    text = quoted[1:-1]
    if "\\" not in text:
        return text
    text = _ESCAPE.sub(_unescape, text)
    try:
        return text.encode("utf-16", "surrogatepass").decode("utf-16")  # combines surrogate pairs
    except UnicodeDecodeError as error:
        raise MalformedHistory(f"{quoted[:60]} contains a lone surrogate") from error


def _unescape(match: re.Match[str]) -> str:
    code, octal, letter = match.groups()
    if letter is None:
        return chr(int(code, 16) if code else int(octal, 8))
    if letter not in _ESCAPED:
        raise MalformedHistory(f"unknown escape {match[0]!r} in a string")
    return _ESCAPED[letter]


def _character(name: str) -> str:
    return _CHARACTERS.get(name) or (chr(int(name[1:], 16)) if re.fullmatch("u[0-9a-fA-F]{4}", name) else name)


def _number(word: str) -> Value:
    """Return `word` as a number, as text if a float would lose precision, or None if it is not a number."""
    match = _NUMBER.fullmatch(word)
    if match is None:
        return None
    digits = word.rstrip("NM")
    if not (match["fraction"] or match["exponent"] or word.endswith("M")):
        try:
            return int(digits)
        except ValueError as error:
            raise MalformedHistory(f"a number with {len(word)} digits is too long") from error
    number = float(digits)
    if not isfinite(number):
        raise MalformedHistory(f"the number {word[:60]} is too large")
    return number if word[-1] != "M" or Decimal(repr(number)) == Decimal(digits) else word
