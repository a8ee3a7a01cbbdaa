"""Locks: held by one client at a time, however a search takes them to be; each is compared with what its rule says."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import permutations
from random import Random
from typing import Any

import pytest

from upheld.checkers.linearizability import LinearizabilityCheck
from upheld.checkers.verdict import Refuted, verdict_name
from upheld.histories.event import Kind, Operation
from upheld.histories.history import History
from upheld.histories.notation import parse
from upheld.specs.objects import MODELS, FencedMutex


@pytest.mark.parametrize(
    ("text", "mutex", "owned", "reentrant"),
    [
        ("0 acquire; 0 release; 1 acquire", "upheld", "upheld", "upheld"),
        ("0 acquire; 1 acquire", "refuted", "refuted", "refuted"),
        ("0 acquire; 0 acquire", "refuted", "refuted", "upheld"),
        ("0 acquire; 1 release; 1 acquire", "upheld", "refuted", "refuted"),
        ("0 acquire; 0 acquire; 0 release; 1 acquire", "refuted", "refuted", "refuted"),
        ("0 release", "refuted", "refuted", "refuted"),
        ("0 acquire; 1 acquire false; 0 release false", "refuted", "refuted", "refuted"),
        ("0 acquire n1; 1 release n1; 0 acquire n2", "upheld", "upheld", "upheld"),
    ],
)
def test_each_lock_has_its_rule(text: str, mutex: str, owned: str, reentrant: str) -> None:
    lines = []
    for process, action, *more in map(str.split, text.split(";")):
        told = "false" if more == ["false"] else "true"
        lines += [
            f"{process} invoke {action} {'' if told == 'false' else ''.join(more)}",
            f"{process} ok {action} {told}",
        ]
    for name, expected in (("mutex", mutex), ("owned-mutex", owned), ("reentrant-mutex", reentrant)):
        assert verdict_name(LinearizabilityCheck(name).check(parse("\n".join(lines)))) == expected, name


@pytest.mark.parametrize(
    ("fences", "expected"),
    [
        ((1, 2, 7), "upheld"),
        ((3, 3), "refuted"),
        ((3, 2), "refuted"),
        ((2, None, 3), "refuted"),
        ((2, None, 4), "upheld"),
    ],
)
def test_a_fence_is_higher_for_each_new_holder(fences: Sequence[int | None], expected: str) -> None:
    text = ""
    for process, fence in enumerate(fences):
        answer = f"{process} info acquire" if fence is None else f"{process} ok acquire {fence}"
        text += f"{process} invoke acquire\n{answer}\n1{process} invoke release {process}\n1{process} ok release\n"
    assert verdict_name(LinearizabilityCheck(FencedMutex()).check(parse(text))) == expected


def test_the_story_says_who_holds_the_lock() -> None:
    text = "0 invoke acquire n1\n0 ok acquire\n1 invoke acquire n2\n1 ok acquire"
    verdict = LinearizabilityCheck("owned-mutex").check(parse(text))
    assert isinstance(verdict, Refuted)
    assert 'the lock is held by "n1"' in str(verdict.anomaly)


# --- against the definition


def random_history(random: Random) -> History:
    """Six operations of three clients at most, of whom each does one thing at a time."""
    lines, busy, clients = [], dict.fromkeys(range(3), ""), [0, 1, 2]
    for _ in range(random.randint(2, 12)):
        slot = random.randrange(3)
        if not busy[slot]:
            busy[slot] = random.choice(("acquire", "release"))
            lines.append(f"{clients[slot]} invoke {busy[slot]}")
            continue
        kind = random.choice(("ok", "ok", "ok", "fail", "info"))
        lines.append(
            f"{clients[slot]} {kind} {busy[slot]} {random.choice(('true', 'true', 'false')) if kind == 'ok' else ''}"
        )
        busy[slot] = ""
        clients[slot] += 3 * (kind == "info")
    return parse("\n".join(lines))


def is_legal(order: Sequence[Operation], name: str) -> bool:
    """Whether, done one after the other, each is answered as it was, by the rule of the lock written out."""
    held: list[Any] = []
    for operation in order:
        mine = name == "mutex" or (bool(held) and held[-1] == operation.process)
        free = not held or (name == "reentrant-mutex" and mine)
        works = free if operation.action == "acquire" else bool(held) and mine
        if operation.outcome is Kind.OK and operation.result is not works:
            return False
        if works:
            held = [*held, operation.process] if operation.action == "acquire" else held[:-1]
    return True


def by_definition(history: History, name: str) -> str:
    """Whether some order of all that was answered, with some of what is pending, keeps real time and is legal."""
    known = [each for each in history.operations if each.outcome is Kind.OK]
    if not known:
        return "undecided"
    pending = [each for each in history.operations if each.outcome is Kind.INFO]
    for chosen in range(2 ** len(pending)):
        mine = known + [each for place, each in enumerate(pending) if chosen >> place & 1]
        for order in permutations(mine):
            in_time = all(not later.precedes(one) for at, one in enumerate(order) for later in order[at + 1 :])
            if in_time and is_legal(order, name):
                return "upheld"
    return "refuted"


@pytest.mark.parametrize("name", ["mutex", "owned-mutex", "reentrant-mutex"])
@pytest.mark.slow
def test_a_lock_is_its_definition(name: str) -> None:
    random, found = Random(name), set()
    for _ in range(250):
        history = random_history(random)
        expected = by_definition(history, name)
        checker = LinearizabilityCheck(MODELS[name]())
        assert verdict_name(checker.decide(history)) == expected, list(map(str, history.operations))
        verdict = checker.check(history)
        assert verdict_name(verdict) == expected or (expected == "upheld" and verdict.is_vacuous)
        found.add(expected)
    assert found == {"upheld", "refuted", "undecided"}
