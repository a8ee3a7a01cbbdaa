"""In the end a counter has counted everything; before, it may have missed anything."""

from __future__ import annotations

import pytest

from upheld import FinalSums, parse
from upheld.checkers.verdict import verdict_name

PHASES = "phases info heal\nphases info quiet\nphases info final\n"


def history(*, early: int = 0, finals: tuple[int, ...] = (5,), lost: str = "", phases: str = PHASES) -> str:
    """Two additions, an early read, and final reads; `lost` is how a third addition ended."""
    text = "0 invoke add 2\n0 ok add\n1 invoke add 3\n1 ok add\n"
    text += f"2 invoke read\n2 ok read {early}\n"
    text += f"0 invoke add 10\n0 {lost} add\n" if lost else ""
    return text + phases + "".join(f"3 invoke read\n3 ok read {value}\n" for value in finals)


@pytest.mark.parametrize(
    ("told", "expected"),
    [
        (history(), "upheld"),
        (history(early=3), "upheld"),
        (history(finals=(5, 3)), "refuted"),
        (history(finals=(7,)), "refuted"),
        (history(finals=(15,), lost="info"), "upheld"),
        (history(finals=(5,), lost="info"), "upheld"),
        (history(finals=(15,), lost="fail"), "refuted"),
        (history(phases=""), "undecided"),
    ],
    ids=["all", "an early read", "one missing", "too much", "maybe", "maybe not", "failed", "no phases"],
)
def test_final_reads_are_the_sum_of_what_was_added(told: str, expected: str) -> None:
    assert verdict_name(FinalSums().check(parse(told))) == expected
