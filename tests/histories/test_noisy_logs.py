"""Start rows and unrelated records change no verdict, and no verdict rests on a line that was set aside."""

import json
from io import BytesIO
from random import Random

import pytest
from long_files import few_at_once

from upheld import Refuted, Undecided, Upheld, check_linearizability, read_history
from upheld.checkers.following.follower import Follower
from upheld.histories.errors import MalformedHistory
from upheld.histories.files import convert_history
from upheld.histories.loading.options import ReadingOptions

PREFIX = "2026-03-01T10:00:00Z INFO "
COLUMNS = ("level", "msg", "client", "op", "key", "value", "result", "start", "end")
NOISE = (
    {"msg": "configuration reloaded"},
    {"msg": "http", "method": "GET", "path": "/healthz", "status": 200, "duration": 0.002},
    {"msg": "http", "client": "10.0.0.7", "method": "POST", "path": "/metrics", "start": 7, "duration": 2},
    {"msg": "connected", "client": 1},
    {"msg": "evicted", "key": "x", "duration": 3},
    {"msg": "setting", "key": "timeout", "value": 30},
    {"msg": "setting", "op": "reload", "key": "timeout", "value": 30},
    {"msg": "http", "client": "10.0.0.7", "key": "x", "status": 200, "start": 7, "end": 9},
    {"msg": "lease", "client": 2, "key": "y", "start": 1, "end": 900},
    {"msg": "maintenance", "op": "compact", "start": 3, "end": 9},
    {"msg": "slow", "client": 0, "op": "put", "key": "x", "duration": 70},
    {"msg": "collected", "process": "gc", "type": "minor"},
    {"msg": "lifecycle", "event": "start", "name": "server", "pid": 41},
)
TEXT_NOISE = (PREFIX + "listening on :8080, 3 peers", PREFIX + 'processing batch {"size": 3}')


def logfmt(record):
    return " ".join(f"{name}={json.dumps(value) if ' ' in str(value) else value}" for name, value in record.items())


def edn(record):
    words = {name: f":{value}" if name in {"type", "f"} else json.dumps(value) for name, value in record.items()}
    return "{" + ", ".join(f":{name} {word}" for name, word in words.items()).replace("null", "nil") + "}"


def short(record):
    if "f" not in record:
        return logfmt(record)
    return "{process} {type} {f} {key}: ".format(**record) + json.dumps(record["value"])


def jepsen(record):
    if "f" not in record:
        return "INFO  jepsen.db - " + logfmt(record)
    return 'INFO  jepsen.util - {process}\t:{type}\t:{f}\t["{key}" {value}]'.format(**record).replace("None", "nil")


def csv(record):
    is_operation = record["msg"] in {"began", "done", "abandoned"}
    shown = COLUMNS if is_operation else ("msg", "client", "key", "start", "end")
    return ",".join(str(record.get(name, "")) if name in shown else "" for name in COLUMNS)


NAMED = {
    "logfmt": logfmt,
    "prefixed logfmt": lambda record: PREFIX + logfmt(record),
    "json": json.dumps,
    "json with a level": lambda record: json.dumps({"level": "info", **record}),
    "prefixed json": lambda record: PREFIX + json.dumps(record),
    "json in a message": lambda record: json.dumps({"level": "info", "message": json.dumps(record)}),
}
EVENTS_ONLY = {
    "python": lambda record: f"INFO:root:{record}",
    "edn": lambda record: edn(record) if "f" in record else PREFIX + edn(record),
    "indexed edn": lambda record: edn({"index": 0, **record}) if "f" in record else json.dumps(record),
    "prefixed edn": lambda record: PREFIX + edn(record),
    "prefixed short": lambda record: PREFIX + short(record),
    "short in a message": lambda record: json.dumps({"level": "info", "msg": short(record)}),
    "jepsen": jepsen,
    "jepsen in a message": lambda record: json.dumps({"level": "INFO", "message": jepsen(record).partition(" - ")[2]}),
}
SYNTAXES = {**NAMED, **EVENTS_ONLY, "csv": csv, "json array": json.dumps}
ROWS = ("no starts", "starts", "some starts", "untimed starts", "bare ends", "newest first")
LAYOUTS = [
    *((syntax, style) for syntax in NAMED for style in (*ROWS, "durations", "events", "renamed events")),
    *((syntax, style) for syntax in ("csv", "json array") for style in ROWS),
    *((syntax, "events") for syntax in EVENTS_ONLY),
]


