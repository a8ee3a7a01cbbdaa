"""`upheld show` and `upheld replay --debug` on failures of simulated nodes."""

from __future__ import annotations

import io
import json
import re
import sys
from functools import partial
from pathlib import Path

import pytest
from rich.console import Console

from upheld.harness.steps.blocked import BLOCKED_HEADING
from upheld.harness.steps.suspects import SuspectSearch
from upheld.histories.steps import (
    Branch,
    Change,
    Effect,
    Function,
    KeyStep,
    Line,
    Selection,
    SentMessage,
    Step,
    StepRecord,
)
from upheld.reports.final_activity import final_activity
from upheld.reports.inputs import load_run
from upheld.reports.key_steps import render_key_steps
from upheld.reports.step_listing import full_step_rows
from upheld.reports.step_rows import Row, StepRows, change_row, detail_rows
from upheld.reports.step_text import format_compact_change, format_outcome, format_step

CORPUS = Path(__file__).parents[2] / "histories" / "corpus"

RELAY = """\
from upheld import *


class Put(Request, frozen=True):
    key: str
    value: int


class CopyValue(Put, frozen=True):
    pass


class Get(Request, frozen=True):
    key: str


class Result(Reply, frozen=True):
    value: int | None = None


class Relay(SequentialNode):
    def __init__(self, context):
        super().__init__(context)
        self.values = {}

    async def handle(self, sender, message):
        if isinstance(message, CopyValue):
            self.values[message.key] = message.value + OFFSET  # [bold]\x1b[0m
            self.out.note("text", "[red]x[/red]\\x1b[2J")
        elif isinstance(message, Put):
            if not isinstance(await self.call("n2", CopyValue(0, message.key, message.value)), Result):
                return
        self.out.send(sender, Result(message.msg_id, self.values.get(message.key) if isinstance(message, Get) else None))


class Client(SequentialClient):
    async def perform(self, call):
        is_put = call.action == "put"
        reply = await self.call("n1" if is_put else "n2", Put(0, call.key, call.argument) if is_put else Get(0, call.key))
        return ("ok", reply.value) if isinstance(reply, Result) else refusal(reply)


variant = Variant(nodes=Relay, client=Client, workloads={"usual": GetsAndPuts(keys_max=1)})
SYSTEM = System(name="relay", variants={"reference": variant}, budget=Budget(faults=FAULTS, crashed_max="all"), sizes=(2,))
trials = Trials(on_history(Consistent("linearizable")), system="relay", workload="usual", faults="storm")
CLAIMS = (Claim(id="relay.linearizable", statement="It is linearizable.", by=trials),)
"""
FAULTY_LINE = next(number for number, line in enumerate(RELAY.split("\n"), 1) if "OFFSET" in line)


def write_relay(offset: int, fault: str) -> None:
    Path("relay.py").write_text(RELAY.replace("OFFSET", str(offset)).replace("FAULTS", f"frozenset([{fault!r}])"))


@pytest.fixture
def copy_step(upheld) -> int:
    """Save a failure whose cause is a wrong copy, and return the number of the step that makes it."""
    write_relay(1000, "delay")
    operations = [
        {"client": 0, "at_ns": 0, "action": "put", "key": "x", "argument": 45},
        {"client": 0, "at_ns": 50_000_000, "action": "get", "key": "x"},
    ]
    phases = dict.fromkeys(("heal_ns", "quiet_ns", "final_ns", "end_ns"), 100_000_000)
    plan = {
        "upheld": 1,
        "system": "relay",
        "module": "relay.py",
        "nodes": 2,
        "operations": operations,
        "phases": phases,
    }
    Path("plan.json").write_text(json.dumps(plan))
    assert upheld("replay", "plan.json").status == 1
    steps = json.loads(upheld("show", "latest", "--json").out)["steps"]["steps"]
    return next(step["number"] for step in steps if step.get("name") == "copy_value")


def debug(upheld, commands: str, *options: str):
    tracer = sys.gettrace()
    result = upheld("replay", "latest", *options, stdin=commands.encode())
    assert sys.gettrace() is tracer
    return result


