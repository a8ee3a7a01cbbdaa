"""The examples of docs/compose.md give the same verdicts on Dask workers."""

import shlex
import sys
from pathlib import Path

import pytest

sys.path.append(str(Path(__file__).parents[2] / "cli"))

from doc_pages import ROOT, read_steps

STEPS = read_steps((ROOT / "docs" / "compose.md").read_text())


@pytest.mark.parametrize("step", [each for each in STEPS if each.command], ids=lambda step: step.command.split()[2])
def test_an_example_runs_on_dask(upheld, step):
    for file in STEPS:
        if file.title:
            Path(file.title).write_text(file.content)
    result = upheld(*shlex.split(step.command)[1:], "--executor", "dask")
    assert result.status == ("✗ refuted" in step.shown), result
    assert "substituted in" in result.out
