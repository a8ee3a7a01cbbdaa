"""Optional claims do not affect the exit status, but a command that has decided nothing does not pass."""

from pathlib import Path

import pytest

import upheld as package
from upheld.harness.campaigns.determinism_jobs import DeterminismChecks

CELL = Path(package.__file__).parent / "examples" / "cell.py"

OPTIONAL = """
import dataclasses
CLAIMS = [dataclasses.replace(each, required=False, antecedent=lambda _: {at_risk}) for each in CLAIMS]
"""


@pytest.mark.parametrize("command", ["run", "verify"])
@pytest.mark.parametrize(("at_risk", "status"), [(0, 3), (1, 0)])
def test_a_command_with_only_optional_claims(upheld, monkeypatch, command, at_risk, status):
    monkeypatch.setattr(DeterminismChecks, "require", lambda *_: None)  # it starts a process
    source = CELL.read_text(encoding="utf-8") + OPTIONAL.format(at_risk=at_risk)
    Path("optional.py").write_text(source, encoding="utf-8")
    result = upheld(command, "optional.py", "--variant", "reference", "--runs", 1, "--faults", "calm")
    assert result.status == status, result
