"""What is written down and read again is the same: every format, on any history that it can carry."""

from __future__ import annotations

from pathlib import Path

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

import upheld
from upheld.cli.convert import format_of
from upheld.histories.errors import UsageError
from upheld.histories.event import MISSING, NOTHING, Event, Kind, echoes_argument
from upheld.histories.files import read_history, read_trace, write_history
from upheld.histories.formats import trace as trace_codec
from upheld.histories.formats.parsing.timestamps import TIME_MAX
from upheld.histories.history import Header, History
from upheld.histories.notation import parse, render
from upheld.histories.trace import Note, Trace
from upheld.histories.values import identity
from upheld.testing.strategies import TEXT, events, values

CORPUS = Path(str(upheld.__file__)).parent / "histories" / "corpus"

headers = st.builds(
    Header,
    system=st.none() | TEXT,
    model=st.none() | TEXT,
    seed=st.none() | st.integers(),
    initial=values() | st.just(MISSING),
    clocks=st.integers(1, 3),
    clock_error_ns=st.none() | st.integers(0, 2**40),
    nil_read=st.sampled_from(["absent", "unknown"]),
    note=st.none() | TEXT,
)


@st.composite
def pairable(draw: st.DrawFn) -> list[Event]:
    """Events of a few processes that invoke and complete in turn, and of others that only inform."""
    told, opened = [], dict[int | str, Event]()
    for event in draw(st.lists(events(), max_size=12)):
        waiting = opened.pop(event.process, None)
        if type(event.process) is not int:
            told.append(msgspec.structs.replace(event, kind=Kind.INFO))
        elif waiting is None:
            opened[event.process] = Event(process=event.process, kind=Kind.INVOKE, action=event.action, key=event.key)
            told.append(opened[event.process])
        else:
            kind = event.kind if event.kind is not Kind.INVOKE else Kind.OK
            value = None if event.value is MISSING else event.value
            told.append(Event(process=event.process, kind=kind, action=waiting.action, value=value, error=event.error))
    return told


@given(st.lists(events(), max_size=5))
@pytest.mark.slow
def test_the_notation_reads_what_it_renders(told: list[Event]) -> None:
    history = History.of_events(told)
    assert parse(render(history)) == history


@given(pairable(), headers)
@pytest.mark.slow
def test_a_file_reads_as_the_history_that_was_written(
    tmp_path_factory: pytest.TempPathFactory, told: list[Event], header: Header
) -> None:
    history = History.of_events([*told, Event(process="end", kind=Kind.INFO, action="end")], header=header)
    for name in ("history.jsonl", "history.jsonl.gz", "history.json", "history.txt", "history.edn", "jepsen-json"):
        path = tmp_path_factory.getbasetemp() / name
        write_history(history, path, format=name if name == "jepsen-json" else format_of(name))
        again = read_history(path)
        assert again.header == header
        assert again.nemesis() == history.nemesis()
        assert [event.extra for event in again] == [event.extra for event in history]
        if name in {"history.edn", "jepsen-json"}:
            assert meaning(again) == meaning(history)
        else:
            assert again == history


@given(pairable(), headers)
@pytest.mark.slow
def test_a_table_has_every_value_that_was_written(
    tmp_path_factory: pytest.TempPathFactory, told: list[Event], header: Header
) -> None:
    """Only extra fields have no column. An answer went well, so that an error of 0 or false says nothing there."""
    events = [
        msgspec.structs.replace(
            event,
            extra=NOTHING,
            time=event.time and event.time // 2,
            error=None if event.kind is Kind.OK and event.error in (0, False) else event.error,
        )
        for event in [*told, Event(process="end", kind=Kind.INFO, action="end")]
    ]
    history = History.of_events(events, header=header)
    path = tmp_path_factory.getbasetemp() / "history.csv"
    write_history(history, path, format="csv")
    assert read_history(path) == history