def draw_operations(rng, *, is_valid):
    """Return overlapping operations, a write that never ends but is read, and a last read that may be stale."""
    calls = [("put", "x"), ("put", "y"), *((rng.choice(["put", "get"]), rng.choice("xy")) for _ in range(8))]
    calls += [("put", "x"), ("put", "y"), ("get", "y"), ("get", "x")]
    operations, store = [], {}
    for number, (action, key) in enumerate(calls, 1):
        if action == "put":
            store[key] = number
        data = {"value" if action == "put" else "result": store[key]}
        times = {"start": 100 * number - 2 * rng.randrange(40), "end": 100 * number + 2 * rng.randrange(40) + 1}
        operations.append({"client": number % 3, "op": action, "key": key, **data, **times})
    operations[-3] = {**without(operations[-3], "end"), "client": 3}
    if not is_valid:
        operations[-1]["result"] = 1
    return operations


def without(record, *names):
    return {name: value for name, value in record.items() if name not in names}


def records_of(operation, style, rng):
    """Return the records of an operation's start and end. The first is None if it is not logged."""
    if "events" in style:
        names = ("process", "type", "f") if style == "events" else ("client", "event", "op")
        kinds = ("invoke", "ok") if style == "events" else ("call", "return")
        values = (operation.get("value"), operation.get("result", operation.get("value")))
        return [
            dict(
                zip(names, (operation["client"], kind, operation["op"]), strict=True), key=operation["key"], value=value
            )
            for kind, value in zip(kinds, values, strict=True)
        ]
    start, end = {"msg": "began", **without(operation, "result", "end")}, {"msg": "done", **operation}
    if "end" not in operation:
        return ({**start, "msg": "abandoned"} if style == "untimed starts" else start), None
    if style == "no starts" or (style == "some starts" and rng.random() < 0.5):
        start = None
    elif style == "untimed starts":
        start = without(start, "start")
    elif style == "bare ends":
        end = without(end, "start", "value")
    elif style == "durations":
        end = {**without(end, "end"), "duration": end["end"] - end["start"]}
    return start, end


def write_log(operations, syntax, style, rng):
    timed = []
    for operation in operations:
        for time, record in zip(("start", "end"), records_of(operation, style, rng), strict=True):
            if record and time in operation:
                timed.append((operation[time], SYNTAXES[syntax](record)))
    lines = [line for _, line in sorted(timed, reverse=style == "newest first")]
    noise = [*map(SYNTAXES[syntax], NOISE), *(() if syntax in {"csv", "json array"} else TEXT_NOISE)]
    for line in rng.choices(noise, k=rng.randrange(12)):
        lines.insert(rng.choice([0, *rng.choices(range(len(lines) + 1), k=4)]), line)
    if syntax == "json array":
        return "[\n" + ",\n".join(lines) + "\n]"
    return "\n".join([",".join(COLUMNS)] * (syntax == "csv") + lines)


def read(*lines, **options):
    return ReadingOptions(**options).read_stream(BytesIO("\n".join([*lines, ""]).encode()), "app.log")


@pytest.mark.sampled
@pytest.mark.parametrize("seeds", [range(2), pytest.param(range(2, 6), marks=pytest.mark.slow)], ids=["few", "many"])
@pytest.mark.parametrize(("syntax", "style"), LAYOUTS)
def test_the_verdict_is_that_of_the_clean_history(syntax, style, seeds):
    for seed in seeds:
        rng, is_valid = Random(f"{syntax} {style} {seed}"), seed % 2 == 0
        operations = draw_operations(rng, is_valid=is_valid)
        text = write_log(operations, syntax, style, rng)
        history = read(text)
        assert len(history.operations) == len(operations), text
        assert isinstance(check_linearizability(history), Upheld if is_valid else Refuted), text


@pytest.mark.parametrize("style", ROWS)
def test_rows_are_paired_across_batches(style):
    text = write_log(draw_operations(Random(0), is_valid=True), "logfmt", style, Random(0))
    whole = read(text)
    with few_at_once(2):
        assert read(text) == whole


@pytest.mark.sampled
@pytest.mark.parametrize("syntax", NAMED)
def test_named_columns_do_not_turn_noise_into_rows(syntax):
    for rng in map(Random, range(3)):
        text = write_log(draw_operations(rng, is_valid=False), syntax, "starts", rng)
        history = read(
            text.replace("client", "who").replace("op", "what"), columns={"process": "who", "action": "what"}
        )
        assert isinstance(check_linearizability(history), Refuted), text


WRITES = (
    "msg=done client=A op=put key=x value=1 start=100 end=110",
    "msg=done client=A op=put key=y value=1 start=120 end=130",
    "msg=done client=A op=put key=x value=2 start=200 end=210",
)
READ = "msg=done client=B op=get key=x result=%d start=300 end=310"


