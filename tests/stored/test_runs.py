"""Every run that a release saved opens whole, and no saved failure passes on its unchanged program.

`test_go.py`, `test_go_servers.py` and `test_executables.py` replay the runs of compiled programs.
"""

from __future__ import annotations

import json
import runpy
import shutil
from functools import partial
from pathlib import Path

import pytest
from replays import replay

from upheld.claims.nearby import is_still_generated
from upheld.claims.worlds import open_plan_registry
from upheld.harness.plan import parse_plan, read_plan, write_plan
from upheld.harness.programs.preload_time import library
from upheld.harness.services.machines.host import close_servers
from upheld.harness.services.plans import measurement
from upheld.harness.world import PLAN_FILES, ReplayOptions, SavedRun
from upheld.testing.regression import Operation, check_program

HERE = Path(__file__).parent
KEPT = HERE / "kept"
RUNS = sorted({path.parent.relative_to(KEPT).as_posix() for name in PLAN_FILES for path in KEPT.glob(f"*/*/*/{name}")})
LATEST_RELEASE = "7083c47c"

WITHOUT_THEIR_PROGRAMS = ("store/", "worlds/")
"""The stores whose plans do not locate their code. `commands.txt` replays some of them with its name."""

NO_FAILURES = {"1305a544/catalog/reference-catalog.stale_reads-6", "saved/live/1", "saved/sql/sqlite-f4e4b38a07911f49"}

NEEDS_AN_EARLIER_MACHINE = {
    "8af9597c/journal-sessions-service/script-c04696cf501f",
    "7083c47c/roaming/script-1b8daf97cf37",
}
"""These scripts failed only because a client that was killed or replaced continued its session."""

GUARDED_COUNTER = """
from shop.hits import GuardedHits

class Hits(GuardedHits):
    add = GuardedHits.more
"""


def case(run):
    world = SavedRun.open(KEPT / run).world
    marks = [pytest.mark.slow] if world in {"services", "maelstrom"} else []
    if world == "services":
        marks.append(pytest.mark.linux("simulates a service"))
    if world == "maelstrom":
        marks.append(pytest.mark.skipif(library() is None, reason="the preload library is not built"))
    if any(name in run for name in ("/nodes-as-", "/replicas-as-", "/log-as-")):
        marks += [pytest.mark.slow, pytest.mark.posix("starts python3")]
    return pytest.param(run, marks=marks)


def is_replayed_here(run):
    is_compiled = run.partition("/")[0].endswith(("-go", "-c"))
    return not (is_compiled or run.startswith(WITHOUT_THEIR_PROGRAMS) or run in NO_FAILURES)


@pytest.fixture
def project(upheld, tmp_path, monkeypatch):
    """Copy the programs to the working directory, and return a function that copies a run there."""
    shutil.copytree(HERE / "programs", tmp_path, dirs_exist_ok=True)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.delenv("PYTHONSAFEPATH", raising=False)  # a program imports its neighbors
    yield lambda run: Path(shutil.copytree(KEPT / run, run))
    close_servers()


def contents_of(folder):
    return {path.name: path.read_bytes() for path in folder.iterdir() if path.is_file()}


@pytest.mark.sampled
@pytest.mark.parametrize("run", RUNS)
def test_a_run_is_listed_shown_and_reported(run, upheld):
    folder = Path(shutil.copytree(KEPT / run, run))
    (listed,) = json.loads(upheld("runs", "--store", folder.parts[0], "--json").out)["runs"]
    assert listed["run"] == folder.name
    if not (folder / "history.jsonl").exists():
        return
    shown = upheld("show", folder, "--all")
    assert shown.status == 0, shown
    assert upheld("report", folder, "-o", "report.html").status == 0
    assert contents_of(folder) == contents_of(KEPT / run)


@pytest.mark.parametrize("path", sorted(KEPT.rglob("*plan.json")), ids=lambda path: path.relative_to(KEPT).as_posix())
def test_a_plan_keeps_its_contents_in_the_current_format(path):
    saved, plan = json.loads(path.read_text()), read_plan(path)
    written = json.loads(write_plan(plan))
    assert saved["upheld"] <= written["upheld"] == 2
    for name in ("system", "seed", "nodes", "operations", "faults", "links", "disks", "phases", "claims"):
        assert written[name] == saved[name]
    assert parse_plan(write_plan(plan)) == plan


