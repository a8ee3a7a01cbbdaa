"""The fast path for the short notation: parses many lines at once if all have the form that `short` writes."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import Any, Final

from ..errors import MalformedHistory
from ..event import MISSING, Kind
from ..words import value_of
from .codec import Draft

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
_KNOWN_MAX: Final = 1 << 16


class PlainLines:
    """Parses batches of lines, caching the values of their tokens."""

    def __init__(self) -> None:
        name, text = (int, str), (str,)
        self._process, self._action = _Known(_of(*name)), _Known(_of(*text))
        self._key, self._value, self._error = _Known(_key, None), _Known(value_of, MISSING), _Known(value_of, None)
        self._node, self._session = _Known(_of(*text), None), _Known(_of(*name), None)

    def add(self, lines: Sequence[bytes], first: int, draft: Draft) -> bool:
        """Add the events of `lines`, starting at line `first`. Return False, and add nothing, unless all are plain."""
        if not draft.takes_all(len(lines)):
            return False
        try:
            found = _LINE.findall(b"\n".join(lines).decode())
            if len(found) != len(lines):
                return False
            process, kind, action, key, value, time, node, session, error = zip(*found, strict=True)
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
        except (UnicodeDecodeError, MalformedHistory):
            return False
        return True


class _Known(dict[str, Any]):
    """A bounded cache of parsed tokens. The empty token maps to `absent`."""

    def __init__(self, meaning: Callable[[str], Any], absent: Any = ...) -> None:
        super().__init__()
        self._meaning, self._absent = meaning, absent

    def __missing__(self, word: str) -> Any:
        value = self[word] = self._meaning(word) if word else self._absent
        return value

    def all(self, words: Sequence[str]) -> list[Any]:
        if len(self) > _KNOWN_MAX:
            self.clear()
        return list(map(self.__getitem__, words))


def _of(*types: type) -> Callable[[str], Any]:
    """Return a parser that accepts only the given types. The slow path reports the error for any other."""

    def meaning(word: str) -> Any:
        value = value_of(word)
        if type(value) not in types:
            raise MalformedHistory("wrong type")
        return value

    return meaning


def _key(word: str) -> Any:
    key = value_of(word)
    if key is None:
        raise MalformedHistory("invalid key")
    return key
