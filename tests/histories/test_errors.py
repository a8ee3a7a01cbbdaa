"""What is said about a name that is none."""

from __future__ import annotations

import pytest

from upheld.histories.errors import no_such, similar_names

NAMES = ("isolation.snapshot", "isolation.serializable", "causal.weak", "kv")

CASES = {
    "misspelt": ("isolation.serialisable", "did you mean isolation.serializable"),
    "a part of a name": ("snapshot", "did you mean isolation.snapshot?"),
    "unlike all others": ("zzz", "there are isolation.snapshot, isolation.serializable, causal.weak, kv"),
}


@pytest.mark.parametrize("case", CASES)
def test_a_name_that_is_none_is_answered_with_those_that_may_be_meant(case: str) -> None:
    name, told = CASES[case]
    assert told in str(no_such("model", name, NAMES))


def test_it_says_whose_names_they_are() -> None:
    assert str(no_such("mutant", "x", (), of="raft-kv")) == "raft-kv has no mutant 'x'; it has none"


def test_the_choices_follow_a_suggestion() -> None:
    assert str(no_such("fault", "crahs", ("crash", "pause"))).endswith("did you mean crash? There are crash, pause")


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        pytest.param("--varient", ["--variant"], id="misspelled"),
        pytest.param("--partition", [], id="another word"),
        pytest.param("--rus", ["--runs"], id="only the closest"),
    ],
)
def test_only_a_close_name_is_suggested(name: str, expected: list[str]) -> None:
    assert similar_names(name, ("--variant", "--runs", "--rules")) == expected