@pytest.mark.parametrize(
    ("result", "start_rows", "expected"),
    [(2, None, Upheld), (1, None, Undecided), (1, "paired", Refuted), (1, "pending", Upheld)],
)
@pytest.mark.parametrize("starts", [[99], [100, 100]], ids=["another time", "logged twice"])
def test_an_uncertain_start_row_is_settled_by_an_option(starts, result, start_rows, expected):
    rows = [f"msg=sent client=A op=put key=x value=1 start={start}" for start in starts]
    verdict = check_linearizability(read(*rows, *WRITES, READ % result, start_rows=start_rows))
    assert isinstance(verdict, expected)
    assert expected is not Undecided or "--start-rows" in verdict.reason


@pytest.mark.parametrize(
    ("outcome", "expected"), [("status=timeout", Upheld), ("error=boom", Upheld), ("status=pending", Refuted)]
)
def test_an_attempt_that_reports_a_failure_is_no_start_row(outcome, expected):
    history = read(f"client=A op=put key=x value=1 start=100 {outcome}", *WRITES, READ % 1)
    assert isinstance(check_linearizability(history, accept=["all"]), expected)


@pytest.mark.parametrize(
    ("start", "expected"),
    [
        pytest.param("client=main op=put value={0} start={0}00", Undecided, id="another thread"),
        pytest.param("client=A op=PUT value={0} start={0}00", Undecided, id="another spelling of the action"),
        pytest.param("client=A op=put value={0}.0 start={0}00", Undecided, id="another spelling of the value"),
        pytest.param("client=A op=put value={0} start={0}00 status=unknown", Undecided, id="unknown status"),
        pytest.param("client=A op=put value={0} start={0}00 error=n/a result=?", Refuted, id="placeholders"),
        pytest.param("client=A op=put value={0} start={0}00 status=connecting", Refuted, id="activity"),
    ],
)
def test_start_rows_that_differ_from_their_ends_excuse_nothing(start, expected):
    lines = f"key=x {start.format(1)}", WRITES[0], f"key=x {start.format(2)}", WRITES[2], READ % 1
    assert isinstance(check_linearizability(read(*lines)), expected)
    if "client=A" in start:  # then a single start row is noticed too
        assert isinstance(check_linearizability(read(lines[0], *WRITES, READ % 1)), expected)
    assert isinstance(check_linearizability(read(*lines, start_rows="pending")), Upheld)


@pytest.mark.parametrize(("status", "expected"), [("rejected", Refuted), ("timeout", Upheld)])
def test_an_end_row_without_an_end_time_keeps_its_outcome(status, expected):
    start = "client=C op=put key=x value=3 start=100"
    assert isinstance(check_linearizability(read(start, f"{start} status={status}", *WRITES, READ % 3)), expected)


@pytest.mark.parametrize(("retry", "expected"), [(1, Undecided), (2, Upheld)], ids=["same coarse time", "later"])
def test_a_retry_in_a_plain_table_is_not_refuted(retry, expected):
    history = read("client,op,value,start,end", "A,add,1,1,", f"A,add,1,{retry},3", "B,read,2,5,6")
    assert isinstance(check_linearizability(history), expected)


@pytest.mark.parametrize("syntax", ["json", "prefixed json", "prefixed edn", "json in a message"])
@pytest.mark.parametrize("field", ["process", "type", "f"])
def test_an_event_that_lacks_a_field_gives_no_pass(syntax, field):
    calls = [{"process": 0, "f": action, "key": "x", "value": 1} for action in ("put", "get")]
    log = "\n".join(SYNTAXES[syntax]({**call, "type": kind}) for call in calls for kind in ("invoke", "ok"))
    event = {"msg": "served from cache", "process": 9, "type": "ok", "f": "get", "key": "x", "value": 1}
    verdict = check_linearizability(read(log, SYNTAXES[syntax](without(event, field))))
    assert isinstance(verdict, Undecided)
    assert "damaged-lines" in verdict.reason


@pytest.mark.parametrize("syntax", ["json", "prefixed json"])
@pytest.mark.parametrize("style", ["starts", "events"])
def test_a_last_message_needs_no_newline(syntax, style):
    log = write_log(draw_operations(Random(0), is_valid=True), syntax, style, Random(0))
    history = ReadingOptions().read_stream(BytesIO(f"{log}\n{PREFIX}shutting down".encode()), "app.log")
    assert isinstance(check_linearizability(history), Upheld)


