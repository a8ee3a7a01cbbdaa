"""Split writes as the cause of a failure."""

from pathlib import Path

import pytest

from upheld.harness.plan import read_plan
from upheld.harness.services.machines.transport import splits_writes

pytestmark = [pytest.mark.linux("runs simulated services"), pytest.mark.slow]

FILE = Path(__file__).parent / "programs" / "one_recv.py"


@pytest.mark.parametrize(
    ("name", "is_cause"), [("SPLIT", True), pytest.param("FORGETFUL", False, marks=pytest.mark.long)]
)
def test_the_setting_is_named_only_if_splits_are_the_cause(upheld, name, is_cause):
    result = upheld("run", f"{FILE}:{name}", "--executor", "inline")
    assert result.status == 1
    assert splits_writes(read_plan(Path("runs/latest/plan.json")).seed)
    assert ("split_writes=False" in result.out) == is_cause


def test_a_pass_without_splits_says_so(upheld):
    result = upheld("run", f"{FILE}:WHOLE", "--executor", "inline")
    assert result.status == 0
    assert "no TCP write was split" in result.out
