"""What tells which event came first: the index that events have, the lines, or the times."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from upheld.histories.files import read_history
from upheld.histories.history import BACKWARD_TIMES_NOTE
from upheld.histories.notation import render

EDN = """{:index 10, :type :invoke, :process 0, :f :write, :value 1}
{:index 11, :type :ok, :process 0, :f :write, :value 1}
{:index 14, :type :invoke, :process 0, :f :write, :value 2, :x 3}
{:index 15, :type :info, :process 0, :f :write, :value 2, :error :timeout}
{:index 12, :type :invoke, :process 1, :f :read}
{:index 13, :type :ok, :process 1, :f :read, :value 1}
"""
IN_ORDER = """0 invoke write 1
0 ok write 1
1 invoke read
1 ok read 1
0 invoke write 2 x=3
0 info write 2 error=timeout
"""
INDEXED = "the lines are not in index order; events were sorted by index"

LOGS = """{"process":0,"type":"invoke","f":"write","value":1,"time":1}
{"process":0,"type":"ok","f":"write","time":5}
{"process":1,"type":"invoke","f":"read","time":2}
{"process":1,"type":"ok","f":"read","value":null,"time":3}
"""


def file(folder: Path, text: str) -> Path:
    (folder / "history").write_text(text)
    return folder / "history"


def as_json(edn: str) -> str:
    """The same events as JSON Lines, behind a header."""
    fields = [dict(field.split(" ") for field in line[2:-1].split(", :")) for line in edn.splitlines()]
    told = [{name: int(text) if text.isdigit() else text[1:] for name, text in event.items()} for event in fields]
    return "".join(f"{json.dumps(event)}\n" for event in [{"upheld": 1}, *told])


@pytest.mark.parametrize("text", [EDN, f"[{EDN}]", as_json(EDN)], ids=["lines", "a vector", "JSON Lines"])
def test_events_stand_in_the_order_of_their_index(tmp_path: Path, text: str) -> None:
    history = read_history(file(tmp_path, text))
    assert render(history) == IN_ORDER
    assert history.notes == (INDEXED,)
    first = text.splitlines().index(next(line for line in text.splitlines() if "12" in line)) + 1
    assert history.where(2)["line"] == first


def test_whoever_knows_better_says_that_the_order_is_that_of_lines(tmp_path: Path) -> None:
    history = read_history(file(tmp_path, EDN), order="lines")
    assert render(history[-2:]) == "1 invoke read\n1 ok read 1\n"
    assert history.notes == ()


def test_indices_that_several_events_share_say_nothing(tmp_path: Path) -> None:
    history = read_history(file(tmp_path, EDN.replace("12", "10").replace("13", "11")))
    assert render(history[-2:]) == "1 invoke read\n1 ok read 1\n"
    assert history.notes == ()


def test_times_that_go_back_recommend_to_order_by_time(tmp_path: Path) -> None:
    assert read_history(file(tmp_path, LOGS)).remarks == (BACKWARD_TIMES_NOTE,)


def test_joined_logs_are_ordered_by_time_when_somebody_says_so(tmp_path: Path) -> None:
    write, read = read_history(file(tmp_path, LOGS), order="time").operations
    assert not write.precedes(read)
    late = LOGS.replace('"time":2', '"time":8').replace('"time":3', '"time":9')
    for error_ns, is_before in ((None, True), (1, True), (2, False)):
        history = read_history(file(tmp_path, late), order="time", clock_error_ns=error_ns)
        write, read = history.operations
        assert write.precedes(read) is is_before
        assert ("assumed to come from one clock" in "".join(history.remarks)) is (error_ns is None)
