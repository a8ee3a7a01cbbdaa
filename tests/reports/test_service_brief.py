"""The entries that a brief account of a service shows, folds and leaves out."""

import io
from string import ascii_lowercase

import pytest
from msgspec.structs import replace
from rich.console import Console, Group

from upheld.reports.services.brief import ENTRIES_MAX, select_entries
from upheld.reports.services.entry import Entry
from upheld.reports.services.repeats import compute_shape
from upheld.reports.services.terminal import render_account, render_brief

WORDS = [first + second for first in ascii_lowercase[:10] for second in ascii_lowercase]


def entry(second, kind, text, machine="", **fields):
    return Entry(time_ns=round(second * 10**9), kind=kind, text=text, machine=machine, **fields)


def printed(second, machine, *lines):
    return [entry(second, "output", line, machine) for line in lines]


def sent(second, machine, to, text, **fields):
    return entry(second, "data", text, machine, to=to, arrived_ns=round(second * 10**9), **fields)


def call(second, text, result="ok", *between, **fields):
    start = entry(second, "operation", f"calls {text}", "c0", action=text.partition("(")[0], **fields)
    end = replace(start, text=f"{text} -> {result}", is_error=result == "timeout")
    return [replace(start, is_invocation=True), *between, end]


def reboot(second, machine, **fields):
    crash = entry(second, "lifecycle", "crash", machine, is_crash=True, **fields)
    return [crash, entry(second, "lifecycle", "restarts", machine, is_restart=True)]


WRITE = call(2, "put(1)", is_marked=True)
READ = call(99, "get()", "null", is_marked=True)


def select(*entries, kind):
    """Return the text and the repeats of each selected entry of a kind, for a run from `WRITE` to `READ`."""
    account = sorted([*WRITE, *entries, *READ], key=lambda each: each.time_ns)
    return [(each.text, each.repeats) for each in select_entries(account) if each.kind == kind]


def render(parts):
    Console(file=(file := io.StringIO()), width=200).print(Group(*parts))
    return file.getvalue()


@pytest.mark.parametrize(
    ("first", "second", "is_repeat"),
    [
        pytest.param("[7] 12:26:40.002 ready", "[28754] 12:26:52.115375 ready", True, id="times"),
        pytest.param("ID: NDR7GR, peer b9860cde", "ID: N2DOVZ, peer 194e55e3", True, id="IDs"),
        pytest.param("took   9ms for 10.0.0.1", "took 1.25s for 10.0.0.2:80", True, id="numbers and padding"),
        pytest.param("n1 is leader", "n1 is follower", False, id="words"),
        pytest.param("wal.1.tmp", "wal.1.corrupt", False, id="word after a number"),
    ],
)
def test_lines_that_differ_only_in_numbers_are_repeats(first, second, is_repeat):
    shapes = {compute_shape(each) for each in printed(0, "n1", first, second)}
    assert (len(shapes) == 1) == is_repeat


def test_a_line_that_only_follows_a_restart_is_taken_out_of_the_banner():
    entries = []
    for pid, node in enumerate(("n1", "n2")):
        entries += printed(0, node, *(f"[{pid}] {word}" for word in WORDS))
        again = [f"[{pid + 10}] {word}" for word in WORDS]
        entries += [*reboot(5, node), *printed(5, node, *again[:20], f"recovered {pid} files", *again[20:])]
    entries.sort(key=lambda each: not each.is_crash)
    assert select(*entries, kind="output") == [("recovered 0 files", "similar on n2")]
    assert select(*entries, kind="lifecycle") == [("crash", "also on n2"), ("restarts", "also on n2")]


def test_a_line_is_new_for_a_node_although_another_one_printed_it():
    entries = [*printed(0, "n2", "is follower"), *reboot(5, "n1"), *printed(5, "n1", "is follower")]
    assert select(*entries, kind="output") == [("is follower", "")]


def test_a_later_election_is_shown_but_a_periodic_line_is_not():
    ticks = [line for second in range(50) for line in printed(second, "n1", f"tick {second}")]
    elections = [*printed(0.5, "n1", "leader in term 1"), *printed(9, "n1", "leader in term 2")]
    assert select(*ticks, *elections, *reboot(5, "n1"), kind="output") == [("leader in term 2", "")]


def test_a_new_line_that_floods_the_output_takes_one_line():
    flood = [line for second in range(6, 56) for line in printed(second, "n1", f"cannot open {second}.wal")]
    assert select(*reboot(5, "n1"), *flood, kind="output") == [("cannot open 6.wal", "50 like this, until 55.000000s")]


@pytest.mark.parametrize(
    ("machine", "line"),
    [pytest.param("n1", "rebuilt index", id="crashed node"), pytest.param("n2", "WARN bad index", id="warning")],
)
def test_a_chatty_node_does_not_displace(machine, line):
    entries = [*reboot(5, "n1"), *printed(50, machine, line), *printed(1.5, "n2", "x"), *printed(98, "n2", *WORDS)]
    assert (line, "") in select(*call(1, "get()"), *entries, *printed(3, "n2", *map(str.upper, WORDS)), kind="output")


def test_what_a_node_prints_for_every_operation_is_shown_for_the_counterexample():
    account = []
    for number in range(20):
        log = printed(number, "n1", f"stored {number}")
        account += call(number, f"put({number})", "ok", *log, is_marked=number in {12, 19})
    assert [each.text for each in select_entries(account) if each.kind == "output"] == ["stored 12", "stored 19"]