@pytest.mark.sampled
@pytest.mark.parametrize("run", [case(run) for run in RUNS if is_replayed_here(run)])
def test_a_failure_does_not_pass(run, upheld, project):
    folder = project(run)
    assert replay(folder, upheld)["verdict"] == ("undecided" if run in NEEDS_AN_EARLIER_MACHINE else "refuted")
    assert contents_of(folder) == contents_of(KEPT / run)


@pytest.mark.slow
@pytest.mark.linux("simulates a service")
def test_a_failure_of_an_earlier_machine_is_undecided_until_it_is_accepted(upheld, project):
    folder = project("8af9597c/journal-sessions-service/killed-client")
    done = upheld("replay", folder, "--exact")
    assert done.status == 3, done
    assert "upheld has changed" in " ".join(done.out.split())
    assert "no longer occurs" not in done.out
    assert not Path("runs").exists()  # a copy would be listed as a pass
    assert upheld("replay", folder, "--exact", "--accept", "outdated").status == 0


@pytest.mark.slow
@pytest.mark.linux("simulates a service")
def test_a_failure_of_an_earlier_machine_is_undecided_even_if_a_loaded_file_has_changed(upheld, project):
    path = project("8af9597c/journal-sessions-service/killed-client") / "plan.json"
    plan = json.loads(path.read_text())
    plan["python"]["versions"]["{here}/libjournal.so"] = "0" * 12
    path.write_text(json.dumps(plan))
    Path("libjournal.so").write_text("other contents")
    done = upheld("replay", path, "--exact")
    assert "libjournal.so" in done.err
    assert done.status == 3, done
    assert "upheld has changed" in " ".join(done.out.split())


@pytest.mark.slow
def test_a_failure_under_earlier_scheduling_rules_is_undecided_until_it_is_accepted(upheld, project):
    folder = project("store/stress/Hits-01571317")
    assert "scheduler" not in json.loads((folder / "stress.json").read_text())
    Path("fixed.py").write_text(GUARDED_COUNTER)
    fixed = (folder, "fixed.py:Hits")
    done = upheld("replay", *fixed)
    assert done.status == 3, done
    assert "upheld has changed" in " ".join(done.out.split())
    assert upheld("replay", *fixed, "--accept", "outdated").status == 0

    calls = [Operation(thread=0, action="read"), Operation(thread=1, action="read")]
    test = partial(check_program, fixed[1], model="counter", operations=calls, runs=10, scheduler=1)
    with pytest.raises(AssertionError, match='accept="outdated"'):
        test()
    test(accept="outdated")


@pytest.mark.slow
@pytest.mark.parametrize(
    "run",
    [
        case(f"{LATEST_RELEASE}/unsynced_store-as-linearizable-store/reference-store.durable-0"),
        case(f"{LATEST_RELEASE}/journal-service/reference-journal-service.linearizable-0"),
    ],
)
def test_a_test_still_recognizes_its_failure(run, project, monkeypatch):
    path = project(run) / "plan.json"
    plan = read_plan(path)
    assert plan.expect.found
    if plan.python:  # the digest covers the versions of Python and of the installed libraries
        monkeypatch.setattr(measurement, "versions_of", lambda _: dict(plan.python.versions))
    assert is_still_generated(plan, open_plan_registry(path, ReplayOptions(store=Path("runs"))))


@pytest.mark.slow
def test_a_campaign_tries_a_stored_failure_first(upheld, project):
    project(f"{LATEST_RELEASE}/unsynced_store-as-linearizable-store/reference-store.durable-0")
    options = ("--claim", "durable", "--store", LATEST_RELEASE, "--executor", "inline", "-x")
    done = upheld("conform", "linearizable-store", "documented/unsynced_store.py", *options)
    assert done.status == 1, done
    assert "was refuted in a saved run" in done.err


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "failure"),
    [
        ("test_hits", "must return 3"),
        pytest.param("test_receipts", "receipt 1 was accepted", marks=pytest.mark.linux("simulates a service")),
    ],
)
def test_a_printed_regression_test_still_fails(name, failure, project, tmp_path):
    file = shutil.copy(KEPT / LATEST_RELEASE / f"{name}.py.txt", tmp_path / f"{name}.py")
    (test,) = (each for name, each in runpy.run_path(str(file)).items() if name.startswith("test_"))
    with pytest.raises(AssertionError, match=failure):
        test(*[tmp_path / "store"] * test.__code__.co_argcount)
