"""What a history says about all models: which checker is asked, what follows, and what stays open."""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from types import ModuleType

import msgspec
import pytest

from upheld.checkers.assess import Linearizable
from upheld.checkers.consistency import ConsistencyCheck
from upheld.checkers.verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, verdict_name
from upheld.histories.errors import UsageError
from upheld.histories.history import History
from upheld.histories.notation import parse
from upheld.specs.consistency.lattice import Contradiction
from upheld.specs.consistency.models import MODELS

STALE = parse("0 invoke write 7\n0 ok write\n1 invoke read\n1 ok read null\n")
OVERWRITTEN = parse("0 invoke write 7\n0 ok write\n0 invoke write 8\n0 ok write\n1 invoke read\n1 ok read 7\n")
FINE = parse("0 invoke write 7\n0 ok write\n1 invoke read\n1 ok read 7\n")
DECLARED = parse("phases info final\n0 invoke write 7\n0 ok write\n1 invoke read\n1 ok read null\n")
ELEMENTS = parse("0 invoke add 7\n0 ok add\n")
TRANSACTIONS = parse('0 invoke txn [["w","x",1]]\n0 ok txn [["w","x",1]]\n')
JUGGLED = parse("0 invoke juggle 3\n0 ok juggle\n")

Checkers = Callable[..., list[list[str]]]


def say(verdict: str, name: str) -> Verdict:
    match verdict:
        case "upheld":
            return Upheld(checker="fake", consistency=name)
        case "refuted":
            return Refuted(Anomaly("fake", ("so it is",)), checker="fake", consistency=name)
    return Undecided("not applicable: for the sake of the test", checker="fake", consistency=name)


@pytest.fixture
def checkers(monkeypatch: pytest.MonkeyPatch) -> Checkers:
    """`checkers(one={"causal.weak": "refuted"}, ...)`: the only checkers beside that of linearizability; what each was asked."""

    def appoint(**said: dict[str, str]) -> list[list[str]]:
        asked: list[list[str]] = []
        deciders = {name: f"fake_{checker}" for checker, words in said.items() for name in words}
        for name, model in list(MODELS.items()):
            if name != "linearizable":
                monkeypatch.setitem(MODELS, name, msgspec.structs.replace(model, checker=deciders.get(name, "")))
        for checker, words in said.items():

            def decide(
                _: History, ids: Sequence[str], *, outside: str, words: dict[str, str] = words
            ) -> dict[str, Verdict]:
                asked.append([*ids, outside])
                return {name: say(words[name], name) for name in ids}

            module = ModuleType(f"fake_{checker}")
            module.decide = decide  # type: ignore[attr-defined]  # a module made here
            monkeypatch.setitem(sys.modules, f"upheld.checkers.fake_{checker}", module)
        return asked

    return appoint


def test_each_checker_is_asked_once_for_all_its_models(checkers: Checkers) -> None:
    asked = checkers(
        one={"causal.weak": "upheld", "causal.convergence": "refuted"}, two={"session.monotonic-reads": "upheld"}
    )
    models = ConsistencyCheck(history=FINE, outside="start")
    models.decide(["causal.weak", "session.monotonic-reads", "causal.convergence"])
    assert asked == [["causal.weak", "causal.convergence", "start"], ["session.monotonic-reads", "start"]]
    assert verdict_name(models.verdict_on("causal.convergence").verdict) == "refuted"
    assert models.verdict_on("causal.convergence").implied_by == ""


def test_a_model_without_a_checker_is_refuted_with_a_weaker_one(checkers: Checkers) -> None:
    checkers(one={"causal.weak": "refuted"})
    models = ConsistencyCheck(history=STALE)
    models.decide(["sequential"])
    verdict, implied_by = models.verdict_on("sequential")
    assert (verdict_name(verdict), implied_by) == ("refuted", "causal.weak")
    assert verdict.consistency == "sequential"
    assert verdict.method == "implication from causal.weak"


def test_a_model_without_a_checker_is_upheld_with_a_stronger_one(checkers: Checkers) -> None:
    checkers()
    models = ConsistencyCheck(history=FINE)
    models.decide(["sequential"])
    assert (verdict_name(models.verdict_on("sequential").verdict), models.verdict_on("sequential").implied_by) == (
        "upheld",
        "linearizable",
    )


def test_what_its_own_checker_leaves_open_may_follow_from_another(checkers: Checkers) -> None:
    checkers(one={"causal.convergence": "undecided"}, two={"session.monotonic-reads": "refuted"})
    models = ConsistencyCheck(history=STALE)
    models.decide(["causal.convergence"])
    assert models.verdict_on("causal.convergence").implied_by == "session.monotonic-reads"
    assert "causal.convergence" not in models.undecided()


