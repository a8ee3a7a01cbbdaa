"""Collections judged column by column: the verdict is that of the checkers who look at one operation after the other."""

from __future__ import annotations

from random import Random
from typing import Any

import pytest

from upheld.checkers.convergence import decision
from upheld.checkers.convergence.columns import check_converged
from upheld.checkers.convergence.decision import decide
from upheld.checkers.verdict import Upheld, Verdict, describe
from upheld.histories.event import MISSING, Kind
from upheld.histories.history import History, HistoryBuilder

VISIBILITY = "eventual.visibility"


def history_of(random: Random, mishap: float) -> History:
    """Sets at three nodes that get adds late, and then all; with some chance, each step goes wrong in some way."""
    builder, place = HistoryBuilder(), [0]
    has_times, names_nodes, names_sessions = random.random() < 0.8, random.random() < 0.7, random.random() < 0.5
    added: dict[str | None, list[Any]] = {key: [] for key in random.choice(([None], ["x", "y"]))}
    nodes: list[dict[str | None, list[Any]]] = [{key: [] for key in added} for _ in range(3)]

    def happens(at: int, kind: Kind, action: str, key: str | None, value: Any) -> None:
        place[0] += random.randint(1, 5)
        time = place[0] if has_times and random.random() >= mishap / 9 else None
        node = f"n{at}" if names_nodes and random.random() >= mishap / 9 else None
        session = f"s{at}" if names_sessions and random.random() >= mishap / 9 else None
        builder.add(at, kind, action, key=key, value=value, time=time, node=node, session=session)

    def ask(at: int, action: str, key: str | None, argument: Any, result: Any) -> None:
        happens(at, Kind.INVOKE, action, key, argument)
        odd = random.random() < mishap
        kind = random.choice((Kind.OK, Kind.FAIL, Kind.INFO)) if odd and action == "add" else Kind.OK
        happens(at, kind, action, key, result)

    def read(at: int, key: str | None) -> None:
        shown = list(nodes[at][key])
        if random.random() < mishap:
            random.shuffle(shown)
            shown = random.choice((shown, shown[1:], shown[:1] * 2 + shown, [*shown, random.choice((99, True, "z"))]))
        ask(at, "read", key, MISSING, tuple(shown) or (None if random.random() < mishap else ()))

    for number in range(random.randint(0, 12)):
        at, key = random.randrange(3), random.choice([*added])
        for mine in nodes[at].values() if random.random() < 0.5 else ():
            mine += [each for each in added[key] if each not in mine and mine is nodes[at][key]]
        if random.random() < 0.5:
            element = random.choice((number, str(number))) if random.random() >= mishap else random.randint(0, 3)
            added[key].append(element)
            nodes[at][key].append(element)
            ask(at, "add", key, element, MISSING)
        else:
            read(at, key)
    for phase in ("heal", "quiet", "final"):
        builder.add("phases", Kind.INFO, phase)
    for at in range(3):
        nodes[at] = {key: list(elements) for key, elements in added.items()}
        for key in added:
            read(at, key)
    return builder.build()


def slowly(history: History) -> Verdict:
    """The verdict without the fast way."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(decision, "check_converged", lambda *_, **__: None)
        return decide(history, [VISIBILITY])[VISIBILITY]


def test_the_fast_way_upholds_what_the_general_one_does(seeds) -> None:
    for seed in seeds(150):
        assert_same_verdict(history_of(Random(seed), (0.0, 0.02, 0.05, 0.2)[seed % 4]))


def assert_same_verdict(history: History) -> None:
    one, other = decide(history, [VISIBILITY])[VISIBILITY], slowly(history)
    assert describe(one) == describe(other)
    if isinstance(one, Upheld) and isinstance(other, Upheld):
        assert one.witness == other.witness
        one.witness.recheck(history)


@pytest.mark.slow
def test_the_fast_way_is_taken_where_nothing_is_wrong() -> None:
    histories = [history_of(Random(seed), 0.0) for seed in range(60)]
    upheld = [each for each in histories if isinstance(slowly(each), Upheld)]
    assert len(upheld) > 40
    assert all(check_converged(each, adds=("add",), read="read") for each in upheld)
