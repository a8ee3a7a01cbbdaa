"""Where histories go, and how: whole files or none, devices and pipes as they are, each event as its format spells it."""

from __future__ import annotations

import os
import stat
import threading
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from upheld.histories.errors import UsageError
from upheld.histories.event import Event, Kind
from upheld.histories.event_notation import render_event
from upheld.histories.files import read_history, write_history
from upheld.histories.formats import short
from upheld.histories.formats.json import json_array, jsonl
from upheld.histories.history import Header, History
from upheld.histories.notation import parse
from upheld.histories.values import Map
from upheld.testing.strategies import events

HISTORY = parse("0 invoke write 7\n0 ok write")
LINES = b'{"upheld":1}\n{"process":0,"type":"invoke","f":"write","value":7}\n{"process":0,"type":"ok","f":"write"}\n'


# --- where to


@pytest.mark.posix("makes a named pipe")
def test_a_named_pipe_is_written_to_and_stays_one(tmp_path: Path) -> None:
    pipe, got = tmp_path / "pipe.jsonl", list[bytes]()
    os.mkfifo(pipe)
    reader = threading.Thread(target=lambda: got.append(pipe.read_bytes()))
    reader.start()
    write_history(HISTORY, pipe)
    reader.join()
    assert got == [LINES]
    assert stat.S_ISFIFO(pipe.stat().st_mode)
    assert list(tmp_path.iterdir()) == [pipe]


@pytest.mark.posix("makes a named pipe")
def test_a_reader_of_a_pipe_that_leaves_is_no_reason_to_fail(tmp_path: Path) -> None:
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    reader = threading.Thread(target=lambda: pipe.open("rb").close())
    reader.start()
    write_history(History.of_events(list(HISTORY) * 20_000), pipe)
    reader.join()


@pytest.mark.linux("makes a device like /dev/full")
def test_a_device_is_written_to_and_stays_one(tmp_path: Path) -> None:
    full = tmp_path / "full"
    try:
        os.mknod(full, stat.S_IFCHR | 0o666, os.makedev(1, 7))  # as /dev/full
        full.open("wb").close()
    except OSError:
        pytest.skip("only root makes devices, and not everywhere")
    with pytest.raises(UsageError, match="full: cannot be written: No space left on device"):
        write_history(HISTORY, full)
    assert stat.S_ISCHR(full.stat().st_mode)
    assert list(tmp_path.iterdir()) == [full]


@pytest.mark.posix("uses a symbolic link and file modes")
def test_a_link_stays_one_and_a_private_file_private(tmp_path: Path) -> None:
    (tmp_path / "real.jsonl").touch(mode=0o600)
    (tmp_path / "link.jsonl").symlink_to("real.jsonl")
    write_history(HISTORY, tmp_path / "link.jsonl")
    assert (tmp_path / "link.jsonl").is_symlink()
    assert (tmp_path / "real.jsonl").read_bytes() == LINES
    assert stat.S_IMODE((tmp_path / "real.jsonl").stat().st_mode) == 0o600


@pytest.mark.parametrize("name", ["a.tgz", "a.jsonl.xz", "a.zip"])
def test_no_name_promises_what_is_not_in_the_file(tmp_path: Path, name: str) -> None:
    with pytest.raises(UsageError, match=r"cannot write .* files; use \.gz or \.zst"):
        write_history(HISTORY, tmp_path / name)
    assert list(tmp_path.iterdir()) == []


def test_a_history_that_cannot_be_written_leaves_the_old_file(tmp_path: Path) -> None:
    path = tmp_path / "history.jsonl"
    path.write_text("old")
    wrong = History.of_events([*HISTORY, Event(process=0, kind=Kind.INVOKE, action="read", extra=Map({"key": 1}))])
    with pytest.raises(UsageError, match="an extra field cannot be called 'key'"):
        write_history(wrong, path)
    assert [each.read_text() for each in tmp_path.iterdir()] == ["old"]


# --- how


@given(st.lists(events(), max_size=5))
@pytest.mark.slow
def test_each_line_is_that_of_its_event(told: list[Event]) -> None:
    history = History.of_events(told)
    recorded = [*map(history.recorded_columns.event, range(len(history)))]
    lines = [jsonl.encode_event(event) for event in recorded]
    assert b"".join(jsonl.write(history)) == jsonl.encode_header(history.header) + b"".join(lines)
    assert b"".join(short.write(history)).decode() == "".join(f"{render_event(event)}\n" for event in recorded)
    assert b"".join(json_array.write(history[:0])) == b'[\n{"upheld":1}\n]\n'


def test_a_table_has_a_row_for_each_event_and_the_header_in_a_cell(tmp_path: Path) -> None:
    text = """0 invoke put x: "a, \\"b\\""
0 ok put x: time=5
1 invoke get 7: node=n1
1 ok get 7: "7" session=web
nemesis info cut ["n1"]
2 invoke get y:
2 info get y: error=timeout
"""
    history = parse(text, header=Header(initial=0))
    path = tmp_path / "history.csv"
    write_history(history, path, format="csv")
    assert (
        path.read_text()
        == '''"{""upheld"":1,""initial"":0}"
process,type,f,key,value,time_ns,session,node,error
0,invoke,put,x,"a, ""b""",,,,
0,ok,put,x,,5,,,
1,invoke,get,7,,,,n1,
1,ok,get,7,"""7""",,web,,
nemesis,info,cut,,"[""n1""]",,,,
2,invoke,get,y,,,,,
2,info,get,y,,,,,timeout
'''
    )
    again = read_history(path)
    assert (again, again.header) == (history, history.header)


def test_what_is_ordered_by_time_is_written_so_for_jepsen(tmp_path: Path) -> None:
    logs = "0 invoke write 1 time=1\n0 ok write 1 time=4\nnemesis info cut\n1 invoke read time=2\n1 ok read 1 time=3"
    history = parse(logs, header=Header(order="time"))
    write_history(history, tmp_path / "history.edn", format="edn")
    again = read_history(tmp_path / "history.edn")
    assert [event.time for event in again] == [None, 1, 2, 3, 4]
    assert [str(operation) for operation in again.operations] == [str(operation) for operation in history.operations]
