"""The examples of the pages about compose files give the same verdicts on Dask workers."""

import shlex
import subprocess
import sys
from pathlib import Path

import pytest

sys.path.append(str(Path(__file__).parents[2] / "cli"))

from doc_pages import ROOT, read_steps


@pytest.mark.parametrize("page", ["compose.md", "reference/compose.md"])
def test_the_first_example_runs_on_dask(upheld, page):
    for step in read_steps((ROOT / "docs" / page).read_text()):
        if step.title:
            Path(step.title).write_text(step.content)
            continue
        program, *arguments = shlex.split(step.command)
        if program == "upheld":
            break
        subprocess.run([sys.executable, *arguments], check=True)
    result = upheld(*arguments, "--executor", "dask")
    assert result.status == ("✗ refuted" in step.shown), result
    assert "substituted in" in result.out
