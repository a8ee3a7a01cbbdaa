"""A failure names an attribute or a setting only if its plan passes with that change."""

from __future__ import annotations

import json
import sys
from pathlib import Path

import pytest

from upheld.platforms import shell

pytestmark = pytest.mark.slow

HERE = Path(__file__).parent
LIBRARIES = HERE / "crdt_libraries.py"
ATTRIBUTES = ("delivery", "duplicates", "repeats", "characters", "policy", "recovery_ns")

LATE_STORE = """
from upheld.conformance import Implementation, Result
from upheld.impl.node import SECOND, Error

class Late:
    def __init__(self, context):
        self.is_ready = False

    def on_start(self, out):
        out.set_timer("ready", {seconds} * SECOND)

    def on_timer(self, name, out):
        self.is_ready = True

    def on_message(self, sender, message, out):
        refusal = Error(message.msg_id, Error.TEMPORARILY_UNAVAILABLE, "starting")
        out.send(sender, Result(message.msg_id) if self.is_ready else refusal)

STORE = Implementation(Late, sizes=(1,))
"""


def refuted_claim(result) -> dict:
    assert result.status == 1, result.err
    return next(each for each in json.loads(result.out)["claims"] if each["verdict"] == "refuted")


def named(claim: dict) -> list[str]:
    return [each for each in ATTRIBUTES if f"`{each}" in " ".join(claim["story"])]


@pytest.mark.parametrize(
    ("kind", "name", "claim", "expected"),
    [
        ("set", "SetInAnyOrder", "converges", ["delivery"]),
        ("counter", "CounterWithDuplicates", "exactly_once", ["duplicates"]),
        ("map", "MapThatNeedsUniqueValues", "local_effect", ["repeats"]),
        ("list", "ListThatNeedsUniqueElements", "local_effect", ["repeats"]),
        ("text", "TextThatMergesEqualInsertions", "exactly_once", ["repeats"]),
        ("text", "TextThatCountsUnitsAsCharacters", "local_effect", ["characters"]),
        ("set", "SetThatLosesLaterAdds", "local_effect", ["policy"]),
        ("set", "TwoPhaseSetSaidToBeAddWins", "local_effect", []),
        ("set", "SetThatNeverRemoves", "local_effect", []),
        ("counter", "CounterThatRejectsDecrements", "no_exceptions", []),
        ("text", "TextThatSendsPartOfATransaction", "exactly_once", []),
    ],
)
def test_hints_of_an_adapter(upheld, kind: str, name: str, claim: str, expected: list[str]) -> None:
    failure = refuted_claim(upheld("conform", f"crdt-{kind}", f"{LIBRARIES}:{name}", "--claim", claim, "--json"))
    assert named(failure) == expected, failure["story"]
    assert named(refuted_claim(upheld("replay", failure["plan"], "--json"))) == expected


def test_hint_of_a_program(upheld) -> None:
    command = shell.join([sys.executable, str(HERE / "hosted_crdts.py"), f"{LIBRARIES}:SetInAnyOrder", "{}"])
    result = upheld("conform", "crdt-set", "--bin", command, "--claim=converges", "--json")
    assert named(refuted_claim(result)) == ["delivery"]


@pytest.mark.parametrize(("seconds", "expected"), [(50, ["recovery_ns"]), (5_000, [])])
def test_hint_of_an_unavailable_store(upheld, tmp_path: Path, seconds: int, expected: list[str]) -> None:
    file = tmp_path / f"late_{seconds}.py"
    file.write_text(LATE_STORE.format(seconds=seconds))
    result = upheld("conform", "linearizable-store", f"{file}:STORE", "--claim=available_after_heal", "--json")
    assert named(refuted_claim(result)) == expected
