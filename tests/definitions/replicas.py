"""Histories of a correct replicated store: each session has a replica, which pulls all updates of others at random."""

from __future__ import annotations

import json
from random import Random
from typing import Any

from upheld import parse
from upheld.histories.history import History


def replicated_history(
    kind: str, seed: int, *, edits: int = 24, sessions: int = 3, keys: int = 3, pulls: float = 0.5
) -> History:
    """A causally consistent history of a `map`, `whole-map`, `siblings`, `set` or `counter`, with few distinct values."""
    rng, names, lines = Random(seed), [f"k{each}" for each in range(keys)], list[str]()
    updates: list[tuple[str, int | None, int]] = []  # the key, the value or None for a delete, and the updates seen
    known = [0] * sessions
    of_key: dict[str, list[int]] = {name: [] for name in names}

    def latest(session: int, key: str) -> list[int | None]:
        """The values of the updates that no other known update had seen, latest first."""
        values, live = [], known[session]
        for each in reversed(of_key[key]):
            if live >> each & 1:
                values.append(updates[each][1])
                live &= ~updates[each][2]
        return values or [None]

    for number in range(edits):
        session, key = rng.randrange(sessions), rng.choice(names)
        value = None if rng.random() < 0.25 else rng.randint(1, 4)
        request = {
            "counter": f"add {value or -1}",
            "set": f'{"add" if value else "remove"} "{key}"',
        }.get(kind, f"put {key}: {value}" if value else f"delete {key}:")
        lines += [f"{session} invoke {request}", f"{session} ok {request}"]
        updates.append((key, value, known[session]))
        of_key[key].append(number)
        known[session] |= 1 << number
        for _ in range(int(pulls + rng.random())):
            known[rng.randrange(sessions)] |= rng.choice(known)
        session, key, request = rng.randrange(sessions), rng.choice(names), "read"
        result: Any
        if kind == "counter":
            result = sum(each[1] or -1 for at, each in enumerate(updates) if known[session] >> at & 1)
        elif kind == "set":
            result = [name for name in names if any(latest(session, name))]
        elif kind == "whole-map":
            result = {name: winner for name in names if (winner := latest(session, name)[0])}
        else:
            values, request = latest(session, key), f"get {key}:"
            result = [each for each in values if each] if kind == "siblings" else values[0]
        lines += [f"{session} invoke {request}", f"{session} ok {request} {json.dumps(result, separators=(',', ':'))}"]
    return parse("\n".join(lines))
