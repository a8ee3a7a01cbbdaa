"""Long loops are sampled, and the races before, inside and after them are still found."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from upheld import Refuted, Upheld, stress
from upheld.harness.threads import failures
from upheld.harness.threads.control import long_loops, progress
from upheld.harness.threads.control.choices import script_of
from upheld.harness.threads.plan import StressPlan, Switch, ThreadOperation, read_stress_plan
from upheld.harness.threads.preparation import prepare_replay
from upheld.harness.threads.rerun import rerun
from upheld.harness.threads.search import shrink

LENGTH, PERIOD = 300, 23


@pytest.fixture(autouse=True)
def short_loops_count_as_long(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(progress, "LONG_CALL_STEPS", 200)
    monkeypatch.setattr(shrink, "STEPS_MAX", 1_000)
    monkeypatch.setattr(failures, "GIL_RUNS_MAX", 2)
    monkeypatch.setattr(long_loops, "FIRST_VISITS", 5)
    monkeypatch.setattr(long_loops, "PERIOD", PERIOD)


class Correct:
    def __init__(self) -> None:
        self._marks = [0]

    def _work(self) -> None:
        for number in range(LENGTH):
            abs(number)

    def change(self) -> None:
        self._work()

    def is_clean(self) -> bool:
        return self._marks == [0]


class Before(Correct):
    def change(self) -> None:
        self._marks.append(1)
        self._marks.pop()
        self._work()


class After(Correct):
    def change(self) -> None:
        self._work()
        self._marks.append(1)
        self._marks.pop()


class InRareBranch(Correct):
    def change(self) -> None:
        for number in range(LENGTH):
            if number == 200:
                self._marks.append(1)
                self._marks.pop()


class InRarePartOfLine(Correct):
    def change(self) -> None:
        for number in range(LENGTH):
            _ = number == 200 and (self._marks.append(1), self._marks.pop())


class InLateIterations(Correct):
    def change(self) -> None:
        for number in range(LENGTH):
            self._marks[0] = number // 200
            self._marks[0] = 0


def plan_of(*actions: str) -> StressPlan:
    operations = tuple(ThreadOperation(thread, action) for thread, action in enumerate(actions))
    return StressPlan(factory="", model="", operations=operations, spin_steps=100 * LENGTH)


@pytest.mark.slow
@pytest.mark.parametrize("factory", [Before, After, InRareBranch, InRarePartOfLine, InLateIterations])
def test_a_race_is_found_and_replayed(factory: type, tmp_path) -> None:
    result = stress(factory, threads=2, operations=1, store=tmp_path)
    assert isinstance(result.verdict, Refuted)
    plan = read_stress_plan(result.folder / "stress.json")
    assert plan.loop_phase is not None
    assert isinstance(rerun(plan, factory, runs=0).result.verdict, Refuted)


@pytest.mark.slow
@pytest.mark.parametrize(("preemptions", "is_sampled"), [(None, True), (1, False)])
def test_a_pass_says_whether_loops_were_sampled(preemptions: int | None, *, is_sampled: bool) -> None:
    verdict = stress(Correct, threads=2, operations=1, runs=40, preemptions=preemptions).verdict
    assert isinstance(verdict, Upheld)
    assert (long_loops.SAMPLING_NOTE in verdict.notes) == is_sampled


def test_every_visit_is_a_switch_point_in_one_phase() -> None:
    phases = [long_loops.LoopSampler(phase)[0] for phase in range(PERIOD)]
    assert all(sum(map(next, phases)) == PERIOD for _ in range(LENGTH))


@pytest.mark.slow
def test_a_plan_without_a_phase_has_all_switch_points() -> None:
    plan, late = plan_of("change", "is_clean"), (Switch(0, 2 * LENGTH, 1),)
    with prepare_replay(plan, Correct) as testbed:
        whole = testbed.run(plan, script_of(late))
        sampled = testbed.run(replace(plan, loop_phase=0), None)
    assert whole.plan.switches == late
    assert sampled.run.log.points < whole.run.log.points / 10
