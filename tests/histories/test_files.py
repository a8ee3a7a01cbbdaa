"""Files: what is recognised, what is refused and in which words, what is left out, and how much is taken in."""

from __future__ import annotations

import gzip
import io
import json
import re
import sys
from compression import zstd
from pathlib import Path

import pytest

from upheld.histories.errors import MalformedHistory, UsageError
from upheld.histories.event import Kind
from upheld.histories.files import read_history, read_trace, write_history
from upheld.histories.history import Header
from upheld.histories.io.sources import Limits
from upheld.histories.loading.directories import find_histories
from upheld.histories.notation import parse, render

WRITE = '{"process":0,"type":"invoke","f":"write","value":7}\n'
WRITTEN = '{"process":0,"type":"ok","f":"write"}\n'
READ = '{"process":1,"type":"invoke","f":"read"}\n'
SEVEN = '{"process":1,"type":"ok","f":"read","value":7}\n'


def file(folder: Path, content: str | bytes, name: str = "history.jsonl") -> Path:
    path = folder / name
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    return path


# --- what is read


@pytest.mark.parametrize(
    "content",
    [
        WRITE + WRITTEN,
        '{"upheld":1}\n' + WRITE + WRITTEN,
        "\n" + WRITE + "  \n" + WRITTEN + "\n\n",
        WRITE + WRITTEN.rstrip(),
        (WRITE + WRITTEN).replace("\n", "\r\n"),
        "\ufeff" + WRITE + WRITTEN,
        '{"f": "write", "value": 7, "type": "invoke", "process": 0, "index": 0}\n' + WRITTEN,
        "0 invoke write 7\n0 ok write\n",
        "# by hand\n\n0 invoke write 7\n0 ok write",
        "{:process 0, :type :invoke, :f :write, :key nil, :value 7}\n{:process 0, :type :ok, :f :write, :key nil}\n",
        "INFO  jepsen.util - 0\t:invoke\t:write\t7\nINFO  jepsen.util - 0\t:ok\t:write\n",
        "x INFO  jepsen.util - 0  :invoke  :write  7\nINFO  jepsen.core - hello\nINFO  jepsen.util - 0\t:ok\t:write\n",
    ],
)
@pytest.mark.parametrize("compressed", [False, True], ids=["plain", "gzip"])
def test_the_format_is_recognised_by_content(tmp_path: Path, content: str, compressed: bool) -> None:  # noqa: FBT001  # a column of the table
    told = content.encode()
    history = read_history(file(tmp_path, gzip.compress(told) if compressed else told, "any.name"))
    assert history == parse("0 invoke write 7\n0 ok write")


@pytest.mark.parametrize("compressed", [False, True], ids=["plain", "gzip"])
def test_a_dash_is_standard_input(monkeypatch: pytest.MonkeyPatch, compressed: bool) -> None:  # noqa: FBT001  # a column of the table
    told = (WRITE + WRITTEN).encode()
    arrived = io.BytesIO(gzip.compress(told) if compressed else told)
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(arrived))
    history = read_history("-")
    assert len(history) == 2
    assert history.path == "standard input"