@pytest.mark.parametrize("message", ["done", "sending"])
def test_convert_warns_of_a_line_that_it_sets_aside(tmp_path, message):
    (tmp_path / "a.log").write_text(f"{WRITES[0]}\nmsg={message} client=C op=put key=x value=3\n")
    warnings = []
    convert_history(tmp_path / "a.log", tmp_path / "a.jsonl", warn=warnings.append)
    assert "damaged-lines (line 2)" in warnings[0]


def test_prose_that_reads_like_an_event_does_not_decide_the_format():
    row = {"msg": "done", "client": "A", "op": "put", "key": "x", "value": 1, "start": 1, "end": 2}
    assert read("server info starting", json.dumps(row)) == read(json.dumps(row))


def test_a_log_without_operations_is_refused_at_its_first_line():
    with pytest.raises(MalformedHistory, match="line 1"):
        read(*[json.dumps(NOISE[0])] * 2)


def test_an_end_that_fits_two_starts_gives_no_pass():
    starts = [f"client=A op=put key=x value={value} start={value}" for value in (1, 2)]
    verdict = check_linearizability(read(*starts, "client=A op=put key=x end=9", READ % 2))
    assert isinstance(verdict, Undecided)
    assert "--start-rows" in verdict.reason


@pytest.mark.parametrize(
    "line",
    [
        pytest.param("msg=done client=B op=get key=x result=1 start=250", id="cut read before a whole one"),
        pytest.param("msg=served client=B op=get key=x result=1", id="no time"),
        pytest.param("msg=missed client=B op=get key=x result=", id="empty result and no time"),
        pytest.param("msg=served client=B key=x result=1 start=250 end=260", id="no action"),
        pytest.param("msg=served worker=B method=get key=x result=1 begin=250 took=5", id="other names"),
    ],
)
def test_a_record_that_could_be_an_operation_gives_no_pass(line):
    verdict = check_linearizability(read(*WRITES, line, READ % 2))
    assert isinstance(verdict, Undecided)
    assert "line 4" in verdict.reason


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        pytest.param("msg=done client=C op=put key=x value=3", Undecided, id="cut write"),
        pytest.param("msg=done client=C op=put key=x va...", Undecided, id="ellipsis"),
        pytest.param("msg=done client=C op=put key=y", Undecided, id="cut key"),
        pytest.param("alue=3 start=250 end=260", Undecided, id="lost action"),
        pytest.param("msg=sending client=C op=put key=x value=3", Undecided, id="start without a time"),
        pytest.param("msg=done client=C op=put key=y value=3", Refuted, id="another key"),
        pytest.param("msg=done client=C op=get key=x result=3", Refuted, id="cut read"),
    ],
)
def test_a_line_that_could_be_the_missing_write_gives_no_refutation(line, expected):
    history = read(*WRITES, line, READ % 3)
    verdict = check_linearizability(history)
    assert isinstance(verdict, expected)
    assert expected is Refuted or "line 4" in verdict.reason
    assert isinstance(check_linearizability(history, accept=["damaged-lines"]), Refuted)


@pytest.mark.parametrize("syntax", ["prefixed json", "prefixed edn", "logfmt", "jepsen"])
def test_a_damaged_invocation_gives_no_refutation(syntax):
    events = [
        (0, "invoke", "put", 1),
        (0, "ok", "put", 1),
        (2, "invoke", "put", 3),
        (1, "invoke", "get", None),
        (1, "ok", "get", 3),
    ]
    lines = [SYNTAXES[syntax]({"process": p, "type": kind, "f": f, "key": "x", "value": v}) for p, kind, f, v in events]
    lines[2] = lines[2][lines[2].index("invoke") :]
    verdict = check_linearizability(read(*lines))
    assert isinstance(verdict, Undecided)
    assert "line 3" in verdict.reason


def test_a_damaged_write_may_explain_a_read_in_another_file(tmp_path):
    (tmp_path / "a.log").write_text(f"{WRITES[1]}\nmsg=done client=A op=put key=x value=3\n")
    (tmp_path / "b.log").write_text(f"{WRITES[0]}\n{READ % 3}\n")
    assert isinstance(check_linearizability(read_history([tmp_path / "a.log", tmp_path / "b.log"])), Undecided)


@pytest.mark.sampled
@pytest.mark.parametrize(("syntax", "style"), [("logfmt", "starts"), ("json", "bare ends"), ("json", "events")])
@pytest.mark.parametrize("is_valid", [True, False])
def test_a_growing_log_has_the_same_verdict(syntax, style, is_valid):
    text = write_log(draw_operations(Random(1), is_valid=is_valid), syntax, style, Random(1))
    with Follower(window=12) as follower:
        for line in text.splitlines():
            follower.add_lines(f"{line}\n".encode())
        assert isinstance(follower.verdict(), Upheld if is_valid else Refuted)


