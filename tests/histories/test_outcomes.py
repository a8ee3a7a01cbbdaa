"""Statuses, errors and flags have the same meaning in every format, and each decision is in the coverage."""

from __future__ import annotations

import csv
import io
import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from upheld import History, parse
from upheld.checkers.assess import assess
from upheld.checkers.verdict import verdict_name
from upheld.histories.coverage import CoverageEntry
from upheld.histories.errors import UsageError
from upheld.histories.files import convert_history, read_history
from upheld.histories.loading.options import ReadingOptions
from upheld.histories.outcomes.actions import classify_action
from upheld.histories.tally import NAMES_MAX

Row = dict[str, Any]


def timed(rows: list[Row]) -> list[Row]:
    return [{"client": 0, "key": "x", "start": 10 * at + 1, "end": 10 * at + 5, **row} for at, row in enumerate(rows)]


def as_csv(rows: list[Row]) -> str:
    text = io.StringIO()
    writer = csv.DictWriter(text, list(dict.fromkeys(name for row in rows for name in row)))
    writer.writeheader()
    writer.writerows(rows)
    return text.getvalue()


def as_records(rows: list[Row]) -> str:
    return "".join(f"{json.dumps(row)}\n" for row in rows)


def as_logfmt(rows: list[Row]) -> str:
    return "".join(" ".join(f"{name}={json.dumps(cell)}" for name, cell in row.items()) + "\n" for row in rows)


def as_event_rows(rows: list[Row]) -> str:
    events = []
    for row in rows:
        request = {name: row[name] for name in ("client", "op", "key", "value") if name in row}
        response = {name: cell for name, cell in row.items() if name not in {"value", "start", "end"}}
        events += [{"type": "call", **request}, {"type": "return", **response}]
    return as_records(events)


def as_porcupine(rows: list[Row]) -> str:
    def operation(row: Row) -> Row:
        request = {"Op": row["op"], "Key": row["key"], "Value": row.get("value", 0)}
        others = {name: row[name] for name in row.keys() - {"client", "op", "key", "value", "result", "start", "end"}}
        return {
            "Input": request,
            "Output": {"Value": row.get("result"), **others},
            "Call": row["start"],
            "Return": row["end"],
        }

    return json.dumps([operation(row) for row in rows])


def as_spans(rows: list[Row], status: Row | None = None) -> str:
    def span(row: Row) -> Row:
        names = [name for name in row if name not in {"op", "start", "end"}]
        kinds = {str: "stringValue", int: "intValue", bool: "boolValue"}
        attributes = [{"key": name, "value": {kinds[type(row[name])]: row[name]}} for name in names]
        times = {"startTimeUnixNano": row["start"], "endTimeUnixNano": row["end"]}
        return {"name": row["op"], "attributes": attributes, "status": status or {}, **times}

    return json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": [span(row) for row in rows]}]}]})


def read(folder: Path, text: str, **options: Any) -> History:
    path = folder / "history"
    path.write_text(text)
    return read_history(path, **options)


def outcomes(history: History) -> list[str]:
    return ["absent" if each.result is None else str(each.outcome) for each in history.operations]


def entries(history: History) -> dict[str, CoverageEntry]:
    return {entry.name: entry for entry in assess(history).verdict.coverage}


def verdict(history: History) -> str:
    return verdict_name(assess(history).verdict)


