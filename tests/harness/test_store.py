"""Runs are kept whole, under a name, and the one in progress grows line by line."""

from __future__ import annotations

import dataclasses
import errno
import shutil
from importlib import import_module
from pathlib import Path
from typing import NoReturn

import pytest
from msgspec.structs import replace

from upheld.cli.resolving import resolve_run
from upheld.harness.campaigns.store import Store, clear_running
from upheld.harness.plan import PlannedOperation, Program, read_plan
from upheld.harness.simulator.run import Run, run_plan
from upheld.histories.errors import UsageError
from upheld.histories.files import read_history, read_trace
from upheld.histories.formats.json import jsonl
from upheld.histories.history import Header
from upheld.histories.loading.directories import find_histories

toys = import_module("toys")
COUNTERS, plan_of = toys.COUNTERS, toys.plan_of

REFUTED = {"claim": "counter.counts", "verdict": "refuted", "anomaly": {"kind": "count-repeats"}}


@pytest.fixture
def store(tmp_path: Path) -> Store:
    return Store(tmp_path / "runs")


@pytest.fixture(scope="module")
def run() -> Run:
    adds = [PlannedOperation(0, at_ns, "add", argument=1, node="n1") for at_ns in (1, 2, 3)]
    return run_plan(plan_of(operations=adds), COUNTERS)


def test_a_kept_run_reads_back_as_it_was(store: Store, run: Run) -> None:
    folder = store.save("first", run, [REFUTED])
    assert read_plan(folder / "plan.json") == run.plan
    assert read_history(folder / "history.jsonl") == run.evidence.history
    assert list(read_trace(folder / "trace.jsonl")) == list(run.evidence.trace)


def test_the_same_run_gives_the_same_bytes(store: Store, run: Run) -> None:
    def content(name: str) -> dict[str, bytes]:
        folder = store.save(name, run_plan(run.plan, COUNTERS), [REFUTED])
        return {path.name: path.read_bytes() for path in folder.iterdir()}

    assert content("one") == content("two")


@pytest.mark.parametrize(
    ("one", "two"),
    [
        pytest.param({"module": "one/kv.py@raft"}, {"module": "two/kv.py@raft"}, id="module"),
        pytest.param({"module": "one/kv.py:SERVICE"}, {"module": "two/kv.py:SERVICE"}, id="service"),
        pytest.param({"module": "bin(one ./kv)@raft"}, {"module": "bin(two ./kv)@raft"}, id="program of a suite"),
        pytest.param(
            {"program": Program(("./kv",), "real", "one")}, {"program": Program(("./kv",), "real", "two")}, id="program"
        ),
    ],
)
def test_a_run_replaces_only_one_of_the_same_implementation(store: Store, run: Run, one: dict, two: dict) -> None:
    def save(fields: dict, seed: int) -> Path:
        return store.save("run", dataclasses.replace(run, plan=replace(run.plan, seed=seed, **fields)), [REFUTED])

    first, second = save(one, 1), save(two, 2)
    assert (first.name, second.name) == ("run", "run-2")
    assert (save(two, 3), read_plan(first / "plan.json").seed) == (second, 1)
    assert save(one, 4) == first


def test_a_world_can_keep_runs_with_other_plans(store: Store) -> None:
    def write(plan: bytes) -> str:
        return store.write("s", "run", {"p": plan}, world="threads", plan_file="p", keeps_other_plans=True).name

    assert [write(plan) for plan in (b"one", b"two", b"one")] == ["run", "run-2", "run"]


@pytest.mark.parametrize("renames", range(5))
def test_a_kill_while_a_run_is_replaced_leaves_a_plan_and_no_history_of_another(
    store: Store, run: Run, monkeypatch: pytest.MonkeyPatch, renames: int
) -> None:
    smaller = run_plan(replace(run.plan, operations=run.plan.operations[:1]), COUNTERS)
    folder = store.save("run", run, [REFUTED])
    remaining = iter(range(renames))

    def rename(source: Path, target: Path) -> None:
        if next(remaining, None) is None:
            raise KeyboardInterrupt
        source.replace(target)

    monkeypatch.setattr("upheld.histories.io.sinks.replace_file", rename)
    with pytest.raises(KeyboardInterrupt):
        store.save("run", smaller, [REFUTED])
    assert store.find("run") == folder
    assert store.runs()[0].verdicts == {"counter.counts": "refuted"}
    plan, history = read_plan(folder / "plan.json"), folder / "history.jsonl"
    assert plan in (run.plan, smaller.plan)
    assert not history.exists() or read_history(history) == run_plan(plan, COUNTERS).evidence.history


