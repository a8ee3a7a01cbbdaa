"""Go nodes with goroutines. The first build compiles the runtime, so the tests that build belong to `tox -e go`."""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from io import StringIO
from pathlib import Path
from types import SimpleNamespace

import pytest

from upheld.claims.conformance.catalog import suite_named
from upheld.claims.conformance.loading import program_origin, suite_module
from upheld.harness import platform_support
from upheld.harness.plan import Fault, Phases, Plan, PlannedOperation
from upheld.harness.programs.bridge.inspection import Wait, Waits
from upheld.harness.programs.bridge.pool import forget_programs
from upheld.harness.programs.go.overlay import PORTS, POSITION_INDEPENDENT
from upheld.harness.programs.go.tracebacks import Frame, Goroutine, find_traceback, parse_goroutines
from upheld.harness.services.diagnostics import WAITING, describe_waiting
from upheld.harness.simulator.run import run_plan
from upheld.harness.steps.blocked import format_waits
from upheld.harness.steps.simulated import record_steps
from upheld.impl.node import MS, SECOND
from upheld.reports.step_text import format_step

EXAMPLE = Path(__file__).parents[2] / "examples" / "hosts" / "goroutines"
SUITE = "linearizable-store"
CONFORM = ("conform", SUITE, "--bin", "./store")

HANDLER = "func handle(event sim.Event) {"
LOOP = "\tfor {\n"
STATE = "sim.State = func() any {"


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    shutil.copytree(EXAMPLE, tmp_path / "store")
    monkeypatch.chdir(tmp_path)
    yield
    forget_programs()


def edit(old, new):
    """Replace a text in the node, and return its location."""
    file = Path("store/main.go")
    before, after = file.read_text().split(old)
    file.write_text(before + new + after)
    return "main.go:" + str(before.count("\n") + 1)


def run_command(*arguments, **environment):
    command = [sys.executable, "-m", "upheld", *arguments, "--json"]
    done = subprocess.run(command, env=os.environ | environment, stdout=subprocess.PIPE, check=False)
    return json.loads(done.stdout)


def load(command="./store"):
    return suite_module(program_origin(suite_named(SUITE), command)).SYSTEM


