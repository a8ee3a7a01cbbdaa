"""Rounded times and a logger's late timestamps refute no valid history, and hide no plainly stale read."""

import json
from io import BytesIO
from random import Random

import pytest
from long_files import few_at_once

from upheld import Linearizable, Refuted, Undecided, Upheld, check_linearizability, read_history
from upheld.checkers.assess import assess
from upheld.checkers.following.follower import Follower
from upheld.checkers.linearizability import LinearizabilityCheck
from upheld.checkers.uncertain_times import account_for_times
from upheld.histories.errors import MalformedHistory
from upheld.histories.files import convert_history
from upheld.histories.formats.registry import WRITERS
from upheld.histories.loading.options import ReadingOptions

EPOCH_NS = 1_772_359_200 * 10**9
SLOG = "time=2026-03-01T10:00:{4:06.3f}Z level=INFO msg=done client={0} op={1} key=x value={2} duration={3}"
STARTED = SLOG.replace("time=", "start=")
PAIRS = "client={0} op={1} key=x value={2} duration={3}"
JSON = '"client":"{0}","op":"{1}","key":"x","value":{2},"duration":"{3}"}}'
LAYOUTS = {
    "slog": SLOG,
    "go log": "2026/03/01 10:00:{4:02.0f} INFO done " + PAIRS,
    "logging": "2026-03-01 10:00:{4:02.0f},123 - app - INFO - " + PAIRS,
    "commas": "[2026-03-01 10:00:{4:06.3f}] INFO " + PAIRS.replace(" ", ", "),
    "bare commas": SLOG.replace(" ", ","),
    "event": "timestamp='2026-03-01T10:00:{4:06.3f}Z' event='done' " + PAIRS,
    "json": '{{"level":"info","ts":17723592{4:06.3f},' + JSON,
    "json event": '{{"event":"done","timestamp":"2026-03-01T10:00:{4:06.3f}Z",' + JSON,
    "prefixed json": "2026-03-01 10:00:{4:06.3f} INFO {{" + JSON,
}
WRITES = [("a", "put", 1, "0.5ms", 1.001), ("a", "put", 2, "0.5ms", 4.001)]
LATER_READ = ("b", "get", 2, "0.2ms", 9.001)


def write_log(rows, layout=SLOG):
    return "".join(layout.format(*row) + "\n" for row in rows)


def read(text, **options):
    return ReadingOptions(**options).read_stream(BytesIO(text.encode()), "app.log")


def stale_at(second, layout=SLOG):
    return write_log([*WRITES, ("b", "get", 1, "0.5ms", second)], layout)


def draw_valid_operations(rng, scale_ns):
    """Return the client, action, value, start and end of operations on a register, in order of their ends."""
    calls = []
    for client in range(rng.randint(1, 4)):
        end = EPOCH_NS
        for _ in range(8):
            start = end + 1 + int(rng.random() ** 4 * scale_ns)
            end = start + 1 + int(rng.random() ** 2 * scale_ns)
            calls.append((rng.choice((start, end)), client, start, end))
    value = "null"
    operations = []
    for number, (_, client, start, end) in enumerate(sorted(calls)):
        action = rng.choice(("put", "get"))
        value = number if action == "put" else value
        operations.append((client, action, value, start, end))
    return sorted(operations, key=lambda each: each[-1])


