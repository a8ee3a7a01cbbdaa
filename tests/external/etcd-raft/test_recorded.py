"""Traces recorded from etcd's Raft library are upheld, and a changed value is refuted at its line."""

from __future__ import annotations

import gzip
import json
import runpy
import subprocess
from collections import Counter, defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from random import Random

import pytest

from upheld.checkers.traces.check import check
from upheld.checkers.verdict import Refuted, Upheld, Verdict
from upheld.histories.errors import UsageError
from upheld.specs.maps.etcd_raft import MAP

HERE = Path(__file__).parent
SEEDS = range(1, 31)
REQUIRED = ("random", "random,prevote,restart,compact,loss", "random,restart,compact,members,learners")
"""The features of the traces, in turn. The seed adds others."""
SMALL = {
    "pre-vote": "-seed 81 -steps 300 -nodes 3 -features prevote,quorum,restart,loss,transfer,read",
    "snapshot": "-seed 57 -steps 300 -nodes 2 -features confstate,compact,members,learners,restart,ids",
    "async": "-seed 61 -steps 300 -nodes 2 -features async,batch,limits,members,learners,veto,restart",
}
"""The arguments for the traces that the default tests use."""

choose_changes = runpy.run_path(str(HERE / "changes.py"))["choose_changes"]
Recorder = Callable[[str], list[str]]


@pytest.fixture(scope="module")
def record(tmp_path_factory: pytest.TempPathFactory) -> Recorder:
    program = tmp_path_factory.mktemp("build") / "recorder"
    build = ["go", "build", "-buildvcs=false", "-tags", "with_tla", "-o", str(program)]
    subprocess.run(build, cwd=HERE / "recorder", check=True)
    return lambda arguments: subprocess.check_output([program, *arguments.split()], text=True).splitlines()


@pytest.fixture(scope="module")
def traces(record: Recorder) -> dict[int, list[str]]:
    arguments = [f"-seed {seed} -features {REQUIRED[seed % len(REQUIRED)]}" for seed in SEEDS]
    with ThreadPoolExecutor(8) as pool:  # the library sleeps before it logs a receipt
        return dict(zip(SEEDS, pool.map(record, arguments), strict=True))


def validated(folder: Path, *logs: list[str]) -> Verdict:
    paths = [folder / f"{number}.ndjson" for number in range(len(logs))]
    for path, lines in zip(paths, logs, strict=True):
        path.write_text("\n".join(lines))
    return check(MAP, list(map(str, paths)))


def occurrences(lines: list[str]) -> set[str]:
    """What happened in a trace, found without the mapping."""
    found, previous = set(), {}
    for event in (json.loads(line)["event"] for line in lines):
        name, before = event["name"], previous.get(event["nid"])
        is_restart = name == "InitState" and before is not None
        after_snapshot = before is not None and before.get("msg", {}).get("type") == "MsgSnap"
        facts = {
            "pre-vote": event["role"] == "StatePreCandidate",
            "restart": is_restart,
            "lost entries": is_restart and event["log"] < before["log"],
            "restart after compaction": is_restart and event["state"]["commit"] > 10,
            "installed snapshot": after_snapshot and name == "ApplyConfChange" and not event["conf"][0],
            "initial snapshot": name == "InitState" and before is None and event["log"] > 0,
            "rejected append": event.get("msg", {}).get("rejectHint"),
            "step-down": name == "BecomeFollower" and before["role"] == "StateLeader",
            "learner": "AddLearner" in str(event.get("prop")),
            "removal": "RemoveServer" in str(event.get("prop")),
        }
        found |= {fact for fact, holds in facts.items() if holds}
        previous[event["nid"]] = event
    return found


def test_the_traces_have_pre_votes_restarts_and_snapshots(traces: dict[int, list[str]]) -> None:
    counts = Counter(fact for lines in traces.values() for fact in occurrences(lines))
    assert len(counts) == 10
    assert min(counts.values()) >= 5, counts


def test_a_seed_always_gives_the_same_trace(record: Recorder) -> None:
    assert record("-seed 3 -steps 400") == record("-seed 3 -steps 400")


@pytest.mark.parametrize("seed", SEEDS)
def test_a_trace_is_upheld(traces: dict[int, list[str]], seed: int, tmp_path: Path) -> None:
    verdict = validated(tmp_path, traces[seed])
    assert isinstance(verdict, Upheld)
    assert verdict.evidence["events"] == len(traces[seed])


@pytest.mark.parametrize("seed", SEEDS)
def test_one_log_per_node_is_upheld(traces: dict[int, list[str]], seed: int, tmp_path: Path) -> None:
    logs = defaultdict(list)
    for line in traces[seed]:
        logs[json.loads(line)["event"]["nid"]].append(line)
    assert isinstance(validated(tmp_path, *logs.values()), Upheld)


@pytest.mark.parametrize("seed", SEEDS)
def test_a_changed_value_is_refuted_at_its_line(traces: dict[int, list[str]], seed: int, tmp_path: Path) -> None:
    lines = traces[seed]
    for number, field, line in choose_changes(lines, 6, Random(seed)):
        verdict = validated(tmp_path, [*lines[: number - 1], line, *lines[number:]])
        assert isinstance(verdict, Refuted), (field, line)
        assert f", line {number})" in verdict.anomaly.explanation[0], (field, line)


def test_joint_consensus_is_a_usage_error(record: Recorder, tmp_path: Path) -> None:
    with pytest.raises(UsageError, match="Joint consensus is not supported"):
        validated(tmp_path, record("-seed 1 -nodes 3 -steps 500 -features joint"))


@pytest.mark.parametrize("name", SMALL)
def test_the_small_traces_are_the_recorders(record: Recorder, name: str, request: pytest.FixtureRequest) -> None:
    path, lines = HERE / "traces" / f"{name}.ndjson.gz", record(SMALL[name])
    if request.config.getoption("--rewrite"):
        path.write_bytes(gzip.compress("".join(f"{line}\n" for line in lines).encode(), mtime=0))
    assert gzip.decompress(path.read_bytes()).decode().splitlines() == lines