def assert_undecided(history, name, otherwise):
    """Assert that the entry `name` alone prevents the verdict `otherwise`."""
    assert isinstance(check_linearizability(history), Undecided)
    assert isinstance(check_linearizability(history, accept=[name]), otherwise)


def read_values(template, result):
    lines = [line.replace(f"value={n}", f"value={template % n}") for n, line in enumerate(WRITES[::2], 1)]
    return read(*lines, READ.replace("%d", template) % result)


@pytest.mark.parametrize("template", ["'order %d'", "[0, %d]", "{'n': [0, %d]}", '{"n": %d}', "[a %d]"])
def test_a_delimited_value_is_read_whole(template):
    assert isinstance(check_linearizability(read_values(template, 1)), Refuted)
    assert isinstance(check_linearizability(read_values(template, 2)), Upheld)


@pytest.mark.parametrize("template", ["order %d", "(0, %d)", "User(id=0, age=%d)", 'a"%d"', "b'a %d'"])
def test_a_value_that_is_read_in_part_gives_no_pass(template):
    assert_undecided(read_values(template, 1), "unquoted-values", Upheld)


def test_a_key_that_is_read_in_part_gives_no_refutation():
    lines = [line.replace("key=", "key=user ") for line in (*WRITES, (READ % 1).replace("=x", "=y"))]
    assert_undecided(read(*lines), "unquoted-values", Refuted)


@pytest.mark.parametrize("field", ["client=A", "op=put", "start=200"])
@pytest.mark.parametrize(("result", "expected"), [("2", Upheld), ("1", Refuted), ("null", Refuted)])
def test_a_comma_after_a_field_without_data_is_a_separator(field, result, expected):
    history = read(*(line.replace(field, f"{field},") for line in WRITES), READ.replace("%d", result))
    assert isinstance(check_linearizability(history), expected)
    assert {event.process for event in history} == {"A", "B"}


@pytest.mark.parametrize(("written", "result"), [("2,", "2"), ("2", "2,"), ("2.0,", "2")])
@pytest.mark.parametrize("is_joined", [False, True])
def test_values_with_and_without_a_final_comma_decide_nothing(tmp_path, written, result, is_joined):
    lines = [WRITES[2].replace("=2 ", f"={written} "), READ.replace("%d", result)]
    paths = [tmp_path / "writer.log", tmp_path / "reader.log"]
    for path, line in zip(paths, lines, strict=True):
        path.write_text(f"{line}\n")
    assert_undecided(read_history(paths) if is_joined else read(*lines), "final-commas", Refuted)


@pytest.mark.parametrize(("result", "otherwise"), [("2", Refuted), ("null", Upheld)])
@pytest.mark.parametrize("key", ["x", "7", "['x']"])
def test_a_key_with_and_without_a_final_comma_decides_nothing(key, result, otherwise):
    writes = [line.replace("key=x", f"key={key},") for line in WRITES]
    read_line = READ.replace("%d", result).replace("key=x", f"key={key}")
    other_key = (READ % 1).replace("=x", "=y").replace("=3", "=4")
    assert_undecided(read(*writes, read_line, other_key), "final-commas", otherwise)


def test_a_final_comma_in_a_start_row_is_doubted():
    start = "msg=began client=A op=put key=x value=2, start=200"
    assert_undecided(read(start, WRITES[2].replace(" value=2", ""), READ % 2), "final-commas", Refuted)


@pytest.mark.parametrize(("result", "expected"), [("1,2,", Upheld), ("2,", Refuted)])
def test_appended_commas_are_data(result, expected):
    appends = [line.replace("put", "append").replace(" start", ", result=OK start") for line in WRITES[::2]]
    assert isinstance(check_linearizability(read(*appends, READ.replace("%d", result))), expected)


def test_a_final_comma_on_another_key_leaves_a_refutation():
    other_key = [WRITES[1].replace("=1 ", "=7, "), (READ % 7).replace("=x", "=y").replace("=3", "=4")]
    assert isinstance(check_linearizability(read(*WRITES[::2], READ % 1, *other_key)), Refuted)


def test_a_final_comma_on_a_skipped_line_changes_nothing():
    assert isinstance(check_linearizability(read(*WRITES, "msg=slow op=get key=x, duration=5ms", READ % 2)), Upheld)


