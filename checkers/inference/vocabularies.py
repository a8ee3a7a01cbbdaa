"""Action names whose meaning depends on the others: `put` is an enqueue next to `take`, and a write next to `get`.

Names that mean the same everywhere are declared by the models, as `synonyms`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Final, NamedTuple, TypeAlias

from .view import NOTHING, OperationView

Test: TypeAlias = Callable[[OperationView, Mapping[str, str]], bool]
"""Given the standard name of each recorded action, tells whether a history is about one kind of object."""


class _Vocabulary(NamedTuple):
    """The names for the actions of one kind of object.

    Attributes:
        names: The standard action for each name.
        matches: Distinguishes the object from others, or is None if the names apply only once the model is named.
    """

    names: Mapping[str, str]
    matches: Test | None


def _vocabulary(matches: Test | None, **synonyms: str) -> _Vocabulary:
    """Return the vocabulary that has these names, separated by spaces, for each standard action."""
    return _Vocabulary(
        {name: action for action, names in synonyms.items() for name in (action, *names.split())}, matches
    )


def resolve_names_by_context(
    view: OperationView, plain: Mapping[str, str], standard: Mapping[str, str]
) -> Mapping[str, str] | None:
    """Return the standard name of each action, if all of them belong to one kind of object.

    Args:
        view: The operations.
        plain: The `plain_name` of each action.
        standard: The standard action for each synonym that needs no context.
    """
    for vocabulary, matches in _VOCABULARIES:
        names = {
            action: vocabulary.get(name) or vocabulary.get(standard.get(name, "")) for action, name in plain.items()
        }
        resolved = {action: name for action, name in names.items() if name is not None}
        if matches is not None and len(resolved) == len(names) and matches(view, resolved):
            return resolved
    return None


def translations(actions: frozenset[str]) -> Iterator[Mapping[str, str]]:
    """Yield each vocabulary that a model with these actions may be recorded in, as its action for each name."""
    for vocabulary in _VOCABULARIES:
        for renaming in ({}, *_RENAMINGS):
            names = {name: renaming.get(action) if renaming else action for name, action in vocabulary.names.items()}
            if translation := {name: action for name, action in names.items() if action in actions}:
                yield translation


_RENAMINGS: Final[tuple[Mapping[str, str], ...]] = (
    {"push_back": "enqueue", "pop_front": "dequeue", "peek_front": "peek"},
    {"push_front": "enqueue", "pop_back": "dequeue", "peek_back": "peek"},
    {"push_back": "push", "pop_back": "pop", "peek_back": "peek"},
    {"push_front": "push", "pop_front": "pop", "peek_front": "peek"},
    {"get": "read", "put": "write"},
    {"get": "get", "put": "set", "delete": "delete"},
)
"""The ways in which one object serves as another: a deque as a queue or a stack, and a map as a register or a cache."""


def _recorded_as(names: Mapping[str, str], *standard: str) -> list[str]:
    return [action for action, name in names.items() if name in standard]


def _has(*wanted: str) -> Test:
    """Return a test that all the `wanted` actions occur."""
    return lambda _, names: {*wanted} <= {*names.values()}


def _removes_any_element(view: OperationView, names: Mapping[str, str]) -> bool:
    """Return whether elements are enqueued, and dequeued by an action that takes no argument and returns no boolean."""
    dequeues = _recorded_as(names, "dequeue")
    is_plain = view.arguments(*dequeues) <= NOTHING and bool not in view.results(*dequeues)
    return is_plain and _has("enqueue", "dequeue")(view, names)


def _names_an_end(_view: OperationView, names: Mapping[str, str]) -> bool:
    """Return whether some name says at which end it works, so that the other names refer to a deque as well."""
    ends = ("first", "last", "front", "back", "left", "shift", "lpush", "rpush", "lpop", "rpop")
    return any(end in action.lower() for action in names for end in ends)


def _reads_arrays(view: OperationView, names: Mapping[str, str]) -> bool:
    """Return whether elements are added and reads return arrays."""
    return "add" in names.values() and tuple in view.results(*_recorded_as(names, "read"))


def _changes_elements(view: OperationView, names: Mapping[str, str]) -> bool:
    """Return whether single elements are added, and removed or looked up."""
    actions = {*names.values()}
    types = view.arguments(*_recorded_as(names, "add", "remove", "contains"))
    is_plain = tuple not in types and view.results(*_recorded_as(names, "read")) <= NOTHING | {tuple}
    is_membership = view.results(*_recorded_as(names, "contains")) <= {bool, int}
    names_elements = not view.has_keys or types.isdisjoint(NOTHING)
    return "add" in actions and bool(actions & {"remove", "contains"}) and is_plain and is_membership and names_elements


def _has_keys(view: OperationView, names: Mapping[str, str]) -> bool:
    """Return whether values are put and reads name a key."""
    has_keys = view.has_keys or str in view.arguments(*_recorded_as(names, "get", "exists"))
    return has_keys and bool(_recorded_as(names, "put", "put_if_absent"))


_ENQUEUE: Final = "put push send submit add append insert emplace try-push try-enqueue try-add"
_DEQUEUE: Final = "poll shift pull try-dequeue try-take try-recv"
_MEMBERS: Final = "get members smembers elements list all get-all values items contents to-array"
_GET: Final = "read find select getitem get-opaque get-acquire"
_PUT: Final = "write insert upsert assign insert-or-assign setitem"
_DELETE: Final = "remove delitem"

_VOCABULARIES: Final = (
    _vocabulary(_has("enqueue", "dequeue"), enqueue=_ENQUEUE, dequeue=_DEQUEUE, peek="element front", drain="drain-to"),
    _vocabulary(_removes_any_element, enqueue="add", dequeue="remove poll", peek="element"),
    _vocabulary(_has("enqueue", "dequeue"), enqueue="lpush", dequeue="rpop brpop", peek=""),
    _vocabulary(_has("enqueue", "dequeue"), enqueue="rpush", dequeue="lpop blpop", peek=""),
    _vocabulary(_has("enqueue", "dequeue", "peek"), enqueue="append", dequeue="popleft", peek=""),
    # The deques of Java, Python, C++ and Go, JavaScript, and Redis.
    _vocabulary(
        _names_an_end,
        push_front="push",
        push_back="add offer put",
        pop_front="pop poll remove take",
        pop_back="",
        peek_front="peek element peek-first get-first",
        peek_back="peek-last get-last",
    ),
    _vocabulary(_names_an_end, push_front="", push_back="append", pop_front="", pop_back="pop"),
    _vocabulary(
        _names_an_end, push_front="", push_back="", pop_front="", pop_back="", peek_front="front", peek_back="back"
    ),
    _vocabulary(_names_an_end, push_front="unshift", push_back="push", pop_front="shift", pop_back="pop"),
    _vocabulary(_names_an_end, push_front="lpush", push_back="rpush", pop_front="lpop blpop", pop_back="rpop brpop"),
    _vocabulary(
        _has("acquire", "release"),
        acquire="take obtain grab claim hold enter",
        release="free give-back leave exit drop",
    ),
    _vocabulary(_reads_arrays, add="insert sadd put", read=_MEMBERS),
    _vocabulary(
        _changes_elements,
        add="insert sadd emplace",
        remove="delete discard srem",
        contains="has includes exists is-member sismember lookup",
        read=_MEMBERS,
    ),
    _vocabulary(
        _has("transfer", "read"),
        transfer="move pay send-money",
        read="balances get-balances accounts read-all get-all snapshot get",
    ),
    _vocabulary(
        _has_keys,
        put=_PUT,
        get=_GET,
        delete=_DELETE,
        cas="",
        append="",
        exists="hexists has has-key contains contains-key",
        put_if_absent="setnx hsetnx set-nx set-if-absent",
    ),
    # These names fit several objects.
    _vocabulary(None, put=f"{_PUT} post", get=_GET, delete=_DELETE, cas="", append=""),
    _vocabulary(
        None,
        enqueue=f"{_ENQUEUE} post heappush",
        dequeue=f"{_DEQUEUE} get pop try-pop remove heappop pop-min delete-min extract-min",
        peek="element front top first min find-min",
    ),
    _vocabulary(None, push="put add append emplace try-push post", pop="get take poll remove try-pop", peek="top"),
    _vocabulary(
        None,
        add="insert sadd emplace put post broadcast",
        remove="delete discard srem",
        contains="has includes exists is-member sismember lookup find count",
        read=_MEMBERS,
        count="",
    ),
    _vocabulary(None, acquire="wait down p take", release="signal post up v give"),
    _vocabulary(None, append="add push put send enqueue write post", read="get"),
    _vocabulary(None, generate="next get id post increment increment-and-get get-and-increment"),
    _vocabulary(None, txn="transaction tx exec"),
)
"""The vocabularies, from most to least specific."""
