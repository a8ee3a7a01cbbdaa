"""Histories that are longer than the memory are converted page by page, to what they would be if they were held."""

from __future__ import annotations

import errno
import tempfile
import tracemalloc
from collections.abc import Callable
from pathlib import Path
from unittest.mock import patch

import pytest
from hypothesis import given
from hypothesis import strategies as st

from upheld.histories.errors import UpheldError, UsageError
from upheld.histories.files import Conversion, convert_history, write_history
from upheld.histories.formats import registry as formats
from upheld.histories.formats.json.jsonl import encode_event
from upheld.histories.formats.tables import csv_table as table
from upheld.histories.io import chunks as unpacking
from upheld.histories.io import sources
from upheld.histories.loading import spilling as long_draft
from upheld.histories.loading.options import ReadingOptions
from upheld.histories.notation import parse

FORMATS = ["jsonl", "json", "edn", "jepsen-json", "csv", "short"]


@st.composite
def files(draw: st.DrawFn) -> bytes:
    """The lines of some clients and a nemesis, who mostly take turns in asking and being answered."""
    lines, opened = list[str](), dict[str, str]()
    for _ in range(draw(st.integers(1, 14))):
        process = draw(st.sampled_from(["0", "1", "2", "a", "operator", "nemesis"]))
        time = draw(st.sampled_from(["", "", f" time={len(lines)}", " time=3"]))
        more = draw(st.sampled_from(["", "", "", " error=[1]", " node=n1", " more=1", " session=s"]))
        if process == "nemesis":
            lines.append(f'nemesis info cut ["n{len(lines)}"]{time}{more}')
        elif process in opened and draw(st.integers(0, 9)):
            kind = draw(st.sampled_from(["ok", "ok", "ok", "fail", "info"]))
            value = draw(st.sampled_from(["", "null", "7", "true", "false", "[1,null]", "[1,2]"]))
            lines.append(f"{process} {kind} {opened.pop(process)} {value}{time}{more}")
        else:
            action = opened[process] = draw(st.sampled_from(["read", "write", "cas", "put", "txn", "join"]))
            asked = draw(st.sampled_from(["", "7", "x: 7", "x:", "[1,null]", "[1,[2,3]]"]))
            kind = draw(st.sampled_from(["invoke"] * 9 + ["ok"]))
            lines.append(f"{process} {kind} {action} {asked}{time}{more}")
    if draw(st.booleans()):
        return "\n".join((*lines, *draw(st.sampled_from([[""], [""], []])))).encode()
    events = parse("\n".join(lines))
    if draw(st.booleans()):
        return b"".join(table.write(events)).removesuffix(draw(st.sampled_from([b"", b"\n", b",,,\n"])))
    told = [encode_event(event) for event in events]
    indices = draw(st.just([*range(len(told))]) | st.lists(st.integers(0, 20), min_size=len(told), max_size=len(told)))
    return b"".join(b'{"index":%d,%s' % (index, line[1:]) for index, line in zip(indices, told, strict=True))


OPTIONS = st.sampled_from(
    [
        *[ReadingOptions()] * 3,
        ReadingOptions(lenient=True),
        ReadingOptions(order="time", clock_error_ns=1),
        ReadingOptions(order="lines"),
        ReadingOptions(initial=0, failed_cas="observe"),
    ]
)


@given(content=files(), to=st.sampled_from(FORMATS), options=OPTIONS, page_events=st.integers(1, 6))
@pytest.mark.slow
def test_what_is_converted_page_by_page_is_what_is_read_and_written(
    tmp_path_factory: pytest.TempPathFactory, content: bytes, to: str, options: ReadingOptions, page_events: int
) -> None:
    source, target = (tmp_path_factory.getbasetemp() / name for name in ("source", "target"))
    source.write_bytes(content)

    def whole() -> Conversion:
        history = options.read(source)
        write_history(history, target, format=to)
        return Conversion(len(history), history.remarks)

    expected = outcome(whole, target)
    few = patch.object(table, "BATCH_ROWS", page_events), patch.object(sources, "PIECE_BYTES", 100)
    with few[0], few[1], patch.object(long_draft, "PAGE_EVENTS", page_events):
        assert outcome(lambda: convert_history(source, target, format=to, options=options), target) == expected


def outcome(convert: Callable[[], Conversion], target: Path) -> object:
    """What was written, and what was said about it; or why nothing was."""
    target.unlink(missing_ok=True)
    try:
        done = convert()
    except UpheldError as error:
        assert not target.exists()
        return str(error)
    return target.read_text(), done


@pytest.mark.parametrize(("of", "to"), [*zip(FORMATS, [*FORMATS[1:], FORMATS[0]], strict=True)])
@pytest.mark.slow
def test_ten_times_as_many_events_need_no_more_memory(tmp_path: Path, of: str, to: str) -> None:
    def peak(operations: int) -> int:
        source = tmp_path / "source"
        told = (f"{n % 5} invoke write {n % 7}\n{n % 5} ok write\n" for n in range(operations))
        write_history(parse("".join(told)), source, format=of)
        tracemalloc.start()
        try:
            convert_history(source, tmp_path / "target", format=to)
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    with (
        patch.object(table, "BATCH_ROWS", 100),
        patch.object(sources, "PIECE_BYTES", 5_000),
        patch.object(unpacking, "PIECE_BYTES", 5_000),
        patch.object(formats, "LONG_HEAD_BYTES", 5_000),
        patch.object(long_draft, "PAGE_EVENTS", 100),
    ):
        peak(10)  # whatever is remembered for good
        limit = 1.5 * min(peak(250), peak(250))
        assert any(peak(2_500) < limit for _ in range(3))  # a table of the interpreter may grow during one of them


def test_a_full_disk_is_said_where_a_long_history_waits(tmp_path: Path) -> None:
    source = tmp_path / "source"
    source.write_text("0 invoke write 7\n0 ok write\n" * 10)
    with (
        patch.object(long_draft, "PAGE_EVENTS", 5),
        patch.object(tempfile, "TemporaryFile", side_effect=OSError(errno.ENOSPC, "No space left on device")),
        pytest.raises(UsageError, match=r"cannot be written: No space left on device.* TMPDIR"),
    ):
        convert_history(source, tmp_path / "target")
    assert list(tmp_path.iterdir()) == [source]