@pytest.mark.parametrize(("key", "value"), [("x", "2,"), ("2", "2,"), ("x,", "2")])
def test_a_final_comma_that_is_always_there_is_data(key, value):
    lines = [
        line.replace("=x", f"={key}") for line in (WRITES[2].replace("=2 ", f"={value} "), READ.replace("%d", value))
    ]
    assert isinstance(check_linearizability(read(*lines)), Upheld)


def test_a_quoted_final_comma_is_data():
    assert isinstance(check_linearizability(read(WRITES[2].replace("=2 ", '="2," '), READ % 2)), Refuted)


@pytest.mark.parametrize("text", ["(from the cache)", 'note="got key=x twice"'])
def test_text_after_another_field_is_ignored(text):
    assert isinstance(check_linearizability(read(*WRITES, f"{READ % 2} {text}")), Upheld)


def test_an_unused_duration_does_not_end_a_start_row():
    start = "msg=began client=A op=put key=x value=1 start=100 elapsed=7"
    assert isinstance(check_linearizability(read(start, *WRITES, READ % 1)), Refuted)


@pytest.mark.sampled
@pytest.mark.parametrize("syntax", NAMED)
@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        pytest.param({"level": "ERROR"}, Undecided, id="error"),
        pytest.param({"level": "warning", "error": ""}, Undecided, id="warning"),
        pytest.param({"details": "Traceback:\n  File app.py"}, Undecided, id="stack trace"),
        pytest.param({"level": "warn", "status": "ok"}, Refuted, id="slow success"),
        pytest.param({"value": "fatal", "error": ""}, Refuted, id="data and field names"),
    ],
)
def test_a_row_that_is_logged_as_an_error_supports_no_refutation(syntax, fields, expected):
    calls = [{"op": "put", "value": 1}, {"op": "put", "value": 2, **fields}, {"op": "get", "result": 1}]
    rows = [{"msg": "done", "client": 0, **call, "start": 10 * n, "end": 10 * n + 5} for n, call in enumerate(calls)]
    assert isinstance(check_linearizability(read(*map(NAMED[syntax], rows))), expected)


def test_an_error_row_in_csv_supports_no_refutation():
    rows = "INFO,A,put,1,1,2", "ERROR,A,put,2,3,4", "INFO,A,get,1,5,6"
    assert_undecided(read("level,client,op,value,start,end", *rows), "assumed-ok", Refuted)


def test_an_error_row_is_noticed_in_a_second_file_and_a_growing_one(tmp_path):
    texts = {tmp_path / "a.log": f"{WRITES[0]}\n{READ % 1}\n", tmp_path / "b.log": f"ERROR {WRITES[2]}\n"}
    with Follower() as follower:
        for path, text in texts.items():
            path.write_text(text)
            follower.add_lines(text.encode())
        assert isinstance(follower.verdict(), Undecided)
    assert_undecided(read_history([*texts]), "assumed-ok", Refuted)


@pytest.mark.parametrize(("result", "expected"), [(1, Refuted), (2, Upheld)])
def test_an_error_row_on_another_key_changes_nothing(result, expected):
    error = "ERROR client=A op=put key=y value=3 start=400 end=410"
    assert isinstance(check_linearizability(read(*WRITES, READ % result, error)), expected)


def test_an_update_that_is_logged_as_an_error_may_take_effect_late():
    error = "ERROR client=C op=put key=x value=1 start=10 end=20"
    assert_undecided(read(error, *WRITES, READ % 1), "assumed-ok", Refuted)


@pytest.mark.parametrize("fields", ["logger=uvicorn.error end=310", "pool=noncritical end=310", "end=300"])
def test_an_ordinary_read_of_zero_is_not_doubted(fields):
    history = read(*WRITES, f"msg=done client=B op=get key=x result=0 start=300 {fields}")
    assert "assumed-ok" not in {entry.name for entry in history.coverage}


def test_a_value_with_an_open_quote_gives_no_pass():
    assert "unquoted-values" in {entry.name for entry in read_values("'order id=%d'", 1).coverage}


def test_a_read_that_may_be_cut_before_its_result_supports_no_refutation():
    hit = "msg=done client=B op=get key=x start=300 end=310 result=2"
    empty = "client=B op=get key=x start=400 end=410"
    assert_undecided(read(*WRITES, hit, f"msg=done {empty}"), "assumed-ok", Refuted)
    assert isinstance(check_linearizability(read(*WRITES, hit, f"msg=missed {empty}")), Refuted)


@pytest.mark.parametrize(("call", "result"), [("op=get", "result=1"), ("op=put value=2", "")])
def test_a_start_row_with_a_duration_of_zero_supports_no_refutation(call, result):
    others = "client=A op=put value=1 start=1 duration=1", "client=A op=get result=1 start=6 duration=1"
    start = f"client=B {call} start=5"
    assert_undecided(read(*others, f"{start} duration=0", f"{start} duration=9 {result}"), "assumed-ok", Refuted)


