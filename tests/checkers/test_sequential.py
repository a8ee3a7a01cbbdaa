"""Sequential consistency, on the litmus tests of memory models and on replicas that lag. The laws hold it against brute force."""

from __future__ import annotations

from bisect import bisect
from dataclasses import replace
from random import Random

import pytest

from upheld.checkers.causality.witness import InvalidWitness
from upheld.checkers.sequential.decision import decide
from upheld.checkers.verdict import verdict_name
from upheld.histories.notation import parse

BOTH = ["sequential", "sequential.per-key"]


def history(steps):
    """Of sessions with `wx1` or `rx1`; 0 is what was there at first."""
    lines = []
    for session, step in steps:
        action, key, value = "write" if step[0] == "w" else "read", step[1], int(step[2:]) or "null"
        lines += [
            f"{session} invoke {action} {key}: {value if step[0] == 'w' else ''}",
            f"{session} ok {action} {key}: {value}",
        ]
    return parse("\n".join(lines))


def litmus(text: str):
    return history((session, step) for session, steps in enumerate(text.split(" | ")) for step in steps.split())


@pytest.mark.parametrize(
    ("text", "words"),
    [
        pytest.param("wx1 | rx0 rx1", "upheld upheld", id="a stale read"),
        pytest.param("wx1 ry0 | wy1 rx0", "refuted upheld", id="store buffering"),
        pytest.param("wx1 wy1 | ry1 rx0", "refuted upheld", id="message passing"),
        pytest.param("wx1 | wy1 | rx1 ry0 | ry1 rx0", "refuted upheld", id="independent reads of independent writes"),
        pytest.param("wx1 | wx2 | rx1 rx2 | rx2 rx1", "refuted refuted", id="two orders of one key"),
        pytest.param("wx1 | wx2 | rx2 rx1", "upheld upheld", id="writes against the order of time"),
    ],
)
def test_litmus(text, words) -> None:
    assert [*map(verdict_name, decide(litmus(text), BOTH).values())] == words.split()


def test_the_story_goes_round_the_circle() -> None:
    assert decide(litmus("wx1 ry0 | wy1 rx0"), BOTH)["sequential"].anomaly.explanation[5:] == (
        "None of these can come first:",
        "  operation 2 comes after operation 1 in session 0",
        "  operation 1 comes after operation 4, which read the initial value that operation 1 overwrites",
        "  operation 4 comes after operation 3 in session 1",
        "  operation 3 comes after operation 2, which read the initial value that operation 3 overwrites",
    )


@pytest.mark.slow
def test_replicas_that_lag_behind_one_log_keep_it_and_the_order_can_be_replayed() -> None:
    rng, log, applied, steps = Random(1), {key: [0] for key in "xyz"}, [0] * 8, []
    for now in range(1, 2_000):
        session, key, writes = rng.randrange(8), rng.choice("xyz"), rng.random() < 0.4
        log[key] += [now] * writes
        applied[session] = now if writes else max(applied[session], now - rng.randrange(40))
        steps.append(
            (now + 5 * session, session, f"{'rw'[writes]}{key}{log[key][bisect(log[key], applied[session]) - 1]}")
        )
    lagging = history(step[1:] for step in sorted(steps))
    witness = decide(lagging, BOTH)["sequential"].witness
    witness.recheck(lagging)
    with pytest.raises(InvalidWitness):
        replace(witness, sequences=[sorted(witness.sequences[0])]).recheck(lagging)
    assert "--steps" in decide(lagging, BOTH, steps_max=10)["sequential"].reason