@pytest.mark.slow
def test_views_of_a_failure(upheld, copy_step) -> None:
    summary = upheld("show", "latest").out
    assert summary.startswith("✗ refuted")
    assert re.search(rf"▶ values\['\w+'\] = 10\d\d .* relay.py:{FAULTY_LINE}\n", summary)
    assert "┏" not in summary
    assert "┏" in upheld("show", "latest", "--timeline").out

    everything = upheld("show", "latest", "--all").out
    assert all(text in everything for text in ("┏", "n2 receives from n1: CopyValue(", "sets the timer"))
    at_n2 = upheld("show", "latest", "--all", "--node", "n2").out.partition("steps:\n")[2]
    assert set(re.findall(r"ms  (\w+) ", at_n2)) == {"n2"}
    assert upheld("show", "latest", "--node", "n2").out.partition("steps:\n")[2] == at_n2
    assert "steps:" not in upheld("show", "latest", "--node", "n2", "--timeline").out
    for kind in ("copy_value", "CopyValue"):
        copies = upheld("show", "latest", "--message", kind).out
        assert re.findall(r"ms  (\w+) receives", copies) == ["n1", "n2"]
    assert "receives" not in upheld("show", "latest", "--all", "--key", "no such key").out
    assert "starts" not in upheld("show", "latest", "--all", "--time", "1ns..").out

    step = upheld("show", "latest", "--step", str(copy_step)).out
    assert "\n* values = {" in step
    assert re.search(rf"\n> +{FAULTY_LINE} +self.values", step)
    assert re.search(rf"\n  +{FAULTY_LINE + 3} +if not", step)


def test_views_open_at_the_same_suspected_line(upheld, copy_step) -> None:
    suspicion = f"Suspected cause: step {copy_step} is the last to write values"
    summary, stopped = upheld("show", "latest").out, debug(upheld, "continue\n", "--debug").err
    upheld("report", "latest", "-o", "report.html")
    assert all(suspicion in text for text in (summary, stopped, Path("report.html").read_text(encoding="utf-8")))
    assert re.search(rf"{FAULTY_LINE - 1} │ .*\n +> +{FAULTY_LINE} │ +self.values.*\n +{FAULTY_LINE + 1} │", summary)
    assert f"relay.py({FAULTY_LINE})handle()" in stopped


def test_views_open_at_the_wrong_reply_before_its_cause(upheld, copy_step) -> None:
    summary = upheld("show", "latest").out
    opening = re.search(r"The violation showed in step (\d+)\.\n +\1 .*\n +▶ sends to c.*\nSuspected cause", summary)
    assert f"--step {opening[1]}` (cause: {copy_step})" in summary
    upheld("report", "latest", "-o", "report.html")
    assert re.search(rf'"opening": ?{opening[1]}\b', Path("report.html").read_text(encoding="utf-8"))


@pytest.mark.slow
def test_run_without_a_verdict_opens_at_its_exception(upheld) -> None:
    Path("typo.py").write_text(RELAY.replace("FAULTS", "frozenset(['delay'])"))
    assert upheld("verify", "typo.py", "--jobs", "1", "--runs", "5").status == 2
    summary, stopped = upheld("show", "latest").out, debug(upheld, "continue\n", "--debug")
    assert re.search(rf"(?s)raises NameError: name 'OFFSET'.*> +{FAULTY_LINE} │", summary)
    assert (stopped.status, f"typo.py({FAULTY_LINE})handle()" in stopped.err) == (2, True)
    upheld("report", "latest", "-o", "report.html")
    assert summary.splitlines()[0] in Path("report.html").read_text(encoding="utf-8")


def test_all_blocked_goroutines_are_shown(upheld, copy_step) -> None:
    run = load_run(Path(json.loads(upheld("show", "latest", "--json").out)["path"]).parent)
    run.verdicts[0]["anomaly"]["story"] = ["It fails.", BLOCKED_HEADING, *(f"  a.go:{each}" for each in range(50))]
    for has_details in (False, True):
        text = "\n".join(render_key_steps(run, "latest", has_details=has_details).unbroken())
        assert text.count("a.go:") == 50
        assert "▶ " in text


def test_shortened_verdict_keeps_its_last_event(upheld, copy_step) -> None:
    run = load_run(Path(json.loads(upheld("show", "latest", "--json").out)["path"]).parent)
    run.verdicts[0]["anomaly"]["story"] = ["It fails.", *(f"  event {each}" for each in range(30)), "Advice."]
    text = "\n".join(render_key_steps(run, "latest").unbroken())
    assert re.search(r"(?s)event 0\n.*more lines \(--details\)\n +event 29\n", text)
    assert len(text.splitlines()) < 24


