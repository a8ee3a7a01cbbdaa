"""`upheld convert` warns of each doubt that the converted file does not record."""

import json

import pytest

from upheld import read_history
from upheld.histories.files import convert_history
from upheld.histories.loading import spilling


def log(*rows):
    lines = (f"client=0 {row} start={2 * number} end={2 * number + 1}\n" for number, row in enumerate(rows))
    return "".join(lines).encode()


def events(*keys):
    """Return the lines of a write to each key."""
    line = b'{"process": 0, "type": "%s", "f": "put", "key": "%s", "value": 1}\n'
    return b"".join(line % (kind, key) for key in keys for kind in (b"invoke", b"ok"))


OTHER = ["op=put key=y value=7", "op=get key=y value=7"] * 2
LOST_WRITE = log("op=put key=x, value=1", *OTHER, "op=get key=x value=null")
ENCLOSED = {"ttl": 5, "events": [json.loads(line) for line in events(b"a", b"b", b"c").splitlines()]}

DOUBTFUL = {
    "final comma of a key": LOST_WRITE,
    "final comma of a value": log("op=put key=x value=1,", *OTHER, "op=get key=x value=1"),
    "typographic dash": events("k\u20131".encode(), b"a", b"b", b"k-1"),
    "field of the enclosing object": json.dumps(ENCLOSED).encode(),
    "column that may be the key": b"client,op,thing,value,start,end\n0,put,a,1,0,1\n0,put,b,2,2,3\n0,get,a,1,4,5\n",
}


def convert(tmp_path, content):
    source = tmp_path / "input.log"
    source.write_bytes(content)
    warnings = []
    result = convert_history(source, tmp_path / "output.jsonl", warn=warnings.append)
    return read_history(source), warnings, result.remarks


@pytest.mark.parametrize("page_events", [2, 1_000])
@pytest.mark.parametrize("name", DOUBTFUL)
def test_each_doubt_of_the_reader_is_reported_once(tmp_path, monkeypatch, name, page_events):
    monkeypatch.setattr(spilling, "PAGE_EVENTS", page_events)
    history, warnings, notes = convert(tmp_path, DOUBTFUL[name])
    (doubt,) = map(str, history.coverage.unchecked)
    assert warnings.count(doubt) == notes.count(doubt) == 1


@pytest.mark.parametrize("page_events", [2, 1_000])
def test_a_comma_that_is_always_there_gets_no_warning(tmp_path, monkeypatch, page_events):
    monkeypatch.setattr(spilling, "PAGE_EVENTS", page_events)
    _, warnings, _ = convert(tmp_path, log("op=put key=x, value=1", *OTHER, "op=get key=x, value=1"))
    assert warnings == []


def test_the_command_warns_if_the_converted_file_hides_a_lost_write(upheld, tmp_path):
    (tmp_path / "run.log").write_bytes(LOST_WRITE)
    assert upheld("check", "run.log").status == 3
    assert "also appears without its comma" in upheld("convert", "run.log", "run.jsonl").err
    assert "final-commas" in json.loads(upheld("convert", "run.log", "run.jsonl", "--json").out)["notes"][-1]
