"""Long histories whose answers tell what came after what are decided at once, and a refutation is told in a few operations."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from upheld import read_history
from upheld.checkers.linearizability import LinearizabilityCheck, find_witness_error
from upheld.checkers.linearizability.monitors import ALGORITHMS, register
from upheld.checkers.linearizability.monitors.operations import Core, Linearization
from upheld.checkers.verdict import Refuted, Upheld
from upheld.histories.history import History
from upheld.histories.notation import parse
from upheld.specs import generation
from upheld.specs.consistency.lattice import Contradiction
from upheld.specs.model import ActsAs
from upheld.specs.objects import MODELS, CasRegister, KeyValue, Queue, Register

RIGHT = "0 invoke write 1\n0 ok write\n1 invoke write 2\n1 ok write\n0 invoke read\n0 ok read 2"


@pytest.fixture
def ordered(tmp_path: Path) -> Any:
    def history(**wanted: Any) -> History:
        path = tmp_path / "history.jsonl"
        path.write_bytes(b"".join(generation.generate(generation.GenerationOptions(**{"model": "register", **wanted}))))
        return read_history(path)

    return history


def test_a_busy_register_needs_no_search(ordered: Any) -> None:
    history = ordered(operations=2_000, processes=20, pending=0.05)
    verdict = LinearizabilityCheck(Register()).check(history)
    assert isinstance(verdict, Upheld)
    assert verdict.evidence["steps"] == 0
    assert find_witness_error(verdict.witness, history, Register()) is None


def test_nor_do_refusals_that_writes_explain_which_nobody_answered_or_saw(ordered: Any) -> None:
    history = ordered(model="cas-register", operations=3_000, processes=16, pending=0.2)
    verdict = LinearizabilityCheck(CasRegister()).check(history)
    assert isinstance(verdict, Upheld)
    assert verdict.evidence["steps"] == 0
    assert find_witness_error(verdict.witness, history, CasRegister()) is None


@pytest.mark.parametrize("model", ["bag", "log", "priority-queue", "queue", "stack"])
@pytest.mark.sampled
def test_answers_that_got_lost_need_no_search(model: str, ordered: Any) -> None:
    history = ordered(model=model, operations=3_000, processes=8, pending=0.05)
    verdict = LinearizabilityCheck(MODELS[model]()).check(history)
    assert isinstance(verdict, Upheld)
    assert verdict.evidence["steps"] == 0


def test_a_value_is_taken_to_have_been_there_when_it_explains_why_somebody_was_refused() -> None:
    text = "1 invoke write 2\n0 invoke write 1\n0 ok write\n2 invoke cas [1, 3]\n2 ok cas false\n1 ok write"
    verdict = LinearizabilityCheck(CasRegister()).check(parse(text))
    assert isinstance(verdict, Upheld)
    assert verdict.evidence["steps"] == 0


def test_two_elements_contradict_each_other_since_a_third_was_in_front_between_them() -> None:
    added = "1 invoke enqueue 3\n0 invoke enqueue 1\n0 ok enqueue\n0 invoke enqueue 2\n0 ok enqueue\n1 ok enqueue\n"
    seen = "3 invoke peek\n3 ok peek 3\n"
    taken = f"2 invoke dequeue\n{seen}4 invoke dequeue\n2 ok dequeue 2\n{seen}4 ok dequeue 1"
    verdict = LinearizabilityCheck(Queue()).check(parse(added + taken))
    assert isinstance(verdict, Refuted)
    assert {1, 2, 3} == {each.argument for each in verdict.anomaly.operations if each.action == "enqueue"}


@pytest.mark.slow
def test_a_stale_read_among_thousands_is_told_with_the_writes_around_it(ordered: Any) -> None:
    verdict = LinearizabilityCheck(Register()).check(ordered(operations=5_000, processes=20, anomaly="stale-read"))
    assert isinstance(verdict, Refuted)
    assert len(verdict.anomaly.operations) <= 5
    assert verdict.evidence["left_out"] > 2_000
    assert isinstance(LinearizabilityCheck(Register()).check(verdict.anomaly.history), Refuted)


def test_keys_that_need_a_search_are_searched_alone() -> None:
    writes = "".join(f"{process} invoke put y: 1\n" for process in range(2, 11))
    reads = "".join(f"11 invoke get y:\n11 ok get {value}\n" for value in ("1", "null") * 4)
    text = "0 invoke put x: 5\n0 ok put\n0 invoke get x:\n0 ok get 5\n" + writes + "12 invoke delete y:\n" + reads
    verdict = LinearizabilityCheck(KeyValue()).check(parse(text))
    assert verdict.method == "matching reads with writes, and search for 1 object"
    assert verdict.operations == 20


def test_whoever_derives_a_model_is_free_to_change_what_it_does() -> None:
    class Forgetful(Register):
        """It may answer with nothing."""

        def step(self, state: Any, call: Any) -> Any:
            yield from super().step(state, call)
            if call.action == "read":
                yield state, None

    history = parse(RIGHT + "\n0 invoke read\n0 ok read null")
    assert isinstance(LinearizabilityCheck(Register()).check(history), Refuted)
    assert isinstance(LinearizabilityCheck(Forgetful()).check(history), Upheld)


@pytest.mark.parametrize("wrong", [Core, Linearization])
def test_an_algorithm_that_is_wrong_gives_no_verdict(wrong: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(register, "decide", lambda operations: wrong([*range(len(operations))][::-1]))
    with pytest.raises(Contradiction):
        LinearizabilityCheck(Register(), engine="pure").check(parse(RIGHT))


def test_a_model_that_says_it_is_what_it_is_not_gives_no_verdict() -> None:
    class Backwards(Register):
        """It answers with what was there before."""

        acts_as = ActsAs("register", {"read": "read", "write": "write"})

        def initial(self) -> Any:
            return (None, None)

        def step(self, state: Any, call: Any) -> Any:
            yield (state, state[0]) if call.action == "read" else ((state[1], call.argument), None)

    with pytest.raises(Contradiction, match="the model rejects"):
        LinearizabilityCheck(Backwards()).check(parse(RIGHT))


def test_every_algorithm_says_how_it_decides() -> None:
    assert all(algorithm.METHOD and algorithm.OP_KINDS for algorithm in ALGORITHMS.values())


def test_whoever_seemed_to_write_what_was_read_and_failed_later_is_in_the_story() -> None:
    verdict = LinearizabilityCheck(Register()).check(
        parse("1 invoke write 2\n0 invoke read\n0 ok read 2\n1 fail write")
    )
    assert isinstance(verdict, Refuted)
    assert "write(2) had failed" in verdict.anomaly.explanation[0]


@pytest.mark.parametrize("engine", [None, "pure"])
def test_an_element_may_have_gone_until_all_who_may_have_taken_it_have_answered(engine: Any) -> None:
    passed = "".join(f"0 invoke enqueue {n}\n0 ok enqueue\n0 invoke dequeue\n0 ok dequeue {n}\n" for n in range(4, 110))
    added = "".join(f"0 invoke enqueue {n}\n0 ok enqueue\n" for n in (1, 2, 3))
    history = parse(f"{passed}{added}1 invoke dequeue\n0 invoke dequeue\n0 ok dequeue 2\n1 ok dequeue 3")
    verdict = LinearizabilityCheck(Queue(), engine=engine).check(history)
    assert isinstance(verdict, Refuted)
    assert verdict.evidence["first_impossible_event"] == len(history) - 1
