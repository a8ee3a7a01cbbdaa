"""Steps in the user's terms: the names of timers, calls and values, and the folding of idle steps."""

import json
from pathlib import Path

import pytest

from upheld.harness.programs.bridge.packets import StoredJson, packet_class
from upheld.harness.steps.memory import describe
from upheld.histories.steps import Change, Effect, Step, StepRecord
from upheld.histories.trace import Trace
from upheld.reports.idle_steps import find_idle_steps
from upheld.reports.inputs import load_run
from upheld.reports.step_listing import listing_rows
from upheld.reports.step_terms import reword_steps
from upheld.reports.step_text import format_change

KEPT = Path(__file__).parents[1] / "stored" / "kept" / "f4be5e64"


def test_waits_are_numbered_only_if_they_overlap() -> None:
    first, second, third = (f"sleep {2**50 + number}" for number in range(3))
    start = Step(1, 0, "n1", "start", timers={first: 5, second: 9, "retry 3": 7})
    record = StepRecord(steps=(start, Step(2, 5, "n1", "timer", first, timers={third: 8, first: None})))
    reword_steps(record, Trace())
    assert record.step(2).name == "sleep"
    assert record.state_at("n1", 2).timers == {"sleep": 8, "sleep #2": 9, "retry 3": 7}


def test_crdt_steps_are_adapter_calls_except_in_json() -> None:
    (folder,) = (KEPT / "overwriting_counter-as-crdt-counter").iterdir()
    run = load_run(folder)
    text = "\n".join(row.text for row in listing_rows(run.steps, run.steps.steps))
    assert "calls add(" in text
    assert not [word for word in ("Offer", "Pull", "Parcel", "<n") if word in text]
    assert "Offer(" in json.dumps(run.to_json()["steps"])


ROUND = Change((".round",), "1", "2")


@pytest.mark.parametrize(
    ("usual", "third", "idle"),
    [
        pytest.param({}, {}, {2, 3, 4}, id="repetitions"),
        pytest.param({"changes": (ROUND,)}, {"changes": (ROUND,)}, {2, 3, 4}, id="counter"),
        pytest.param({}, {"changes": (ROUND,)}, {2, 4}, id="occasional change"),
        pytest.param({}, {"effects": (Effect("store", "x"),)}, {2, 4}, id="write to the disk"),
        pytest.param({"ran": 0}, {"ran": 1}, {2, 4}, id="other lines"),
    ],
)
def test_idle_steps(usual: dict, third: dict, idle: set[int]) -> None:
    steps = (Step(at, at, "n1", "timer", "any", **fields) for at, fields in enumerate((usual, usual, third, usual), 1))
    assert find_idle_steps(StepRecord(steps=tuple(steps))) == idle


def test_values_of_a_lab_are_shown_as_in_go() -> None:
    call = {"type": "Vote", "body": {"value": {"Term": 2}, "gob_types": "AwQAAA==", "gob": "AwQABA=="}}
    assert describe(packet_class("Vote")(json.dumps(call).encode())) == "Vote(Term=2)"
    assert describe(StoredJson(b'"AwQABA=="')) == "<4 bytes of gob>"
    assert describe(StoredJson(b'"Ajax"')) == "'Ajax'"
    assert format_change(Change((".log.*.Term", "[2]"), "1", "2")) == "log[2].Term: 1 -> 2"


def test_a_disk_key_that_resembles_a_wait_keeps_its_name() -> None:
    record = StepRecord(steps=(Step(1, 0, "n1", "start", effects=(Effect("store", "lock 20240101"),)),))
    reword_steps(record, Trace())
    assert record.step(1).effects[0].name == "lock 20240101"
