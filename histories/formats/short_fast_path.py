"""The fast path for the short notation: parses many lines at once if all have the form that `short` writes."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import Any, Final

from ..errors import MalformedHistory
from ..event import MISSING, Kind
from ..event_notation import parse_token
from .codec import PartialHistory

_WORD: Final = r"[\w./+-]++"
_STRING: Final = r'"(?:[^"\\\n]|\\.)*+"'
_FLAT: Final = rf'\[(?:[^"\[\]\n]|{_STRING})*+\]'
_NESTED: Final = rf'\[(?:[^"\[\]\n]|{_STRING}|{_FLAT})*+\]'
_LIST: Final = rf'\[(?:[^"\[\]\n]|{_STRING}|{_NESTED})*+\]'
"""A list nested no deeper than a transaction that reads lists."""
_VALUE: Final = rf"{_WORD}|{_STRING}|{_LIST}"
_LINE: Final = re.compile(
    rf"""^({_WORD})[ ]+({"|".join(Kind)})[ ]+({_WORD})
         (?:[ ]+({_WORD}|{_STRING}|{_LIST}):(?![^ \n]))?
         (?:[ ]+({_VALUE}))?
         (?:[ ]+time=(0|-?[1-9]\d{{0,17}}))?
         (?:[ ]+node=({_WORD}))?
         (?:[ ]+session=({_WORD}))?
         (?:[ ]+error=({_VALUE}))?$""",
    re.ASCII | re.MULTILINE | re.VERBOSE,
)
_KINDS: Final = {str(kind): kind for kind in Kind}
_CACHE_SIZE_MAX: Final = 1 << 16


class PlainLines:
    """Parses batches of lines, caching the values of their tokens."""

    def __init__(self) -> None:
        name, text = (int, str), (str,)
        self._process, self._action = _TokenCache(_typed_parser(*name)), _TokenCache(_typed_parser(*text))
        self._key, self._value, self._error = (
            _TokenCache(_key, None),
            _TokenCache(parse_token, MISSING),
            _TokenCache(parse_token, None),
        )
        self._node, self._session = _TokenCache(_typed_parser(*text), None), _TokenCache(_typed_parser(*name), None)

    def add(self, lines: Sequence[bytes], first: int, draft: PartialHistory) -> bool:
        """Add the events of `lines`, starting at line `first`. Return False, and add nothing, unless all are plain."""
        if not draft.takes_all(len(lines)):
            return False
        try:
            matches = _LINE.findall(b"\n".join(lines).decode())
            if len(matches) != len(lines):
                return False
            process, kind, action, key, value, time, node, session, error = zip(*matches, strict=True)
            draft.add_all(
                first,
                index=(),
                process=self._process.all(process),
                kind=list(map(_KINDS.__getitem__, kind)),
                action=self._action.all(action),
                key=self._key.all(key),
                value=self._value.all(value),
                time=[int(each) if each else None for each in time],
                session=self._session.all(session),
                node=self._node.all(node),
                error=self._error.all(error),
            )
        except UnicodeDecodeError, MalformedHistory:
            return False
        return True


class _TokenCache(dict[str, Any]):
    """A bounded cache of parsed tokens. The empty token maps to `absent`."""

    def __init__(self, parse: Callable[[str], Any], absent: Any = ...) -> None:
        super().__init__()
        self._parse, self._absent = parse, absent

    def __missing__(self, word: str) -> Any:
        value = self[word] = self._parse(word) if word else self._absent
        return value

    def all(self, words: Sequence[str]) -> list[Any]:
        if len(self) > _CACHE_SIZE_MAX:
            self.clear()
        return list(map(self.__getitem__, words))


def _typed_parser(*types: type) -> Callable[[str], Any]:
    """Return a parser that accepts only the given types. The slow path reports the error for any other."""

    def parse(word: str) -> Any:
        value = parse_token(word)
        if type(value) not in types:
            raise MalformedHistory("wrong type")
        return value

    return parse


def _key(word: str) -> Any:
    key = parse_token(word)
    if key is None:
        raise MalformedHistory("invalid key")
    return key