def test_delay_is_left_out_before_a_value_is_cut() -> None:
    rows = [Row("x" * width, "lost", aside="after a sync") for width in (1, 90)]
    assert [*StepRows(rows, is_shortened=True).unbroken()] == ["x (after a sync; lost)", "x" * 90 + " (lost)"]


def test_record_without_a_suspect_opens_at_its_first_call(upheld, copy_step) -> None:
    path = Path(json.loads(upheld("show", "latest", "--json").out)["path"]).with_name("steps.json")
    record = json.loads(path.read_bytes())
    del record["selections"]["relay.linearizable"]["suspect"]
    del record["selections"]["relay.linearizable"]["evidence"]
    path.write_text(json.dumps(record))
    assert f"The most relevant call is step {copy_step}." in upheld("show", "latest").out


def test_views_name_no_cause_without_evidence(upheld, copy_step, monkeypatch) -> None:
    monkeypatch.setattr(SuspectSearch, "_last_writes", lambda _: iter(()))
    stopped = debug(upheld, "continue\n", "--debug").err  # it saves the steps again
    upheld("report", "-o", "report.html")
    for text in (upheld("show").out, stopped, Path("report.html").read_text(encoding="utf-8")):
        assert "The violation showed in step" in text
        assert "suspected cause" not in text.lower()


def test_the_latest_run_is_the_default(upheld, copy_step) -> None:
    assert upheld("show").out == upheld("show", "latest").out
    assert upheld("report").out == upheld("report", "latest").out
    assert upheld("replay").status == 1


@pytest.mark.parametrize("command", ["show", "report", "replay"])
def test_the_default_needs_a_saved_run(upheld, command) -> None:
    result = upheld(command, "--store", "empty")
    assert (result.status, "empty holds no run 'latest'; name a run" in result.err) == (2, True)


def test_write_to_a_field_counts_when_its_object_is_read_whole(upheld, copy_step) -> None:
    source = Path("relay.py").read_text().replace("values = {}", "values = types.SimpleNamespace(x=None)")
    source = source.replace("values[message.key]", "values.x").replace("self.values.get", "vars(self.values).get")
    Path("boxed.py").write_text(f"import types\n{source}")
    Path("plan.json").write_text(Path("plan.json").read_text().replace("relay.py", "boxed.py"))
    assert upheld("replay", "plan.json").status == 1
    assert f"step {copy_step} is the last to write values.x" in upheld("show", "latest").out


def test_values_and_source_stay_text(upheld, copy_step, monkeypatch) -> None:
    monkeypatch.setenv("FORCE_COLOR", "1")
    for options in ((), ("--all",), ("--step", str(copy_step))):
        out = upheld("show", "latest", *options).out
        assert "\x1b[2J" not in out
        assert "[red]x[/red]" in out or not options
    assert "[bold]\\x1b[0m" in out


@pytest.mark.slow
def test_invalid_requests_and_a_run_without_steps(upheld, copy_step) -> None:
    for arguments, message in (
        ("show latest --step 9999", "the run has no step 9999; use a number from 1 to"),
        ("show latest --message vote", "use one of copy_value, get, put, result"),
        ("replay latest --debug-at n1@1s", "the run has no step 'n1@1s'"),
    ):
        result = upheld(*arguments.split())
        assert (result.status, message in result.err) == (2, True), arguments
    Path(json.loads(upheld("show", "latest", "--json").out)["path"]).with_name("steps.json").unlink()
    assert re.search(
        "(?s)┏.*saved without its steps; to record them, run `upheld replay ", upheld("show", "latest").out
    )
    assert "saved without its steps" in upheld("show", "latest", "--step", "1").err
    upheld("report", "latest", "-o", "report.html")
    assert re.search(
        "without its steps; to record them, run <code>upheld replay ", Path("report.html").read_text("utf-8")
    )
    assert "upheld show latest" in upheld("replay", "latest").out
    assert f"{copy_step}  " in upheld("show", "latest", "--step", str(copy_step)).out


def test_damaged_steps_leave_the_run_readable(upheld, copy_step) -> None:
    Path(json.loads(upheld("show", "latest", "--json").out)["path"]).with_name("steps.json").write_text("{")
    shown, step = upheld("show", "latest"), upheld("show", "latest", "--step", str(copy_step))
    assert (shown.status, step.status, upheld("report", "latest", "-o", "report.html").status) == (0, 2, 0)
    assert "┏" in shown.out
    for text in (shown.out, step.err, Path("report.html").read_text(encoding="utf-8")):
        assert "replay the run to record them again" in " ".join(text.split())