FORMS = [as_csv, as_records, as_logfmt, as_event_rows, as_porcupine, as_spans]
PUT, GET = {"op": "put", "value": 1}, {"op": "get", "result": 1}
KNOWN = {
    "ok ok": [{"status": "OK"}, {"err": "OK"}, {"status": 200}, {"status": "201 Created"}, {"grpc_code": 0},
              {"error": "<nil>"}, {"success": True}, {"unknown": False}, {"timeout": 5000}],
    "fail absent": [{"status": 404}, {"http.response.status_code": "404 Not Found"}, {"err": "ErrNoKey"},
                    {"status": "NOT_FOUND"}, {"status": "StatusCode.NOT_FOUND"}, {"rpc.grpc.status_code": 5},
                    {"error": "rpc error: code = NotFound desc = timeout"}, {"error": "store: key x not found"},
                    {"error": "s3.model.NoSuchKeyException"}, {"status": "error", "error": "not found"},
                    {"status": 200, "error": "ErrNoKey"}, {"status": 404, "error.type": "404"}],
    "fail fail": [{"status": 412}, {"status": 409}, {"err": "ErrVersion"}, {"status": "FailedPrecondition"},
                  {"grpc_status": 9}, {"status": 403}, {"status": "rejected"}],
    "info info": [{"status": 500}, {"status": "504 Gateway Timeout"}, {"err": "ErrMaybe"}, {"err": "ErrWrongLeader"},
                  {"status": "DEADLINE_EXCEEDED"}, {"grpc_code": 14}, {"grpc_code": 8}, {"unknown": True},
                  {"timeout": True}, {"error": "leader not found"}, {"error": "the disk is on fire"},
                  {"error.type": "java.net.SocketTimeoutException"}, {"status": "fail", "error": "timeout"},
                  {"success": True, "unknown": True}, {"found": False, "error": "timeout"},
                  {"found": False, "success": False}],
}  # fmt: skip


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("expected", KNOWN)
@pytest.mark.sampled
def test_known_words_mean_the_same_in_every_format(tmp_path: Path, form: Callable[..., str], expected: str) -> None:
    for fields in KNOWN[expected]:
        history = read(tmp_path, form(timed([PUT | fields, GET | fields])))
        assert outcomes(history) == expected.split(), fields
        assert not history.coverage.unchecked, fields


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize(
    ("fields", "word"),
    [
        pytest.param({"status": 418}, "418", id="unknown HTTP status"),
        pytest.param({"status": 202}, "202", id="accepted is not done"),
        pytest.param({"status": 5}, "5", id="number of an unknown scheme"),
        pytest.param({"err": "ErrBusy"}, "ErrBusy", id="unknown error word"),
        pytest.param({"error": "table a, b not found"}, "table a b not found", id="something else is missing"),
        pytest.param({"status": 200, "error": "timeout"}, "timeout", id="contradiction"),
    ],
)
@pytest.mark.sampled
def test_an_unknown_word_is_undecided_until_it_is_given(
    tmp_path: Path, form: Callable[..., str], fields: Row, word: str
) -> None:
    text = form(timed([PUT, GET, {"op": "get"} | fields, {"op": "get"} | fields]))
    history = read(tmp_path, text)
    (entry,) = history.coverage.unchecked
    assert (entry.name, entry.count, verdict(history)) == (word, 2, "undecided")
    assert "--outcomes" in entry.remedy
    assert verdict(read(tmp_path, text, outcomes={word: "absent"})) == "refuted"
    assert verdict(read(tmp_path, text, outcomes={word.lower(): "info"})) == "upheld"


def test_a_decision_has_its_count_and_first_line(tmp_path: Path) -> None:
    rows = [PUT | {"status": 200}, {"op": "get", "status": 404, "result": "no"}, PUT | {"status": 404}]
    found = entries(read(tmp_path, as_csv(timed(rows))))
    assert (found["404"].count, found["404"].line, found["404"].treatment) == (2, 3, "interpreted")
    assert found["result where the read found nothing"].line == 3


@pytest.mark.parametrize(
    ("fields", "error"),
    [
        ({"status": 412, "error": "try again"}, 412),
        ({"err": "ErrVersion"}, "ErrVersion"),
        ({"grpc_code": 9}, "FAILED_PRECONDITION"),
    ],
)
def test_a_failed_precondition_keeps_its_word(fields: Row, error: Any) -> None:
    assert History.from_table(timed([PUT | fields])).operations[0].error == error


