"""The timeline: what stands where, and what is left out."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from upheld import Event, History, Kind, Note, parse
from upheld.reports.timeline import WHOLE_MAX, HistoryTimeline, View

STALE = parse("""
    0 invoke write 7 time=0
    1 invoke read time=1200000
    nemesis info partition [["n1"],["n2","n3"]] time=2000000
    1 ok read null time=2500000
    0 ok write time=3000000
""")

LIVES = parse("""
    0 invoke put x: 1 session=0
    1 invoke get x: session=1
    0 info put x: error=timeout session=0
    2 invoke get x: session=0
    1 fail get x: error="no leader" session=1
    2 ok get x: 1 session=0 node=n2
    phases info heal
    1 invoke get y: session=1
    1 ok get y: null session=1
    3 invoke delete y:
""")

LONG = parse(
    "\n".join(
        ["0 invoke put x: 1", "0 ok put x:", "1 invoke put x: 2"]
        + [line for number in range(300) for line in (f"2 invoke put y: {number}", "2 ok put y:")]
        + ["3 invoke get x:", "3 ok get x: 1", "1 ok put x:"]
    )
)


def test_an_operation_stands_in_its_column_and_a_fault_crosses_the_page(
    drawn: Callable[..., Any], golden: Callable[..., Any]
) -> None:
    golden("timeline-stale.txt", drawn(HistoryTimeline(STALE, marked={1})))


def test_a_process_that_ended_leaves_its_column_to_its_successor(
    drawn: Callable[..., Any], golden: Callable[..., Any]
) -> None:
    golden("timeline-lives.txt", drawn(HistoryTimeline(LIVES)))


def test_a_retry_stands_within_its_operation(drawn: Callable[..., Any]) -> None:
    text = "0 invoke get x:\n1 invoke get x:\nretries info get x: 0 node=n2\n1 ok get x: null\n0 ok get x: null\n"
    lines = drawn(HistoryTimeline(parse(text))).splitlines()
    assert lines[3].split() == ["2", "│", "retry", "to", "n2", "│"]
    assert len(drawn(HistoryTimeline(parse(text), view=View(processes=("1",)))).splitlines()) == 3


def test_of_many_retries_in_a_row_the_first_and_the_last_are_drawn(drawn: Callable[..., Any]) -> None:
    text = (
        "0 invoke get x:\n"
        + "".join(f"retries info get x: 0 node=n{node}\n" for node in range(9))
        + "0 ok get x: null\n"
    )
    lines = drawn(HistoryTimeline(parse(text))).splitlines()
    assert [line.split()[0] for line in lines[1:6]] == ["0", "1", "⋮", "9", "10"]
    assert len(drawn(HistoryTimeline(parse(text), view=View(whole=True))).splitlines()) == 12


def test_what_a_trace_noted_crosses_the_page_at_its_time(drawn: Callable[..., Any], golden: Callable[..., Any]) -> None:
    facts = [Note(3_500_000, "n2", "leads", (4,)), Note(2_200_000, "n1", "leads", (4,))]
    golden("timeline-facts.txt", drawn(HistoryTimeline(STALE, facts=facts)))


def test_of_a_long_history_only_what_is_near_the_anomaly_is_drawn(
    drawn: Callable[..., Any], golden: Callable[..., Any]
) -> None:
    golden("timeline-long.txt", drawn(HistoryTimeline(LONG, marked={0, 603})))


def test_of_a_long_history_without_an_anomaly_the_beginning_is_drawn(drawn: Callable[..., Any]) -> None:
    lines = drawn(HistoryTimeline(LONG)).splitlines()
    assert lines[WHOLE_MAX + 1 :] == [
        "⋮ 406 events omitted",
        "200 of 606 events shown; select with --around N, --time, --process, --key, --node or --all",
    ]


def test_whoever_wants_everything_gets_it(drawn: Callable[..., Any]) -> None:
    assert drawn(HistoryTimeline(LONG, view=View(whole=True))).count("\n") == len(LONG) + 1


CROWD = parse("\n".join(f"{process} {kind} put x: {process}" for kind in ("invoke", "ok") for process in range(12)))


@pytest.mark.parametrize("width", [40, 64, 100])
def test_on_a_narrow_terminal_the_columns_of_the_anomaly_come_first(width: int, drawn: Callable[..., Any]) -> None:
    lines = drawn(HistoryTimeline(CROWD, marked={10}), width=width).splitlines()
    assert "10" in lines[0].split()
    assert max(map(len, lines)) <= width
    assert "columns hidden" in " ".join(lines)


def test_columns_get_narrower_before_any_is_left_out(drawn: Callable[..., Any], golden: Callable[..., Any]) -> None:
    golden("timeline-narrow.txt", drawn(HistoryTimeline(LIVES), width=40))
    assert "hidden" not in drawn(HistoryTimeline(CROWD), width=210)


def test_the_band_is_darker_where_more_faults_are_in_force(drawn: Callable[..., Any]) -> None:
    told = ["crash n1", "partition n1", "undo-crash n1", "undo-partition n1"]
    text = "\n".join(f'nemesis info {action} ["{node}"]' for action, node in map(str.split, told))
    assert [line[7:9] for line in drawn(HistoryTimeline(parse(text))).splitlines()[1:]] == ["░░", "▒▒", "░░", "  "]


def test_a_one_way_partition_is_marked(drawn: Callable[..., Any]) -> None:
    history = parse('nemesis info partition [["n1"],["n2"]] one_way=true')
    assert "partition n1 | n2 (one way)" in drawn(HistoryTimeline(history))


VIEWS = {
    "a process": (View(processes=("1",)), [1, 4, 6, 7, 8]),
    "a session, with all its processes": (View(processes=("0",)), [0, 2, 3, 5, 6]),
    "two processes": (View(processes=("2", "3")), [3, 5, 6, 9]),
    "a key by its text": (View(key="y"), [6, 7, 8, 9]),
    "a key as JSON": (View(key='"y"'), [6, 7, 8, 9]),
    "a key of a process": (View(key="y", processes=("1",)), [6, 7, 8]),
    "a node": (View(nodes=("n2",)), [3, 5, 6]),
}


@pytest.mark.parametrize("case", VIEWS)
def test_a_view_leaves_out_what_was_not_asked_for_but_never_a_fault(case: str, drawn: Callable[..., Any]) -> None:
    view, expected = VIEWS[case]
    lines = drawn(HistoryTimeline(LIVES, view=view)).splitlines()[1:]
    assert [int(line.split()[0]) for line in lines if "pending" not in line] == expected


def test_only_what_lies_between_two_times_is_drawn(drawn: Callable[..., Any]) -> None:
    view = View(since_ns=1_200_000, until_ns=2_500_000)
    lines = drawn(HistoryTimeline(STALE, view=view)).splitlines()
    assert [line.split()[0] for line in lines[2:5]] == ["1", "2", "3"]
    assert lines[1] == lines[5] == "⋮ 1 event omitted"


def test_around_an_event_shows_twenty_on_each_side(drawn: Callable[..., Any]) -> None:
    lines = drawn(HistoryTimeline(LONG, view=View(around=300))).splitlines()
    assert [line.split()[0] for line in lines[2:-2]] == [str(index) for index in range(280, 321)]
    assert lines[1] == "⋮ 280 events omitted"


def test_what_cannot_be_printed_is_spelt_out(drawn: Callable[..., Any]) -> None:
    event = Event(process=0, kind=Kind.INVOKE, action="\x1b[2Jwipe", value="a\nb")
    text = drawn(HistoryTimeline(History.of_events([event])))
    assert "\x1b" not in text
    assert r'\x1b[2Jwipe("a\nb")' in text


@pytest.mark.slow
@given(st.lists(st.tuples(st.integers(0, 3), st.sampled_from(["ok", "fail", "info"]), st.booleans()), max_size=30))
def test_every_event_has_a_line_and_no_two_open_operations_share_a_column(
    drawn: Callable[..., Any], steps: list[tuple[int, str, bool]]
) -> None:
    """Clients begin and end operations in any order; an info gives a client a new process, perhaps in its session."""
    events: list[Event] = []
    process = {client: client for client in range(4)}
    is_open = dict.fromkeys(range(4), False)
    for number, (client, outcome, in_session) in enumerate(steps):
        kind = Kind(outcome) if is_open[client] else Kind.INVOKE
        session = client if in_session else None
        events.append(Event(process=process[client], kind=kind, action="go", session=session))
        is_open[client] = not is_open[client]
        if kind is Kind.INFO:
            process[client] = 10 * (number + 1) + client
    lines = drawn(HistoryTimeline(History.of_events(events))).splitlines()[1:]
    open_now = 0
    for event, line in zip(events, lines, strict=False):
        assert line.count("│") == open_now - (event.kind is not Kind.INVOKE)
        open_now += 1 if event.kind is Kind.INVOKE else -1
    assert len(lines) == len(events) + (open_now > 0)
    assert "".join(lines[len(events) :]).count("┊ pending") == open_now