@pytest.mark.slow
def test_debugger(upheld, copy_step) -> None:
    stopped = debug(upheld, "p type(message).__name__\nimport time; time.time()\ncontinue\n", "--debug")
    assert (stopped.status, "'CopyValue'" in stopped.err, "(Pdb)" in stopped.out) == (1, True, False)
    commands = "next\np message.key in self.values\nnext\np message.key in self.values\nquit\n"
    stepped = debug(upheld, commands, "--debug-at", str(copy_step))
    assert stepped.status == 3
    assert re.search(rf"(?s)relay.py\({FAULTY_LINE}\).*False.*True", stepped.err)
    assert "__init__()" in debug(upheld, "continue\n", "--debug-at", "1").err
    commands = f"break {FAULTY_LINE}\ncontinue\np self.context.id\n"
    assert "'n2'" in debug(upheld, commands, "--debug-at", str(copy_step - 1)).err.partition("(Pdb)")[2]


@pytest.mark.slow
def test_crash_of_a_schedule_is_at_its_place(upheld) -> None:
    write_relay(0, "crash")
    assert "upheld show latest" in upheld("exhaust", "relay.py").out
    assert re.search(r"(?s)┏ put.*▶ n2 crash.*┗ ok null from n2", upheld("show", "latest", "--timeline").out)
    assert re.search(r"(?s)n2 ← n1 CopyValue.*n2 crashes.*n2 ← c0 Get", upheld("show", "latest", "--details").out)
    steps = json.loads(upheld("show", "latest", "--json").out)["steps"]["steps"]
    crash = next(step["number"] for step in steps if step["kind"] == "crash")
    assert f"none of your handlers runs in step {crash} (n2 crashes)" in debug(upheld, "", "--debug-at", str(crash)).err
    assert "(Pdb) {}" in debug(upheld, "p self.values\ncontinue\n", "--debug").err


