"""Replicas that have come apart hold one state again after the heal: in time, late, or never."""

from __future__ import annotations

import pytest
from trace_tables import MS, cases, outcome, trace

from upheld.checkers.convergence.reconvergence import Reconverges
from upheld.histories.event import Event, Kind
from upheld.histories.evidence import Evidence
from upheld.histories.history import History

BOUND = 100 * MS
JUDGE = Reconverges(bound=BOUND, period=BOUND)
APART = "@10 n1 state x {}; n2 state y {}; "


def judged(text: str, ended_ms: int = 2000) -> str:
    """The verdict on a run with these notes that heals after a second."""
    phases = (("heal", 1000), ("final", ended_ms))
    events = [Event(process="phases", kind=Kind.INFO, action=name, time=at_ms * MS) for name, at_ms in phases]
    return outcome(JUDGE(Evidence(History.of_events(events), trace(text))))


@pytest.mark.parametrize(
    ("text", "expected"),
    cases(
        ("one replica alone", "n1 state x {}; n1 state y {}", "undecided"),
        ("always the same", "n1 state x {}; n2 state x {}", "upheld"),
        ("together before the heal", APART + "@900 n2 state x {}", "upheld"),
        ("together at the last moment", APART + "@1100 n2 state x {}", "upheld"),
        ("a moment later", APART + "@1101 n2 state x {}", "late"),
        ("never", APART, "stuck"),
        ("changes that do not bring them together", APART + "@1050 n2 state z {}", "stuck"),
        ("one of them is down", APART + "@20 n2 crash fault", "upheld"),
        ("one of them starts, and does not say what it holds", "n1 state x {}; n2 state x {}; n2 restart", "stuck"),
        ("a later separation has a bound of its own", APART + "n2 state x {}; @1500 n2 state y {}", "stuck"),
        ("it is over soon", APART + "n2 state x {}; @1500 n2 state y {}; @1600 n1 state y {}", "upheld"),
    ),
)
def test_no_separation_outlasts_the_bound(text: str, expected: str) -> None:
    assert judged(text) == expected


def test_a_record_that_ends_too_soon_leaves_it_open() -> None:
    assert judged(APART, ended_ms=1100) == "undecided"


def test_without_a_heal_there_is_nothing_to_judge() -> None:
    assert outcome(JUDGE(Evidence(History.of_events([]), trace(APART)))) == "undecided"
