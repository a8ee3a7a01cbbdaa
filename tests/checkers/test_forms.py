"""Clients that write the same requests and answers in different forms, side by side in one history, get the same verdict."""

from __future__ import annotations

from collections import Counter
from random import Random
from typing import Any

import pytest

from upheld.checkers.assess import assess
from upheld.checkers.verdict import verdict_name
from upheld.histories.event import Event, Kind
from upheld.histories.history import History
from upheld.histories.values import freeze

Operation = tuple[str, str, Any, Any]
"""An action, its key, its argument and its answer."""

ASKED: dict[str, list[Any]] = {
    "get": [
        lambda key, _: key,
        lambda key, _: [key],
        lambda key, _: [key, None],
        lambda key, _: {"key": key},
        lambda key, _: {"type": "get", "key": key, "msg_id": 7},
    ],
    "put": [
        lambda key, value: [key, value],
        lambda key, value: {"key": key, "value": value},
        lambda key, value: {"Key": key, "Value": value},
        lambda key, value: {"type": "put", "key": key, "value": value, "msg_id": 7},
    ],
    "cas": [
        lambda key, swap: [key, *swap],
        lambda key, swap: [key, swap],
        lambda key, swap: {"key": key, "old": swap[0], "new": swap[1]},
        lambda key, swap: {"key": key, "from": swap[0], "to": swap[1], "type": "cas"},
    ],
}
"""How clients ask."""

TOLD: dict[str, list[Any]] = {
    "get": [
        lambda _, value: value,
        lambda key, value: [key, value],
        lambda _, value: {"value": value, "revision": 9},
        lambda key, value: {
            "kvs": [] if value is None else [{"key": key, "value": value}],
            "count": int(value is not None),
        },
        lambda _, value: {"error": "not found"} if value is None else {"type": "get_ok", "value": value},
    ],
    "put": [lambda *_: None, lambda *_: "OK", lambda *_: True, lambda *_: {"type": "put_ok"}],
    "cas": [
        lambda _, done: done,
        lambda _, done: {"succeeded": done},
        lambda _, done: {"type": "cas_ok"} if done else False,
    ],
}
"""How they are answered."""


def random_operations(random: Random) -> list[Operation]:
    """Puts, reads and swaps of two keys, one after the other; now and then an answer is wrong."""
    held: dict[str, Any] = {}
    found: list[Operation] = [("put", "x", 1, None), ("get", "x", None, 1)]
    held["x"] = 1
    for number in range(2, 10):
        key, action = random.choice("xy"), random.choice(("put", "get", "get", "cas"))
        if action == "put":
            held[key] = number
            found.append((action, key, number, None))
        elif action == "get":
            found.append((action, key, None, held.get(key) if random.random() < 0.8 else 1))
        else:
            old = random.choice((held.get(key), 0))
            done = old == held.get(key)
            held[key] = number if done else held.get(key)
            found.append((action, key, [old, number], done))
    return found


def plain(operations: list[Operation]) -> History:
    """As upheld writes them."""
    events = []
    for action, key, argument, answer in operations:
        events.append(Event(process=0, kind=Kind.INVOKE, action=action, key=key, value=freeze(argument)))
        events.append(Event(process=0, kind=Kind.OK, action=action, key=key, value=freeze(answer)))
    return History.of_events(events)


def mixed(operations: list[Operation], random: Random) -> History:
    """The same, each in a form of its own."""
    events = []
    for action, key, argument, answer in operations:
        asked, told = random.choice(ASKED[action])(key, argument), random.choice(TOLD[action])(key, answer)
        events.append(Event(process=0, kind=Kind.INVOKE, action=action, value=freeze(asked)))
        events.append(Event(process=0, kind=Kind.OK, action=action, value=freeze(told)))
    return History.of_events(events)


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.slow
def test_the_form_of_a_request_or_an_answer_makes_no_difference(seed: int) -> None:
    random, found = Random(seed), Counter[str]()
    for _ in range(75):
        operations = random_operations(random)
        history = mixed(operations, random)
        expected, other = assess(plain(operations)).verdict, assess(history, accept=["response.revision"]).verdict
        assert verdict_name(other) == verdict_name(expected), (list(map(str, history.operations)), str(other))
        found[verdict_name(expected)] += 1
    assert found["upheld"] > 10 < found["refuted"]