def test_a_crash_loop_shows_one_traceback():
    traceback = ["Traceback:", "File a.py, line 1", "File a.py, line 2", "KeyError"]
    loop = [each for at in range(5, 25) for each in (*printed(at, "n1", *traceback), *reboot(at, "n1", is_exit=True))]
    assert select(*loop, kind="output") == [(line, "") for line in traceback]
    assert select(*loop, kind="lifecycle") == [(text, "20 times, until 24.000000s") for text in ("crash", "restarts")]


def test_a_long_dump_keeps_its_first_error_and_its_end():
    dump = printed(5, "n1", *WORDS[:100], "panic: bad term", *WORDS[100:], "exit status")
    lines = [text for text, _ in select(*dump, *reboot(5, "n1", is_exit=True), kind="output")]
    assert {"panic: bad term", "exit status"} <= set(lines)


def test_a_crash_is_shown_with_its_restart():
    kill, restart = reboot(3, "n1")
    later = [each for second in range(10, 90) for each in reboot(second, "n2")]
    selected = select_entries([replace(kill, text="kill"), restart, *later, *READ])
    assert [each.text for each in selected if each.machine == "n1"] == ["kill", "restarts"]


def test_failed_operations_fold_until_the_next_fault():
    attempts = [each for second in (3, 4, 5, 7) for each in call(second, f"put({second})", "timeout")]
    assert select(*attempts, entry(6, "fault", "fault: pause"), kind="operation")[2:-2] == [
        ("put(3) -> timeout", "3 like this, until 5.000000s"),
        ("put(7) -> timeout", ""),
    ]


@pytest.mark.parametrize(("result", "lines"), [("timeout", 2), ("7", 6)])
def test_the_counterexample_folds_only_equal_failures(result, lines):
    account = [each for second in range(3) for each in call(second, "take()", result, is_marked=True)]
    assert len(select_entries(account)) == lines


def test_split_heartbeats_are_left_out():
    beats = []
    for second in range(3, 50):
        beats += [sent(second, "n1", "n2", f"ping {second}"), entry(second, "framing", "split", "n1", to="n2")]
    assert select(*beats, kind="data") == select(*beats, kind="framing") == []


def test_a_split_is_shown_only_with_its_message():
    beats = [sent(second, "n1", "n2", "ping") for second in range(3, 50)]
    splits = [entry(second, "framing", f"split at {second}", "n1", to="n2") for second in (20, 60)]
    assert select(*beats, sent(60, "n1", "n2", "vote"), *splits, kind="framing") == [("split at 60", "")]


def test_a_handshake_is_left_out_unless_it_is_the_whole_request():
    def talk(second, *requests):
        yield sent(second, "n1", "c0", "greeting")
        for request in requests:
            yield from (sent(second, "c0", "n1", request), sent(second, "n1", "c0", f"reply to {request}"))

    account = [
        *call(1, "cas(1)", "ok", *talk(1, "hello", "read", "write"), is_marked=True),
        *call(2, "get()", "2", *talk(2, "hello", "read"), is_marked=True),
    ]
    messages = [each.text for each in select_entries(account) if each.kind == "data"]
    assert messages == ["write", "reply to write", "read", "reply to read"]


@pytest.fixture(scope="module")
def crowded():
    account = [*WRITE]
    for second, word in enumerate(WORDS[:90], 3):
        account += [entry(second, "fault", f"fault: {word}"), *call(second, f"put({word})")]
        account += [*printed(second, "n1", f"2020/09/13 12:26:52.115 {word}\x1b[2J"), sent(second, "n1", "n2", word)]
    return [*account, *READ]


def test_every_topic_gets_lines_in_a_long_run(crowded):
    selected = select_entries(crowded)
    assert len(selected) == ENTRIES_MAX
    assert {each.kind for each in selected} == {"operation", "fault", "output", "data"}
    assert [each for each in selected if each.is_marked] == [*WRITE, *READ]


@pytest.mark.parametrize(("has_details", "lines_max"), [(False, 40), (True, 110)])
def test_show_counts_what_it_leaves_out(crowded, has_details, lines_max):
    text = render(render_account(crowded, has_details=has_details))
    assert len(text.splitlines()) <= lines_max
    assert f"{90 - text.count('fault: ')} fault events, {90 - text.count(' | ')} output lines" in text
    assert "--all lists every event" in text
    assert ("12:26:52" in text) == has_details


def test_output_is_escaped(crowded):
    text = render(render_brief(crowded))
    assert r"\x1b[2J" in text
    assert "\x1b" not in text


def test_the_banner_is_left_out_of_a_run_with_properties():
    account = [
        Entry(time_ns=0, kind="fault", text="fault: loss n1 n2"),
        Entry(time_ns=0, kind="output", machine="n1", text="Redis is starting"),
        Entry(time_ns=1, kind="data", machine="n2", to="n1", text="'GET'"),
        Entry(time_ns=2, kind="output", machine="n2", text="issued invoice 1"),
        Entry(time_ns=3, kind="operation", machine="observer", text="failed", is_marked=True),
    ]
    assert [each.text for each in select_entries(account) if each.kind == "output"] == ["issued invoice 1"]


def test_a_run_with_properties_shows_each_line_that_differs_in_a_number_and_no_query():
    account = [
        Entry(time_ns=0, kind="operation", machine="c0", text="calls call(1)", is_invocation=True),
        Entry(time_ns=1, kind="output", machine="n2", text="credited 1"),
        Entry(time_ns=2, kind="output", machine="n2", text="credited 2"),
        Entry(time_ns=3, kind="data", machine="observer", to="n1", text="HELLO 3"),
        Entry(time_ns=4, kind="operation", machine="observer", text="1 and 2", is_marked=True),
    ]
    assert [each.text for each in select_entries(account)][-3:] == ["credited 1", "credited 2", "1 and 2"]
