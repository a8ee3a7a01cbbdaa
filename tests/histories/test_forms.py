"""One history in every form in which it may lie on a disk: packed, in other encodings, in a log, inside of something else."""

from __future__ import annotations

import bz2
import gzip
import io
import json
import lzma
import sys
import zipfile
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unicodedata import normalize

import pytest

from upheld.histories.errors import MalformedHistory, UsageError
from upheld.histories.files import read_history, write_history
from upheld.histories.loading.directories import find_histories
from upheld.histories.notation import parse

EVENTS = [
    {"process": 0, "type": "invoke", "f": "write", "value": "é7"},
    {"process": 0, "type": "ok", "f": "write"},
    {"process": 1, "type": "invoke", "f": "read"},
    {"process": 1, "type": "ok", "f": "read", "value": "é7"},
]
LINES = [json.dumps(event, ensure_ascii=False) for event in EVENTS]
PLAIN = "\n".join(LINES) + "\n"
SHORT = ["0 invoke write 7", "0 ok write", "1 invoke read", "1 ok read 7"]
JEPSEN = ["0\t:invoke\t:write\t7", "0\t:ok\t:write\t7", "1\t:invoke\t:read\tnil", "1\t:ok\t:read\t7"]
HISTORY = parse('0 invoke write "é7"\n0 ok write\n1 invoke read\n1 ok read "é7"')
STAMP = "2026-03-01T10:00:00.100Z INFO "


def file(folder: Path, content: str | bytes, name: str = "any.name") -> Path:
    path = folder / name
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    return path


def zipped(**files: str | bytes) -> bytes:
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return packed.getvalue()


# --- packed, and in other encodings


@pytest.mark.parametrize("pack", [gzip.compress, lzma.compress, bz2.compress, lambda told: zipped(a=told)])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be"])
@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
@pytest.mark.sampled
def test_what_it_is_packed_in_and_how_it_is_encoded_changes_nothing(
    tmp_path: Path, pack: Callable[[bytes], bytes], encoding: str, end: str
) -> None:
    told = PLAIN.replace("\n", end).encode(encoding)
    assert read_history(file(tmp_path, told)) == HISTORY
    assert read_history(file(tmp_path, pack(told))) == HISTORY


def test_a_zip_file_may_hold_other_things_than_the_one_history(tmp_path: Path) -> None:
    packed = zipped(**{"readme.txt": "All of it.\n", "__MACOSX/._h.jsonl": PLAIN, "run/h.jsonl": PLAIN})
    assert read_history(file(tmp_path, packed)) == HISTORY


@pytest.mark.parametrize(
    ("files", "complaint"),
    [
        ({"a.jsonl": PLAIN, "b.jsonl": PLAIN}, "the zip file contains 2 histories: a.jsonl, b.jsonl. Extract it"),
        ({"a.txt": "a\n", "b.txt": "b\n"}, "the zip file contains no history"),
        ({"xl/workbook.xml": "<x/>", "b": ""}, "cannot read spreadsheets. Save the sheet with the events as CSV"),
    ],
)
def test_a_zip_file_without_one_history_says_what_to_do(tmp_path: Path, files: dict[str, str], complaint: str) -> None:
    with pytest.raises(UsageError) as caught:
        read_history(file(tmp_path, zipped(**files)))
    assert complaint in str(caught.value)


