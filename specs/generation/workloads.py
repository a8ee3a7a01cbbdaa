"""What is asked of each model's objects when a history is generated."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final, TypeAlias

import msgspec

from ...histories.event import MISSING, Missing
from ...histories.values import Map, Value
from ..model import Call

Ask: TypeAlias = Callable[[int, Value, int, Any], Call]
"""A call from twelve bits of luck, a key, a number that may be new, and the state of the object of that key."""


class CallMix(msgspec.Struct, frozen=True, kw_only=True):
    """How clients use the objects of a model.

    Attributes:
        ask: what they ask for.
        change: asks for a change that no other call makes or makes up for, so that whoever reads later has to see it.
        read: the action that answers all that an object holds; "" where there is none.
        read_argument: what that action is asked with.
        initial: what the objects hold at first.
    """

    ask: Ask
    change: Ask
    read: str = ""
    read_argument: Value = None
    initial: Value | Missing = MISSING


def _register(luck: int, key: Value, number: int, held: Any) -> Call:  # noqa: ARG001  # all have the same signature
    return Call("read", key) if luck & 1 else Call("write", key, number)


def _cas_register(luck: int, key: Value, number: int, held: Any) -> Call:
    if luck & 3:
        return _register(luck >> 1, key, number, held)
    return Call("cas", key, (held if luck & 28 else number, number))  # one in eight finds another value


def _kv(luck: int, key: Value, number: int, held: Any) -> Call:
    match luck & 15:
        case 0:
            return Call("delete", key)
        case 1 | 2:
            return Call("append", key, f" {number}")
        case 3 | 4:
            return Call("cas", key, (held if luck & 112 else "?", str(number)))
        case 5 | 6 | 7 | 8:
            return Call("put", key, str(number))
    return Call("get", key)


def _lossy_map(luck: int, key: Value, number: int, held: Any) -> Call:  # noqa: ARG001
    if luck & 1:
        return Call("get", key)
    return Call("set", key, number) if luck & 14 else Call("delete", key)


def _waiting(add: str, take: str) -> Ask:
    """More is taken than added, so that few elements wait; every sixteenth call only looks."""

    def ask(luck: int, key: Value, number: int, held: Any) -> Call:  # noqa: ARG001
        if luck & 15 < 7:
            return Call(add, key, number)
        return Call("peek" if luck & 15 == 15 else take, key)

    return ask


def _counter(luck: int, key: Value, number: int, held: Any) -> Call:  # noqa: ARG001
    return Call("read", key) if luck & 1 else Call("add", key, 1 + (luck >> 1 & 7))


_ACCOUNTS: Final = ("a", "b", "c", "d")
_TRANSFERS: Final = tuple(
    Map({"from": source, "to": target, "amount": amount})
    for source in _ACCOUNTS
    for target in _ACCOUNTS
    if source != target
    for amount in range(1, 9)
)
_SAVING: Final = Map({"from": "savings", "to": "vault", "amount": 1})
_BALANCES: Final = Map({**dict.fromkeys(_ACCOUNTS, 20), "savings": 100, "vault": 0})
"""Between the last two nothing moves but what a planted anomaly moves."""


def _bank(luck: int, key: Value, number: int, held: Any) -> Call:  # noqa: ARG001
    return Call("read", key) if luck & 1 else Call("transfer", key, _TRANSFERS[(luck >> 1) % len(_TRANSFERS)])


_REGISTERS: Final = ("x", "y", "z")


def _multi_register(luck: int, key: Value, number: int, held: Any) -> Call:  # noqa: ARG001
    """One to three registers, each read or written; every third transaction only reads."""
    first, count, writes = luck % 3, 1 + luck // 3 % 3, 0 if luck // 9 % 3 == 0 else luck // 27
    names = [_REGISTERS[(first + place) % 3] for place in range(count)]
    steps = [("w", name, number) if writes >> place & 1 else ("r", name, None) for place, name in enumerate(names)]
    return Call("txn", key, tuple(steps))


def _lock(luck: int, key: Value, number: int, held: Any) -> Call:  # noqa: ARG001
    """Whoever asks next is as often in luck as not."""
    return Call("acquire" if luck & 1 else "release", key)


def _deque(luck: int, key: Value, number: int, held: Any) -> Call:  # noqa: ARG001
    end = "front" if luck & 16 else "back"
    return Call(f"push_{end}", key, number) if luck & 15 < 7 else Call(f"pop_{end}", key)


def _set(luck: int, key: Value, number: int, held: Any) -> Call:  # noqa: ARG001
    if luck & 63 == 63:
        return Call("read", key)
    return Call(("add", "contains", "remove", "add")[luck & 3], key, luck >> 2 & 15)


def _multiset(luck: int, key: Value, number: int, held: Any) -> Call:  # noqa: ARG001
    return Call(("add", "count", "remove", "add")[luck & 3], key, luck >> 2 & 15)


def _log(luck: int, key: Value, number: int, held: Any) -> Call:
    """A read looks for one of the last entries, or for the next one."""
    return Call("append", key, number) if luck & 1 else Call("read", key, max(0, len(held) - (luck >> 1 & 7)))


def _cache(luck: int, key: Value, number: int, held: Any) -> Call:  # noqa: ARG001
    return Call("put", key, number) if luck & 3 == 0 else Call("get", key)


_QUEUE: Final = CallMix(
    ask=_waiting("enqueue", "dequeue"), change=lambda _, key, number, __: Call("enqueue", key, number)
)

_LOCK: Final = CallMix(ask=_lock, change=lambda _, key, *__: Call("acquire", key))

WORKLOADS: Final[Mapping[str, CallMix]] = {
    "register": CallMix(ask=_register, read="read", change=lambda _, key, number, __: Call("write", key, number)),
    "cas-register": CallMix(
        ask=_cas_register, read="read", change=lambda _, key, number, __: Call("write", key, number)
    ),
    "kv": CallMix(ask=_kv, read="get", change=lambda _, key, number, __: Call("put", key, str(number))),
    "lossy-map": CallMix(ask=_lossy_map, read="get", change=lambda _, key, number, __: Call("set", key, number)),
    "bank": CallMix(
        ask=_bank, read="read", change=lambda _, key, *__: Call("transfer", key, _SAVING), initial=_BALANCES
    ),
    "multi-register": CallMix(
        ask=_multi_register,
        read="txn",
        read_argument=(("r", "x", None),),
        change=lambda _, key, number, __: Call("txn", key, (("w", "x", number),)),
    ),
    "counter": CallMix(ask=_counter, read="read", change=lambda _, key, __, held: Call("add", key, held + 1)),
    "queue": _QUEUE,
    "priority-queue": _QUEUE,
    "bag": _QUEUE,
    "bounded-queue": _QUEUE,
    "blocking-queue": _QUEUE,
    "relaxed-queue": _QUEUE,
    "deque": CallMix(ask=_deque, change=lambda _, key, number, __: Call("push_back", key, number)),
    "stack": CallMix(ask=_waiting("push", "pop"), change=lambda _, key, number, __: Call("push", key, number)),
    "mutex": _LOCK,
    "owned-mutex": _LOCK,
    "reentrant-mutex": _LOCK,
    "fenced-mutex": _LOCK,
    "semaphore": _LOCK,
    "set": CallMix(ask=_set, read="read", change=lambda _, key, number, __: Call("add", key, number)),
    "multiset": CallMix(ask=_multiset, change=lambda _, key, number, __: Call("add", key, number)),
    "log": CallMix(ask=_log, change=lambda _, key, number, __: Call("append", key, number)),
    "unique-ids": CallMix(
        ask=lambda _, key, *__: Call("generate", key), change=lambda _, key, *__: Call("generate", key)
    ),
    "lru-cache": CallMix(ask=_cache, read="get", change=lambda _, key, number, __: Call("put", key, number)),
}
"""For every model of `specs.objects.registry.MODELS`."""
