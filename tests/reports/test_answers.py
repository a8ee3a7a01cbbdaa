"""What `run`, `verify` and `replay` say first, as a terminal of 80 and of 160 columns shows it."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from upheld.claims.results import ClaimResult, FailureResult, GroupResult, SystemResult
from upheld.reports.summaries import render_run
from upheld.reports.verification import render_verify

LINES_MAX = 40


def row(name: str, verdict: str, variant: str = "reference", **more: Any) -> ClaimResult:
    chapter = {"raft": "consensus", "cache": "sharding"}.get(name.partition(".")[0], "cap")
    told: dict[str, Any] = {
        "chapter": chapter,
        "system": name.partition(".")[0],
        "kind": "always",
        "statement": "It holds.",
    }
    return ClaimResult(id=name, variant=variant, verdict=verdict, **{**told, **more})


def kept(system: str, run: str) -> dict[str, Any]:
    """Where a run is, and what replays it."""
    plan = str(Path.cwd() / "runs" / system / run / "plan.json")
    return {"plan": plan, "replay": f"upheld replay {plan}", "plan_operations": 1, "plan_faults": 1}


def group(*mutants: str) -> GroupResult:
    return GroupResult(
        system="raft-kv",
        variant="reference",
        mutants=mutants,
        workload="key-value",
        profile="storm",
        runs=8,
        completed=8,
    )


DURABLE = row(
    "raft.durable", "refuted", statement="Each acknowledged entry is on a majority of disks.",
    story=(
        "Index 2 of term 1 was acknowledged, and n3 has lost it; at most 1 of 3 nodes (n1) has it on disk:",
        *(f"  at {time} ms: n1 appended (index 2, term 1, command ['put', 'u', 27])" for time in range(12)),
        "An acknowledged entry is on a majority of disks, and no restart loses it.",
    ),
    evidence={"seeds": 8, "failed_in_run": 3}, failures=(FailureResult(anomaly="lost"),),
    **kept("raft-kv", "reference+log-not-persisted-raft.durable-0"),
)  # fmt: skip

OTHERS = [row(f"raft.rule_{number}", "refuted", vagueness=number) for number in range(1, 20)]
UNDECIDED = row("raft.reelection", "undecided", reason="only 3 conclusive runs of the 60 needed")
MANY_UNDECIDED = [
    row(
        f"raft.rule_{number}", "undecided", reason=f"no {'crash' if number % 7 else f'fault {number}'} changed anything"
    )
    for number in range(80)
]
EVEN = row(
    "cache.even", "refuted", "as-written", source="guide, 4, Hash-Based Sharding: 'Hash function distributes data evenly'",
    story=("Of 100,000 keys each of 8 shards has to get about 12,500.", "They get 0, 0, 0, 0, 0, 0, 0, 100,000."),
)  # fmt: skip
TOTAL = row(
    "bank.total", "refuted", "as-written", source="guide, 1, Banking System: 'Perform transfer atomically'",
    story=("This read adds up to 24, and the total is 30:", '  events 2 to 3, process 1: read() -> {"a":4}'),
    **kept("bank", "as-written-bank.total-4"),
)  # fmt: skip

ANSWERS: dict[str, Any] = {
    "run-refuted": lambda: render_run(SystemResult(claims=[*OTHERS, DURABLE], groups=[group("log-not-persisted")])),
    "run-undecided": lambda: render_run(SystemResult(claims=[UNDECIDED, row("raft.a", "upheld")], groups=[group()])),
    "run-upheld": lambda: render_run(SystemResult(claims=[row("raft.a", "upheld")], groups=[group()])),
    "verify": lambda: render_verify([row("raft.a", "upheld"), row("bank.total", "upheld"), TOTAL, EVEN]),
    "verify-undecided": lambda: render_verify(MANY_UNDECIDED),
    "verify-refuted": lambda: render_verify([row("raft.a", "upheld"), DURABLE, UNDECIDED]),
}


@pytest.mark.parametrize("width", [80, 160])
@pytest.mark.parametrize("name", ANSWERS)
def test_an_answer_fits_the_terminal_and_breaks_no_word(
    name: str, width: int, drawn: Callable[..., Any], golden: Callable[..., Any]
) -> None:
    told = drawn(ANSWERS[name](), width=width)
    golden(f"{name}-{width}.txt", told)
    assert len(told.splitlines()) <= LINES_MAX
    assert {word for line in told.splitlines() for word in line.split()} <= set(drawn(ANSWERS[name]()).split())
