"""Causal models and session guarantees of histories whose reads do not name their writes."""

from __future__ import annotations

from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest

from upheld import Refuted, Undecided, Upheld, parse
from upheld.checkers.assess import assess
from upheld.checkers.causality.witness import InvalidWitness
from upheld.checkers.limits import search_limits
from upheld.checkers.verdict import Verdict, is_vacuous
from upheld.checkers.visibility import decision
from upheld.checkers.visibility.axioms import AXIOMS
from upheld.checkers.visibility.interpretation import interpret
from upheld.checkers.visibility.search import SearchResult, search, witness_of
from upheld.histories.history import History
from upheld.specs.consistency.lattice import stronger
from upheld.usercode.time_limits import TimeUp

CAUSAL, OWN, MONOTONIC = "causal.convergence", "session.read-your-writes", "session.monotonic-reads"


def history_of(text: str) -> History:
    """Expand `0 put x: 1; 1 get x: -> 1`. An operation that ends with `!fail` or `!info` has that outcome."""
    lines = []
    for operation in text.split(";"):
        call, _, outcome = operation.strip().partition(" !")
        request, _, result = call.partition(" -> ")
        process, action, *rest = request.split()
        key = [each for each in rest if each.endswith(":")]
        lines += [
            " ".join((process, "invoke", action, *rest)),
            " ".join((process, outcome or "ok", action, *key, result)),
        ]
    return parse("\n".join(lines))


def check(text: str, name: str, **options: Any) -> Verdict:
    return assess(history_of(text), consistency=name, **options).verdict


RESURRECTED = "0 put k: 5; 0 delete k:; 1 get k: -> 5; 1 get k: -> null; 1 get k: -> 5"
CROSSED = "0 put k: 5; 1 put k: 6; 0 get k: -> 6; 1 get k: -> 5; 0 delete k:; 0 get k: -> null"
UNCOVERED = "0 put k: 1; 1 put k: 2; 0 put f: 1; 1 get f: -> 1; 1 get k: -> 2; 2 get k: -> 2; 2 delete k:; 2 put f: 2; 1 get f: -> 2; 1 get k: -> 1"


