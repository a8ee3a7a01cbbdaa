"""The shortcuts of the search say what the search says without them.

    UPHELD_LAWS=long pytest tests/laws/test_shortcuts.py

judges 3,000 histories of each model.
"""

from __future__ import annotations

import os
from collections import Counter as Tally
from random import Random

import pytest

from upheld.checkers.linearizability import Linearizable
from upheld.checkers.linearizability.conditions import under
from upheld.checkers.linearizability.engine import engine_for
from upheld.checkers.linearizability.prepare import prepare
from upheld.checkers.linearizability.shortcuts import attempts, searched
from upheld.checkers.linearizability.witness import Witness, fault_in
from upheld.checkers.verdict import Refuted, word
from upheld.histories.event import Kind
from upheld.specs.generation.execution import Objects
from upheld.specs.generation.workloads import WORKLOADS
from upheld.specs.model import Call, started
from upheld.specs.objects.registry import MODELS
from upheld.testing.execution import Execution, Use

HISTORIES = 3_000 if os.environ.get("UPHELD_LAWS") == "long" else 40
STARTS = {"bounded-queue": 2, "blocking-queue": 2, "relaxed-queue": 2, "lru-cache": 2, "kv of strings": ""}
NAMES = "register cas-register kv lossy-map multi-register counter bank set queue stack deque priority-queue"


def history_of(name, model, dice):
    """Up to 20 operations of five clients, with few values or many; in most histories somebody is told a lie."""
    values, objects, uses = dice.choice((3, 12, 1000)), Objects(model), []
    for _ in range(dice.randint(4, 20)):
        key = dice.choice("xyz") if name == "lru-cache" else None
        held = next(iter(objects.states.values()), model.initial())
        call = WORKLOADS[model.name].ask(dice.getrandbits(12), key, dice.randrange(values), held)
        if name == "kv of strings" and call.action != "get" and dice.random() < 0.7:
            call = Call(dice.choice(("append", "append", "put")), None, dice.choice(("", "a", "b", "ab", "c", "d")))
        elif name == "set" and dice.random() < 0.3:
            call = Call("read")
        objects.perform(call, 0, 0)
        ending = dice.choice((*[Kind.OK] * 14, Kind.INFO, Kind.FAIL, None))
        early, late, choice = (dice.randrange(4) for _ in range(3))
        uses.append(Use(call, dice.randrange(5), early, late, ending, dice.random() < 0.5, choice))
    execution = Execution(model, uses, 5)
    lies = execution.lies()
    return execution.history(dice.choice(lies) if lies and dice.random() < 0.6 else None)


@pytest.mark.parametrize("name", [*NAMES.split(), *STARTS])
def test_a_search_that_takes_the_shortcuts_at_once_says_the_same_and_proves_it(name, monkeypatch) -> None:
    kind = name.split()[0]
    model, met = MODELS[kind](STARTS.get(name, WORKLOADS[kind].initial)), Tally()
    monkeypatch.setattr(attempts, "FEW", 0)
    monkeypatch.setattr(attempts, "SOME", 0)
    monkeypatch.setattr(attempts, "_short", lambda shard: len(shard) // 2 + 1)
    for seed in range(HISTORIES):
        history = history_of(name, model, Random(seed))
        case = prepare(history, started(model, history))
        plain = engine_for(case, None).search(case.shards)
        found = searched(case, engine_for(case, None), None, one_refutes=False)
        assert [each.refuted for each in found] == [each.refuted for each in plain], seed
        if all(each.order is not None for each in found):
            orders = [
                (shard.name, shard.invocation[[*each.order]]) for shard, each in zip(case.shards, found, strict=True)
            ]
            assert fault_in(Witness(history, orders), history, model) is None, seed
            met["upheld"] += 1
        elif any(each.stretch for each in found):
            told = Linearizable(model).check(history).anomaly
            assert isinstance(Linearizable(model, explains=False).check(told.history), Refuted), seed
            met["refuted by a stretch"] += 1
    assert met.keys() == {"upheld", "refuted by a stretch"}


@pytest.mark.parametrize("name", ["cas-register", "kv", "kv of strings"])
@pytest.mark.parametrize("asked", [{"outside": "start"}, {"outside": "anything"}, {"condition": "strict"}], ids=str)
def test_so_it_does_where_the_beginning_is_cut_off_or_crashes_end_operations(name, asked, monkeypatch) -> None:
    model = MODELS[name.split()[0]]()
    checker = Linearizable(model, outside=asked.get("outside", "nothing"), explains=False)
    histories = [history_of(name, model, Random(seed)) for seed in range(HISTORIES // 2)]
    histories = [each.without(each.operations[: 2 * ("outside" in asked)]) for each in histories]

    def words():
        return [word(under(asked.get("condition", "durable"), checker, history)) for history in histories]

    plain = words()
    monkeypatch.setattr(attempts, "_short", lambda shard: len(shard) // 2 + 1)
    assert words() == plain
