"""The mapping of shard moves places each operation where its node can have owned the key, and rejects all others."""

from __future__ import annotations

from typing import Any

import pytest

from upheld.checkers.traces.refines import Refines
from upheld.checkers.verdict import verdict_name
from upheld.harness.exhaustive.observers import is_understood
from upheld.histories.event import Event, Kind
from upheld.histories.evidence import Evidence
from upheld.histories.history import Header, History
from upheld.histories.trace import Note, Trace
from upheld.histories.values import Map
from upheld.specs.maps.shard_move import MAP

ORDER = ("o1", 7)


def operation(begin: int, end: int, node: str, action: str, argument: Any, result: Any) -> list[Event]:
    common = {"process": begin, "action": action, "key": 1}
    return [
        Event(kind=Kind.INVOKE, time=begin, value=argument, **common),
        Event(kind=Kind.OK, time=end, value=result, node=node, **common),
    ]


def create(begin: int, end: int, node: str) -> list[Event]:
    return operation(begin, end, node, "create", ORDER, None)


def read(begin: int, end: int, node: str, *orders: Any) -> list[Event]:
    return operation(begin, end, node, "list", None, orders)


def moving(time: int, source: str, target: str) -> Note:
    return Note(time, source, "moving", (1, 1, target))


AWAY = [moving(10, "n1", "n2")]
BACK = [*AWAY, moving(20, "n2", "n1")]
RESTART = [Note(30, "n1", "restart", ()), moving(30, "n1", "n2")]
ENDED = Note(15, "n1", "moved", (1, 1, "n2"))


@pytest.mark.parametrize(
    ("notes", "events", "expected"),
    [
        pytest.param(AWAY, create(5, 15, "n1") + read(16, 17, "n2", ORDER), "upheld", id="late reply of the old owner"),
        pytest.param(AWAY, create(11, 15, "n1") + read(16, 17, "n2", ORDER), "refuted", id="write after the fence"),
        pytest.param(AWAY, read(5, 6, "n2"), "refuted", id="read before the move"),
        pytest.param(AWAY, create(5, 6, "n1") + read(16, 17, "n2"), "refuted", id="write lost in the move"),
        pytest.param(AWAY, read(16, 17, "n2", ORDER) + create(18, 19, "n2"), "refuted", id="read of a later write"),
        pytest.param(BACK, create(5, 25, "n1") + read(16, 17, "n2"), "upheld", id="write after the key came back"),
        pytest.param([*BACK, *RESTART], read(40, 41, "n1"), "upheld", id="restart repeats an unfinished move"),
        pytest.param([*AWAY, ENDED, BACK[1], *RESTART], read(40, 41, "n1"), "refuted", id="restart reveals a new move"),
        pytest.param([*AWAY, moving(20, "n1", "n3")], read(1, 2, "n1"), "refuted", id="move by a former owner"),
        pytest.param([ENDED], read(1, 2, "n1"), "refuted", id="end without a beginning"),
    ],
)
def test_operations_and_moves(notes: list[Note], events: list[Event], expected: str) -> None:
    header = Header(extra=Map({"settings": Map({"span_size": 1})}))
    history = History.of_events(sorted(events, key=lambda event: event.time), header=header)
    assert verdict_name(Refines(MAP)(Evidence(history, Trace(notes, nodes=("n1", "n2", "n3"))))) == expected


def test_a_mapping_that_needs_the_history_is_not_for_exhaust() -> None:
    assert not is_understood(Refines(MAP))