def test_a_list_tells_verdicts_and_sizes(store: Store, run: Run) -> None:
    store.save("first", run, [REFUTED])
    (kept,) = store.runs()
    assert (kept.run, kept.verdicts, kept.anomalies) == (
        "first",
        {"counter.counts": "refuted"},
        {"counter.counts": "count-repeats"},
    )
    assert (kept.operations, kept.faults) == run.plan.size


def test_latest_is_the_last_one_that_was_kept(store: Store, run: Run) -> None:
    store.save("first", run, [])
    second = store.save("second", run, [])
    assert store.find("latest") == second.resolve()


def refuse(*_: object, **__: object) -> NoReturn:
    raise PermissionError(errno.EPERM, "Operation not permitted")


def test_latest_works_without_symbolic_links(store: Store, run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    store.save("linked", run, [])
    monkeypatch.setattr("os.symlink", refuse)
    for name in ("first", "second"):
        folder = store.save(name, run, [])
        assert (store.root / "latest").read_bytes() == f"{run.plan.system}/{name}".encode()
        assert store.find("latest") == folder.resolve()
        assert resolve_run(str(store.root / "latest"), store.root) == str(folder)
        assert resolve_run(str(store.root / "latest" / "plan.json"), store.root) == str(folder / "plan.json")
    shutil.rmtree(folder)
    with pytest.raises(UsageError, match="holds no run 'latest'"):
        store.find("latest")
    monkeypatch.undo()
    folder = store.save("linked again", run, [])
    assert store.find("latest") == folder.resolve()


def test_latest_is_removed_if_it_cannot_be_updated(store: Store, run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    store.save("first", run, [])
    monkeypatch.setattr("upheld.platforms.links.replace_file", refuse)
    with pytest.raises(PermissionError):
        store.save("second", run, [])
    assert [path.name for path in store.root.iterdir()] == [run.plan.system]


def test_a_copy_of_a_run_named_latest_is_set_aside(store: Store, run: Run) -> None:
    first = store.save("first", run, [])
    (store.root / "latest").unlink()
    shutil.copytree(first, store.root / "latest", copy_function=shutil.copyfile)  # Wine lacks the default
    second = store.save("second", run, [])
    assert store.find("latest") == second.resolve()
    assert len(list(store.root.glob("latest-copy-*/plan.json"))) == 1


@pytest.mark.parametrize("name", ["third", "toy/third"])
def test_a_run_that_is_not_there_is_asked_for_in_vain(store: Store, run: Run, name: str) -> None:
    store.save("first", run, [])
    with pytest.raises(UsageError, match="holds no run"):
        store.find(name)


def test_a_run_in_progress_can_be_read_line_by_line(store: Store, run: Run) -> None:
    with store.stream(run.plan) as history:
        run_plan(run.plan, COUNTERS, history=history)
        (path,) = store.root.glob("*/running-*/history.jsonl")
        assert read_history(path) == run.evidence.history
    assert [kept.is_running for kept in store.runs()] == [True]


def test_until_a_run_has_its_first_line_the_history_of_the_run_before_stays(
    store: Store, run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    with store.stream(run.plan) as history:
        run_plan(run.plan, COUNTERS, history=history)

    def killed(header: Header) -> bytes:
        raise KeyboardInterrupt

    monkeypatch.setattr(jsonl, "encode_header", killed)
    with pytest.raises(KeyboardInterrupt), store.stream(run.plan):
        pytest.fail("it has begun")
    (path,) = store.root.glob("*/running-*/history.jsonl")
    assert read_history(path) == run.evidence.history
    assert find_histories(store.root) == [path]


def test_what_was_in_progress_is_cleared_away_by_the_process_that_began_it(store: Store, run: Run) -> None:
    folder = store.save("first", run, [])
    clear_running(store)
    assert [kept.folder for kept in store.runs()] == [folder]