def test_a_failed_precondition_of_a_cas_can_be_observed() -> None:
    rows = timed([PUT, {"op": "cas", "old": 1, "value": 2, "status": 412}, GET])
    assert verdict(read_history(rows)) == "upheld"
    assert entries(read_history(rows))["failed cas"].treatment == "ignored"
    observed = read_history(rows, failed_cas="observe")
    assert (verdict(observed), entries(observed)["failed cas"].count) == ("refuted", 1)


def test_a_word_in_place_of_a_result_is_a_value_if_it_was_written() -> None:
    reading = {"op": "get", "result": "timeout"}
    assert outcomes(History.from_table(timed([PUT, reading]))) == ["ok", "info"]
    assert outcomes(History.from_table(timed([{"op": "cas", "value": [1, "timeout"]}, reading]))) == ["ok", "ok"]


def test_a_found_flag_is_the_outcome_of_a_read_and_the_result_of_a_delete() -> None:
    rows = [{"op": action, "found": False} for action in ("get", "delete", "dequeue")]
    assert [each.result for each in History.from_table(timed(rows)).operations] == [None, False, None]


def test_not_found_is_unchecked_for_an_action_that_may_read_or_update() -> None:
    rows = timed([{"op": "holen", "status": 404}])
    assert [entry.name for entry in read_history(rows).coverage.unchecked] == ["404"]
    assert outcomes(read_history(rows, outcomes={"404": "absent"})) == ["absent"]


@pytest.mark.parametrize(
    ("status", "fields", "expected"),
    [
        pytest.param({"code": 2}, {}, "info", id="error"),
        pytest.param({"code": "STATUS_CODE_OK"}, {}, "ok", id="code by name"),
        pytest.param({"code": 1}, {"status": "timeout"}, "info", id="attribute beats ok"),
        pytest.param({"code": 2}, {"http.response.status_code": 412}, "fail", id="attribute refines error"),
        pytest.param({"code": 2, "message": "ErrVersion"}, {}, "fail", id="message refines error"),
    ],
)
def test_the_status_of_a_span(tmp_path: Path, status: Row, fields: Row, expected: str) -> None:
    assert outcomes(read(tmp_path, as_spans(timed([PUT | fields]), status))) == [expected]


def test_the_type_of_an_event_row_may_be_a_status(tmp_path: Path) -> None:
    text = "client,type,op,value\n0,call,put,1\n0,200,put,\n0,call,get,\n0,ErrNoKey,get,\n"
    assert outcomes(read(tmp_path, text)) == ["ok", "absent"]


def test_endless_distinct_messages_give_a_bounded_coverage() -> None:
    rows = timed([PUT | {"status": f"odd{number}"} for number in range(2 * NAMES_MAX)])
    unchecked = History.from_table(rows).coverage.unchecked
    assert (len(unchecked), sum(entry.count for entry in unchecked)) == (NAMES_MAX + 1, 2 * NAMES_MAX)


WRITE = "0 invoke put x: 1\n0 ok put\n"
NOT_FOUND = "1 invoke get x:\n1 fail get error=not-found\n"
DELETE = "2 invoke delete x:\n2 ok delete\n"
READ = "1 invoke get x:\n1 ok get 1\n"


@pytest.mark.parametrize(
    ("text", "treatment"),
    [
        pytest.param(NOT_FOUND + WRITE + READ, "ignored", id="before the write"),
        pytest.param(WRITE + READ + NOT_FOUND.replace("x:", "y:"), "ignored", id="another key"),
        pytest.param(WRITE + READ + DELETE + NOT_FOUND, "ignored", id="after a delete"),
        pytest.param(WRITE + READ + NOT_FOUND, "unchecked", id="lost write"),
        pytest.param(DELETE + WRITE + READ + NOT_FOUND.replace("fail", "info"), "unchecked", id="lost after a delete"),
    ],
)
def test_a_failed_read_that_found_nothing_cannot_hide_a_lost_write(tmp_path: Path, text: str, treatment: str) -> None:
    history = read(tmp_path, text)
    assert history == parse(text)
    assert entries(history)["not-found"].treatment == treatment
    assert verdict(history) == ("upheld" if treatment == "ignored" else "undecided")
    given = read(tmp_path, text, outcomes={"not-found": "absent"})
    assert verdict(given) == ("upheld" if treatment == "ignored" else "refuted")