@pytest.mark.sampled
@pytest.mark.parametrize("field", ["start", "end", "time"])
@pytest.mark.parametrize("is_rounded", [False, True], ids=["cut", "rounded"])
@pytest.mark.parametrize("tick_ns", [10**9, 10**6, 10**3])
def test_a_valid_history_is_not_refuted_at_any_resolution(field, is_rounded, tick_ns, size):
    verdicts = set()
    for seed in range(size(50)):
        rng = Random(seed)
        unit, unit_ns = rng.choice([("ns", 1), ("us", 10**3), ("ms", 10**6)])
        lines = []
        for client, action, value, start, end in draw_valid_operations(rng, tick_ns * rng.choice((0.3, 2, 20))):
            time = ((start if field == "start" else end) + is_rounded * tick_ns // 2) // tick_ns * tick_ns
            duration = (end - start + is_rounded * unit_ns // 2) // unit_ns
            lines.append(f"{field}={time} client={client} op={action} key=x value={value} duration={duration}{unit}\n")
        verdict = check_linearizability(read("".join(lines)))
        assert not isinstance(verdict, Refuted), seed
        verdicts.add(type(verdict))
    assert Upheld in verdicts


@pytest.mark.parametrize(("second", "expected"), [(4.002, Upheld), (4.003, Refuted)])
def test_a_read_must_be_stale_by_more_than_the_resolution(second, expected):
    history = read(stale_at(second, STARTED))
    assert isinstance(check_linearizability(history), expected)
    assert isinstance(check_linearizability(history, accept=["coarse-times"]), Refuted)


def test_no_pass_if_no_read_follows_a_write():
    history = read(write_log([WRITES[0], ("b", "get", 1, "0.5ms", 1.002)], STARTED))
    assert "no read then follows a write" in check_linearizability(history).reason
    assert isinstance(check_linearizability(history, accept=["coarse-times"]), Upheld)


@pytest.mark.parametrize("layout", [SLOG, STARTED], ids=["end", "start"])
@pytest.mark.parametrize(("value", "expected"), [(1, Refuted), (2, Upheld)])
def test_a_client_keeps_its_order_within_one_tick(layout, value, expected):
    calls = [("b", "get", "null"), ("b", "get", "null"), ("a", "put", 1), ("a", "put", 2), ("a", "get", value)]
    history = read(write_log([*((*call, "0.2ms", 1.001) for call in calls), LATER_READ], layout))
    assert isinstance(check_linearizability(history), expected)


@pytest.mark.parametrize(("key", "expected"), [("x", Undecided), ("{0}", Upheld)], ids=["shared", "private"])
def test_a_clients_own_order_is_evidence_only_without_shared_keys(key, expected):
    calls = [("a", "put", 1), ("a", "get", 1), ("b", "get", "null")]
    history = read(write_log([(*call, "1ms", 1) for call in calls], SLOG.replace("key=x", f"key={key}")))
    assert isinstance(check_linearizability(history), expected)


@pytest.mark.parametrize(("name", "expected"), [("line:coarse-times", Refuted), ("all", Upheld)])
def test_only_its_name_makes_sufficient_times_exact(name, expected):
    assert isinstance(check_linearizability(read(stale_at(4.002, STARTED)), accept=[name]), expected)


def test_line_order_is_not_said_to_be_widened():
    verdict = check_linearizability(read(stale_at(4.002, STARTED), order="lines"))
    assert isinstance(verdict, Refuted)
    assert "widened" not in str(verdict.notes)


@pytest.mark.parametrize("resolution", [-5, 10**30])
def test_an_invalid_resolution_is_reported(resolution):
    with pytest.raises(MalformedHistory, match=r"line 1.*resolution_ns.*out of range"):
        read(json.dumps({"upheld": 1, "resolution_ns": resolution}) + "\n")


def test_a_read_may_be_logged_before_its_write_within_one_tick():
    calls = [("a", "put", 3), ("b", "get", 3), ("b", "get", 1), ("a", "put", 1), ("b", "put", 2), ("a", "get", 2)]
    history = read(write_log([*((*call, "0.1ms", 1.001) for call in calls), LATER_READ]))
    assert isinstance(LinearizabilityCheck().decide(history.as_timed()), Refuted)
    assert isinstance(LinearizabilityCheck().decide(history.as_sequential()), Upheld)
    assert isinstance(check_linearizability(history), Upheld)


def log_tasks(seed, layout):
    """Return the log of four busy tasks on a correct register. Each operation takes effect at its start."""
    rng = Random(seed)
    clocks_ms = [EPOCH_NS // 10**6] * 4
    value = "null"
    lines = []
    for number in range(80):
        task = clocks_ms.index(min(clocks_ms))
        action = "put" if task < 2 else "get"
        value = number if action == "put" else value
        took_ms = rng.randint(10, 400)
        clocks_ms[task] += took_ms
        end_ms = clocks_ms[task]
        fields = layout.format(task=task, pair=task % 2, s=end_ms // 1000, ms=end_ms, took_ms=took_ms)
        lines.append((end_ms, f"level=info {fields} op={action} key=x value={value}\n"))
    return "".join(line for _, line in sorted(lines))


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize(
    ("layout", "expected"),
    [
        pytest.param("time={s} pid=7 durationMs={took_ms}", Upheld, id="process ID"),
        pytest.param("time={s} client={pair} durationMs={took_ms}", Upheld, id="shared client"),
        pytest.param("time={ms} pid=7 duration=0.{took_ms:03}", Undecided, id="process ID and another unit"),
    ],
)
def test_tasks_that_share_a_client_are_not_refuted(seed, layout, expected):
    history = read(log_tasks(seed, layout))
    assert isinstance(check_linearizability(history), Undecided)
    assert isinstance(check_linearizability(history, accept=["client-order"]), expected)


@pytest.mark.parametrize("layout", [SLOG, STARTED], ids=["end", "start"])
@pytest.mark.parametrize(("duration", "expected"), [("301ms", Refuted), ("401ms", Undecided)])
def test_a_client_loses_its_order_if_a_burst_does_not_fit_in_its_tick(layout, duration, expected):
    burst = [("a", *call, duration, 20) for call in [("put", 1), ("put", 2), ("put", 3), ("get", 1)]]
    rows = [("a", "put", 9, "1ms", 1), *burst, ("a", "get", 3, "1ms", 50)]
    assert isinstance(check_linearizability(read(write_log(rows, layout))), expected)


@pytest.mark.parametrize("name", ["pid", "process_id", "process.pid", "process"])
def test_a_process_id_orders_operations_only_on_request(name):
    layout = SLOG.replace("client=", f"{name}=").replace("level=", "levelname=")
    text = write_log([*WRITES, ("a", "get", 1, "0.5ms", 4.5)], layout)
    verdict = check_linearizability(read(text))
    assert isinstance(verdict, Undecided)
    assert f"--columns client={name} " in str(verdict.notes)
    assert isinstance(check_linearizability(read(text, columns={"client": name})), Refuted)
    assert isinstance(check_linearizability(read(stale_at(9, layout))), Refuted)


@pytest.mark.parametrize(("value", "second", "expected"), [(1, 4.002, Undecided), (2, 4.1, Upheld)])
def test_a_process_id_passes_if_the_times_order_its_operations(value, second, expected):
    text = write_log([*WRITES, ("a", "get", value, "0.5ms", second)], SLOG.replace("client=", "pid="))
    assert isinstance(check_linearizability(read(text)), expected)


@pytest.mark.parametrize("name", ["duration", "duration_ms"])
def test_the_verdict_states_an_assumed_unit(name):
    verdict = check_linearizability(read(log_tasks(0, "time={ms} client={task} " + name + "={took_ms}")))
    assert ("has no unit and is read in ms" in str(verdict.notes)) == (name == "duration")


def test_a_pass_states_what_widening_hides():
    assert "less than that cannot be seen" in str(check_linearizability(read(stale_at(4.002, STARTED))).notes)


@pytest.mark.parametrize("accept", [[], ["coarse-times"]])
def test_equal_times_are_not_called_a_clock_error(accept):
    calls = [("a", "put", 1, "x"), ("a", "get", "null", "y"), ("b", "put", 1, "y"), ("b", "get", "null", "x")]
    rows = [(client, action, value, "1ms", 5, key) for client, action, value, key in calls]
    rows = [*((client, "get", "null", "1ms", 5, "z") for client in "ab"), *rows, ("a", "get", 1, "1ms", 9, "x")]
    verdict = LinearizabilityCheck().decide(
        account_for_times(read(write_log(rows, SLOG.replace("key=x", "key={5}"))), accept)
    )
    assert "the times are too coarse" in verdict.reason
    assert "--accept" not in verdict.reason


def test_rows_in_reverse_order_do_not_decide_a_tie():
    rows = [("a", "get", 2, "0.2ms", 4.001), *reversed(WRITES)]
    assert isinstance(check_linearizability(read(write_log(rows, STARTED))), Upheld)


@pytest.mark.parametrize("layout", LAYOUTS.values(), ids=LAYOUTS)
@pytest.mark.parametrize(("value", "expected"), [(1, Refuted), (2, Upheld)])
def test_the_loggers_timestamp_is_the_end(layout, value, expected):
    text = write_log([*WRITES, ("b", "get", value, "1.2µs", 9.001)], layout)
    history = read(text)
    verdict = check_linearizability(history)
    assert isinstance(verdict, expected)
    assert any("is read as the end" in note for note in verdict.notes)
    assert read(text, columns={"end": history.header.logger_time}) == history


@pytest.mark.parametrize("check", [check_linearizability, Linearizable().check], ids=["assess", "checker"])
def test_a_violation_must_survive_earlier_starts(check):
    assert "--columns end=time" in check(read(stale_at(4.9))).reason
    assert isinstance(check(read(stale_at(4.9), columns={"end": "time"})), Refuted)
    assert isinstance(check(read(stale_at(5.1))), Refuted)
    rows = [*WRITES, ("b", "get", 1, "0.5ms", 4.1), ("b", "get", 1, "0.5ms", 4.2)]
    assert isinstance(check(read(write_log(rows))), Refuted)


def test_earlier_starts_uphold_no_model():
    rows = [WRITES[0], ("a", "put", 2, "2.5s", 4.001), ("c", "get", 2, "1ms", 2.0), ("c", "get", 1, "1ms", 2.1)]
    history = read(write_log([*rows, ("b", "get", 1, "1ms", 4.5)]))
    verdicts = assess(history, consistency="linearizable,register.regular").verdicts
    assert [*map(type, verdicts)] == [Refuted, Undecided]
    frontier = assess(history, frontier=True).to_json()["frontier"]
    assert "register.regular" not in frontier["upheld"] + frontier["refuted"]
    assert frontier["bounds"]["register.delta-atomic"]["delta_ns"] > 0


@pytest.mark.parametrize(("second", "is_violated"), [(4.2, False), (9, True)])
def test_a_level_that_was_not_requested_must_survive_earlier_starts(second, is_violated):
    calls = [("a", ["append", "x", 1], 4.001), ("b", ["r", "x", []], second), ("c", ["r", "x", [1]], 20)]
    rows = [(client, "txn", json.dumps([step]), "0.5ms", end) for client, step, end in calls]
    history = read(write_log(rows, LAYOUTS["json"].replace('"key":"x",', "")))
    assessment = assess(history, consistency="serializable", frontier=True)
    assert isinstance(assessment.verdict, Upheld)
    assert bool(assessment.to_json()["frontier"]["refuted"]) == is_violated


@pytest.mark.parametrize(
    ("cell", "expected"), [("5ms", 5 * 10**6), ("1.2µs", 1200), ("1m2.5s", 625 * 10**8), ("1.2e-05s", 12_000)]
)
def test_a_duration_may_carry_its_unit(cell, expected):
    assert read(write_log([("a", "put", 1, cell, 1)]))[1].time == expected


@pytest.mark.parametrize("cell", ["5", "5parsecs", "-5ms", "99999999999999h"])
def test_an_invalid_duration_is_reported_with_its_line(cell):
    with pytest.raises(MalformedHistory, match=r"line 3.*not a valid duration"):
        read(write_log([*WRITES, ("a", "put", 3, cell, 9)]))


def test_the_unit_is_asked_for_if_a_client_would_overlap_itself():
    table = "client,op,value,start,latency\na,put,1,1772359200.101,{}\na,get,1,1772359200.201,0.01\n"
    assert read(table.format(0.05))[1].time == 50 * 10**6
    with pytest.raises(MalformedHistory, match=r"line 2.*latency_ms"):
        read(table.format(4.2))


@pytest.mark.parametrize("layout", ["slog", "commas", "bare commas"])
@pytest.mark.parametrize(
    ("cell", "value"), [("<nil>", None), ('"<nil>"', "<nil>"), ("[1, 2]", (1, 2)), (json.dumps("a, b=c"), "a, b=c")]
)
def test_values(layout, cell, value):
    assert read(write_log([("a", "get", cell, "5ms", 1)], LAYOUTS[layout]))[1].value == value


@pytest.mark.parametrize("layout", ["slog", "commas"])
@pytest.mark.parametrize("value", ["cpu,host=a,zone=b", "cn=a,ou=b,dc=c", "a,"])
def test_commas_inside_a_value_are_kept(layout, value):
    assert read(write_log([("a", "get", value, "5ms", 1)], LAYOUTS[layout]))[1].value == value


@pytest.mark.parametrize("null", ["<nil>", "null", "None", "nil", "NULL"])
def test_a_comma_after_null_separates_pairs(null):
    assert read(write_log([("a", "get", f"{null},", "5ms", 1)]))[1].value is None


@pytest.mark.parametrize("brackets", ["()", "[]", "{}"])
@pytest.mark.parametrize(("cell", "value"), [("<nil>", None), ("7", 7), ("[1, 2]", (1, 2))])
def test_a_bracket_around_the_pairs_is_no_part_of_the_last_value(brackets, cell, value):
    opening, closing = brackets
    history = read(f"2026-03-01 10:00:01 done {opening}client=a, op=get, key=x, took=5ms, value={cell}{closing}\n")
    assert (history[1].process, history[1].value) == ("a", value)


def test_a_bracket_that_closes_earlier_leaves_the_last_value_whole():
    assert read("2026-03-01 10:00:01 [rid=7] client=a op=get key=x took=5ms value=[1]\n")[1].value == (1,)


@pytest.mark.parametrize(("cell", "expected"), [("5 s", 5 * 10**9), ("5 s, ok", 5 * 10**9), ("5 s=1", 5 * 10**6)])
def test_a_space_may_precede_the_unit_of_a_duration(cell, expected):
    assert read(f"ts=1772359209001 level=info client=a op=put key=x value=1 duration={cell}\n")[1].time == expected


TWO_CLIENTS = SLOG.replace("client=", "process=main worker=")
OWN_STALE_READ = [*WRITES, ("b", "get", 1, "9.5ms", 4.002), ("a", "get", 1, "0.5ms", 4.002)]
STEPPED = [("a", "put", 1, "1ms", 40.001), ("a", "put", 2, "1ms", 45.001), ("a", "get", 2, "1ms", 5.001)]


def test_a_split_client_does_not_pass_if_another_column_may_be_the_client():
    text = write_log(OWN_STALE_READ, TWO_CLIENTS)
    assert "--columns client=worker" in check_linearizability(read(text)).reason
    assert isinstance(check_linearizability(read(text, columns={"client": "worker"})), Refuted)
    assert isinstance(check_linearizability(read(text, columns={"client": "process"})), Upheld)
    assert isinstance(check_linearizability(read(text.replace("worker=", "pid="))), Upheld)
    assert isinstance(check_linearizability(read(write_log([*WRITES, LATER_READ], TWO_CLIENTS))), Upheld)


@pytest.mark.parametrize("layout", ["slog", "go log"])
@pytest.mark.parametrize(("value", "as_timed"), [(2, Refuted), ("null", Upheld)])
def test_a_clock_that_steps_back_decides_nothing(layout, value, as_timed):
    rows = [*STEPPED[:2], ("a", "get", 2, "1ms", 50.001), ("a", "get", value, "1ms", 5.001)]
    history = read(write_log(rows, LAYOUTS[layout]))
    assert "go back on line 4" in check_linearizability(history).reason
    assert isinstance(check_linearizability(history, accept=["clock-step"]), as_timed)


@pytest.mark.parametrize("value", [1, "null"], ids=["correct", "lost write"])
def test_a_clock_step_between_the_two_lines_of_each_client_decides_nothing(value):
    before = [("a", "put", 1, "1ms", 40.001), ("b", "get", 1, "1ms", 45.001)]
    after = [("a", "get", value, "1ms", 5.001), ("b", "get", value, "1ms", 15.001)]
    assert "go back on line 3" in check_linearizability(read(write_log(before + after))).reason


@pytest.mark.parametrize("order", [(2, 0, 1), (2, 1, 0)], ids=["concatenated", "newest first"])
@pytest.mark.parametrize(("value", "expected"), [(1, Refuted), (2, Upheld)])
def test_reordered_lines_are_not_a_clock_step(order, value, expected):
    rows = [*WRITES, ("b", "get", value, "0.2ms", 9.001)]
    assert isinstance(check_linearizability(read(write_log(rows[index] for index in order))), expected)


CASES = [
    pytest.param(stale_at(4.002, STARTED), Upheld, id="rounded"),
    pytest.param(stale_at(4.5), Undecided, id="late stamp"),
    pytest.param(stale_at(9), Refuted, id="stale"),
    pytest.param(write_log(STEPPED), Undecided, id="clock step"),
    pytest.param(write_log(OWN_STALE_READ, TWO_CLIENTS), Undecided, id="two client columns"),
    pytest.param(stale_at(4.002, SLOG.replace("client={0}", "pid=7")), Undecided, id="process ID"),
]


@pytest.mark.parametrize(("text", "expected"), CASES)
@pytest.mark.parametrize("name", [writer.NAME for writer in WRITERS])
@pytest.mark.parametrize("batch_rows", [1, 100])
def test_conversion_keeps_the_verdict(tmp_path, text, expected, name, batch_rows):
    (tmp_path / "app.log").write_text(text)
    with few_at_once(batch_rows):
        convert_history(tmp_path / "app.log", tmp_path / "out", format=name)
    assert isinstance(check_linearizability(read_history(tmp_path / "out")), expected)


@pytest.mark.parametrize(("text", "expected"), CASES)
def test_following_keeps_the_verdict(text, expected):
    with Follower(window=1) as follower:
        for line in text.encode().splitlines(keepends=True):
            follower.add_lines(line)
        assert isinstance(follower.verdict(), expected)
        assert follower.is_refuted == (expected is Refuted)
