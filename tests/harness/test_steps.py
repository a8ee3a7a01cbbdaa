"""The record of steps agrees with what the simulator and the nodes really did."""

from __future__ import annotations

import dataclasses
import os
import subprocess
import sys
import time
import typing
from collections import Counter as Tally
from collections import deque
from collections.abc import Callable
from contextlib import nullcontext
from importlib import import_module
from pathlib import Path
from random import Random
from types import SimpleNamespace
from typing import Any

import msgspec
import pytest
from toys import COUNTERS, Counter, Idle, first_node, plan_of, system_of

from upheld import Anomaly, Refuted, UsageError
from upheld.claims.registry import open_registry
from upheld.claims.replay import replay
from upheld.harness.campaigns.store import Store
from upheld.harness.exhaustive.recording import record_schedule, run_schedule_to_step
from upheld.harness.exhaustive.replay import run_schedule
from upheld.harness.exhaustive.schedule import Move, ScheduledPlan
from upheld.harness.plan import Fault, Occurrence, Plan, PlannedOperation
from upheld.harness.simulator.run import Run, run_plan
from upheld.harness.steps import memory, recorder, tracer
from upheld.harness.steps.memory import Walk, describe
from upheld.harness.steps.recorder import Breakpoint, RecordedCode, key_text
from upheld.harness.steps.simulated import record_steps, run_to_step
from upheld.harness.swarm import generate_plan
from upheld.harness.system import System
from upheld.harness.world import SavedRun
from upheld.histories.steps import DAMAGED, NodeState, Step, StepRecord, format_tree, write_steps
from upheld.impl.node import MS, Context, Message, Outbox
from upheld.reports.final_activity import final_activity

CORPUS = Path(__file__).parents[2] / "histories" / "corpus"
ADD = (PlannedOperation(0, 5 * MS, "add", argument=7, node="n1"),)


def record_of(plan: Plan, system: System = COUNTERS) -> StepRecord:
    record = record_steps(run_plan(plan, system), system, {})
    assert record is not None
    assert record.limitation == ""
    return record


def first(record: StepRecord, kind: str, node: str = "n1") -> Step:
    return next(step for step in record.steps if (step.kind, step.node) == (kind, node))


def real_state(code: RecordedCode, out: Any) -> NodeState:
    """Read the state of a node from the simulator, with a snapshot that shares nothing with earlier ones."""
    disk = out.endpoint.disk
    return NodeState(
        memory=Walk().snapshot(code._instance).tree,
        synced={key_text(key): describe(value) for key, value in disk.stored.items()}
        | dict.fromkeys(map(key_text, disk.damaged), DAMAGED),
        unsynced={
            key_text(key): "<erased>" if describe(value) == "Removed.REMOVED" else describe(value)
            for key, value in disk._pending
        },
        timers={name: timer.due for name, timer in out._timers.items() if timer.due >= 0},
        is_up=True,
    )


def check_against_simulator(plan: Plan, system: System, monkeypatch: pytest.MonkeyPatch) -> StepRecord:
    """Record a run, and compare the states and messages in the record with those of the simulator."""
    real: dict[int, NodeState] = {}
    call = RecordedCode._call

    def call_and_read(self: RecordedCode, step: Step, name: str, out: Any, *arguments: Any) -> None:
        call(self, step, name, out, *arguments)
        if self.has_disk and out.alive:
            real[step.number] = real_state(self, out)

    with monkeypatch.context() as patch:
        patch.setattr(RecordedCode, "_call", call_and_read)
        record = record_of(plan, system)
    states: dict[str, NodeState] = {}
    for step in record.steps:
        states.setdefault(step.node, NodeState()).apply(step)
        if step.number in real and not any(each.name == "clock-rate" for each in record.steps[step.number :][:2]):
            assert states[step.node] == real[step.number], step
    assert real
    check_messages(record, run_plan(plan, system, trace="full"))
    return record