@pytest.mark.parametrize(
    ("text", "name", "expected"),
    [
        pytest.param(RESURRECTED, MONOTONIC, Refuted, id="a deleted value returns"),
        pytest.param(f"{RESURRECTED}; 0 put k: 5", MONOTONIC, Upheld, id="it was written again"),
        pytest.param(f"{RESURRECTED}; 0 put k: 5", "causal.real-time", Refuted, id="but only after the read"),
        pytest.param(f"2 put k: 5 !info; {RESURRECTED}", CAUSAL, Upheld, id="a pending put may arrive late"),
        pytest.param(f"2 put k: 5 !fail; {RESURRECTED}", CAUSAL, Refuted, id="a failed put may not"),
        pytest.param("0 put k: 5; 0 get k: -> null; 0 delete k:", OWN, Refuted, id="an own later delete is no excuse"),
        pytest.param(CROSSED, CAUSAL, Refuted, id="replicas order two puts differently"),
        pytest.param(CROSSED, "session.four.local", Upheld, id="each in its own order"),
        pytest.param(UNCOVERED, CAUSAL, Upheld, id="a delete uncovers a concurrent put"),
        pytest.param('0 put a: 1; 0 put b: 1; 1 get -> {"b":1}', "session.monotonic-writes", Refuted, id="a map skips a put"),
        pytest.param("0 put a: 1; 0 get -> {}", OWN, Refuted, id="an empty map lacks an own put"),
        pytest.param('0 put value: 1; 0 get -> {"value":1}', OWN, Upheld, id="a key is named value"),
        pytest.param('0 put 7: 1; 0 put 8: 2; 0 get -> {"7":1,"8":2}', CAUSAL, Upheld, id="keys are numbers"),
        pytest.param("0 put k: 1; 1 put k: 2; 0 get k: -> [2,1]; 0 put k: 3; 1 get k: -> [3]", CAUSAL, Upheld, id="siblings merge"),
        pytest.param("0 put k: 1; 0 put k: 2; 1 get k: -> [1,2]", CAUSAL, Refuted, id="an overwritten sibling stays"),
        pytest.param("0 put k: 1; 1 put k: 2; 2 get k: -> [1,2]; 2 get k: -> [2]", MONOTONIC, Refuted, id="a sibling vanishes"),
        pytest.param("0 put k: 1; 0 get k: -> [1,1]", CAUSAL, Refuted, id="a sibling is doubled"),
        pytest.param("0 put 1: 1; 1 put 1: 2; 0 get 1: -> [1]; 0 get 1: -> [1,2]; 1 get 1: -> [2,1]", CAUSAL, Upheld, id="a sibling equals its key"),
        pytest.param('0 put k: 1; 1 put k: 2; 0 get -> {"k":[1,2]}', CAUSAL, Upheld, id="a whole map with siblings"),
        pytest.param("0 write 1; 0 write 2; 0 read -> [1,2]", CAUSAL, Upheld, id="reads may list all writes"),
        pytest.param("0 put k: 1; 0 put k: 1; 0 get k: -> [1,99]", CAUSAL, Undecided, id="an array of something else"),
        pytest.param("0 put k: 1; 0 get k: -> [1]; 0 get k: -> [1,99]", CAUSAL, Refuted, id="a sibling was never written"),
        pytest.param("0 write 1; 0 write 2; 0 read -> [2,1]; 0 read -> [2,7]", CAUSAL, Undecided, id="arrays may be records"),
        pytest.param("0 increment 1; 0 read -> 1.0", CAUSAL, Upheld, id="a sum is a whole float"),
        pytest.param("0 add 1.0; 0 add 2.0; 0 read -> 2.0", OWN, Refuted, id="such a sum is wrong"),
        pytest.param("0 increment 1; 0 read -> 1.5", CAUSAL, Undecided, id="a sum has a fraction"),
        pytest.param("0 add 1; 0 remove 1; 0 read -> [1]", CAUSAL, Refuted, id="a removed element stays"),
        pytest.param("0 add 1; 0 contains 1 -> false", OWN, Refuted, id="an own add is missing"),
        pytest.param("0 add 1; 0 read -> [1,1]", CAUSAL, Refuted, id="an element is doubled"),
        pytest.param("0 add 1; 1 read -> [1]; 1 add 2; 2 read -> [2]", "session.writes-follow-reads", Refuted, id="an add without its cause"),
        pytest.param("0 add 1; 1 add 1; 2 read -> 2; 2 read -> 1", MONOTONIC, Refuted, id="a counter goes back"),
        pytest.param("0 add 1; 1 add 1; 0 add -1; 2 read -> 2; 2 read -> 1", CAUSAL, Upheld, id="by a decrement"),
        pytest.param("0 add 1; 0 add 2; 1 read -> 2", "session.monotonic-writes", Refuted, id="a sum skips an increment"),
        pytest.param("0 incr; 0 incr; 0 decr; 0 get -> 2", OWN, Refuted, id="an own decrement is missing"),
        pytest.param("0 incr -> 1; 1 incr -> 1; 0 incr -> 3", CAUSAL, Upheld, id="increments return sums"),
        pytest.param("0 incr -> 1; 0 incr -> 2; 0 incr -> 2", OWN, Refuted, id="one such sum repeats"),
        pytest.param("0 write 1; 0 write 1; 0 cas [1,2] -> true; 0 read -> 1", CAUSAL, Refuted, id="a cas is lost"),
        pytest.param("0 write 1; 1 write 1; 2 cas [1,2] !info; 0 read -> 2; 0 read -> 1; 3 read -> null", CAUSAL, Undecided, id="a pending cas"),
    ],
)  # fmt: skip
@pytest.mark.sampled
def test_verdict(text: str, name: str, expected: type) -> None:
    assessment = assess(history_of(text), consistency=name)
    verdict = assessment.verdict
    assert isinstance(verdict, expected), verdict
    if isinstance(verdict, Upheld):
        verdict.witness.recheck(assessment.about.history)
    if isinstance(verdict, Refuted):
        assert verdict.anomaly.history is not None
        assert isinstance(assess(verdict.anomaly.history, consistency=name).verdict, Refuted)
        assert " by process " in verdict.anomaly.explanation[0]


@pytest.mark.parametrize(
    "name", ["causal.memory", "sequential", "fifo", "register", "isolation.causal", "linearizable"]
)
def test_siblings_are_not_unwritten_values(name: str) -> None:
    assert isinstance(check("0 write 4; 0 read -> [4]", name), Undecided)


def test_siblings_beyond_the_size_limit_are_undecided() -> None:
    with search_limits({"searched-operations": 1}):
        assert isinstance(check("0 write 4; 0 read -> [4]", CAUSAL), Undecided)


@pytest.mark.parametrize(
    ("text", "result"),
    [
        pytest.param("0 put a: 1; 0 delete a:; 0 get a: -> null; 0 get a: -> 9", "9", id="after a delete"),
        pytest.param("0 write 4; 0 read -> [4]; 0 read -> [9]", "[9]", id="among siblings"),
    ],
)
def test_an_unwritten_value_is_blamed(text: str, result: str) -> None:
    verdict = check(text, "session.three.global")
    assert isinstance(verdict, Refuted)
    assert f"returned {result}, which no operation in this history wrote" in verdict.anomaly.explanation[0]