def test_what_nobody_decides_is_undecided_and_no_pass(checkers: Checkers) -> None:
    checkers(one={"causal.weak": "upheld"})
    models = ConsistencyCheck(history=STALE)
    models.decide(["sequential", "isolation.prefix"])
    for name in ("sequential", "isolation.prefix"):
        verdict, implied_by = models.verdict_on(name)
        assert isinstance(verdict, Undecided)
        assert implied_by == ""
        assert verdict.reason == "it has no checker yet, and no other verdict implies it"
    assert models.frontier().upheld == ("causal.weak",)


def test_the_frontier_lies_between_the_weakest_refuted_and_the_strongest_upheld(checkers: Checkers) -> None:
    checkers(
        one={"causal.weak": "upheld", "causal.memory": "refuted"}, two={"fifo.pram": "refuted", "fifo.slow": "upheld"}
    )
    models = ConsistencyCheck(history=STALE)
    models.decide_all()
    assert models.frontier().refuted == ("fifo.pram",)
    assert models.frontier().upheld == ("fifo.slow", "causal.weak")


def test_what_follows_already_is_not_asked_for(checkers: Checkers) -> None:
    asked = checkers(one={"fifo.slow": "refuted"}, two={"fifo.pram": "refuted", "causal.weak": "upheld"})
    ConsistencyCheck(history=STALE).decide_all()
    assert asked == [["fifo.slow", "nothing"], ["causal.weak", "nothing"]]


def test_a_linearizable_history_needs_no_other_checker(checkers: Checkers) -> None:
    asked = checkers(one={"causal.weak": "upheld"})
    models = ConsistencyCheck(history=FINE)
    models.decide_all()
    assert asked == []
    assert models.frontier().upheld == ("linearizable",)


@pytest.mark.parametrize(
    ("history", "expected"),
    [
        (STALE, ["causal.weak"]),
        (DECLARED, ["eventual.visibility", "causal.weak"]),
        (ELEMENTS, ["eventual.visibility"]),
        (TRANSACTIONS, ["causal.weak", "isolation.causal"]),
        (JUGGLED, []),
        (parse(""), []),
    ],
    ids=["reads and writes", "reads and writes with a declared end", "elements", "transactions", "neither", "nothing"],
)
def test_only_models_that_speak_of_such_actions_are_asked_about(
    history: History, expected: list[str], checkers: Checkers
) -> None:
    asked = checkers(
        one={"causal.weak": "undecided", "isolation.causal": "undecided"}, two={"eventual.visibility": "undecided"}
    )
    models = ConsistencyCheck(history=history, linearizable=lambda _: Undecided("who knows"))
    models.decide_all()
    assert [name for names in asked for name in names[:-1]] == expected
    assert [name for name in models.undecided() if name != "linearizable"] == expected


def test_checkers_that_contradict_each_other_are_both_named(checkers: Checkers) -> None:
    checkers(one={"causal.weak": "refuted"}, two={"causal.memory": "upheld"})
    models = ConsistencyCheck(history=STALE)
    with pytest.raises(Contradiction, match=r"causal\.memory \(fake_two\) .* causal\.weak \(fake_one\)"):
        models.decide(["causal.weak", "causal.memory"])


def test_linearizability_needs_a_model_of_the_object_only_where_it_is_asked_for(checkers: Checkers) -> None:
    checkers(one={"isolation.causal": "upheld"})
    with pytest.raises(UsageError, match="no model understands"):
        ConsistencyCheck(history=JUGGLED).decide(["linearizable"])
    models = ConsistencyCheck(history=JUGGLED)
    models.decide_all()
    assert models.undecided()["linearizable"].startswith("not applicable: no model understands")


class TestWithValuesFromOutside:
    def test_a_history_that_is_linearizable_by_itself_is(self, checkers: Checkers) -> None:
        checkers()
        models = ConsistencyCheck(history=FINE, outside="anything")
        models.decide(["linearizable"])
        assert isinstance(models.verdict_on("linearizable").verdict, Upheld)

    def test_one_that_is_not_may_be_yet(self, checkers: Checkers) -> None:
        checkers()
        assert isinstance(Linearizable().check(OVERWRITTEN), Refuted)
        models = ConsistencyCheck(history=OVERWRITTEN, outside="anything")
        models.decide(["linearizable"])
        verdict = models.verdict_on("linearizable").verdict
        assert isinstance(verdict, Undecided)
        assert "unless a client outside this history wrote 7 again" in verdict.reason

    def test_it_is_refuted_with_a_weaker_model_whose_checker_knows_of_them(self, checkers: Checkers) -> None:
        checkers(one={"causal.weak": "refuted"})
        models = ConsistencyCheck(history=OVERWRITTEN, outside="anything")
        models.decide(["linearizable"])
        assert models.verdict_on("linearizable").implied_by == "causal.weak"
