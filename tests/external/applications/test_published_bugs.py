"""Published bugs of task queues are found on a real Redis, and their fixes are upheld. `docs/bugs.md` lists them."""

import shutil
from pathlib import Path
from typing import NamedTuple

import pytest
from bugs import install
from server_commands import command, run

from upheld.harness.plan import read_plan

PROJECT = Path(__file__).resolve().with_name("published")

RUNS = 20
LINES_MAX = 20
SHRUNK_OPERATIONS_MAX = 10
"""A run that is not shrunk has 30 or more."""

pytestmark = [pytest.mark.long, pytest.mark.linux("runs simulated services")]


class Bug(NamedTuple):
    """A bug. `symptoms` are in the account of its failure, and `others` are installed with both releases."""

    package: str
    broken: str
    fixed: str
    service: str
    fixed_service: str
    message: str
    symptoms: tuple[str, ...]
    others: tuple[str, ...] = ()


BUGS = {
    "huey-796": Bug(
        "huey", "3.3.4", "3.4.0", "huey_service.py:DEFAULT", "huey_service.py:GRACEFUL",
        "was accepted, but never sent", ("Executing huey_app.send_mail", "gets SIGTERM", "Consumer exiting"),
    ),
    "dramatiq-207": Bug(
        "dramatiq", "1.5.0", "1.6.0", "dramatiq_service.py", "dramatiq_service.py",
        "the worker sends no more mail", ("Exception in thread", "in post_process_message", "in ack"),
        ("redis==5.0.8",),
    ),
    "celery-8030": Bug(
        "kombu", "5.3.7", "5.4.0", "celery_service.py", "celery_service.py",
        "the worker sends no more mail", ("Cannot connect to redis", "MainProcess] sent"),
        ("celery==5.4.0", "redis==5.0.8"),
    ),
}  # fmt: skip

each_bug = pytest.mark.parametrize("bug", BUGS.values(), ids=BUGS)


@pytest.fixture
def use_release(bug, tmp_path, monkeypatch):
    def use_release(version):
        packages = install(bug.package, version, *bug.others)
        monkeypatch.chdir(shutil.copytree(PROJECT, tmp_path / "project"))
        monkeypatch.delenv("UPHELD_STORE", raising=False)
        monkeypatch.setenv("PYTHONPATH", str(packages))

    return use_release


@each_bug
def test_the_bug_is_found_and_shrunk(bug, use_release):
    use_release(bug.broken)
    [failure] = run(bug.service, "--runs", RUNS, "--jobs", 1, status=1)["failures"]
    assert failure["anomaly"] == "eventually-violated"
    plan = read_plan(Path(failure["plan"]))
    assert len(plan.operations) <= SHRUNK_OPERATIONS_MAX
    assert len(plan.faults) == 1
    account = command("show", "latest", "--all", status=0).stdout
    for text in (bug.message, *bug.symptoms):
        assert text in account


@each_bug
def test_the_fix_is_upheld(bug, use_release):
    use_release(bug.fixed)
    result = run(bug.fixed_service, "--runs", RUNS, "--jobs", 1, status=0)
    assert result["runs"] + result["runs_vacuous"] >= RUNS
    assert result["faults_injected"]


@pytest.mark.parametrize("file", sorted(PROJECT.glob("*.py")), ids=lambda file: file.name)
def test_each_file_is_short(file):
    assert len(file.read_text().splitlines()) <= LINES_MAX