@pytest.mark.parametrize("text", ["0 add 1; 0 remove 1; 0 read -> []", '0 put a: 1; 0 get -> {"a":1}', RESURRECTED])
def test_a_search_that_times_out_says_so(text: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(decision, "search", Mock(side_effect=TimeUp))
    verdict = check(text, CAUSAL, timeout_s=60)
    assert isinstance(verdict, Undecided)
    assert "--timeout" in verdict.reason


@pytest.mark.parametrize(
    ("text", "expected"),
    [("0 put k: 9; 0 get k: -> null; 0 get k: -> 9; 1 delete k:", Refuted), (UNCOVERED, Undecided)],
)
def test_excerpts_follow_an_exhausted_search(text: str, expected: type, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(decision, "search", Mock(return_value=SearchResult(steps=0)))
    assert isinstance(check(text, CAUSAL), expected)


@pytest.mark.slow
def test_a_counterexample_leaves_out_unrelated_operations() -> None:
    noise = "; ".join(f"{each % 2} put n: {each % 3}; {each % 2} get n: -> {each % 3}" for each in range(30))
    verdict = check(f"{noise}; {RESURRECTED}; {noise}", CAUSAL)
    assert isinstance(verdict, Refuted)
    assert len(verdict.anomaly.operations) == 5
    assert verdict.anomaly.explanation[0] == (
        'get("k") by process 1 returned 5, although delete("k") by process 0 is in its causal past.'
    )


@pytest.mark.parametrize(
    ("text", "name", "note"),
    [
        pytest.param(UNCOVERED, CAUSAL, "(last-writer-wins) was ruled out", id="another reading"),
        pytest.param("0 add 1; 0 read -> []; 1 remove 1", OWN, "invoked after the read had completed", id="the future"),
    ],
)  # fmt: skip
def test_an_upheld_verdict_says_what_it_rests_on(text: str, name: str, note: str) -> None:
    verdict = check(text, name)
    assert isinstance(verdict, Upheld)
    assert any(note in each for each in verdict.notes), verdict.notes


def test_own_writes_in_order_need_no_note() -> None:
    assert not any("monotonic" in each for each in check("0 put k: 1; 0 put k: 2; 0 get k: -> 2", OWN).notes)


def test_limits_name_the_next_step() -> None:
    limited = check(CROSSED, CAUSAL, steps_max=5)
    with search_limits({"searched-operations": 3}):
        too_large = check(CROSSED, CAUSAL)
    assert isinstance(limited, Undecided)
    assert isinstance(too_large, Undecided)
    assert "--steps" in limited.reason
    assert "--limit searched-operations=N" in too_large.reason


@pytest.mark.parametrize(
    ("text", "outside", "expected"),
    [
        pytest.param("0 get k: -> 9; 0 put k: 1; 0 put k: 1; 0 get k: -> 1", "start", Upheld, id="an initial value"),
        pytest.param("0 put k: 1; 0 put k: 1; 0 put k: 2; 0 get k: -> 1", "start", Refuted, id="no initial value helps"),
        pytest.param("0 put k: 1; 0 put k: 1; 0 put k: 2; 0 get k: -> 1", "anything", Undecided, id="another client may"),
        pytest.param("0 add 1; 0 read -> 41; 0 add 1; 0 read -> 42", "start", Upheld, id="an initial sum"),
        pytest.param("0 read -> [0]; 0 write 4; 0 read -> [4]", "start", Upheld, id="an initial sibling"),
    ],
)  # fmt: skip
def test_an_incomplete_history(text: str, outside: str, expected: type) -> None:
    assert isinstance(check(text, CAUSAL, outside=outside), expected)


def test_a_guarantee_that_relates_no_operations_is_vacuous() -> None:
    assert is_vacuous(check(RESURRECTED, OWN))


def test_a_cache_is_not_searched_as_a_map() -> None:
    assert not isinstance(
        check("0 put k: 1; 0 put k: 1; 0 get k: -> null; 0 get k: -> 1", OWN, model="lossy-map"), Refuted
    )


def test_a_damaged_witness_is_rejected() -> None:
    history = history_of("0 put k: 1; 0 put k: 2; 0 put k: 1; 0 get k: -> 1")
    verdict = assess(history, consistency=CAUSAL).verdict
    assert isinstance(verdict, Upheld)
    for change in ({"visible": [0, 0, 0, 1]}, {"orders": {0: [6, 4, 0, 0]}}, {"earlier": [0, 0, 0, 0]}):
        with pytest.raises(InvalidWitness):
            replace(verdict.witness, **change).recheck(history)


def test_stronger_models_come_first() -> None:
    names = [*AXIOMS]
    assert not any(stronger(name) & {*names[at:]} for at, name in enumerate(names))


@pytest.mark.slow
def test_causal_memory_with_deletes() -> None:
    assert isinstance(check(CROSSED, "causal.memory"), Upheld)
    assert isinstance(check(CROSSED, "pram"), Upheld)
    assert isinstance(check(RESURRECTED, "causal.memory"), Refuted)


def test_causal_memory_keeps_a_read_in_its_place() -> None:
    history = history_of(
        "0 delete z:; 0 put z: 1; 0 put x: 1; 0 put y: 1; 1 put x: 2; 1 get z: -> null; 1 get y: -> 1; 1 get x: -> 2"
    )
    assert isinstance(assess(history, consistency="causal.memory").verdict, Refuted)
    witness = witness_of(search(interpret(history), AXIOMS["session.four.local"], 10_000))
    witness.recheck(history)
    with pytest.raises(InvalidWitness):
        replace(witness, axioms=AXIOMS["causal.memory"]).recheck(history)
