"""Traces from Quint and graphs from TLC drive a job queue in Python and one in Go."""

from __future__ import annotations

import json
import re
import shutil
from pathlib import Path

import pytest

from upheld.specs.formats.itf import read_itf
from upheld.specs.formats.tlc_graph import read_tlc_graph

HERE = Path(__file__).parent
FIXTURES = HERE.parents[1] / "harness" / "model_based" / "files"
QUINT = "quint run --backend typescript --mbt --seed 1"
TLC = "java -cp tla2tools.jar tlc2.TLC -deadlock -dump dot,actionlabels"
SOURCES = {
    "Quint": ["traces"],
    "TLC with a function": ["Jobs.dot", "--labels", "labels.py:arguments"],
    "TLC with a variable": ["RecordedJobs.dot", "--action-variable", "last"],
}
DRIVERS = {"Python": ["--driver", "jobs.py"], "Go": ["--", "./jobs"]}
SHORTEST = {
    "counts-running-jobs": ("refused", 3, "submit"),
    "releases-to-the-back": ("mismatch", 4, "release"),
    "forgets-earlier-jobs": ("mismatch", 6, "finish"),
}
"""For each bug, the kind of failure, the length of a shortest failing behavior and its last action."""


@pytest.fixture(scope="module")
def folder(shell, tmp_path_factory):
    """A directory with the specifications, the drivers, and what the tools have made of them."""
    folder = tmp_path_factory.mktemp("jobs")
    for name in ("specs", "drivers"):
        shutil.copytree(HERE / name, folder, dirs_exist_ok=True)
    (folder / "traces").mkdir()
    traces = "--max-samples 100 --n-traces 100 --max-steps 15 --out-itf 'traces/{seq}.itf.json'"
    shell(f"{QUINT} {traces} --main main jobs.qnt", folder)
    for module in ("Jobs", "RecordedJobs", "Values"):
        (folder / f"{module}.log").write_text(shell(f"{TLC} {module}.dot {module}.tla", folder))
    shell("go build -o jobs jobs.go", folder)
    return folder


@pytest.fixture(params=[(source, driver) for source in SOURCES for driver in DRIVERS], ids="-".join)
def run(request, folder, upheld, monkeypatch):
    """`run(bug)` returns the exit status and the JSON result of one source with one driver."""
    monkeypatch.chdir(folder)
    source, driver = request.param

    def run(bug):
        monkeypatch.setenv("JOBS_BUG", bug)
        result = upheld("spec", "test", "--json", *SOURCES[source], *DRIVERS[driver])
        assert result.status in {0, 1}, result.out + result.err
        return result.status, json.loads(result.out)

    return run


def test_the_correct_queue_is_upheld(run):
    status, result = run("")
    evidence = result["evidence"]
    assert status == 0
    assert evidence["transitions"] == evidence["transitions_total"] > 100
    assert {action.lower() for action in evidence["played"]} == {"submit", "claim", "finish", "release"}


@pytest.mark.parametrize("bug", SHORTEST)
def test_a_bug_is_found_shrunk_and_replayed(run, bug, upheld, monkeypatch):
    status, result = run(bug)
    assert status == 1
    _start, *steps = result["counterexample"]
    assert (result["anomaly"]["kind"], len(steps), steps[-1]["action"].lower()) == SHORTEST[bug]
    assert upheld("replay", result["plan"]).status == 1
    monkeypatch.setenv("JOBS_BUG", "")
    assert upheld("replay", result["plan"]).status == 0


@pytest.mark.parametrize("module", ["Jobs", "RecordedJobs", "Values"])
def test_the_graph_has_the_states_that_tlc_counted(folder, module):
    counted = re.findall(r"([\d,]+) distinct states found", (folder / f"{module}.log").read_text())[-1]
    states = read_tlc_graph(folder / f"{module}.dot").states
    assert len({frozenset(state.items()) for state in states}) == int(counted.replace(",", ""))


def test_the_files_of_the_default_tests_have_what_the_tools_write(folder, shell):
    shell(f"{QUINT} --max-samples 1 --max-steps 1 --out-itf values.itf.json values.qnt", folder)
    assert read_itf(folder / "values.itf.json").states == read_itf(FIXTURES / "values.itf.json").states
    assert read_tlc_graph(folder / "Values.dot").states == read_tlc_graph(FIXTURES / "values_tlc_2_15.dot").states
