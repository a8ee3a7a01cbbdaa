"""Copies: whoever answers with one has made it, and not too long ago."""

from __future__ import annotations

from upheld.checkers.verdict import Refuted, Undecided, Upheld, Verdict
from upheld.claims.cap.checkers.copies import CacheExpiry
from upheld.histories.evidence import Evidence
from upheld.histories.history import History
from upheld.histories.trace import Note, Trace


def judged(*notes: tuple[int, str, str, str]) -> Verdict:
    trace = Trace(Note(time, node, kind, (key,)) for time, node, kind, key in notes)
    return CacheExpiry(bound=lambda _: 10)(Evidence(History.of_events([]), trace))


def test_a_copy_may_be_as_old_as_the_bound() -> None:
    verdict = judged((0, "c0", "copied", "x"), (5, "c0", "copied", "x"), (15, "c0", "recalled", "x"))
    assert isinstance(verdict, Upheld)
    assert verdict.evidence["oldest_ns"] == 10


def test_an_older_copy_is_an_anomaly_with_both_notes() -> None:
    verdict = judged((0, "c0", "copied", "x"), (11, "c0", "recalled", "x"))
    assert isinstance(verdict, Refuted)
    assert (verdict.anomaly.kind, [note.time for note in verdict.anomaly.facts]) == ("expired-copy", [0, 11])


def test_a_copy_of_something_else_or_somebody_else_is_none() -> None:
    for stranger in ((0, "c1", "copied", "x"), (0, "c0", "copied", "y")):
        verdict = judged(stranger, (1, "c0", "recalled", "x"))
        assert isinstance(verdict, Refuted)
        assert verdict.anomaly.kind == "no-copy"


def test_where_nobody_answers_with_a_copy_there_is_nothing_to_judge() -> None:
    verdict = judged((0, "c0", "copied", "x"))
    assert isinstance(verdict, Undecided)
    assert verdict.is_vacuous