@pytest.mark.parametrize("pack", [lzma.compress, bz2.compress, lambda told: zipped(a=told)])
def test_what_is_packed_and_cut_off_is_damaged(tmp_path: Path, pack: Callable[[bytes], bytes]) -> None:
    packed = pack((PLAIN * 2000).encode())
    with pytest.raises(MalformedHistory, match="corrupt or truncated"):
        read_history(file(tmp_path, packed[: len(packed) // 2]))


def test_a_pipe_may_bring_a_zip_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    class Pipe(io.BytesIO):
        def seekable(self) -> bool:
            return False

    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BufferedReader(Pipe(zipped(a=PLAIN)))))
    assert read_history("-") == HISTORY


# --- in an old code page


@pytest.mark.parametrize("encoding", ["windows-1252", "latin-1", "cp437", "cp850", "mac_roman"])
def test_a_code_page_must_be_named(tmp_path: Path, encoding: str) -> None:
    path = file(tmp_path, PLAIN.encode(encoding))
    with pytest.raises(MalformedHistory, match=r"line 1: not UTF-8 at byte .* --encoding cp1252"):
        read_history(path)
    assert read_history(path, encoding=encoding) == HISTORY


def test_the_colours_of_a_terminal_are_no_part_of_a_log(tmp_path: Path) -> None:
    coloured = "".join(f"\x1b[1;32m\x1b[KINFO\x1b[m\x1b[K {line}\x1b[0m\n" for line in SHORT)
    assert read_history(file(tmp_path, coloured * 1000)) == read_history(
        file(tmp_path, ("\n".join(SHORT) + "\n") * 1000)
    )


@pytest.mark.slow
def test_the_first_odd_character_may_come_late(tmp_path: Path) -> None:
    plain = "0 invoke write 7\n0 ok write\n" * 50_000
    path = file(tmp_path, plain.encode() + '0 invoke write "Köln"\n'.encode("cp1252"))
    assert read_history(path, encoding="cp1252")[-1].value == "Köln"
    with pytest.raises(MalformedHistory, match=r"line 100,?001: not UTF-8"):
        read_history(path)


@pytest.mark.parametrize(("text", "encoding"), [("東京表", "shift_jis"), ("Сёмга", "cp1251")])
def test_an_encoding_that_cannot_be_told_is_asked_for(tmp_path: Path, text: str, encoding: str) -> None:
    """Some of its characters are UTF-8, too, or have a backslash in them."""
    lines = "".join(f'{{"process":0,"type":"{kind}","f":"write","value":"{text}"}}\n' for kind in ("invoke", "ok"))
    path = file(tmp_path, lines.encode(encoding))
    assert read_history(path, encoding=encoding)[0].value == text
    with pytest.raises(MalformedHistory, match=r"line 1: not UTF-8 at byte .* --encoding cp1252"):
        read_history(path)


def test_files_in_several_encodings_that_were_joined_are_refused(tmp_path: Path) -> None:
    """A text would be another one in the other half."""
    with pytest.raises(MalformedHistory, match="line 5: not UTF-8 at byte"):
        read_history(file(tmp_path, PLAIN.encode() + PLAIN.encode("cp1252")))


@pytest.mark.parametrize("prefix", ["", "2026-03-01 10:00:00 INFO "], ids=["events", "log"])
@pytest.mark.parametrize("before", [1, pytest.param(4_000, marks=pytest.mark.slow)], ids=["early", "late"])
@pytest.mark.parametrize(("outer", "inner"), [("utf-8", "utf-16-le"), ("utf-8", "utf-16-be"), ("utf-16-le", "utf-8")])
def test_lines_in_utf16_among_others_are_never_skipped(tmp_path, prefix, before, outer, inner) -> None:
    text = "".join(f"{prefix}{json.dumps(event)}\r\n" for event in EVENTS)
    path = file(tmp_path, text.encode(outer) * before + (text * 2).encode(inner) + text.encode(outer))
    (tmp_path / "server.exe").write_bytes(b"MZ\x90\x00" + "a message of the program\r\n".encode("utf-16-le"))
    assert find_histories(tmp_path) == [path]
    with pytest.raises(MalformedHistory, match="mixes UTF-16 with another encoding"):
        read_history(path, lenient=True)


def test_japanese_whose_utf16_has_only_ascii_bytes_is_one_encoding(tmp_path: Path) -> None:
    value = "あいうえお" * 4 + "上"
    assert value.encode("utf-16-le").isascii()
    path = file(tmp_path, f'0 invoke write "{value}"\n0 ok write\n'.encode("utf-16"))
    assert next(iter(read_history(path))).value == value


def test_an_encoding_has_a_name_that_is_known(tmp_path: Path) -> None:
    for name in ("klingon", "hex"):
        with pytest.raises(UsageError, match=f"unknown encoding '{name}'; try cp1252"):
            read_history(file(tmp_path, PLAIN), encoding=name)


def test_an_action_is_the_same_in_every_normal_form_of_unicode(tmp_path: Path) -> None:
    """macOS writes an accent as a character of its own."""
    composed, apart = (normalize(form, "écrire") for form in ("NFC", "NFD"))
    text = f'0 invoke "{composed}" 7\n0 ok "{apart}"\n0 invoke "{apart}" 8\n'
    assert [operation.action for operation in read_history(file(tmp_path, text)).operations] == [composed, composed]


# --- in a log

LOGS = {
    "a time": [STAMP + line for line in LINES],
    "Python's logging": ["INFO:root:" + line for line in LINES],
    "dicts that Python printed": [f"INFO:root:{event}" for event in EVENTS],
    "a container": ["client-1  | " + line for line in LINES],
    "a message in JSON": [json.dumps({"level": "info", "msg": line}) for line in LINES],
    "an event in JSON": [json.dumps({"time": "2026-03-01T10:00:00Z", "event": event}) for event in EVENTS],
    "a container's log of a program's": [
        json.dumps({"log": STAMP + line + "\n", "stream": "stdout"}) for line in LINES
    ],
    "a message between quotation marks": [f'time="10:00:00" level=info msg={json.dumps(line)}' for line in LINES],
    "more behind it": [f"10:00:00 sent {line} (3 ms)\x1b[0m" for line in LINES],
}


@pytest.mark.parametrize("lines", LOGS.values(), ids=LOGS.keys())
def test_events_are_found_in_what_a_logger_writes(tmp_path: Path, lines: list[str]) -> None:
    other = lines[0].replace(LINES[0], "ready").replace(str(EVENTS[0]), "ready")
    other = "ready" if "invoke" in other else other
    history = read_history(file(tmp_path, "\n".join([other, *lines[:2], other, *lines[2:]]) + "\n"))
    assert history == HISTORY
    assert list(history.lines) == [2, 3, 5, 6]
    assert [(entry.name, entry.count) for entry in history.coverage] == [("other log lines", 2)]


@pytest.mark.parametrize("lines", [SHORT, JEPSEN], ids=["short", "jepsen"])
@pytest.mark.parametrize("before", [STAMP, "[10:00:00] client: ", "I0301 10:00:00.100 17 main.go:12] "])
def test_events_in_words_are_found_in_a_log(tmp_path: Path, lines: list[str], before: str) -> None:
    told = "".join(f"{before}{line}\n" for line in lines)
    first, second = read_history(file(tmp_path, told)).operations
    assert (first.argument, second.result) == (7, 7)


def test_the_fields_of_an_event_may_stand_among_those_of_a_logger(tmp_path: Path) -> None:
    told = [
        {"time": f"2026-03-01T10:00:0{at}.5Z", "level": "INFO", "msg": "op"} | each for at, each in enumerate(EVENTS)
    ]
    history = read_history(file(tmp_path, "".join(json.dumps(line) + "\n" for line in told)))
    assert [operation.result for operation in history.operations][1] == "é7"
    assert history[1].time - history[0].time == 10**9


def test_a_broken_event_in_a_log_is_not_passed_over(tmp_path: Path) -> None:
    lines = [STAMP + line for line in LINES]
    lines[1] = lines[1][:-9]
    with pytest.raises(MalformedHistory, match="line 2: not JSON"):
        read_history(file(tmp_path, "\n".join(lines) + "\n"))


def test_the_first_event_of_a_log_may_come_late(tmp_path: Path) -> None:
    told = "2026-03-01 10:00:00 INFO installing\n" * 2000 + "".join(f"{STAMP}{line}\n" for line in LINES)
    assert read_history(file(tmp_path, told)) == HISTORY


def test_a_text_that_quotes_events_is_no_log(tmp_path: Path) -> None:
    file(tmp_path, "# How to record\n\n```\n" + PLAIN + "```\n")
    with pytest.raises(UsageError, match="no history in this directory"):
        find_histories(tmp_path)


# --- behind or inside of something else


def test_a_banner_is_left_out_where_that_is_allowed(tmp_path: Path) -> None:
    path = file(tmp_path, "starting 2 clients\n\n" + PLAIN)
    with pytest.raises(MalformedHistory) as caught:
        read_history(path)
    assert str(caught.value) == (
        f"{path}, line 1: not an event; the history starts on line 3. Pass --lenient to skip the lines before it"
    )
    history = read_history(path, lenient=True)
    assert history == HISTORY
    assert list(history.lines) == [3, 4, 5, 6]
    assert history.notes[0].startswith("skipped: line 1: not an event; the history starts on line 3")


@pytest.mark.parametrize("indent", [None, 1])
def test_an_array_may_stand_behind_a_banner(tmp_path: Path, indent: int | None) -> None:
    told = "starting 2 clients\n" + json.dumps(EVENTS, indent=indent).replace("}, {", "},\n{")
    assert read_history(file(tmp_path, told), lenient=True) == HISTORY


@pytest.mark.parametrize("indent", [None, 2])
@pytest.mark.parametrize("name", ["history", "events", "ops"])
def test_a_list_of_events_may_be_a_field_of_an_object(tmp_path: Path, name: str, indent: int | None) -> None:
    told = {"run": 3, "nodes": [{"name": "n1"}], name: EVENTS, "results": {"valid?": True}}
    assert read_history(file(tmp_path, json.dumps(told, indent=indent))) == HISTORY


@pytest.mark.slow
def test_a_list_in_an_object_may_begin_late_and_be_long(tmp_path: Path) -> None:
    told = {"settings": ["x" * 99] * 999, "history": EVENTS * 20_000}
    assert len(read_history(file(tmp_path, json.dumps(told)))) == 80_000


def test_an_object_with_two_lists_of_events_is_refused(tmp_path: Path) -> None:
    with pytest.raises(MalformedHistory, match="a second list of events"):
        read_history(file(tmp_path, json.dumps({"a": EVENTS, "b": EVENTS})))


@pytest.mark.parametrize("indent", [None, 1])
def test_what_is_wrong_in_an_array_names_the_event(tmp_path: Path, indent: int | None) -> None:
    path = file(tmp_path, json.dumps([*EVENTS[:2], {"process": 0, "type": "okay", "f": "read"}], indent=indent))
    with pytest.raises(MalformedHistory, match=r"event 3, field 'type': unknown type \"okay\""):
        read_history(path)


def test_what_does_not_fit_in_an_array_of_one_line_names_the_event(tmp_path: Path) -> None:
    with pytest.raises(MalformedHistory, match="line 1, event 3, field 'process': process 1 completed read without"):
        read_history(file(tmp_path, json.dumps([*EVENTS[:2], EVENTS[3]])))


# --- as other programs save it


@pytest.mark.parametrize(
    "change",
    [
        lambda event: dict(reversed(event.items())),
        lambda event: {**event, "type": f" {event['type'].upper()}"},
        lambda event: (
            {**event, "process": float(event["process"]), "time": 5.0}
            | ({"index": float(event["index"])} if "index" in event else {})
        ),
        lambda event: {**event, "time": "5"} | ({"index": str(event["index"])} if "index" in event else {}),
    ],
    ids=["other order of fields", "other letter case", "whole fractions", "numbers as text"],
)
@pytest.mark.parametrize("name", ["json", "jepsen-json"])
def test_objects_may_be_saved_again_by_other_programs(tmp_path: Path, name: str, change: Callable[..., Any]) -> None:
    write_history(HISTORY, tmp_path / "history.json", format=name)
    told = json.loads((tmp_path / "history.json").read_text())
    changed = [change(event) if "type" in event else event for event in told]
    again = read_history(file(tmp_path, json.dumps(changed)))
    assert [str(each) for each in again.operations] == [
        str(each) for each in read_history(tmp_path / "history.json").operations
    ]


# --- torn


@pytest.mark.parametrize("before", ["", STAMP])
@pytest.mark.parametrize("lines", [SHORT, JEPSEN], ids=["short", "jepsen"])
def test_a_value_that_may_go_on_is_not_believed_at_the_end_of_a_file_without_a_last_end_of_line(
    tmp_path: Path, lines: list[str], before: str
) -> None:
    written = [before + line.replace("7", "1234") for line in lines]
    assert read_history(file(tmp_path, "\n".join(written))).operations[1].result == 1234
    path = file(tmp_path, "\n".join(written)[:-2])
    with pytest.raises(
        MalformedHistory, match="line 4: the last line has no newline and may be truncated: 12 may be the start of"
    ):
        read_history(path)
    lenient = read_history(path, lenient=True)
    assert lenient.operations[1].result == 1234
    assert "12 is read as 1234, the only value with that prefix" in lenient.notes[-1]


def test_a_lenient_reader_leaves_out_what_may_be_either_of_two(tmp_path: Path) -> None:
    path = file(tmp_path, "0 invoke write 123\n0 ok write\n0 invoke write 124\n0 ok write\n1 invoke read\n1 ok read 12")
    assert read_history(path, lenient=True).operations[2].is_pending


@pytest.mark.parametrize("before", ["", STAMP])
@pytest.mark.parametrize("lines", [SHORT, JEPSEN], ids=["short", "jepsen"])
def test_a_whole_file_may_lack_its_last_end_of_line(tmp_path: Path, lines: list[str], before: str) -> None:
    """Nobody wrote 9, nor anything that begins with it: whatever stood there, it is as wrong."""
    told = [before + line for line in lines]
    told[-1] = told[-1].replace("7", "9")
    history = read_history(file(tmp_path, "\n".join(told)))
    assert history == read_history(file(tmp_path, "\n".join(told) + "\n"))
    assert history.operations[1].result == 9


WROTE = "0 invoke write 7\n0 ok write\n"


@pytest.mark.parametrize(
    "last",
    ["1 invoke read", "1 ok read 7 # as it should", '1 ok read "x"', "1 ok read null", "1 ok read [7", "# the end",
     "1 info read error=timeout", "1 ok read 7 time=25", "1 fail read", "0 invoke add 12\n0 ok add 12"],
)  # fmt: skip
def test_what_cannot_be_a_part_of_something_else_is_believed(tmp_path: Path, last: str) -> None:
    before = WROTE + "1 invoke read time=20\n" * last.startswith("1 ") * ("invoke" not in last)
    closed = last + "]" * last.endswith("[7")
    assert read_history(file(tmp_path, before + closed)) == read_history(file(tmp_path, before + closed + "\n"))


@pytest.mark.parametrize(
    ("before", "last"),
    [
        (WROTE + "1 invoke read\n", "1 ok read nul"),
        (WROTE + "1 invoke read time=200\n", "1 ok read 7 time=21"),
        (WROTE, "1 invoke rea"),
        ("0 invoke add 1\n0 ok add\n1 invoke read\n", "1 ok read 1"),
        ("0 invoke add 7\n0 ok add\n1 invoke read\n", "1 ok read 1"),
    ],
)
def test_what_may_have_been_longer_is_asked_for(tmp_path: Path, before: str, last: str) -> None:
    """A null, a time that goes on, a read, and a count of which nobody said anything."""
    with pytest.raises(MalformedHistory, match=r"the last line .*truncated"):
        read_history(file(tmp_path, before + last))


@pytest.mark.parametrize(
    "content", ['{"process":0,"typ":"invoke"}', '{"a":{"b":[1]}}', '{"process":0,"type":"begin","f":"x"}']
)
def test_a_whole_file_in_another_form_is_not_called_truncated(tmp_path: Path, content: str) -> None:
    with pytest.raises(MalformedHistory) as caught:
        read_history(file(tmp_path, content))
    assert "truncated" not in str(caught.value)


def test_where_nothing_is_recognised_the_least_history_is_shown_and_is_one(tmp_path: Path) -> None:
    with pytest.raises(MalformedHistory) as caught:
        read_history(file(tmp_path, "Dear all,\n"))
    first, _, second = str(caught.value).partition("such as ")[2].partition(" and ")
    shown = f"{first}\n{second.partition(';')[0]}\n"
    assert len(read_history(file(tmp_path, shown)).operations) == 1
