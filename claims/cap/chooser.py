"""Claims about the guide's CAP chooser: its truth table, and whether the systems have the classes that it picks."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Final

from ...checkers.verdict import Anomaly, Refuted, Upheld, Verdict
from ...impl.cap.chooser import CAPSystemChooser
from ..claim import Claim, Derived, Examination
from .classes import check_classes_known, classes_of

GUIDE: Final = "guide, chapter 1, CAP System Chooser"

EXPECTED_CHOICES: Final[Mapping[tuple[bool, bool, bool], str]] = {
    (False, False, False): "CA",
    (False, True, False): "CA",
    (True, False, False): "CA",
    (True, True, False): "CA",
    (False, False, True): "Unknown",
    (False, True, True): "AP",
    (True, False, True): "CP",
    (True, True, True): "Impossible",
}
"""The guide's choice for each combination of requirements: consistency, availability and partition tolerance."""

REQUIREMENTS: Final = {"bank": CAPSystemChooser(True, False, True), "feed": CAPSystemChooser(False, True, True)}
"""The requirements of these systems according to the guide."""


def choice_of(chooser: CAPSystemChooser) -> str:
    """Return the first word of the chooser's result."""
    return chooser.choose_system().partition(" ")[0]


def check_table(chooser: type[CAPSystemChooser]) -> Verdict:
    """Check a chooser against all eight rows of the guide's table."""
    for requirements, expected in EXPECTED_CHOICES.items():
        if (actual := choice_of(chooser(*requirements))) != expected:
            inputs = ", ".join(
                f"{name} {is_required}" for name, is_required in chooser(*requirements)._asdict().items()
            )
            explanation = (f"For {inputs}, the chooser returns {actual}.", f"The guide specifies {expected}.")
            return Refuted(Anomaly("wrong-answer", explanation), checker="chooser")
    return Upheld(checker="chooser", method="all eight inputs", operations=len(EXPECTED_CHOICES))


def check_measured_classes(verdicts: Mapping[str, Verdict]) -> Verdict:
    """Check that the measured class of each system is the one chosen for its requirements."""
    measured = classes_of(verdicts)
    for system, requirements in REQUIREMENTS.items():
        if measured.get(system, "undecided") not in {"undecided", choice_of(requirements)}:
            explanation = (
                f"For the requirements of {system}, the chooser returns {choice_of(requirements)}.",
                f"The class of {system} measured under partitions is: {measured[system]}.",
            )
            return Refuted(Anomaly("another-class", explanation), checker="chooser", evidence={"classes": measured})
    return check_classes_known(verdicts)


_claim: Final = partial(Claim, chapter="cap")

CLAIMS: Final = (
    _claim(
        id="cap.chooser_table",
        statement="The chooser returns the guide's result for each of its eight inputs.",
        source=f"{GUIDE}, `ChooseSystem`",
        by=Examination(examine=lambda _variant, _mutants: check_table(CAPSystemChooser)),
        variants=("reference", "as-written"),
        must_kill=("swapped-answer",),
    ),
    _claim(
        id="cap.chooser_agrees",
        statement="Under partitions, the bank and the feed behave as the chooser predicts (CP and AP).",
        source=f"{GUIDE}: 'Banking system - needs consistency', 'Social media - needs availability'",
        by=Derived(claims=tuple(f"cap.experiment.{system}" for system in REQUIREMENTS), checker=check_measured_classes),
        variants=("reference", "as-written", "as-meant"),
    ),
)