def record_writes():
    system = load()
    operations = tuple(PlannedOperation(n % 3, n // 3 * 100 * MS, "put", "x", n, "n1") for n in range(12))
    plan = Plan(system=system.name, nodes=5, operations=operations, phases=Phases(*[SECOND] * 4))
    return record_steps(run_plan(plan, system), system, {})


def run_once(operations=(), faults=()):
    system = load()
    plan = Plan(system=system.name, operations=operations, faults=faults, phases=Phases(*[2 * SECOND] * 4))
    return run_plan(plan, system, trace="full")


def test_windows_is_refused(upheld, monkeypatch):
    monkeypatch.setattr("upheld.harness.platform_support.sys", type("System", (), {"platform": "win32"}))
    result = upheld(*CONFORM)
    assert result.status == 2
    assert "a Go node with goroutines needs Linux or macOS" in result.err


@pytest.mark.parametrize(("platform", "notices"), [("darwin", 1), ("linux", 0)])
def test_macos_reaches_the_build_with_one_notice(platform, notices, upheld, monkeypatch):
    monkeypatch.setattr("upheld.harness.platform_support.sys", SimpleNamespace(platform=platform, stderr=StringIO()))
    monkeypatch.setenv("PATH", "")
    platform_support.warn_if_untested.cache_clear()
    for _ in range(2):
        assert "cannot run `go`" in upheld(*CONFORM).err
    assert platform_support.sys.stderr.getvalue().count("never been tested") == notices


@pytest.mark.parametrize(
    ("stderr", "expected"),
    [
        pytest.param("panic: no\n\tlog/log.go:4 +0x1\n\tkv/a.go:7 +0x2\n", ("no", "a.go:7"), id="through a logger"),
        pytest.param("panic: logged\nfatal error: real\n\tkv/a.go:7\n", ("real", "a.go:7"), id="after a log line"),
        pytest.param("panic: no\n\tupheld/sim/sim.go:9 +0x1\n", ("no", None), id="only in the host"),
        pytest.param("panic: no\n\t6.5840/labrpc/upheld_rpc.go:9\n", ("no", None), id="only in a lab's network"),
        pytest.param("panic: no\n\tkv/upheld/upheld_kv.go:7\n", ("no", "upheld_kv.go:7"), id="named after upheld"),
        pytest.param("panic: logged\n", None, id="no stack"),
    ],
)
def test_traceback_names_the_users_line(stderr, expected):
    assert find_traceback(stderr) == expected


STACKS = """goroutine 7 [sync.Mutex.Lock, 2 minutes]:
sync.(*Mutex).Lock(...)
\tsync/mutex.go:46
kv.(*Store).put.func1({0x1, 0x2})
\tkv/a.go:7 +0x2
created by kv.start in goroutine 1
\tkv/a.go:3 +0x1

"""


def test_stacks_of_goroutines_are_parsed():
    (goroutine,) = parse_goroutines(STACKS)
    assert (goroutine.number, goroutine.state) == (7, "sync.Mutex.Lock")
    assert [(frame.name, frame.line) for frame in goroutine.stack] == [("Mutex.Lock", 46), ("Store.put", 7)]


def test_a_generic_method_of_a_generic_type_is_named_in_a_goroutine_with_labels():
    text = "goroutine 7 [chan send] {role: leader}:\nkv.(*Store[...]).Put[...](0x1)\n\tkv/a.go:7 +0x2\n"
    (goroutine,) = parse_goroutines(text)
    assert (goroutine.state, goroutine.stack[0].name) == ("chan send", "Store.Put")


def test_wait_begins_at_the_first_sample_at_its_place():
    waits = Waits(period=1)
    for now_ns, stacks in enumerate((STACKS, STACKS.replace("a.go:7", "a.go:8"), STACKS, STACKS)):
        waits.now = lambda now_ns=now_ns: now_ns
        waits.after_step("n1", [], lambda _, stacks=stacks: stacks)
    waits.after_run("n1", lambda _: STACKS)
    assert [wait.since_ns for wait in waits.final] == [2]


def wait(state, line, since_ms, file="kv/a.go", node="n1"):
    return Wait(node, Goroutine(1, state, (Frame("kv.f", file, line),)), since_ms * MS)


def test_longest_waits_for_a_lock_are_listed_first():
    waits = [
        wait("chan receive", 1, 0),
        wait("sync.Mutex.Lock", 2, 30),
        wait("sync.Mutex.Lock", 2, 20),
        wait("sync.RWMutex.RLock", 3, 10),
        wait("sleep", 4, 0),
        wait("sync.Mutex.Lock", 5, 0, file="upheld/sim/sim.go"),
    ]
    assert format_waits(waits)[1:] == [
        "  n1 waits for a lock since 10 ms: f a.go:3",
        "  n1 waits for a channel since 0 ms: f a.go:1",
        "  n1 waits for a lock since 20 ms: f a.go:2 (and 1 other)",
    ]


def test_channel_waits_of_the_locked_node_follow_its_longest_wait():
    waits = [
        *(wait("sync.Mutex.Lock", line, line) for line in range(20, 26)),
        wait("chan send", 1, 0, node="n2"),
        wait("chan receive", 2, 0, node="n2"),
        wait("chan receive", 3, 6),
        wait("chan receive", 2, 5),
        wait("chan send", 4, 19),
    ]
    assert format_waits(waits)[1:] == [
        "  n1 waits for a lock since 20 ms: f a.go:20",
        "  n1 waits for room in a channel since 19 ms: f a.go:4",
        "  n1 waits for a channel since 5 ms: f a.go:2 (and 1 other)",
        *(f"  n1 waits for a lock since {line} ms: f a.go:{line}" for line in range(21, 26)),
        "  n2 waits for room in a channel since 0 ms: f a.go:1",
        "  n1 waits for a channel since 6 ms: f a.go:3",
    ]


@pytest.mark.parametrize(
    ("state", "expected"),
    [
        pytest.param("sync.Mutex.Lock", "15234", id="all places behind a lock"),
        pytest.param("IO wait", "123", id="the most common places without a lock"),
    ],
)
def test_places_of_a_go_server(state, expected):
    crowd = [f"a.go:{line} [{state}]" for line in range(1, 5)] * 2
    note = SimpleNamespace(kind=WAITING, time=1, node="n1", facts=(*crowd, "a.go:5 [chan send]"))
    evidence = SimpleNamespace(diagnostics=[note], trace=SimpleNamespace(nodes=["n1"]))
    lines = describe_waiting(SimpleNamespace(session=0, node="n1", completed_ns=1), evidence)
    assert re.findall(r"a\.go:(\d)", "\n".join(lines)) == list(expected)


@pytest.mark.long
@pytest.mark.skipif(not shutil.which("go"), reason="Go is not installed")
@pytest.mark.posix("runs Go in virtual time")
class TestBuiltNodes:
    def test_correct_node_is_upheld(self, upheld):
        result = upheld(*CONFORM, "--runs=5")
        assert result.status == 0
        assert "races not explored: those on plain memory" in result.out
        assert sorted(file.name for file in Path("store").iterdir()) == ["go.mod", "main.go"]

    def test_race_is_found_and_the_debugger_does_not_disturb_it(self, upheld):
        """The node assumes that a record does not change between two critical sections."""
        check = 'if before := merge(request); merge(request).isNewerThan(before) { panic("changed") }; '
        edit("event.Reply(merge(request))", check + "event.Reply(merge(request))")
        edit(STATE, STATE + " clear(records); select {};")
        result = upheld(*CONFORM, "--claim=no_exceptions", "--faults=delay")
        assert result.status == 1
        assert "panic: changed" in result.out
        assert "sim.State panicked or blocked" in upheld("show", "latest", "--all").out

    def test_planted_bug_is_shrunk_and_replayed_with_any_number_of_jobs(self, upheld):
        edit("max(counter, records[r.Key].Counter)+1", "records[r.Key].Counter")
        options = ("--claim=linearizable", "--faults=delay", "--nodes=3")
        one, two = (run_command(*CONFORM, *options, f"--jobs={n}", f"--store=runs{n}")["claims"][0] for n in (1, 2))
        assert (two["verdict"], two["digest"]) == ("refuted", one["digest"])
        plan = Path(shlex.split(two["replay"])[2])
        assert len(json.loads(plan.read_text())["operations"]) <= 4
        for environment in ({}, {"GOGC": "50", "PADDING": "x" * 50_000, "PYTHONHASHSEED": "7"}):
            assert run_command("replay", plan, **environment)["digest"] == two["digest"]
        steps = upheld("show", plan.parent, "--all").out
        assert "records['" in steps
        assert "sends to n2: Write(" in steps

    def test_steps_have_the_lines_of_saves_and_sends(self):
        record = record_writes()
        assert record.limitation == ""
        assert {function.file for function in record.functions} == {"main.go"}
        effects = [effect for step in record.steps if step.node.startswith("n") for effect in step.effects]
        for kind, calls in (("store", ("sim.Store(",)), ("sync", ("sim.Sync(",)), ("send", ("sim.Call(", ".Reply("))):
            sources = {record.source(effect.line) for effect in effects if effect.kind == kind}
            assert sources
            assert all(any(call in source for call in calls) for source in sources), sources

    def test_held_message_appears_in_the_step_that_handles_it(self):
        record = record_writes()
        assert any(" holds Write from n1" in format_step(record, step) for step in record.steps)
        assert any(step.other_messages for step in record.steps)
        assert not any(step.kind == "timer" and step.node.startswith("n") for step in record.steps)
        for index, message in enumerate(record.messages):
            for step in map(record.step, message.deliveries):
                assert index in {step.message, *step.other_messages}
                assert message.kind != "Write" or any(effect.kind == "send" for effect in step.effects)

    def test_liveness_failure_lists_blocked_goroutines(self, upheld):
        where = edit(HANDLER, HANDLER + " mutex.Lock(); mutex.Lock()")
        result = upheld(*CONFORM, "--faults=calm", "--nodes=3", "--runs=1", "-x")
        assert result.status == 1
        assert re.search(rf"waits for a lock since .*: handle {where}", result.out)

    def test_polling_keeps_exact_time_without_events(self):
        count = 'for range 100 { time.Sleep(10 * time.Millisecond); fmt.Println("tick") }; sim.Note("counted")\n'
        edit(LOOP, count + LOOP)
        edit('"cmp"', '"cmp"; "fmt"')
        pause = Fault(fault="pause", at_ns=5 * MS, undo_after_ns=105 * MS, nodes=("n2",))
        trace = run_once(faults=(pause,)).evidence.trace
        assert {note.node: note.time // MS for note in trace.of_kind("counted")} == {"n1": 1000, "n2": 1100, "n3": 1000}
        assert len(trace.of_kind("timer")) == 3

    def test_reply_to_a_call_never_reaches_a_restarted_caller(self):
        edit(
            LOOP,
            'go func() { if sim.Call("n1", "Read", record{}, nil, time.Second) { sim.Note("answered") } }()\n' + LOOP,
        )
        faults = (
            Fault(fault="delivery-after-restart", at_ns=0),
            Fault(fault="partition", at_ns=0, cut=("n1>n2",), mode="slow", amount_ns=200 * MS),
            Fault(fault="crash", at_ns=100 * MS, undo_after_ns=0, nodes=("n2",)),
        )
        run = run_once(faults=faults)
        (answered,) = (note for note in run.evidence.trace.of_kind("answered") if note.node == "n2")
        assert (run.fired["delivery-after-restart"], answered.time > 300 * MS) == (1, True)

    def test_value_larger_than_a_pipe_survives_a_crash(self):
        value = "\té" * 50_000
        operations = (
            PlannedOperation(0, 0, "put", "x", value, "n1"),
            PlannedOperation(1, SECOND, "get", "x", None, "n2"),
        )
        crash = Fault(fault="crash", at_ns=500 * MS, undo_after_ns=MS, nodes=("n1", "n2", "n3"))
        assert run_once(operations, (crash,)).evidence.history.operations[1].result == value

    def test_panic_is_refuted_with_its_line(self, upheld):
        where = edit(HANDLER, HANDLER + " _ = sim.Peers[9]")
        result = upheld(*CONFORM, "--claim=no_exceptions")
        assert result.status == 1
        assert "index out of range [9]" in result.out
        assert f"({where})" in result.out

    @pytest.mark.parametrize(
        ("old", "new", "message"),
        [
            pytest.param(HANDLER, HANDLER + " for {}", "was still running at {where} after 2 s", id="loop"),
            pytest.param(
                LOOP,
                "time.Sleep(1e6); for { mutex.Lock(); mutex.Unlock() };" + LOOP,
                "was still running at {where} after 2 s",
                id="loop on a lock after a sleep",
            ),
            pytest.param(HANDLER, HANDLER + " missing()", "undefined: missing", id="compile error"),
            pytest.param("func main() {", "func main() { return", "main must call sim.Start", id="early return"),
            pytest.param("func main() {", "func main() { select {}", "not block before sim.Start", id="early wait"),
        ],
    )
    def test_mistake_is_a_usage_error(self, upheld, old, new, message):
        edit('"features"', '"timeout_s": 2, "features"')
        where = edit(old, new)
        result = upheld(*CONFORM)
        assert result.status == 2
        # A signal may stop an empty loop at an instruction without a line.
        assert message.format(where=where) in result.err.replace("at main.go:handle ", f"at {where} ")

    @pytest.mark.parametrize(("sleep", "message"), [("10", "is in nanoseconds"), ("2e5", "slower than their settings")])
    def test_polling_does_not_hide_wrong_timeouts(self, upheld, sleep, message):
        campaign = 'for _, peer := range sim.Peers { sim.Send(peer, map[string]string{"type": "vote"}) }; select {}\n'
        edit(LOOP, f"for range 5000 {{ time.Sleep({sleep}) }}; {campaign}{LOOP}")
        edit('"features"', '"remarks"')
        result = upheld("conform", "raft", "--bin", "./store", "--nodes=3", "--runs=1")
        assert result.status == 2
        assert message in result.err

    def test_suite_without_nodes_is_refused(self, upheld):
        result = upheld("conform", "crdt-counter", "--bin", "./store")
        assert result.status == 2
        assert "does not test nodes" in result.err


@pytest.mark.long
@pytest.mark.skipif(not shutil.which("go"), reason="Go is not installed")
@pytest.mark.posix("runs Go in virtual time")
class TestPositionIndependentNodes:
    @pytest.fixture(autouse=True)
    def imitate_macos(self, tmp_path, monkeypatch):
        shutil.copytree(Path(__file__).with_name("gob_node"), tmp_path / "gob_node")
        monkeypatch.setitem(PORTS, "linux", POSITION_INDEPENDENT)
        monkeypatch.setattr("upheld.harness.programs.child.ADDR_NO_RANDOMIZE", 0)
        monkeypatch.delattr("select.poll", raising=False)
        monkeypatch.delattr("selectors.PollSelector", raising=False)

    def test_digest_does_not_depend_on_the_load_address(self):
        system = load("./gob_node globals")
        for seed in range(4):
            plan = Plan(system=system.name, seed=seed, phases=Phases(*[MS] * 4))
            runs = [run_plan(plan, system, trace="full") for _ in range(5)]
            assert len(runs[0].evidence.trace.of_kind("encoded7")) == plan.nodes
            assert len({run.digest for run in runs}) == 1
        if len(list(Path().glob("loaded-at-*"))) == 1:
            pytest.skip("this system does not randomize addresses")

    def test_queries_for_stacks_do_not_change_the_run(self):
        system = load("./gob_node")
        run = run_plan(Plan(system=system.name, phases=Phases(*[MS] * 4)), system)
        record = record_steps(run, system, {})
        assert record.limitation == ""
        assert {function.file for function in record.functions} == {"main.go"}


def test_an_empty_loop_without_a_line_is_located_by_its_function():
    stderr = "SIGQUIT: quit\n\ngoroutine 1 [running]:\nmain.handle({0x1})\n\tstore/main.go:1 +0x1 fp=0x2\n"
    assert find_traceback(stderr).where == "main.go:handle"
