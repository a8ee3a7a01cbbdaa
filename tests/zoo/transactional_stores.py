"""Stores that show a transaction some effects of others without those that belong to them, and a reader that changes its mind."""

from __future__ import annotations

import random
from collections.abc import Iterable

from upheld.histories.event import Event, Kind
from upheld.histories.history import History
from upheld.histories.values import Value

Step = tuple[str, str, Value]


def _in_turn(transactions: Iterable[tuple[int, tuple[Step, ...]]]) -> History:
    """Transactions (session, steps), each over before the next begins."""
    kinds = (Kind.INVOKE, Kind.OK)
    return History.of_events(
        Event(index=0, process=session, kind=kind, action="txn", value=steps)
        for session, steps in transactions
        for kind in kinds
    )


def applies_writes_in_reverse(seed: int) -> History:
    """Of two writes of x of one session the first one wins, for some readers."""
    held = random.Random(seed).choice((1, 2))
    return _in_turn(
        [(0, (("w", "x", 1),)), (0, (("w", "x", 2), ("w", "y", 1))), (1, (("r", "y", 1), ("r", "x", held)))]
    )


def shows_the_second_write_first(seed: int) -> History:
    """Who sees the second write of a session may miss the first one."""
    held = random.Random(seed).choice((1, None))
    return _in_turn([(0, (("w", "x", 1),)), (0, (("w", "y", 1),)), (1, (("r", "y", 1), ("r", "x", held)))])


def overwrites_what_comes_later(seed: int) -> History:
    """A write of x that followed from reading x loses against the one that was read, for some readers."""
    held = random.Random(seed).choice((1, 2))
    return _in_turn(
        [
            (0, (("w", "x", 1),)),
            (1, (("r", "x", 1),)),
            (1, (("w", "x", 2), ("w", "y", 1))),
            (2, (("r", "y", 1), ("r", "x", held))),
        ]
    )


def shows_an_answer_without_its_question(seed: int) -> History:
    """Who sees a write may miss what its session had read before."""
    held = random.Random(seed).choice((1, None))
    return _in_turn(
        [
            (0, (("w", "x", 1),)),
            (1, (("r", "x", 1),)),
            (1, (("w", "y", 1),)),
            (2, (("r", "y", 1), ("r", "x", held))),
        ]
    )


def orders_keys_apart(seed: int) -> History:
    """One reader sees the writes of x in some order, and those of y, though each of them followed from one of the others."""
    rng = random.Random(seed)
    first: list[tuple[int, Step]] = [
        *((0, ("w", "x", 1)), (1, ("r", "x", 1)), (1, ("w", "y", 3))),
        *((2, ("w", "y", 4)), (3, ("r", "y", 4)), (3, ("w", "x", 2))),
    ]
    seen = [(4, ("r", key, value)) for key, values in (("x", (1, 2)), ("y", (3, 4))) for value in rng.sample(values, 2)]
    return _in_turn((session, (step,)) for session, step in [*first, *seen])