def meaning(history: History) -> list[object]:
    """What was asked and seen; an answer that only repeats the question says as little as none."""
    told: list[object] = []
    for operation in history.operations:
        fields = msgspec.structs.asdict(operation) | ({"result": MISSING} if echoes_argument(operation) else {})
        told.append([identity(value) for value in fields.values()])
    return told


@pytest.mark.parametrize("name", ["json", "edn", "jepsen-json", "short"])
@pytest.mark.slow
def test_the_whole_corpus_survives_every_format(tmp_path: Path, name: str) -> None:
    for path in sorted(CORPUS.glob("*/*/*.jsonl")):
        history = read_history(path)
        write_history(history, tmp_path / "there", format=name)
        write_history(read_history(tmp_path / "there"), tmp_path / "back.jsonl")
        again = read_history(tmp_path / "back.jsonl")
        assert meaning(again) == meaning(history), path
        assert again.nemesis() == history.nemesis()
        assert again.header == history.header


def test_a_history_without_events_has_no_place_for_its_header_in_jepsens_formats(tmp_path: Path) -> None:
    with pytest.raises(UsageError, match="use JSON Lines"):
        write_history(History.of_events([], header=Header(system="chat")), tmp_path / "history.edn", format="edn")


def test_jepsen_sees_a_refusal_as_a_failure_and_we_as_an_answer(tmp_path: Path) -> None:
    history = parse("0 invoke cas x: [1,2]\n0 ok cas false")
    write_history(history, tmp_path / "history.edn", format="edn")
    asked, refused = (tmp_path / "history.edn").read_text().splitlines()
    assert ':value ["x" [1 2]]' in asked
    assert ':type :fail, :process 0, :f :cas, :upheld/answer false, :value ["x" [1 2]]' in refused
    assert read_history(tmp_path / "history.edn")[1].value is False


def test_what_elle_expects_as_keywords_is_written_so(tmp_path: Path) -> None:
    write_history(parse('nemesis info cut\n1 invoke txn [["r",3,null]]'), tmp_path / "history.edn", format="edn")
    cut, transaction = (tmp_path / "history.edn").read_text().splitlines()
    assert ":type :info, :process :nemesis, :f :cut" in cut
    assert ":f :txn, :value [[:r 3 nil]]" in transaction


def test_the_same_history_is_written_as_the_same_bytes(tmp_path: Path) -> None:
    history = parse("0 invoke write 7\n0 ok write")
    for name in ("a.jsonl.gz", "b.jsonl.gz"):
        write_history(history, tmp_path / name)
    assert (tmp_path / "a.jsonl.gz").read_bytes() == (tmp_path / "b.jsonl.gz").read_bytes()


def test_fields_have_a_fixed_order_and_unknown_ones_survive(tmp_path: Path) -> None:
    line = '{"process":0,"type":"info","f":"cas","key":"x","value":[1,2],"time":5,"session":9,"node":"n1","error":"e","b":1,"a":{"c":null}}'
    path = tmp_path / "history.jsonl"
    path.write_text(line.replace("info", "invoke") + "\n" + line + "\n")
    write_history(read_history(path), path)
    assert path.read_text().splitlines() == ['{"upheld":1}', line.replace("info", "invoke"), line]


facts = st.lists(values(), max_size=3).map(tuple)
times = st.integers(1 - TIME_MAX, TIME_MAX - 1)
notes = st.tuples(times, TEXT, st.sampled_from(["term", "start"]), facts).map(lambda parts: Note(*parts))


@given(st.lists(notes, max_size=5), st.lists(TEXT, max_size=3))
@pytest.mark.slow
def test_a_trace_reads_as_it_was_written(
    tmp_path_factory: pytest.TempPathFactory, told: list[Note], nodes: list[str]
) -> None:
    path = tmp_path_factory.mktemp("trace") / "trace.jsonl"
    trace = Trace(told, nodes=nodes)
    path.write_bytes(b"".join(trace_codec.write(trace)))
    assert read_trace(path) == trace
