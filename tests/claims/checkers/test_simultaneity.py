"""Nodes that hold the same data at the same time, and those that do not."""

from __future__ import annotations

import pytest

from upheld.checkers.verdict import Refuted, verdict_name
from upheld.claims.cap.checkers.simultaneity import Simultaneous
from upheld.histories.trace import Note, Trace


def applied(*notes: tuple[int, str, int]) -> Trace:
    return Trace(Note(time, node, "applied", (index, 1, None, None, None)) for time, node, index in notes)


@pytest.mark.parametrize(
    ("trace", "expected"),
    [
        (applied((5, "n1", 1), (5, "n2", 1)), "upheld"),
        (applied((5, "n1", 1), (6, "n2", 1)), "refuted"),
        (applied((5, "n1", 1), (6, "n2", 2)), "undecided"),
        (applied((5, "n1", 1), (9, "n1", 1)), "undecided"),
    ],
    ids=["at once", "one after the other", "different entries", "a node by itself"],
)
def test_an_entry_reaches_all_nodes_at_once_or_not(trace: Trace, expected: str) -> None:
    assert verdict_name(Simultaneous().check(trace)) == expected


def test_the_story_says_for_how_long_data_differed() -> None:
    verdict = Simultaneous().check(applied((5_000_000, "n1", 1), (7_500_000, "n2", 1)))
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.explanation[0] == "n1 applied index 1, and n2 applied it 2.5 ms later:"