@pytest.mark.parametrize("has_start_row", [False, True])
@pytest.mark.parametrize("template", ["msg=done %s", "%s status=ok", "%s success=true"])
def test_an_update_that_lost_its_end_gives_no_pass(template, has_start_row):
    call = "client=C op=put key=x value=3 start=250"
    lines = *WRITES, *[f"msg=began {call}"] * has_start_row, template % call, READ % 2
    assert_undecided(read(*lines), "missing-ends", Upheld)
    assert isinstance(check_linearizability(read(*lines, start_rows="pending")), Upheld)


@pytest.mark.parametrize("template", ["msg=done %s", "%s status=connecting"])
def test_an_update_that_is_like_a_paired_start_row_stays_pending(template):
    paired, pending = "client=A op=put key=x value=1 start=100", "client=C op=put key=x value=3 start=250"
    assert isinstance(check_linearizability(read(template % paired, *WRITES, template % pending, READ % 3)), Upheld)


@pytest.mark.parametrize("fields", ["result=1", "value=1", "found=false start=900 end=910"])
def test_a_result_without_an_action_gives_no_pass(fields):
    assert_undecided(read(*WRITES, READ % 2, f"msg=cache client=B key=x {fields}"), "damaged-lines", Upheld)


@pytest.mark.parametrize("field", ["client=C", "op=put"])
def test_a_short_line_about_a_write_prevents_a_refutation(field):
    assert_undecided(read(*WRITES, f"msg=retrying {field} key=x value=3", READ % 3), "damaged-lines", Refuted)


COARSE = "client={} op={} key=x value={} duration_ms=5 end=2026-03-01T10:00:0{}Z".format


@pytest.mark.parametrize(
    ("seconds", "result", "expected", "if_exact"),
    [
        pytest.param((0, 3, 2), 2, Upheld, Refuted, id="read may follow the write"),
        pytest.param((0, 2, 3), 1, Upheld, Refuted, id="read may precede the write"),
        pytest.param((0, 2, 2), 1, Upheld, Upheld, id="same second"),
        pytest.param((0, 3, 6), 1, Refuted, Refuted, id="certainly stale"),
        pytest.param((0, 2, 4), 2, Upheld, Upheld, id="order is certain"),
    ],
)
@pytest.mark.parametrize("batch_rows", [1, 100])
def test_whole_seconds_allow_any_order_that_depends_on_fractions(seconds, result, expected, if_exact, batch_rows):
    lines = [*map(COARSE, "ABC", ("put", "put", "get"), (1, 2, result), seconds)]
    with few_at_once(batch_rows):
        history = read(*lines)
    assert isinstance(check_linearizability(history), expected)
    assert isinstance(check_linearizability(read(*lines, order="time", clock_error_ns=0)), if_exact)
    assert isinstance(check_linearizability(history, accept=["coarse-times"]), if_exact)
    allowed = check_linearizability(read(*lines, order="time", clock_error_ns=10**9))
    assert isinstance(allowed, Refuted if expected is Refuted else Upheld)


@pytest.mark.parametrize(("result", "expected"), [(1, Refuted), (2, Upheld)])
def test_whole_seconds_keep_the_order_of_one_client(result, expected):
    lines = map(COARSE, "AAA", ("put", "put", "get"), (1, 2, result), range(3))
    assert isinstance(check_linearizability(read(*lines)), expected)


def test_whole_seconds_in_joined_files_decide_nothing(tmp_path):
    (tmp_path / "a.log").write_text(COARSE("A", "put", 1, 1) + "\n")
    (tmp_path / "b.log").write_text(COARSE("B", "get", 1, 0) + "\n")
    files = [tmp_path / "a.log", tmp_path / "b.log"]
    assert_undecided(read_history(files), "coarse-times", Refuted)
    assert isinstance(check_linearizability(read_history(files, clock_error_ns=10**9)), Upheld)


def test_a_timestamp_with_a_duration_is_asked_about_after_a_start_row():
    start = {"msg": "began", "client": "A", "op": "put", "value": 1, "timestamp": 1}
    with pytest.raises(MalformedHistory, match="--columns end=timestamp"):
        read(json.dumps(start), json.dumps({**start, "duration_ms": 4}))