def check_messages(record: StepRecord, run: Run) -> None:
    transport = [note for note in run.evidence.trace if note.is_transport]
    sends = [note for note in transport if note.kind == "send"]
    copies = Tally((note.kind, note.facts[0]) for note in transport)
    left = sorted((each for each in record.messages if each.left), key=lambda each: each.left or 0)
    for note, message in zip(sends, left, strict=True):
        assert (note.node, note.facts[1], note.time) == (
            message.sender,
            message.to,
            record.step(message.left or 0).time,
        )
        assert len(message.deliveries) <= copies["deliver", note.facts[0]]
        assert all(record.step(each).cause == message.step for each in message.deliveries)
        assert (message.fate == "delivered") == bool(message.deliveries)
        if message.fate == "dropped" and "before handling" not in message.reason:
            assert copies["drop", note.facts[0]]
        if copies["drop", note.facts[0]] and not copies["deliver", note.facts[0]] and message.gone:
            assert message.fate == "dropped"
    notes = [note for note in run.evidence.trace if not note.is_transport]
    for step in record.steps:
        for effect in step.effects:
            if effect.kind == "note" and effect.applied:
                note = notes[effect.note]  # type: ignore[index]
                assert (note.node, note.kind, note.time) == (step.node, effect.name, record.step(effect.applied).time)
        assert all(run.evidence.history[event].time == step.time for event in step.events)