@pytest.mark.slow
def test_interrupt_during_the_recording_keeps_the_failing_schedule(upheld, monkeypatch) -> None:
    def interrupt(*_: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr("upheld.claims.exhaustive.counterexample.record_schedule", interrupt)
    write_relay(1000, "delay")
    result = upheld("exhaust", "relay.py")
    assert (result.status, "refuted" in result.out) == (130, True)
    assert "saved without its steps" in upheld("show", "latest", "--details").out


@pytest.mark.parametrize(
    ("plan", "expected"),
    [
        ("raft-kv/refuted/votes-twice", r"voted 'n\d' -> 'n\d'"),
        ("chat/refuted/no-retry", r"n2 handles timer anti-entropy \d+ times: no message"),
    ],
)
@pytest.mark.slow
def test_summary_fits_one_screen(upheld, plan: str, expected: str) -> None:
    assert upheld("replay", CORPUS / f"{plan}.plan.json").status == 1
    run = load_run(Path(json.loads(upheld("show", "latest", "--json").out)["path"]).parent)
    console = Console(width=80, file=io.StringIO())
    console.print(render_key_steps(run, "latest", has_details=True))
    out = console.file.getvalue()
    assert re.search(expected, out)
    assert len(out.splitlines()) <= 41
    assert len(console.render_lines(render_key_steps(run, "latest"))) < 24
    assert max(len(line) for line in out.splitlines() if "history.jsonl" not in line) <= 80


@pytest.mark.slow
def test_message_that_stays_in_a_buffer_is_shown(upheld) -> None:
    skeleton = (CORPUS.parents[1] / "examples" / "suites" / "causal_broadcast.py").read_text(encoding="utf-8")
    hold_back = """if any(count > self.clock[node] + (node == sender) for node, count in message.clock):
                    self.buffer = message
                    return
                self.deliver(message, out)"""
    Path("chat.py").write_text(skeleton.replace("self.deliver(message, out)", hold_back), encoding="utf-8")
    assert upheld("conform", "causal-broadcast", "chat.py", "--claim", "broadcast.delivered").status == 1
    summary = upheld("show", "latest", "--details").out
    missing = re.findall(r'has not delivered "(\w+)"', summary)[0]
    assert re.search(rf"buffer = Post\(text='{missing}'.*chat.py:\d+", summary)
    assert "At the end of the run" in summary


def test_final_activity_of_nodes_that_wait_repeat_or_are_down() -> None:
    lost = SentMessage("n1", "n2", "commit", "Commit()", 1, "dropped", "partition")
    steps = (
        Step(1, 0, "n1", "start", effects=(Effect("send", "n2", applied=1, message=0),)),
        Step(2, 0, "n2", "start"),
        Step(3, 0, "n3", "start", timers={"retry": 900_000_000}),
        Step(4, 0, "c0", "invoke", "get", "get('x')"),
        Step(5, 1_000_000, "n4", "crash"),
        *(Step(6 + at, (8 + at) * 1_000_000, "n1", "timer", "tick") for at in range(2)),
    )
    assert [f"{each.node} {each.text}" for each in final_activity(StepRecord(steps=steps, messages=(lost,)))] == [
        "n1 handles timer tick 2 times: no message, no change",
        "n2 has no timer and waits for a message; last, at 0 ms, it starts",
        "n2 never got the last commit of n1 (lost: partition)",
        "n3 waits for the timer retry (due at 900 ms); last, at 0 ms, it starts",
        "n4 is down since 1 ms",
        "c0 has no result for get('x'), invoked at 0 ms; it sends nothing",
    ]


def test_final_activity_of_a_timer_that_is_not_set_again_and_a_reply_in_flight() -> None:
    messages = (
        SentMessage("c0", "n1", "get", "Get()", 3, "delivered", deliveries=(4,), left=3, gone=4),
        SentMessage("n1", "c0", "result", "Result()", 4, "in-flight", left=4),
    )
    steps = (
        Step(1, 0, "n1", "start", timers={"tick": 1_000_000}),
        Step(2, 1_000_000, "n1", "timer", "tick", timers={"tick": None}),
        Step(3, 2_000_000, "c0", "invoke", "get", "get('x')"),
        Step(4, 3_000_000, "n1", "message", "get", message=0),
    )
    assert final_activity(StepRecord(steps=steps, messages=messages)) == [
        ("n1", "has no timer and waits for a message; its timer tick fired at 1 ms and was not set again", 2),
        ("c0", "invoked get('x') at 2 ms; the result from n1 is still in flight", 3),
    ]


def test_effects_that_wait_for_a_sync_and_losses_of_a_crash() -> None:
    def start(number: int) -> Step:
        return Step(number, 0, "n1", "start", changes=(Change((), None, Branch("N")), Change((".log",), None, "()")))

    timer, write = Effect("set_timer", "tick", applied=3, delay_ns=5_000_000), Effect("store", "y", "1", applied=3)
    steps = (
        start(1),
        Step(2, 0, "n1", "timer", "tick", changes=(Change((".log",), "()", "(1, 2)"),), effects=(timer, write)),
        Step(3, 1_000_000, "n1", "synced"),
        Step(4, 1_000_000, "n1", "crash", changes=(Change((), Branch("N", {".log": "(1, 2)"})),), unsynced={"y": None}),
        start(5),
    )
    record = StepRecord(steps=steps)
    assert detail_rows(record, record.step(2))[1].aside == "after a sync, at 1 ms"
    assert [(row.text.strip(), row.remark) for row in detail_rows(record, record.step(4))] == [
        ("y was not synced", "written in step 2"),
        ("at restart, log: 2 items -> 0 items", "changed in step 2"),
    ]


def test_permanent_crash_has_a_plain_name() -> None:
    steps = (Step(1, 0, "n1", "fault", "forsake", "n1"), Step(2, 0, "n1", "crash", "forsaken"))
    texts = [format_step(StepRecord(steps=steps), step) for step in steps]
    assert texts == ["fault: permanent crash n1", "n1 crashes permanently"]


def test_source_of_helpers_and_of_lines_that_did_not_run_is_folded() -> None:
    functions = (
        Function("f", "node.py", 1, "x\n" * 20),
        Function("Notes.led", "upheld/impl/conformance/raft.py", 1, "y"),
    )
    step = Step(1, 0, "", "timer", ran=0)
    record = StepRecord(steps=(step,), functions=functions, line_lists=((Line(0, 2), Line(1, 1)),))
    texts = [" ".join(row.text.split()) for row in full_step_rows(record, step) if row.text]
    assert texts[2:] == [
        "1 x",
        "> 2 x",
        "3 x",
        "... 16 lines that did not run",
        "20 x",
        "Not shown: upheld's Notes.led",
    ]


@pytest.mark.slow
def test_first_screen_follows_a_write_that_a_crash_loses(upheld) -> None:
    skeleton = (CORPUS.parents[1] / "examples" / "suites" / "quorum_store.py").read_text(encoding="utf-8")
    Path("node.py").write_text(skeleton.replace("out.sync()", "out"), encoding="utf-8")
    plan = {
        "upheld": 1,
        "system": "node-as-quorum-store",
        "module": "node.py@quorum-store",
        "claims": ["quorum.durable"],
        "nodes": 3,
        "operations": [
            {"client": 0, "at_ns": 0, "action": "put", "key": "x", "argument": 45},
            {"client": 0, "at_ns": 9_000_000_000, "action": "get", "key": "x"},
        ],
        "faults": [{"fault": "crash", "nodes": ["n1", "n2", "n3"], "at_ns": 100_000_000, "undo_after_ns": 1_000_000}],
        "phases": {"heal_ns": 200_000_000, "quiet_ns": 200_000_000, "final_ns": 9_000_000_000, "end_ns": 9_500_000_000},
    }
    Path("plan.json").write_text(json.dumps(plan))
    assert upheld("replay", "plan.json").status == 1
    summary = upheld("show", "latest", "--details").out
    written = re.findall(r"was not synced \(written in step (\d+)\) +node.py:\d+", summary)[0]
    assert re.search(rf"\n +{written}  .*\n.*\n +▶ .* node.py:\d+", summary)
    assert "store.py" not in summary
    upheld("report", "latest", "-o", "report.html")
    assert not re.search(r"<h2>.*\d operation", Path("report.html").read_text(encoding="utf-8"))


LIKES = """\
import summing
from upheld.conformance import CounterAdapter


class Likes(CounterAdapter):
    grow_only = True

    def create(self, replica):
        self.total = 0

    def add(self, amount):
        self.total += amount

    def merge(self, other):
        self.total = summing.combine(self.total, other.total)

    def value(self):
        return self.total
"""


@pytest.mark.slow
def test_steps_of_a_crdt_are_in_the_adapter_and_its_installed_library(upheld, monkeypatch) -> None:
    Path("site-packages").mkdir()
    Path("site-packages/summing.py").write_text("def combine(a, b):\n    return a + b\n")
    monkeypatch.syspath_prepend(Path("site-packages").absolute())
    Path("likes.py").write_text(LIKES)
    assert upheld("conform", "crdt-counter", "likes.py", "--claim", "exactly_once", "--runs", "20").status == 1
    summary = upheld("show", "latest", "--details").out
    assert set(re.findall(r"(\w+\.py):\d", summary)) == {"likes.py"}
    assert ("after row" in summary, "after step" in summary, "Want(" in summary) == (True, False, False)
    merge = re.findall(r"(\d+)  .* calls merge\(n\d as of step \d+\).*\n +total: \d+ -> \d+ +likes.py:15", summary)[-1]
    step = upheld("show", "latest", "--step", merge).out
    assert set(re.findall(r"(\w+\.py):\d", step)) == {"likes.py", "summing.py"}
    for options in (("--debug",), ("--debug-at", merge)):
        assert "likes.py(15)merge()" in debug(upheld, "continue\n", *options).err.partition("(Pdb)")[0]


@pytest.mark.slow
def test_check_of_the_merge_laws_hides_the_result_of_the_suites_client(upheld) -> None:
    Path("laws.py").write_text(
        LIKES.replace("import summing", "import operator").replace("summing.combine", "operator.add")
    )
    assert upheld("conform", "crdt-counter", "laws.py", "--claim", "merge_laws", "--runs", "20").status == 1
    summary = upheld("show", "latest").out
    assert ("tests copies of the replicas" in summary, "'copies'" in summary) == (True, False)


def test_call_without_a_located_change_or_effect_names_its_functions(upheld, copy_step) -> None:
    run = load_run(Path(json.loads(upheld("show", "latest", "--json").out)["path"]).parent)
    step = run.steps.step(copy_step)
    step.changes, step.effects = (), (Effect("note", "received", applied=copy_step),)
    assert re.search(
        r"runs Relay.handle +relay.py:\d+", "\n".join(render_key_steps(run, "latest", has_details=True).unbroken())
    )


@pytest.mark.slow
@pytest.mark.parametrize("is_timed", [pytest.param(False, id="schedule"), pytest.param(True, id="replayed copy")])
def test_duplicate_is_marked_and_its_first_delivery_is_selected(upheld, copy_step, *, is_timed: bool) -> None:
    write_relay(0, "duplication")
    relay = Path("relay.py").read_text()
    Path("again.py").write_text(relay.replace("value + 0", "value + 1000 * (message.key in self.values)"))
    replay = {"fault": "duplication", "mode": "replay", "nodes": ["n2"], "rate": 1, "undo_after_ns": 0}
    plan = json.loads(Path("plan.json").read_text()) | {
        "faults": [replay | dict.fromkeys(("at_ns", "amount_ns"), 30_000_000)]
    }
    Path("again.json").write_text(json.dumps(plan | {"module": "again.py"}))
    if is_timed:
        assert upheld("replay", "again.json").status == 1
    else:
        assert re.search(r"schedule has \d+ moves", upheld("exhaust", "again.py", "--bounds", "duplicates=1").out)
    summary = upheld("show", "latest", "--details").out
    again, first = re.findall(r"(\d+)  .*\(again; first in step (\d+)\)", summary)[0]
    assert re.search(rf"\n +{first}  (move \d+|[\d.]+ ms)  n\d ← ", summary)
    upheld("report", "latest", "-o", "report.html")
    listings = upheld("show", "latest", "--all").out, upheld("show", "latest", "--step", again).out
    for text in (*listings, Path("report.html").read_text(encoding="utf-8")):
        assert text.count(f"(again; first in step {first}") == 1


def test_change_that_a_crash_lost_is_not_called_a_dependency(upheld, copy_step) -> None:
    run = load_run(Path(json.loads(upheld("show", "latest", "--json").out)["path"]).parent)
    changed = run.steps.step(copy_step).changes[0].name
    keys = (KeyStep(copy_step, "unsynced", changed, copy_step + 1),)
    run.steps.selections["relay.linearizable"] = Selection(copy_step, keys)
    assert f"(lost in step {copy_step + 1})" in "".join(render_key_steps(run, "latest", has_details=True).unbroken())


def test_message_in_flight_is_not_lost() -> None:
    record = StepRecord(messages=(SentMessage("n1", "n2", "vote", "Vote()", 1, "in-flight"),))
    assert format_outcome(record, Effect("send", "n2", applied=1, message=0)) == "in flight at the end"


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        pytest.param("B(term=1, vote='a')", "B(term=1, vote='b')", "x: vote 'a' -> 'b'", id="one field differs"),
        pytest.param(None, "A(msg_id=7, to=B(n=1, m=2))", "x = A(to=(1, 2))", id="nested object"),
        pytest.param("A(n=1", "<lock>", "x: A(n=1 -> <lock>", id="not Python"),
        pytest.param("A(n=1)", "B(n=1)", "x: A(n=1) -> B(n=1)", id="another class"),
        pytest.param("A(r=B(n=1))", "A(r=C(n=1))", "x: r B(n=1) -> C(n=1)", id="only an inner class differs"),
        pytest.param(None, "1" + "+1" * 900, "x = 1" + "+1" * 900, id="too deep to print"),
    ],
)
def test_compact_change(old: str | None, new: str, expected: str, request: pytest.FixtureRequest) -> None:
    # An earlier test may have raised the limit.
    request.addfinalizer(partial(sys.setrecursionlimit, sys.getrecursionlimit()))
    sys.setrecursionlimit(1_000)
    assert format_compact_change(Change((".x",), old, new)) == expected


def test_member_of_a_set_and_guessed_line() -> None:
    change = Change((".votes", "{'n2'}"), None, "'n2'", Line(0, 7), is_line_guessed=True)
    row = change_row(StepRecord(functions=(Function("f", "node.py", 1),)), change)
    assert (row.text.strip(), row.place) == ("votes gains 'n2'", "node.py:7?")


@pytest.mark.slow
def test_witness_gets_its_steps_from_a_replay(upheld) -> None:
    upheld("verify", "catalog.stale_reads", "--variant", "reference", "--store", "store")
    (witness,) = Path("store/catalog").glob("reference-*")
    assert load_run(witness).steps is None
    upheld("replay", str(witness), "--store", "store")
    (copy,) = Path("store/catalog").glob("replay-*")
    assert load_run(copy).steps.steps