@pytest.mark.parametrize("syntax", [*NAMED, "csv"])
@pytest.mark.parametrize("style", ["no starts", "starts", "untimed starts"])
@pytest.mark.parametrize("time", [{}, {"start": 5000}], ids=["untimed", "timed"])
def test_a_read_whose_message_may_report_a_miss_gives_no_pass(syntax, style, time):
    log = write_log(draw_operations(Random(0), is_valid=True), syntax, style, Random(0))
    call = {"client": 1, "op": "get", "key": "x", **time}
    start = SYNTAXES[syntax]({"msg": "began", **call})
    miss = start.replace("began", "nichts")
    assert_undecided(read(log, miss), "missing-ends", Upheld)
    if style == ("starts" if time else "untimed starts"):
        assert isinstance(check_linearizability(read(log, start)), Upheld)


def test_a_miss_is_not_taken_for_the_start_of_the_next_read():
    later = "msg=done client=B op=get key=x result=2 start=400 end=410"
    assert_undecided(read(*WRITES, READ % 2, "msg=nothing client=B op=get key=x", later), "missing-ends", Upheld)


@pytest.mark.parametrize(
    "lines",
    [
        pytest.param(["msg=failed client=B op=get key=x error=timeout"], id="timeout"),
        pytest.param(["msg=routed client=B op=get key=x", "msg=routed client=B op=put key=x"], id="also for writes"),
        pytest.param(["msg=http client=B op=GET path=/health"], id="no key"),
        pytest.param(["msg=configured key=pool value=10 end=400"], id="setting"),
        pytest.param(["msg=done client=B op=get key=x start=400 end="], id="empty end"),
    ],
)
def test_a_line_that_cannot_report_a_miss_keeps_a_pass(lines):
    assert isinstance(check_linearizability(read(*WRITES, READ % 2, *lines)), Upheld)


@pytest.mark.parametrize("message", ["msg=done ", ""])
def test_an_end_row_that_is_cut_to_a_copy_of_its_start_row_gives_no_pass(message):
    ends = [line.replace("msg=done ", message) for line in (*WRITES, READ % 1)]
    lines = [line for end in ends for line in (end.partition(" end=")[0].replace("result=1 ", ""), end)]
    lines[5] = lines[4]
    assert_undecided(read(*lines), "missing-ends", Upheld)
    assert isinstance(check_linearizability(read(*lines[:5], *lines[6:])), Upheld)


@pytest.mark.parametrize(
    ("cells", "expected"),
    [
        pytest.param("5,,", Undecided, id="duration"),
        pytest.param("5,ok,", Undecided, id="duration and result"),
        pytest.param(",,true", Undecided, id="success"),
        pytest.param("5,,false", Upheld, id="duration of a failure"),
        pytest.param("5,timeout,", Upheld, id="duration of a timeout"),
        pytest.param("NULL,,", Upheld, id="pending"),
        pytest.param("-1,,", Upheld, id="placeholder"),
    ],
)
def test_a_plain_row_that_seems_complete_without_an_end_excuses_nothing(cells, expected):
    header = "client,op,value,start,end,duration,result,success"
    lines = header, "A,put,1,10,15,5,,", f"A,put,2,20,,{cells}", "B,get,,30,35,5,1,"
    assert isinstance(check_linearizability(read(*lines)), expected)
    assert isinstance(check_linearizability(read(*lines, start_rows="pending")), Upheld)


def test_a_doubt_about_one_numbered_key_does_not_spread_to_another():
    lines = *WRITES, READ % 1, "ERROR client=A op=put key=y value=3 start=400 end=410"
    text = "\n".join(lines).replace("key=x", "key=k1").replace("key=y", "key=k2")
    assert isinstance(check_linearizability(read(text)), Refuted)


def test_a_level_may_follow_the_name_of_a_channel():
    assert_undecided(read(WRITES[0], f"app.ERROR: {WRITES[2]}", READ % 1), "assumed-ok", Refuted)


@pytest.mark.parametrize("fields", ["client=B status=404", "result=1"])
def test_an_observation_with_a_key_and_times_gives_no_pass(fields):
    verdict = check_linearizability(read(*WRITES, READ % 2, f"msg=served key=x {fields} start=400 end=410"))
    assert isinstance(verdict, Undecided)
    assert "\n  damaged-lines (line 5): " in verdict.reason


def test_a_dequeue_that_is_logged_as_an_error_may_have_removed_an_element():
    history = read(
        "ERROR client=B op=dequeue start=1 end=2",
        "client=A op=enqueue value=1 start=3 end=4",
        "client=A op=enqueue value=2 start=5 end=6",
        "client=C op=dequeue result=2 start=7 end=8",
    )
    assert isinstance(check_linearizability(history, "queue"), Undecided)
    assert isinstance(check_linearizability(history, "queue", accept=["assumed-ok"]), Refuted)
