"""Generated histories: right ones are upheld, and whatever is planted is found, by checkers that are not told."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeAlias

import pytest

from upheld.checkers.linearizability import LinearizabilityCheck
from upheld.checkers.verdict import Refuted, Upheld
from upheld.histories.errors import UsageError
from upheld.histories.event import Kind, Missing
from upheld.histories.files import read_history
from upheld.histories.history import History
from upheld.histories.values import Map
from upheld.specs.generation import SCENES, WORKLOADS, GenerationOptions, generate
from upheld.specs.objects.registry import MODELS

Make: TypeAlias = Callable[[GenerationOptions], History]
PAIRS = [(model, anomaly) for model, scenes in SCENES.items() for anomaly in scenes]


@pytest.fixture
def made(tmp_path: Path) -> Make:
    """Reads the history that was ordered."""

    def make(order: GenerationOptions) -> History:
        path = tmp_path / "generated.jsonl"
        path.write_bytes(b"".join(generate(order)))
        return read_history(path)

    return make


def test_every_model_can_be_generated() -> None:
    assert WORKLOADS.keys() == SCENES.keys() == MODELS.keys()


@pytest.mark.parametrize("model", MODELS)
def test_a_history_in_which_nothing_was_planted_is_upheld(made: Make, model: str, size) -> None:
    for seed in range(size(5)):
        order = GenerationOptions(model=model, operations=40, keys=1 + seed % 2, pending=0.05, failing=0.1, seed=seed)
        assert isinstance(LinearizabilityCheck().check(made(order)), Upheld), order


def test_the_story_is_short_though_many_operations_are_pending(made: Make) -> None:
    order = GenerationOptions(model="kv", anomaly="stale-read", operations=1000, pending=0.01, seed=3)
    verdict = LinearizabilityCheck().check(made(order))
    assert isinstance(verdict, Refuted)
    assert [str(operation).partition(": ")[2] for operation in verdict.anomaly.operations] == [
        'put("-1") -> null',
        'put("-2") -> null',
        'get() -> "-1"',
    ]


@pytest.mark.sampled
@pytest.mark.parametrize(("model", "anomaly"), PAIRS)
def test_what_was_planted_is_found_where_it_was_planted(made: Make, model: str, anomaly: str, size) -> None:
    for seed in range(size(3)):
        order = GenerationOptions(
            model=model, anomaly=anomaly, operations=16, values=3, pending=0.1, failing=0.1, seed=seed
        )
        history = made(order)
        verdict = LinearizabilityCheck().check(history)
        assert isinstance(verdict, Refuted), order
        planted = history.header.extra["planted"]
        assert isinstance(planted, Map)
        assert planted["anomaly"] == anomaly
        event = planted["event"]
        assert isinstance(event, int)
        assert history[event].kind is Kind.INVOKE
        before = LinearizabilityCheck().check(history[:event])
        assert isinstance(before, Upheld) or before.is_vacuous, "the part before it is right"


@pytest.mark.parametrize("model", MODELS)
@pytest.mark.sampled
def test_histories_are_as_large_as_ordered_and_every_call_is_possible(made: Make, model: str) -> None:
    history = made(GenerationOptions(model=model, operations=2000, processes=7, keys=3, pending=0.1, failing=0.2))
    outcomes = Counter(operation.outcome for operation in history.operations)
    assert outcomes.total() == 2000
    assert 150 < outcomes[Kind.INFO] < 250
    assert 330 < outcomes[Kind.FAIL] < 470
    keys = {None} if model in {"list-append", "rw-register"} else {0, 1, 2}  # their keys are in the steps
    assert {operation.key for operation in history.operations} == keys
    assert not any(
        isinstance(operation.result, Missing) for operation in history.operations if operation.outcome is Kind.OK
    )
    assert {operation.action for operation in history.operations} == MODELS[model].actions


def test_processes_really_overlap_and_time_goes_on(made: Make) -> None:
    history = made(GenerationOptions(model="register", operations=500, processes=4))
    at_once = [
        sum(other.began < operation.began < (other.ended or 0) for other in history.operations)
        for operation in history.operations
    ]
    assert max(at_once) == 3
    assert history.remarks == ()
    times = [event.time or 0 for event in history]
    assert times == sorted(times)


def test_few_values_are_written_often_and_all_others_once(made: Make) -> None:
    for values in (3, None):
        history = made(GenerationOptions(model="register", operations=1000, values=values))
        written = [operation.argument for operation in history.operations if operation.action == "write"]
        assert len(set(written)) == (values or len(written))


def test_the_same_order_gives_the_same_bytes_and_another_seed_others() -> None:
    first, again, other = (b"".join(generate(GenerationOptions(model="kv", seed=seed))) for seed in (1, 1, 2))
    assert first == again != other


def test_however_many_operations_there_are_they_come_in_small_pieces() -> None:
    assert max(map(len, generate(GenerationOptions(model="register", operations=30_000)))) < 2**21


@pytest.mark.parametrize(
    ("options", "complaint"),
    [
        (
            {"anomaly": "duplicate"},
            "cannot plant 'duplicate' in register; available anomalies: non-monotonic-read, overwritten-read, ",
        ),
        ({"anomaly": "stale-read", "processes": 2}, "an anomaly needs 3 processes, got 2"),
        ({"anomaly": "overwritten-read", "keys": 1}, "overwritten-read needs 2 keys"),
        ({"model": "registr"}, "there is no model 'registr'; did you mean register"),
        ({"operations": 0}, "at least 1"),
        ({"pending": 0.6, "failing": 0.6}, "between 0 and 1"),
    ],
)
def test_an_order_that_makes_no_sense_is_refused(options: dict[str, Any], complaint: str) -> None:
    with pytest.raises(UsageError) as caught:
        GenerationOptions(**{"model": "register", **options})
    assert complaint in str(caught.value)