@pytest.mark.slow
@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 10))])
def test_rebuilt_state_equals_real_state_under_random_faults(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    plan = generate_plan(COUNTERS, variant="reference", workload="adding", profile="storm", seed=seed, nodes=2)
    check_against_simulator(plan, COUNTERS, monkeypatch)


@pytest.mark.sampled
@pytest.mark.parametrize(
    "name",
    [
        "raft-kv/refuted/log-not-persisted",
        pytest.param("raft-kv/refuted/snapshot-drops-membership", marks=pytest.mark.slow),
        "transactions/refuted/vote-not-persisted",
        "cache/refuted/promise-not-persisted",
    ],
)
def test_rebuilt_state_equals_real_state_in_shipped_systems(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    registry = open_registry()
    plan = replay(CORPUS / f"{name}.plan.json", registry).run.plan
    check_against_simulator(plan, registry.system(plan.system), monkeypatch)


def on(event: str) -> dict[str, Any]:
    return {"on": Occurrence("n1", event), "undo_after_ns": 50 * MS}


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("fault", "kind", "fate", "reason", "deliveries"),
    [
        pytest.param(Fault(fault="crash", **on("sync")), "total", "discarded", "sender", 0, id="crash in the sync"),
        pytest.param(Fault(fault="crash", **on("store")), "total", "discarded", "sender", 0, id="crash in the call"),
        pytest.param(
            Fault(fault="crash", **on("message:add")), "add", "dropped", "before handling", 0, id="crash at arrival"
        ),
        pytest.param(Fault(fault="crash", at_ns=0), "add", "dropped", "dead", 0, id="receiver is down"),
        pytest.param(Fault(fault="pause", **on("store")), "total", "delivered", "", 1, id="pause in the call"),
        pytest.param(Fault(fault="pause", **on("message:add")), "add", "delivered", "", 1, id="pause at arrival"),
        pytest.param(
            Fault(fault="duplication", at_ns=0, rate=1, amount_ns=MS), "add", "delivered", "", 2, id="duplicate"
        ),
        pytest.param(
            Fault(fault="partition", at_ns=0, sides=(("n1",), ("n2",))),
            "gossip",
            "dropped",
            "partition",
            0,
            id="partition",
        ),
    ],
)
def test_fate_of_a_message(
    fault: Fault, kind: str, fate: str, reason: str, deliveries: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    record = check_against_simulator(plan_of(fault, operations=ADD), COUNTERS, monkeypatch)
    message = next(each for each in record.messages if each.kind == kind)
    assert (message.fate, len(message.deliveries)) == (fate, deliveries)
    assert reason in message.reason
    if deliveries:
        assert message in record.in_flight(message.deliveries[-1] - 1)
    assert message not in record.in_flight(len(record.steps))


def test_message_is_in_flight_at_the_end_and_not_lost() -> None:
    record = record_of(plan_of(Fault(fault="delay", at_ns=0, rate=1, amount_ns=10**13)))
    assert record.messages[0].fate == "in-flight"
    assert record.messages[0] in record.in_flight(len(record.steps))


def test_write_is_unsynced_until_its_sync_completes() -> None:
    record = record_of(plan_of(operations=ADD))
    synced, written = first(record, "synced"), {"total": "7", "last": "7"}
    call = record.step(synced.cause or 0)
    before, after = record.state_at("n1", call.number), record.state_at("n1", synced.number)
    assert (before.synced, before.unsynced, after.synced, after.unsynced) == ({}, written, written, {})
    assert [(each.kind, each.applied) for each in call.effects[2:]] == [
        ("sync", call.number),
        ("note", synced.number),
        ("send", synced.number),
    ]
    assert [record.source(each.line) for each in (*call.changes, call.effects[0]) if each.line] == [
        "self.total += message.amount",
        'out.store("total", self.total)',
    ]
    assert call.handler is not None
    assert record.location(call.handler) == f"toys.py:{Counter.on_message.__code__.co_firstlineno}"


def test_crash_loses_memory_timers_and_unsynced_writes() -> None:
    record = record_of(plan_of(Fault(fault="crash", **on("sync")), operations=ADD))
    crash = first(record, "crash")
    assert record.state_at("n1", crash.number - 1).unsynced == {"total": "7", "last": "7"}
    assert record.state_at("n1", crash.number) == NodeState()


@dataclasses.dataclass(slots=True)
class Slotted:
    count: int = 0
    unset: int = dataclasses.field(init=False)


class Hostile:
    """Any call of one of its methods ends the run."""

    def __init__(self) -> None:
        self.inner = 0

    def _fail(self, *_: object) -> Any:
        raise SystemExit

    __repr__ = __str__ = __eq__ = __len__ = __iter__ = __bool__ = __getattr__ = _fail
    __hash__ = object.__hash__
    __class__ = size = property(_fail)


class HostileList(list[int]):  # noqa: PLW1641  # a list has no hash
    __repr__ = __eq__ = __len__ = __iter__ = Hostile._fail  # type: ignore[assignment]


class Mutating(Idle):
    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.rng, self.me, self.table, self.members = context.rng, self, {"a": [1], "b": [2]}, {"x"}
        self.slotted, self.hostile, self.odd, self.queue = Slotted(), Hostile(), HostileList(), deque([5])
        self.flag: Any = 1

    def on_start(self, out: Outbox) -> None:
        self.out = out
        out.set_timer("change", 0)

    def on_timer(self, name: str, out: Outbox) -> None:
        alias = self.table["a"]
        alias.append(3)  # table['a'][1]
        del self.table["b"]  # table['b']
        self.members.add("y")  # members{'y'}
        self.slotted.count += 1  # slotted.count
        self.hostile.inner = 10**5000  # hostile.inner
        self.odd.append(1)  # odd[0]
        self.result = self.helper(self.queue.pop())  # result queue[0]

    def helper(self, value: int) -> int:
        self.flag = True  # flag
        return value


def test_each_change_has_its_path_and_line_and_no_method_of_the_user_is_called() -> None:
    record = record_of(plan_of(), system_of(Mutating))
    step = first(record, "timer")
    assert len(step.changes) == 9
    for change in step.changes:
        assert change.line is not None
        assert change.name in record.source(change.line).partition("# ")[2].split()
    assert format_tree(record.state_at("n1", step.number).memory or "", 300) == (
        "Mutating(me=<same as self>, table={'a': [1, 3]}, members={'x', 'y'}, slotted=Slotted(count=1), "
        "hostile=Hostile(inner=<int of 16610 bits>), odd=HostileList([0]=1), queue=deque(), flag=True, result=5)"
    ).replace("[0]=1", "0: 1")


def sources_of_changes(record: StepRecord, step: Step) -> dict[str, str | None]:
    """Return the source of each change's line, with a `?` in front if the line is guessed."""
    changes = (each for each in step.changes if each.path)
    return {each.name: each.line and "?" * each.is_line_guessed + record.source(each.line) for each in changes}


def test_line_of_a_change_beyond_the_budget_is_a_marked_guess(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tracer, "OBJECTS_PER_CALL", -1)
    record = record_of(plan_of(), system_of(Mutating))
    lines = sources_of_changes(record, first(record, "timer"))
    assert lines["members{'y'}"] == "?self.members.add(\"y\")  # members{'y'}"
    assert lines["flag"] == "?self.flag = True  # flag"


def test_change_by_a_library_or_after_a_replacement_has_its_own_line() -> None:
    class Node(Idle):
        def on_start(self, out: Outbox) -> None:
            self.table, self.peers = {"a": 0}, [1, 2, 3]
            out.set_timer("change", 0)

        def on_timer(self, name: str, out: Outbox) -> None:
            self.table["a"] = 1
            Random(1).shuffle(self.peers)
            del self.table
            self.table = {"a": 2}

    record = record_of(plan_of(fences="off"), system_of(Node))
    lines = sources_of_changes(record, first(record, "timer"))
    assert lines.pop("table['a']") == 'self.table = {"a": 2}'
    assert set(lines.values()) == {"Random(1).shuffle(self.peers)"}


def test_factory_that_constructs_another_object_first() -> None:
    def create(context: Context) -> Mutating:
        Hostile()
        return Mutating(context)

    record = record_of(plan_of(), system_of(create))
    assert sources_of_changes(record, first(record, "start"))["flag"] == "self.flag: Any = 1"


@pytest.mark.parametrize("limit", ["EVENTS_PER_CALL", "EVENTS_PER_RUN"])
def test_long_call_is_not_traced_to_its_end_and_says_so(limit: str, monkeypatch: pytest.MonkeyPatch) -> None:
    tracers = []

    def compute(node: Any, out: Outbox) -> None:
        node.early = 1
        for _ in range(2_000):
            pass
        node.late = 2
        out.note("done")
        tracers.append(sys.gettrace())

    monkeypatch.setattr(tracer, limit, 1_000)
    system = first_node(compute)
    record = record_steps(run_plan(plan_of(), system), system, {})
    assert record is not None
    step = first(record, "start")
    lines = sources_of_changes(record, step)
    assert (lines["early"], lines["late"], step.effects[-1].line, tracers[-1]) == ("node.early = 1", None, None, None)
    assert f"from step {step.number} on, because too many lines ran" in record.limitation


def test_large_and_deep_values_are_bounded() -> None:
    def fill(node: Any, _: Outbox) -> None:
        node.objects = [Slotted() for _ in range(200)]
        node.long, node.many, node.deep, node.wide = "\ud800" * 10**5, list(range(10**5)), [], set(range(10**4))
        for _depth in range(2000):
            node.deep = [node.deep, node.deep]

    record = record_of(plan_of(), first_node(fill))
    assert len(write_steps(record)) < 30_000
    assert write_steps(record).count(b'"<Slotted>"') == 200 - memory.MUTABLE_ITEMS_MAX
    assert f"<{10**5 - memory.ITEMS_MAX} more>".encode() in write_steps(record)


class Broken(Exception):
    pass


def test_exception_is_recorded_with_its_line_and_causes_the_crash() -> None:
    def fail(node: Any, _: Outbox) -> None:
        node.half_done = True
        raise Broken("no\udc80")

    record = record_of(plan_of(), first_node(fail))
    step = first(record, "start")
    assert step.raised is not None
    assert step.raised.line is not None
    assert (step.raised.type, record.source(step.raised.line)[:12]) == ("Broken", "raise Broken")
    assert "half_done" in [each.name for each in step.changes]
    assert first(record, "crash").cause == step.number
    assert write_steps(record)


def test_run_that_goes_differently_has_no_steps() -> None:
    runs: list[None] = []

    def count_runs(_: Any, out: Outbox) -> None:
        runs.append(None)
        out.note("runs", len(runs))

    system = first_node(count_runs)
    record = record_steps(run_plan(plan_of(), system), system, {})
    assert record is not None
    assert record.steps == ()
    assert "went differently" in record.limitation


def test_long_run_is_cut_and_says_so(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(recorder, "STEPS_MAX", 20)
    record = record_steps(run_plan(plan_of(), COUNTERS), COUNTERS, {"claim": Refuted(Anomaly("kind", "text"))})
    assert record is not None
    assert (len(record.steps), record.selections, final_activity(record)) == (20, {}, [])
    assert record.limitation.startswith("Only the first 20 steps were recorded")


def test_recording_is_silent_and_restores_the_trace_function(capsys: pytest.CaptureFixture[str]) -> None:
    system, previous = first_node(lambda *_: sys.stdout.buffer.write(b"hello\n")), sys.gettrace()

    def trace(*_: object) -> None: ...

    sys.settrace(trace)
    try:
        record_of(plan_of(), system)
        assert sys.gettrace() is trace
    finally:
        sys.settrace(previous)
    assert capsys.readouterr().out == "hello\n"


def test_simulated_clock_works_while_recording() -> None:
    record_of(plan_of(fences="virtual"), first_node(lambda _, out: out.note("now", time.time())))


def entering(entered: list[Any]) -> Callable[..., Any]:
    def enter(handler: Callable[..., Any], *arguments: Any) -> Any:
        entered.append((handler.__qualname__, *arguments[:-1]))
        return handler(*arguments)

    return enter


def test_breakpoint_enters_the_handler_of_one_step() -> None:
    plan, entered = plan_of(Fault(fault="crash", at_ns=0, undo_after_ns=MS), operations=ADD), []
    number = first(record_of(plan), "message").number
    assert run_to_step(plan, COUNTERS, Breakpoint(number, entering(entered))).digest == run_plan(plan, COUNTERS).digest
    assert [(name, sender, message.amount) for name, sender, message in entered] == [("Counter.on_message", "c0", 7)]


@pytest.mark.parametrize("node", ["n1", "n2"])
def test_breakpoint_at_a_start_enters_the_constructor_of_that_node_only(node: str) -> None:
    record, constructed = record_of(plan_of()), []

    def enter(handler: Callable[..., Any], argument: Any) -> Any:
        constructed.extend([argument.id] if handler is Counter else [])
        return handler(argument)

    run_to_step(plan_of(), COUNTERS, Breakpoint.at(record, first(record, "start", node), enter))
    assert constructed == [node]


def test_schedule_has_its_crashes_and_duplicates_at_their_place() -> None:
    deliver = Move("deliver", "n1", "c0", "add")
    schedule = (
        Move("invoke", "c0", "n1", "add", "7"),
        msgspec.structs.replace(deliver, stays=True, crash_in_sync=1),
        deliver,
        Move("crash", "n1"),
        Move("deliver", "c0", "n1", "total"),
    )
    plan = ScheduledPlan(system="toy", nodes=1, operations=ADD, phases=plan_of().phases, schedule=schedule)
    run, skipped = run_schedule(plan, COUNTERS)
    record, entered = record_schedule(run, COUNTERS, {}), []
    assert (skipped, record.limitation, record.is_timed) == ((), "", False)
    assert " ".join(f"{step.time}:{step.kind}" for step in record.steps) == (
        "0:start 1:invoke 2:message 2:crash 2:restart 2:start 3:message 3:synced 4:crash 4:restart 4:start 5:message"
    )
    assert [(each.fate, each.deliveries) for each in record.messages] == [
        ("delivered", (3, 7)),
        ("discarded", ()),
        ("delivered", (12,)),
    ]
    assert [record.state_at("n1", number).synced.get("total") for number in (6, 11)] == [None, "7"]
    assert [step.events for step in record.steps if step.events] == [(0,), (1,)]
    run_schedule_to_step(plan, COUNTERS, Breakpoint.at(record, record.step(11), entering(entered)))
    assert entered == [("Counter",), ("Counter.on_start",)]


def test_nodes_with_a_host_are_recorded_unless_they_are_processes() -> None:
    """The CRDT suites use a host only to set up the determinism guards."""
    record_of(plan_of(), system_of(Counter, host=SimpleNamespace(running=lambda *_: nullcontext())))


class Forgetful(Counter):
    """Counts without storing the total."""

    def on_message(self, sender: str, message: Message, out: Outbox) -> None:
        self.total += getattr(message, "amount", 0)


def test_selection_finds_the_change_that_a_crash_lost() -> None:
    system = system_of(Forgetful)
    run = run_plan(plan_of(Fault(fault="crash", at_ns=300 * MS, nodes=("n1",)), operations=ADD), system)
    restored = run.evidence.trace.of_kind("restored")[-1]
    record = record_steps(run, system, {"claim": Refuted(Anomaly("lost", "text", facts=(restored,)))})
    assert record is not None
    selection = record.selections["claim"]
    lost, noted = selection.steps[:2]
    assert (selection.suspect.step, selection.suspect.kind) == (lost.step, "lost-write")
    assert (noted.reason, noted.step) == ("noted", selection.violation)
    assert (lost.reason, lost.subject, lost.related) == ("unsynced", "total", first(record, "crash").number)
    assert record.step(lost.step).name == "add"
    assert len({each.step for each in selection.steps}) == len(selection.steps) <= 10


@pytest.mark.parametrize(("kind", "is_last_step"), [("stuck", True), ("lost", False)])
def test_liveness_failure_is_at_the_end_of_the_run(kind: str, *, is_last_step: bool) -> None:
    run = run_plan(plan_of(operations=ADD), COUNTERS)
    anomaly = Anomaly(kind, "text", operations=(run.evidence.history.operations[0],))
    record = record_steps(run, COUNTERS, {"claim": Refuted(anomaly)})
    assert record is not None
    assert (record.selections["claim"].violation == len(record.steps)) == is_last_step


def test_saved_steps_are_read_back_and_do_not_outlive_their_run(tmp_path: Path) -> None:
    run, record = run_plan(plan_of(), COUNTERS), record_of(plan_of())
    assert SavedRun.open(Store(tmp_path).save("run", run, [], steps=record)).steps() == record
    assert SavedRun.open(Store(tmp_path).save("run", run, [])).steps() is None


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("old", "new", "problem"),
    [
        pytest.param(b'"selections":{}}', b"", "truncated", id="truncated"),
        pytest.param(b'"version":1', b'"version":2', "version 2", id="later release"),
        pytest.param(b'"number":2,', b'"number":7,', "not numbered", id="numbers"),
        pytest.param(b'"time":0,', b'"time":9223372036854775808,', "out of range", id="time"),
        pytest.param(b'"cause":1,', b'"cause":9999,', "no step 9999", id="unknown step"),
        pytest.param(b'"handler":[1,', b'"handler":[99,', "no function 99", id="unknown function"),
    ],
)
def test_damaged_steps_are_a_usage_error(old: bytes, new: bytes, problem: str, tmp_path: Path) -> None:
    folder = Store(tmp_path).save("run", run_plan(plan_of(), COUNTERS), [], steps=record_of(plan_of()))
    (folder / "steps.json").write_bytes((folder / "steps.json").read_bytes().replace(old, new))
    with pytest.raises(UsageError, match=f"steps.json: cannot read the steps: .*{problem}"):
        SavedRun.open(folder).steps()


@pytest.mark.slow
def test_ten_calls_include_the_mutated_code_more_often_than_chance(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(CORPUS.parents[1] / "benchmarks")
    localization, registry = import_module("localization"), open_registry()
    results = [localization.measure(path, registry) for path in localization.mutant_plans(["paxos", "transactions"])]
    found = sum(each.rank is not None for each in results)
    assert found >= 0.9 * len(results) > sum(each.chance for each in results)


@pytest.mark.slow
@pytest.mark.determinism
def test_bytes_do_not_depend_on_the_hash_seed_or_the_folder(tmp_path: Path) -> None:
    plan, files = CORPUS / "raft-kv" / "refuted" / "log-not-persisted.plan.json", []
    for seed in "12":
        command = [sys.executable, "-m", "upheld", "replay", str(plan), "--store", str(tmp_path / seed)]
        subprocess.run(command, env=os.environ | {"PYTHONHASHSEED": seed}, capture_output=True, check=False)
        (file,) = (tmp_path / seed).glob("raft-kv/*/steps.json")
        files.append(file.read_bytes())
    assert files[0] == files[1]
    assert b'"upheld/impl/consensus/raft/mutants.py"' in files[0]


def test_generated_and_standard_code_is_not_the_users() -> None:
    sources = tracer.Sources(open_registry().system("paxos").variant("reference"))
    assert not sources.is_users("<string>", "upheld.impl.consensus.raft.as_written")
    assert not sources.is_users(typing.__file__, "typing")