def test_a_given_word_keeps_the_pairs_of_jepsen(tmp_path: Path) -> None:
    lines = (":invoke\t:write\t[1 5]", ":ok\t:write\t[1 5]", ":invoke\t:read\t[1 nil]", ":fail\t:read\t:not-found")
    history = read(tmp_path, "".join(f"0\t{line}\n" for line in lines), outcomes={"not-found": "absent"})
    assert (str(history.operations[1]), verdict(history)) == ("process 0: read(1) -> null", "refuted")


@pytest.mark.parametrize(
    ("field", "word"), [("error=timeout", "timeout"), ("status=503", "503"), ("success=false", "success:false")]
)
def test_an_ok_event_that_reports_an_error_neither_refutes_nor_upholds(tmp_path: Path, field: str, word: str) -> None:
    text = WRITE + f"0 invoke put x: 2\n0 ok put {field}\n" + READ
    assert verdict(read(tmp_path, text)) == "undecided"
    assert verdict(read(tmp_path, text.replace("get 1", "get 2"))) == "undecided"
    assert verdict(read(tmp_path, text, outcomes={word: "info"})) == "upheld"
    assert verdict(read(tmp_path, text, outcomes={word: "ok"})) == "refuted"


@pytest.mark.parametrize(
    "text",
    [
        pytest.param("1 invoke get x:\n1 ok get null error=not-found\n", id="absent and null"),
        pytest.param("1 invoke get x:\n1 ok get null error=CacheCold\n", id="expected exception"),
        pytest.param("1 invoke cas x: [5,6]\n1 ok cas false error=precondition-failed\n", id="refused cas"),
        pytest.param("1 invoke put x: 3\n1 ok put status=200\n", id="agreeing status"),
        pytest.param("1 invoke put x: 3\n1 fail put error=whatever\n", id="explicit failure"),
    ],
)
def test_fields_that_agree_with_the_type_change_nothing(text: str) -> None:
    assert verdict(parse(text + WRITE + READ)) == "upheld"


def test_lines_that_lenient_skips_are_accepted(tmp_path: Path) -> None:
    history = read(tmp_path, WRITE + "0 bogus\n" + READ + "0 bogus\n", lenient=True)
    entry = entries(history)["malformed"]
    assert (entry.treatment, entry.count, entry.line, verdict(history)) == ("accepted", 2, 3, "upheld")


def test_conversion_applies_given_words_and_reports_unknown_ones(tmp_path: Path) -> None:
    source, target = tmp_path / "source", tmp_path / "target"
    source.write_text(as_csv(timed([PUT | {"status": "busy"}])))
    assert "--outcomes busy=" in convert_history(source, target).remarks[0]
    assert not convert_history(source, target, options=ReadingOptions(outcomes={"busy": "fail"})).remarks
    assert outcomes(read_history(target)) == ["fail"]


def test_an_unknown_meaning_is_refused() -> None:
    with pytest.raises(UsageError, match="unknown outcome 'maybe' for 'busy'; use one of ok, fail, info, absent"):
        read_history(timed([PUT]), outcomes={"busy": "maybe"})


@pytest.mark.parametrize(
    ("action", "expected"),
    [("kv.GetItem", "read"), ("GET /objects/put", "read"), ("getAndSet", "other"), ("fetch_add", "other"),
     ("putIfAbsent", "other"), ("pollFirst", "take"), ("compareAndSet", "swap"), ("DEL", "delete"), ("", "other")],
)  # fmt: skip
def test_actions_are_classified_by_their_verb(action: str, expected: str) -> None:
    assert classify_action(action) == expected
