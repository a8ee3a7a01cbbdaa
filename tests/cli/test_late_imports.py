"""A results file is not resumed as a pass if code that the system finds by its path has changed."""

from pathlib import Path

import pytest

CELL = (Path(__file__).parents[2] / "examples" / "cell.py").read_text()
BY_PATH = """
import importlib.util
spec = importlib.util.spec_from_file_location("helper", __file__ + "/../../helper.py")
spec.loader.exec_module(importlib.util.module_from_spec(spec))
"""
DURING_A_RUN = """
import dataclasses, os, sys

def importing(context, make=SYSTEM.variants["reference"].nodes):
    sys.path.append(os.path.dirname(os.path.dirname(__file__)))
    import helper
    return make(context)

SYSTEM.variants["reference"] = dataclasses.replace(SYSTEM.variants["reference"], nodes=importing)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("loading", "first_status", "message"),
    [
        pytest.param(BY_PATH, 0, "results of another campaign", id="by path"),
        pytest.param(DURING_A_RUN, 2, "helper.py is found only during a run", id="during a run"),
    ],
)
def test_an_edit_is_noticed_or_the_file_is_refused(start, tmp_path, loading, first_status, message):
    (tmp_path / "checks").mkdir()
    (tmp_path / "checks" / "system.py").write_text(CELL + loading)
    statuses = []
    for number in (1, 2):
        (tmp_path / "helper.py").write_text(f"NUMBER = {number}\n")
        options = ("--runs", 30, "--accept", "all", "-k", "--executor", "inline", "--results", "results.jsonl")
        process = start("run", "checks/system.py", *options, cwd=tmp_path)
        errors = process.communicate()[1].decode()
        statuses.append(process.returncode)
    assert (statuses, message in errors) == ([first_status, 2], True), errors
