"""A node's notes reach a trace mapping whole: from the simulator, from a schedule, and from a saved trace."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from upheld import Budget, Fault, Map, Note, Plan, System, Trace, Variant, run_plan
from upheld.checkers.traces.logs import events_in, notes
from upheld.harness.exhaustive.replay import run_schedule
from upheld.harness.exhaustive.schedule import ScheduledPlan
from upheld.harness.plan import Occurrence, Phases
from upheld.histories.formats import trace as trace_format
from upheld.histories.io.sources import open_source
from upheld.impl.node import Effect, RecordingOutbox

Act = Callable[[Any], object]


def system(act: Act) -> System:
    """Return a system of one node, which calls `act` with its outbox when it starts."""

    class Node:
        def __init__(self, _context: object) -> None: ...

        def on_start(self, out: Any) -> None:
            act(out)

        def on_timer(self, _name: str, _out: Any) -> None: ...

    variant = Variant(nodes=Node, client=Node, workloads={})
    return System(name="noting", variants={"reference": variant}, budget=Budget(), sizes=(1,))


def simulate(act: Act, *faults: Fault, trace: Any = "notes") -> Any:
    return run_plan(
        Plan(system="noting", nodes=1, faults=faults, phases=Phases(*[10**9] * 4)), system(act), trace=trace
    )


def save(trace: Trace, folder: Path) -> str:
    (folder / "trace.jsonl").write_bytes(b"".join(trace_format.write(trace)))
    return str(folder / "trace.jsonl")


def change_after_noting(out: Any) -> None:
    log, index = [1], {"a": [1]}
    out.sync()
    out.note("holds-log", log, index=index)
    log.append(2)
    index["a"].append(2)


CASES = {
    "fields": (lambda out: out.note("wrote", key="x", value=7), {"kind": "wrote", "key": "x", "value": 7}),
    "positional values": (lambda out: out.note("wrote", "x", 7), {"kind": "wrote", "facts": ("x", 7)}),
    "both": (lambda out: out.note("wrote", "x", value=None), {"kind": "wrote", "facts": ("x",), "value": None}),
    "a built-in kind with fields": (lambda out: out.note("committed", key="x"), {"kind": "committed", "key": "x"}),
    "a built-in kind with values": (lambda out: out.note("leads", 3), {"kind": "leads", "term": 3, "facts": (3,)}),
    "a lifecycle kind": (lambda out: out.note("start", job=1), {"kind": "start", "job": 1, "own": True}),
    "a transport kind": (lambda out: out.note("send", "n2"), {"kind": "send", "facts": ("n2",), "own": True}),
    "reserved names": (
        lambda out: out.note("a", time=1, node=2, kind=3, facts=4, own=5, node_=6, self=7, fields=8),
        {"kind": "a", "time_": 1, "node__": 2, "kind_": 3, "facts_": 4, "own_": 5, "node_": 6, "self": 7, "fields": 8},
    ),
    "values that change": (change_after_noting, {"kind": "holds-log", "facts": ((1,),), "index": Map({"a": (1,)})}),
}


@pytest.mark.parametrize(("act", "expected"), CASES.values(), ids=CASES)
def test_a_note_reaches_the_mapping(act: Act, expected: dict[str, Any], tmp_path: Path) -> None:
    simulated = simulate(act).evidence.trace
    scheduled = run_schedule(ScheduledPlan(system="noting", nodes=1, schedule=()), system(act))[0].evidence.trace
    for events in (notes(simulated), notes(scheduled), events_in(save(simulated, tmp_path))):
        header, start, event = events
        assert (header["kind"], header["nodes"], start["kind"], "own" in start) == ("header", ["n1"], "start", False)
        assert {**event, "time": 0} == {"time": 0, "node": "n1", "facts": (), **expected}
    with open_source(save(simulated, tmp_path)) as source:
        assert trace_format.read(source) == simulated


def test_a_mapping_sees_crashes_but_no_messages_or_timers(tmp_path: Path) -> None:
    def act(out: Any) -> None:
        out.note("timer", seconds=1)
        out.set_timer("bell", 10**6)

    crash = Fault(fault="crash", nodes=("n1",), on=Occurrence(event="note:timer", node="n1"), undo_after_ns=1)
    brief, full = (simulate(act, crash, trace=trace).evidence.trace for trace in ("notes", "full"))
    assert len(full) > len(brief)
    assert list(notes(full)) == list(notes(brief))
    kinds = [event["kind"] for event in events_in(save(full, tmp_path))]
    assert kinds == [event["kind"] for event in notes(brief)]
    assert kinds[:5] == ["header", "start", "timer", "crash", "restart"]


@pytest.mark.parametrize("kind", ["wrote", "send"])
def test_fields_are_part_of_the_digest(kind: str) -> None:
    assert simulate(lambda out: out.note(kind, value=1)).digest != simulate(lambda out: out.note(kind, value=2)).digest


def test_a_recording_outbox_copies_the_values() -> None:
    out = RecordingOutbox()
    change_after_noting(out)
    assert out.effects[-1] == Effect("note", ("holds-log", [1]), (("index", {"a": [1]}),))


def test_a_note_shows_all_its_values() -> None:
    note = Note(0, "n1", "wrote", ("x", 7), Map({"by": "c0", "at": (1, 2)}))
    assert (str(note), note.fact("by")) == ("n1 wrote (x, 7, by c0, at [1,2])", "c0")