def test_a_dash_is_standard_output_for_writers(capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    write_history(parse("0 invoke write 7"), "-")
    assert capfdbinary.readouterr().out == b'{"upheld":1}\n' + WRITE.encode()


def test_the_short_notation_is_a_format_that_is_written_too(tmp_path: Path) -> None:
    history = parse("0 invoke write 7\n0 ok write")
    write_history(history, tmp_path / "history.txt", format="short")
    assert (tmp_path / "history.txt").read_text() == render(history)
    assert read_history(tmp_path / "history.txt") == history


def test_a_header_says_what_holds_for_the_whole(tmp_path: Path) -> None:
    header = '{"upheld":1,"system":"raft-kv","model":"kv","seed":7,"initial":"","order":"time","clock_error_ns":3,"mine":[1]}\n'
    told = read_history(file(tmp_path, header + WRITE.replace("}", ',"time":1}'))).header
    assert (told.system, told.model, told.seed, told.initial, told.order) == ("raft-kv", "kv", 7, "", "time")
    assert (told.clock_error_ns, told.extra["mine"]) == (3, (1,))


def test_a_file_with_nothing_but_a_header_is_a_history_without_events(tmp_path: Path) -> None:
    assert len(read_history(file(tmp_path, '{"upheld":1,"system":"chat"}\n'))) == 0


@pytest.mark.parametrize("header", ["", '{"upheld":1,"initial":3}\n'])
def test_the_caller_knows_the_initial_state_better_than_the_file(tmp_path: Path, header: str) -> None:
    assert read_history(file(tmp_path, header + WRITE), initial=0).header == Header(initial=0)


@pytest.mark.parametrize("long", [9_000, 100_000])
def test_a_first_line_longer_than_what_formats_are_recognised_by_is_still_recognised(tmp_path: Path, long: int) -> None:
    file(tmp_path, WRITE.replace("7", f'"{"x" * long}"'))
    (path,) = find_histories(tmp_path)
    assert len(read_history(path)) == 1


def test_an_array_may_be_spread_over_lines_in_any_way(tmp_path: Path) -> None:
    events = [{"process": 0, "type": kind, "f": "write", "value": list(range(40))} for kind in ("invoke", "ok")] * 20
    for indent in (None, 1, 4):
        history = read_history(file(tmp_path, json.dumps(events, indent=indent)))
        assert len(history.operations) == 20
        assert history.lines[1] == (1 if indent is None else 49)


@pytest.mark.slow
def test_an_array_that_does_not_end_is_refused_before_it_takes_long(tmp_path: Path) -> None:
    begun = '[{"process":0,"type":"invoke","f":"write","value":[' + "{},\n" * 200_000
    with pytest.raises(MalformedHistory, match="line 1, event 1: not JSON"):
        read_history(file(tmp_path, begun))


# --- what is refused: each in one sentence that says what, where, and what to do

BAD = {
    "a completion without an invocation": (
        WRITE + WRITTEN + '{"process":9,"type":"ok","f":"read","value":null}\n',
        (
            "{path}, line 3, field 'process': process 9 completed read without an invocation. "
            "Record the invocation before the request is sent, or pass --lenient to skip the line"
        ),
    ),
    "two open operations of one process": (
        WRITE + "\n" + WRITE,
        (
            "{path}, line 3, field 'process': process 0 invoked write while its write was still open. "
            "A process runs one operation at a time; use a separate process for each concurrent operation"
        ),
    ),
    "an unknown type": (
        WRITE + WRITTEN.replace("ok", "okay"),
        "{path}, line 2, field 'type': unknown type \"okay\". Use one of invoke, ok, fail, info",
    ),
    "a torn last line": (
        WRITE + WRITTEN[:20],
        (
            "{path}, line 2: the last line is truncated: not JSON: Input data was truncated. "
            "The writer was probably interrupted; pass --lenient to skip the line"
        ),
    ),
    "not UTF-8": (
        WRITE.encode() + b'{"process":0,"type":"ok","f":"wr\xffte","node":"\xc3\xa9"}\n',
        (
            "{path}, line 2: not UTF-8 at byte 33 of the line. "
            "Save it as UTF-8, or name its encoding, as in --encoding cp1252"
        ),
    ),
    "an image": (
        b"\x89PNG\r\n\x1a\n\0\0\0",
        (
            "{path}: unrecognized format, and not UTF-8 text. A history has at least two lines, such as "
            '{"process":0,"type":"invoke","f":"write","value":7} and {"process":0,"type":"ok","f":"write"}; '
            "see `upheld list formats`"
        ),
    ),
    "an empty file": ("", "{path}: the file is empty. A history has at least one line"),
    "a blank file": ("\n \n", "{path}: the file is empty. A history has at least one line"),
    "only a header": (
        "process,type,f\n",
        "{path}: the file has no events. A header or a comment alone is not a history",
    ),
    "a huge integer": (WRITE.replace("7", "7" * 4301), "{path}, line 1: a number is too large. Write it as a string"),
    "a deeply nested value": (
        WRITE.replace("7", "[" * 101 + "]" * 101),
        (
            "{path}, line 1, field 'value': a value is nested too deeply. "
            "Flatten it, or raise the limit with --limit depth=N (default 100, at most 2000)"
        ),
    ),
    "a value nested beyond all measure": (
        WRITE.replace("7", "[" * 100_000 + "]" * 100_000),
        (
            "{path}, line 1: a value is nested too deeply. "
            "Flatten it, or raise the limit with --limit depth=N (default 100, at most 2000)"
        ),
    ),
    "some other text": (
        "Dear all,\n",
        (
            "{path}: unrecognized format. A history has at least two lines, such as "
            '{"process":0,"type":"invoke","f":"write","value":7} and {"process":0,"type":"ok","f":"write"}; '
            "see `upheld list formats`"
        ),
    ),
    "a missing process": (
        '{"type":"invoke","f":"read"}\n',
        "{path}, line 1, field 'process': missing. Use the number or name of a client or of the nemesis",
    ),
    "a missing type": (
        '{"process":0,"f":"read"}\n',
        "{path}, line 1, field 'type': missing. Use one of invoke, ok, fail, info, or pass --lenient to skip this line",
    ),
    "a missing f": (
        '{"process":0,"type":"invoke"}\n',
        "{path}, line 1, field 'f': missing. It must be the name of the operation, such as 'read'",
    ),
    "a process that is no number": (
        WRITE.replace("0", "true"),
        "{path}, line 1, field 'process': true is not a valid process. Use the number or name of a client or of the nemesis",
    ),
    "a time that is not of type integer": (
        WRITE.replace("}", ',"time":1.5}'),
        "{path}, line 1, field 'time': 1.5 is not a valid time. Use nanoseconds, as an integer",
    ),
    "a time beyond all time": (
        WRITE.replace("}", ',"time":9223372036854775808}'),
        "{path}, line 1, field 'time': 9223372036854775808 is out of range for a time in nanoseconds. Use a 64-bit integer",
    ),
    "an ok read that without a value": (
        READ + SEVEN.replace(',"value":7', ""),
        ("{path}, line 2, field 'value': process 1 completed read without a value. Write null if it found nothing"),
    ),
    "a completion of another action": (
        WRITE + WRITTEN.replace("write", "read"),
        (
            "{path}, line 2, field 'f': process 0 invoked write but completed read. "
            "A completion must have the same action as its invocation"
        ),
    ),
    "a completion of another key": (
        WRITE.replace("}", ',"key":"x"}') + WRITTEN.replace("}", ',"key":"y"}'),
        (
            '{path}, line 2, field \'key\': process 0 invoked on key "x" but completed on key "y". '
            "A completion must have the same key as its invocation, or none"
        ),
    ),
    "no object": (
        WRITE + "[1]\n",
        "{path}, line 2: expected an object, got [1]. Write one JSON object per line",
    ),
    "a header of the future": (
        '{"upheld":2}\n',
        "{path}, line 1, field 'upheld': unsupported format version 2; this release reads version 1",
    ),
    "a second header": (
        WRITE + '{"upheld":1}\n',
        "{path}, line 2: found a second header. Only the first line may be a header; split the file here",
    ),
    "a header with an unknown order": (
        '{"upheld":1,"order":"luck"}\n',
        "{path}, line 1, field 'order': unknown value \"luck\". Use lines or time",
    ),
    "a header with a seed that is none": (
        '{"upheld":1,"seed":"7"}\n',
        "{path}, line 1, field 'seed': \"7\" is not of type int",
    ),
    "an order by times that are not there": (
        '{"upheld":1,"order":"time"}\n' + WRITE,
        (
            "{path}, line 2, field 'time': the event has no time, but the history is ordered by time. "
            'Add a time to every client event, or order by line ("order":"lines")'
        ),
    ),
    "compressed data that ends too early": (
        gzip.compress((WRITE + WRITTEN).encode() * 1000)[:-20],
        (
            "{path}: the compressed data is corrupt or truncated "
            "(Compressed file ended before the end-of-stream marker was reached). "
            "Decompress it manually (`gzip -dc`, `xz -dc`, `zstd -dc`) and check the part that is recovered"
        ),
    ),
    "a broken EDN map": (
        '{:process 0, :type :invoke, :f :get, :key "0", :value nil}\n{:process 0, :type\n',
        "{path}, line 2: expected exactly one complete EDN value. A bracket or a quotation mark may be missing",
    ),
    "a log with an unknown type": (
        "INFO  jepsen.util - 0\t:invoke\t:read\tnil\nINFO  jepsen.util - 0\t:okay\t:read\tnil\n",
        "{path}, line 2, field 'type': unknown type \"okay\". Use one of invoke, ok, fail, info",
    ),
}


@pytest.mark.parametrize(("content", "complaint"), BAD.values(), ids=BAD.keys())
def test_what_is_no_history_is_refused_in_one_sentence(tmp_path: Path, content: str | bytes, complaint: str) -> None:
    path = file(tmp_path, content)
    with pytest.raises(MalformedHistory) as caught:
        read_history(path)
    assert str(caught.value) == complaint.replace("{path}", str(path))


def test_the_complaint_holds_path_line_and_field_apart(tmp_path: Path) -> None:
    path = file(tmp_path, WRITE + WRITTEN.replace("ok", "okay"))
    with pytest.raises(MalformedHistory) as caught:
        read_history(path)
    assert (caught.value.path, caught.value.line, caught.value.field) == (str(path), 2, "type")


def test_a_format_that_was_asked_for_and_an_empty_file_are_no_history(tmp_path: Path) -> None:
    with pytest.raises(MalformedHistory, match="the file is empty"):
        read_history(file(tmp_path, "\n"), format="jepsen-log")


@pytest.mark.parametrize(
    ("path", "options", "complaint"),
    [
        ("missing.jsonl", {}, "missing.jsonl: cannot be read: No such file or directory"),
        (".", {}, "cannot be read: Is a directory"),
        ("a\0b", {}, "cannot be read: embedded null"),
        (
            "here.jsonl",
            {"format": "xml"},
            "no format 'xml'; there are etcd, porcupine, otlp, records, jepsen-json, jsonl, json, kv-log, edn, jepsen-log, csv, logfmt, short",
        ),
    ],
)
def test_misuse_says_what_is_wrong(tmp_path: Path, path: str, options: dict[str, str], complaint: str) -> None:
    file(tmp_path, WRITE, "here.jsonl")
    with pytest.raises(UsageError) as caught:
        read_history(tmp_path / path, **options)  # type: ignore[arg-type]  # a table of options
    assert complaint in str(caught.value)


def test_zstandard_is_read_unless_it_is_truncated(tmp_path: Path) -> None:
    packed = zstd.compress((WRITE + WRITTEN).encode() * 2)
    path = file(tmp_path, packed, "history.jsonl.zst")
    assert len(read_history(path)) == 4
    with pytest.raises(MalformedHistory, match="corrupt or truncated"):
        read_history(file(tmp_path, packed[:-9], "damaged.zst"), format="jsonl")


def test_a_file_that_cannot_be_written_is_said_and_leaves_nothing_behind(tmp_path: Path) -> None:
    with pytest.raises(UsageError, match="cannot be written: No such file or directory"):
        write_history(parse("0 invoke read"), tmp_path / "missing" / "history.jsonl")
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("content", ["", '{"time":1}\n', '{"upheld_trace":1}\n', '{"upheld_trace":1,"nodes":[1]}\n'])
def test_what_is_no_trace_is_refused(tmp_path: Path, content: str) -> None:
    with pytest.raises(MalformedHistory, match=r"trace\.jsonl"):
        read_trace(file(tmp_path, content, "trace.jsonl"))


def test_a_note_that_is_none_is_refused_with_its_line_and_field(tmp_path: Path) -> None:
    path = file(tmp_path, '{"upheld_trace":1,"nodes":["a"]}\n{"time":0,"node":"a","kind":"term","facts":3}\n')
    with pytest.raises(MalformedHistory, match=r"line 2, field 'facts': missing, or not of type list"):
        read_trace(path)


# --- what is left out


def test_lenient_leaves_a_torn_line_out_and_says_so(tmp_path: Path) -> None:
    history = read_history(file(tmp_path, WRITE + WRITTEN[:20]), lenient=True)
    (write,) = history.operations
    assert write.is_pending
    assert len(history.notes) == 1
    assert history.notes[0].startswith("skipped: line 2: the last line is truncated")


def test_lenient_leaves_a_completion_without_an_invocation_out_and_says_so(tmp_path: Path) -> None:
    history = read_history(
        file(tmp_path, '{"process":9,"type":"ok","f":"read","value":null}\n' + WRITE + WRITTEN), lenient=True
    )
    assert [operation.process for operation in history.operations] == [0]
    assert history.notes == ("skipped: line 1, field 'process': process 9 completed read without an invocation",)


def test_an_operation_whose_completion_was_left_out_is_pending(tmp_path: Path) -> None:
    """Its result is lost, and a process that goes on proves that it had one; nobody knows which."""
    broken = WRITTEN.replace("}", "")
    history = read_history(
        file(tmp_path, WRITE + broken + READ.replace("1", "0") + SEVEN.replace("1", "0")), lenient=True
    )
    write, read = history.operations
    assert (write.outcome, write.ended) == (Kind.INFO, None)
    assert read.result == 7
    assert any("its write is treated as pending" in note for note in history.notes)


def test_lenient_reading_does_not_excuse_two_open_operations(tmp_path: Path) -> None:
    with pytest.raises(MalformedHistory, match="while its write was still open"):
        read_history(file(tmp_path, WRITE + WRITE), lenient=True)


# --- how much is taken in


@pytest.mark.slow
def test_a_line_of_100_megabytes_is_refused_before_it_is_read(tmp_path: Path) -> None:
    path = file(tmp_path, gzip.compress(WRITE.encode() + b'{"process":"' + b"x" * 100_000_000, compresslevel=1))
    with pytest.raises(MalformedHistory) as caught:
        read_history(path)
    assert str(caught.value) == (
        f"{path}, line 2: the line has more bytes than 16,777,216. "
        "If this is intended, raise the limit with --limit line=N"
    )


@pytest.mark.parametrize(
    ("limits", "name"),
    [
        (Limits(line_bytes_max=20), "line"),
        (Limits(bytes_max=70), "bytes"),
        (Limits(events_max=1), "events"),
        (Limits(depth_max=1), "depth"),
    ],
)
def test_every_limit_can_be_set_and_is_named_when_it_is_reached(tmp_path: Path, limits: Limits, name: str) -> None:
    path = file(tmp_path, WRITE.replace("7", "[[7]]") + WRITTEN)
    assert len(read_history(path)) == 2
    with pytest.raises(MalformedHistory, match=f"--limit {name}=N"):
        read_history(path, limits=limits)


# --- directories


def test_a_directory_is_searched_to_its_depths_in_order(tmp_path: Path) -> None:
    for name in ("b/2.jsonl", "b/1.log", "a.txt", "b/.hidden.jsonl", ".git/x.jsonl"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
    file(tmp_path, WRITE, "b/2.jsonl")
    file(tmp_path, "INFO  jepsen.util - 0\t:invoke\t:read\tnil\n", "b/1.log")
    file(tmp_path, "0 invoke read\n", "a.txt")
    file(tmp_path, WRITE, "b/.hidden.jsonl")
    file(tmp_path, WRITE, ".git/x.jsonl")
    file(tmp_path, '{"upheld":1,\n "system":"raft-kv"}\n', "plan.json")
    file(tmp_path, '{"upheld_trace":1,"nodes":[]}\n', "trace.jsonl")
    file(tmp_path, "# Read me\n\nAll of it.\n", "README.md")
    assert find_histories(tmp_path) == [tmp_path / "a.txt", tmp_path / "b/1.log", tmp_path / "b/2.jsonl"]


def test_a_directory_without_histories_is_an_error_that_says_so(tmp_path: Path) -> None:
    file(tmp_path, "# Read me\n", "README.md")
    with pytest.raises(UsageError, match=re.escape(f"{tmp_path}: no history in this directory")):
        find_histories(tmp_path)


def test_a_directory_that_does_not_exist_is_an_error_that_says_so(tmp_path: Path) -> None:
    with pytest.raises(UsageError, match="missing: no such directory"):
        find_histories(tmp_path / "missing")
