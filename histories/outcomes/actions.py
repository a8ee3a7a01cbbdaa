"""A rough classification of actions by name, since `not found` means one thing for a read and another for a write."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final, Literal, TypeAlias

from ..field_names import split_words, vocabulary

ActionClass: TypeAlias = Literal["read", "take", "write", "delete", "swap", "other"]
"""`take` returns an element of a container. `swap` takes an old and a new value."""

READ_ACTIONS: Final = vocabulary("read get r load fetch lookup query retrieve")
"""The plain names of reads."""

OBSERVERS: Final = frozenset({"read", "take"})
"""The classes of actions that return null if they find nothing."""

_READS: Final = READ_ACTIONS | vocabulary("select find hget download gets head stat")
_TAKES: Final = vocabulary("dequeue deq pop poll take peek lpop rpop consume receive recv")
_STORES: Final = vocabulary("write w put set store save update insert upsert post patch upload create hset")
_WRITES: Final = _STORES | vocabulary("append add sub inc incr increment dec decr decrement enqueue enq push broadcast")
_DELETES: Final = vocabulary("delete del remove unset erase clear")
_NOT_PLAIN: Final = vocabulary("and or if nx lock unlock")


def shows_only_presence(action: str) -> bool:
    """Return whether the action is a read that returns no value, such as HTTP's HEAD."""
    return _words_of(action)[0] in {"head", "stat"}


@lru_cache(maxsize=4096)
def stores_value(action: str) -> bool:
    """Return whether the action is a write that replaces the value of a key."""
    return classify_action(action) == "write" and _words_of(action)[0] in _STORES


def needs_value(action: str) -> bool:
    """Return whether the action is an update that usually has an argument."""
    return classify_action(action) in {"write", "swap"} and not _words_of(action)[0].startswith(("inc", "dec"))


def _words_of(action: str) -> list[str]:
    return split_words(re.split(r"[.:/]", action.strip().partition(" ")[0].strip(".:/"))[-1]) or [""]


@lru_cache(maxsize=4096)
def classify_action(action: str) -> ActionClass:
    """Return the class of an action such as `get`, `kv.GetItem` or `PUT /objects/7`."""
    if re.search(r"cas\b|compare|cmpxchg|test.?and.?set|replace", action, re.IGNORECASE):
        return "swap"
    verb, *rest = _words_of(action)
    if _NOT_PLAIN.intersection(rest):
        return "other"
    if verb in _READS:
        return "other" if (_WRITES | _DELETES).intersection(rest) else "read"
    if verb in _TAKES or (verb == "remove" and rest in (["first"], ["last"])):
        return "take"
    return "write" if verb in _WRITES else "delete" if verb in _DELETES else "other"
