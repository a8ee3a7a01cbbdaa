"""Every named tox environment runs in a workflow."""

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[1]
WORKFLOWS = ROOT / ".github" / "workflows"
NOT_RUN = {".pkg": "builds the wheel for the others", "laws": "is an alias of differential"}


@pytest.mark.skipif(not WORKFLOWS.is_dir(), reason="the sdist has no workflows")
def test_every_environment_runs_for_each_change_or_weekly() -> None:
    sections = re.findall(r"^\[testenv:\{?(.+?)\}?\]$", (ROOT / "tox.ini").read_text(), re.MULTILINE)
    named = {name for section in sections for name in section.split(",")}
    for_each_change = re.findall(r"run: tox -e (\S+)", (WORKFLOWS / "ci.yml").read_text())
    (matrix,) = re.findall(r"environment:\n((?: +- \S+\n)+)", (WORKFLOWS / "weekly.yml").read_text())
    weekly = re.findall(r"- (\S+)", matrix)
    assert {*for_each_change, *weekly} == named - NOT_RUN.keys()
