"""Recordings of operations that are longer than the memory are converted part by part, to what they would be if they were held."""

from __future__ import annotations

import json
import tracemalloc
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
from hypothesis import given
from hypothesis import strategies as st
from long_files import few_at_once, outcome

from upheld.histories.files import convert_history, write_history
from upheld.histories.formats.tables import time_columns as table_clocks
from upheld.histories.loading.options import ReadingOptions

Row = dict[str, Any]

TIMES = st.integers(0, 9)
ROWS = st.lists(
    st.fixed_dictionaries(
        {
            "client": st.sampled_from(["A", "A", "B", "A/2", 1, "1"]),
            "op": st.sampled_from(["get", "put", "cas"]),
            "key": st.sampled_from(["x", "y"]),
            "value": st.sampled_from([1, 2, "timeout", "a,b"]),
            "result": st.sampled_from([1, 2, "timeout"]),
            "start": TIMES,
            "end": st.none() | TIMES,
        }
    ).map(lambda row: {**row, "end": None if row["end"] is None else row["start"] + row["end"]}),
    min_size=1,
    max_size=14,
)


def as_csv(rows: Sequence[Row]) -> str:
    names = ("client", "op", "key", "value", "result", "start", "end")
    cells = ([json.dumps(row[name]) if isinstance(row[name], str) else row[name] for name in names] for row in rows)
    lines = (",".join("" if cell is None else str(cell) for cell in row) for row in cells)
    return "\n".join(("client,op,key,value,result,start_ms,end_ms", *lines, ""))


def as_dates(rows: Sequence[Row]) -> str:
    def date(time: int | None) -> str | None:
        return None if time is None else f"2026-03-01 10:00:{time // 100:02}.{time % 100:02}"

    return as_csv([{**row, "start": date(row["start"]), "end": date(row["end"])} for row in rows])


def as_events(rows: Sequence[Row]) -> str:
    told = ((row, kind) for row in rows for kind in ("invoke", "ok"))
    lines = (f"{row['client']},{kind},{row['op']},{row['value']!r},{row['start']}.5" for row, kind in told)
    return "\n".join(("process,type,f,value,time_ms", *lines, ""))


def as_objects(rows: Sequence[Row]) -> str:
    return "".join(f"{json.dumps({name: cell for name, cell in row.items() if cell is not None})}\n" for row in rows)


def as_one_array(rows: Sequence[Row]) -> str:
    return json.dumps(rows)


def as_logfmt(rows: Sequence[Row]) -> str:
    return "\n".join(
        " ".join(f"{name}={json.dumps(cell)}" for name, cell in row.items() if cell is not None) for row in rows
    )


def as_porcupine(rows: Sequence[Row]) -> str:
    return json.dumps(
        [
            {
                "ClientId": row["client"],
                "Input": {"Op": row["op"], "Key": row["key"], "Value": row["value"]},
                "Output": {"Value": row["result"]},
                "Call": row["start"],
                "Return": 2**63 - 1 if row["end"] is None else row["end"],
            }
            for row in rows
        ],
        indent=1,
    )


def as_etcd(rows: Sequence[Row]) -> str:
    def request(row: Row) -> Row:
        if row["op"] == "get":
            found = [{"Key": key, "Value": {"Value": str(row["result"])}} for key in "xyz"]
            asked = {"Type": "range", "Range": {"Start": row["key"], "End": "\0"}}
            return {"Input": {**asked, "Txn": None}, "Output": {"Range": {"KVs": found, "Count": 3}}}
        put = {"Type": "put-operation", "Put": {"Key": row["key"], "Value": {"Value": str(row["value"])}, "LeaseID": 7}}
        gone = {"Type": "leaseRevoke", "LeaseRevoke": {"LeaseID": 7}, "Txn": None}
        asked = {"Type": "txn", "Txn": {"OperationsOnSuccess": [put]}}
        return {"Input": gone if row["op"] == "cas" else asked, "Output": {"Txn": {"Results": [{}]}}}

    told = ({**request(row), "ClientId": row["client"], "Call": row["start"], "Return": row["end"]} for row in rows)
    return "".join(f"{json.dumps(each)}\n" for each in told)


def as_spans(rows: Sequence[Row]) -> str:
    def span(row: Row) -> Row:
        told = [
            {"key": name, "value": {"stringValue": str(row[name])}} for name in ("client", "key", "value", "result")
        ]
        times = {"startTimeUnixNano": row["start"], "endTimeUnixNano": row["end"] or 0}
        return {"name": row["op"], "kind": 3 if row["value"] != 2 else 1, "attributes": told, **times}

    return "".join(f'{{"resourceSpans":[{{"scopeSpans":[{{"spans":[{json.dumps(span(row))}]}}]}}]}}\n' for row in rows)


FORMS = [as_csv, as_dates, as_events, as_objects, as_one_array, as_logfmt, as_porcupine, as_etcd, as_spans]


@pytest.mark.parametrize("form", FORMS, ids=lambda form: form.__name__)
@given(rows=ROWS, size=st.integers(1, 5), options=st.sampled_from([ReadingOptions(), ReadingOptions(lenient=True)]))
@pytest.mark.long
def test_operations_that_are_sorted_part_by_part_are_those_that_are_sorted_at_once(
    tmp_path_factory: pytest.TempPathFactory,
    form: Callable[[Sequence[Row]], str],
    rows: Sequence[Row],
    size: int,
    options: ReadingOptions,
) -> None:
    source, target = (tmp_path_factory.getbasetemp() / name for name in ("source", "target"))
    source.write_text(form(rows))

    def whole() -> tuple[str, ...]:
        history = options.read(source)
        write_history(history, target)
        return history.remarks

    expected = outcome(whole, target)
    with few_at_once(size):
        assert outcome(lambda: convert_history(source, target, options=options).remarks, target) == expected


@pytest.mark.parametrize("form", FORMS, ids=lambda form: form.__name__)
@pytest.mark.long
def test_ten_times_as_many_operations_need_no_more_memory(tmp_path: Path, form: Callable[[Sequence[Row]], str]) -> None:
    def peak(size: int) -> int:
        source = tmp_path / "source"
        row = {"key": "x", "value": 1, "result": 1}
        told = [{"client": n % 5, "op": "get", "start": n + 1, "end": n + 3, **row} for n in range(size)]
        source.write_text(form(told))
        del told
        tracemalloc.start()
        try:
            convert_history(source, tmp_path / "target")
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    with few_at_once(100), patch.object(table_clocks, "_SAMPLE_MIN", 100):
        peak(10)  # whatever is remembered for good
        assert any(peak(2_500) < 1.5 * peak(250) for _ in range(2))  # a table of the interpreter may grow once
