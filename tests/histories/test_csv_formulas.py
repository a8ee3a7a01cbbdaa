"""No cell of a written table is a formula, and the table reads back to the same history."""

from __future__ import annotations

import csv
import io
import re

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from upheld import Event, History, Kind, Map
from upheld.histories.formats.tables import csv_writer
from upheld.histories.header import Header
from upheld.histories.loading.options import ReadingOptions

TEXT = st.text("=+-@'\" \t\r\n;,\\1a\uff1d", min_size=1, max_size=5)
VALUES = (
    TEXT | st.integers(-9, 9) | st.sampled_from([-1.5, -1.0, -1e-9]) | st.tuples(TEXT) | TEXT.map(lambda t: Map({t: t}))
)


def read(text: str) -> History:
    return ReadingOptions().read_stream(io.BytesIO(text.encode()), "file")


@settings(max_examples=150, derandomize=True, deadline=None)
@given(TEXT, VALUES)
@example("=1+1", "'=1+1")
@example("-5", -5)
@example("\t=a", "a;=b")
@pytest.mark.slow
def test_text_is_protected_in_every_column_and_reads_back(text: str, value: object) -> None:
    fields: dict[str, object] = {
        "process": text,
        "action": text,
        "key": text,
        "value": value,
        "session": text,
        "node": text,
    }
    events = [Event(kind=Kind.INVOKE, **fields), Event(kind=Kind.INFO, error=value, **fields)]  # type: ignore[arg-type]
    history = History.of_events(events, header=Header(note=text))
    written = b"".join(csv_writer.write(history)).decode()
    for cell in (cell for row in csv.reader(io.StringIO(written, newline="")) for cell in row):
        assert not cell.lstrip().startswith(tuple("=+-@\uff1d")) or re.fullmatch(r"-\d[\d.e-]*", cell)
    assert not re.search(r';[\s"]*[=+@-]', written)
    assert (list(read(written)), read(written).header) == (list(history), history.header)


def test_numbers_are_written_as_they_are() -> None:
    history = read("0 invoke write -5\n")
    assert b",-5," in b"".join(csv_writer.write(history))


def test_unprotected_cells_read_as_before() -> None:
    history = read("process,type,f,value\n0,invoke,write,=1+1\n1,invoke,write,'=1+1\n")
    assert [event.value for event in history] == ["=1+1", "'=1+1"]
