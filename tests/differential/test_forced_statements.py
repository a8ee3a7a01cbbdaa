"""Each "must" in the explanation of a non-linearizable history is confirmed by brute force on the whole history."""

from __future__ import annotations

import json
import random
import re
from collections import Counter
from dataclasses import replace

import pytest
from definitions.orders import deeds, has_an_order
from sampling import until

from upheld import History, Linearizable, Refuted, parse
from upheld.specs.objects import CasRegister, Queue


def cas_steps(rng: random.Random) -> list[tuple[str, object]]:
    """Return the calls and results of a register whose last read is random. `?` is a timeout, with or without effect."""
    steps: list[tuple[str, object]] = [("write 0", None)]
    value = 0
    for _ in range(rng.randint(4, 8)):
        old, new, is_pending = rng.choice([value, value, rng.randrange(4)]), rng.randrange(4), rng.random() < 0.45
        call, result, after = rng.choice(
            [
                *[(f"cas [{old},{new}]", old == value, new if old == value else value)] * 2,
                (f"write {new}", None, new),
                ("read", value, value),
            ]
        )
        steps.append((call, "?" if is_pending else result))
        value = after if not is_pending or rng.random() < 0.7 else value
    return [*steps, ("read", rng.randrange(5))]


def queue_steps(rng: random.Random) -> list[tuple[str, object]]:
    """Return the calls and results of a queue whose last dequeue is random."""
    steps: list[tuple[str, object]] = []
    queue: list[int] = []
    for element in range(rng.randint(4, 8)):
        is_pending = rng.random() < 0.35
        if rng.random() < 0.55:
            queue.append(element)
            steps.append((f"enqueue {element}", "?" if is_pending else None))
        else:
            taken = queue.pop(0) if queue else None
            steps.append(("dequeue", "?" if is_pending else taken))
    return [*steps, ("dequeue", rng.randrange(5))]


def history_of(steps: list[tuple[str, object]]) -> History:
    lines = []
    for process, (call, result) in enumerate(steps):
        action = call.split()[0]
        end = f"info {action}" if result == "?" else f"ok {action} {json.dumps(result)}"
        lines += [f"{process} invoke {call}", f"{process} {end}"]
    return parse("\n".join(lines))


@pytest.mark.parametrize(("model", "steps"), [(CasRegister(), cas_steps), (Queue(), queue_steps)], ids=["cas", "queue"])
@pytest.mark.slow
def test_every_must_is_forced(model, steps, seeds) -> None:
    confirmed = Counter[str]()
    for seed in until(seeds(200), lambda: confirmed.keys() == {"effect", "result"}):
        history = history_of(steps(random.Random(seed)))
        verdict = Linearizable(model).check(history)
        if not isinstance(verdict, Refuted):
            continue
        text = str(verdict.anomaly)
        *before, last = deeds(history, model)
        assert has_an_order(before, model)
        for invocation in re.findall(r"events (\d+)-\d+ .*must have taken effect", text):
            confirmed["effect"] += 1
            assert not has_an_order([each for each in before if each.began != int(invocation)], model), text
        if match := re.search(r"must return ((?:\d|null|, | or )+)[ ;,]", verdict.anomaly.explanation[0]):
            confirmed["result"] += 1
            results = (None, *range(8))
            possible = {
                json.dumps(each) for each in results if has_an_order([*before, replace(last, answer=each)], model)
            }
            assert possible <= {*re.findall(r"\d|null", match[1])} or "others" in text, text
