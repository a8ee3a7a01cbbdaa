"""The guide's chooser: what it answers, and whether systems are what it takes them for."""

from __future__ import annotations

from upheld.checkers.verdict import Refuted, Undecided, Upheld
from upheld.claims.cap.chooser import check_measured_classes, check_table
from upheld.impl.cap.chooser import CAPSystemChooser, SwappedAnswer


def of_class(kept: str) -> Upheld:
    preserved = {"CP": ["consistency"], "AP": ["availability"], "neither": []}[kept]
    given_up = {name: {} for name in ("consistency", "availability") if name not in preserved}
    return Upheld(evidence={"given_up": given_up, "preserved": preserved})


def test_the_chooser_gives_the_guides_answers_and_its_mutant_does_not() -> None:
    assert isinstance(check_table(CAPSystemChooser), Upheld)
    verdict = check_table(SwappedAnswer)
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.explanation[-1] == "The guide specifies AP."


def test_systems_have_to_be_what_their_needs_ask_for() -> None:
    both = {"cap.experiment.bank": of_class("CP"), "cap.experiment.feed": of_class("AP")}
    assert isinstance(check_measured_classes(both), Upheld)
    assert isinstance(check_measured_classes({**both, "cap.experiment.feed": of_class("neither")}), Refuted)
    assert isinstance(check_measured_classes({**both, "cap.experiment.feed": Undecided("who knows")}), Undecided)
    assert isinstance(check_measured_classes({}), Undecided)
