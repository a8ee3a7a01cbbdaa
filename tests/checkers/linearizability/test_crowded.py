"""Histories with too much at a time for a search of all orders."""

from __future__ import annotations

import re

import pytest

from upheld import check_linearizability, native, read_history
from upheld.checkers.verdict import verdict_name
from upheld.histories.notation import parse
from upheld.specs.generation import GenerationOptions, generate

pytestmark = pytest.mark.skipif(native.core is None, reason="the laws compare the engines, on smaller histories")


@pytest.fixture
def made(tmp_path):
    def make(model, **order):
        path = tmp_path / "history.jsonl"
        path.write_bytes(
            b"".join(generate(GenerationOptions(model=model, operations=400, processes=24, pending=0.05, **order)))
        )
        return read_history(path)

    return make


@pytest.mark.parametrize("model", ["kv", "lossy-map", "multi-register", "bounded-queue"])
def test_a_right_one_is_upheld_in_few_steps(made, model) -> None:
    assert verdict_name(check_linearizability(made(model), steps_max=40_000)) == "upheld"


@pytest.mark.parametrize(
    ("model", "anomaly", "values"),
    [
        ("kv", "stale-read", None),
        ("cas-register", "stale-read", 5),
        ("multi-register", "lost-update", None),
        ("deque", "duplicate", None),
    ],
)
def test_a_wrong_one_is_refuted_by_three_operations(made, model, anomaly, values) -> None:
    verdict = check_linearizability(made(model, anomaly=anomaly, values=values), steps_max=40_000)
    assert len(verdict.anomaly.operations) == 3


def test_a_sum_that_no_additions_make_refutes_a_counter_without_a_search(made) -> None:
    verdict = check_linearizability(made("counter", anomaly="stale-read"))
    assert (verdict_name(verdict), verdict.method) == ("refuted", "bounds on a sum")


@pytest.mark.parametrize("engine", ["native", "pure"])
def test_where_the_memory_runs_out_it_says_how_far_the_history_is_verified(made, engine) -> None:
    verdict = check_linearizability(made("bank"), memory_max=1 << 20, engine=engine)
    assert verdict.reason.startswith("the memory ran out")
    assert verdict.evidence["verified_before"] > 0


def test_of_a_long_answer_the_story_tells_what_it_lacks() -> None:
    adds = "".join(f"0 invoke add {each}\n0 ok add\n" for each in range(30))
    shown = ",".join(str(each) for each in range(30) if each != 7)
    story = check_linearizability(parse(f"{adds}1 invoke read\n1 ok read [{shown}]"), "set").anomaly.explanation
    assert story[0] == "After add(7) returned, read() must show 7; it returned 29 elements without it."
    assert len(story) < 10


def test_who_added_the_other_elements_is_not_told_where_one_is_missing() -> None:
    adds = "".join(f"0 invoke add {each}\n0 ok add\n" for each in range(6))
    story = check_linearizability(parse(f"{adds}1 invoke read\n1 ok read [0,1,2,3,4]"), "set").anomaly.explanation
    assert story[1:4] == (
        "  1. process 0  add(0) -> ok           events 0-1",
        "  2. process 0  add(1) -> ok           events 2-3",
        "  3. process 0  add(2) -> ok           events 4-5",
    )


@pytest.mark.parametrize("model", ["mutex", "semaphore"])
def test_more_who_were_let_in_than_lost_releases_explain_are_counted(made, model) -> None:
    story = check_linearizability(made(model, anomaly="double-acquire")).anomaly.explanation
    assert story[0].startswith("The number of holders was 0")
    counted = re.findall(r"(\d+) times: (\w+)", text := "\n".join(story))
    counted += [(1, action) for action in re.findall(r"process \d+ +(\w+)\(", text)]
    acquires, releases = (sum(int(often) for often, told in counted if told == name) for name in ("acquire", "release"))
    assert acquires == releases + 2  # one of them is the acquire that cannot be
    assert [*map(int, re.findall(r"\d+", story[-2]))] == [acquires - 1, releases]
