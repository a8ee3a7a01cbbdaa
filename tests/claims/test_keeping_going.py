"""A campaign that keeps going counts every seed, gives one file whoever works it off, and can be taken up again."""

from __future__ import annotations

import json
import re
from contextlib import nullcontext
from importlib.util import find_spec
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from upheld.claims.registry import Registry, open_registry
from upheld.claims.results import SystemResult
from upheld.claims.verification import run_system
from upheld.harness.campaigns.executors import Local, create_executor
from upheld.harness.campaigns.options import Options
from upheld.harness.campaigns.store import Store
from upheld.harness.plan import Phases, Plan, PlannedOperation
from upheld.harness.simulator.run import run_plan
from upheld.harness.system import System, Variant
from upheld.histories.errors import UsageError
from upheld.usercode.stopping import RunControl

pytestmark = pytest.mark.usefixtures("one_process", "no_detours")

HERE = Path(__file__).parent
MB = 1 << 20

needs_dask = pytest.mark.skipif(find_spec("distributed") is None, reason="dask.distributed is not installed")
ENGINES = [("inline", 1), ("local", 1), ("local", 2), pytest.param("dask", 1, marks=needs_dask)]


@pytest.fixture(scope="module")
def registry() -> Registry:
    return open_registry([str(HERE / "systems.py"), str(HERE / "doomed.py")])


def keep_going(registry: Registry, system: str, **options: Any) -> SystemResult:
    return run_system(system, registry, Options(keeps_going=True, **options))


def lines(path: Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in path.read_text().splitlines()]


CAMPAIGNS = [
    pytest.param(("chat", "as-written", 16), id="chat"),
    pytest.param(("chat", "reference", 400), id="chat at length", marks=pytest.mark.long),
    pytest.param(("counter", "as-written", 200), id="counter at length", marks=pytest.mark.long),
]


@pytest.fixture(scope="module", params=CAMPAIGNS)
def campaign(request: pytest.FixtureRequest) -> dict[str, Any]:
    system, variant, runs = request.param
    return {"system": system, "variant": variant, "runs": runs, "shrinks": False}


@pytest.fixture(scope="module")
def expected(campaign: dict[str, Any], registry: Registry, tmp_path_factory: pytest.TempPathFactory) -> bytes:
    path = tmp_path_factory.mktemp("whole") / "results.jsonl"
    keep_going(registry, results=path, **campaign)
    return path.read_bytes()


@pytest.mark.parametrize(("name", "jobs"), ENGINES)
@pytest.mark.long
def test_the_file_is_the_same_whoever_works_the_seeds_off(
    name: str, jobs: int, campaign: dict[str, Any], expected: bytes, registry: Registry, tmp_path: Path
) -> None:
    path = tmp_path / "results.jsonl"
    keep_going(registry, engine=create_executor(name, jobs=jobs), results=path, **campaign)
    assert path.read_bytes() == expected
    assert len(lines(path)) == campaign["runs"] + 1


@pytest.mark.slow
@pytest.mark.determinism
def test_what_is_gone_on_with_gives_the_same_file_and_the_same_rows(
    campaign: dict[str, Any], expected: bytes, registry: Registry, tmp_path: Path
) -> None:
    path, whole = tmp_path / "results.jsonl", tmp_path / "whole.jsonl"
    path.write_bytes(expected[: len(expected) * 2 // 3])
    resumed = keep_going(registry, engine=Local(2), results=path, **campaign)
    assert path.read_bytes() == expected
    whole.write_bytes(expected)
    read = keep_going(registry, results=whole, **campaign)
    assert (resumed.claims, resumed.groups) == (read.claims, read.groups)  # executed lines cover only new runs


@pytest.mark.slow
def test_a_finished_file_is_summed_up_and_no_run_is_made_but_the_first(registry: Registry, tmp_path: Path) -> None:
    path = tmp_path / "results.jsonl"
    first = keep_going(registry, "counter", results=path, runs=20, shrinks=False)
    text = path.read_text().replace('"operations":3', '"operations":1003')
    path.write_text(text)
    again = keep_going(registry, "counter", results=path, runs=20, shrinks=False)
    more = [row.operations for row in again.claims]
    assert more != [row.operations for row in first.claims]
    assert path.read_text() == text


@pytest.mark.slow
def test_all_runs_that_fail_are_counted_and_the_first_is_made_minimal(registry: Registry, tmp_path: Path) -> None:
    found = keep_going(registry, "counter", variant="as-written", runs=40, store=Store(tmp_path / "runs"))
    (row,) = (row for row in found.claims if row.verdict == "refuted")
    (failure,) = row.failures
    assert failure.anomaly == row.anomaly == "count-repeats"
    assert failure.runs > 1
    assert row.reason == f"refuted by {failure.runs} runs"
    assert (row.plan_operations, row.seed) == (4, failure.seed)
    assert row.replay == failure.replay
    assert row.replay is not None


@pytest.mark.slow
def test_it_may_leave_failures_as_they_are(registry: Registry) -> None:
    found = keep_going(registry, "counter", variant="as-written", runs=40, shrinks=False)
    (row,) = (row for row in found.claims if row.verdict == "refuted")
    assert (row.plan_operations, row.replay, row.story) == (None, None, ())
    assert row.seed is not None


@pytest.mark.slow
def test_the_runs_of_a_group_are_told_with_the_faults_that_never_fired(registry: Registry) -> None:
    (group,) = keep_going(registry, "chat", runs=1, seed=1, shrinks=False).groups
    assert (group.system, group.workload, group.profile, group.runs) == ("chat", "conversation", "storm", 1)
    assert group.completed + sum(group.unproven.values()) == 1
    assert {"crash", "loss", "delay"} <= group.faults.keys()
    assert 0 in group.faults.values()


@pytest.mark.slow
def test_a_kind_of_fault_that_never_fires_leaves_claims_undecided(registry: Registry) -> None:
    found = keep_going(registry, "chat", runs=1, seed=1, shrinks=False)
    reasons = [row.reason for row in found.claims if row.verdict == "undecided" and row.runs]
    assert reasons
    assert all("these faults never had an effect" in reason for reason in reasons)


@pytest.mark.slow
def test_too_small_a_share_of_runs_that_prove_something_leaves_claims_undecided(
    registry: Registry, tmp_path: Path
) -> None:
    path = tmp_path / "results.jsonl"
    keep_going(registry, "counter", results=path, runs=20)
    header, *rest = path.read_text().splitlines(keepends=True)
    lacking = [line.replace('"judged"', '"lacking":"only 0 of 1 add completed","judged"') for line in rest[10:]]
    path.write_text("".join([header, *rest[:10], *lacking]))
    rows = {
        share: next(
            row
            for row in keep_going(registry, "counter", results=path, runs=20, share_min=share).claims
            if row.id == "counter.counts"
        )
        for share in (0.5, 0.51)
    }
    assert rows[0.5].verdict == "upheld"
    assert rows[0.51].reason == ("only 50.0% of 20 runs completed enough operations during faults; 51% required")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("asked", "says"),
    [
        ({"runs": 21}, "runs is 20 in the file, now 21"),
        ({"seed": 1}, "seed is 0 in the file, now 1"),
        ({"variant": "as-written"}, 'variant is "reference" in the file, now "as-written"'),
        ({"nodes": 1}, "nodes is null in the file, now 1"),
        ({"mutants": ["stops-counting"]}, r'mutants is \[\] in the file, now \["stops-counting"\]'),
    ],
)
@pytest.mark.sampled
def test_other_arguments_than_those_of_the_file_are_named(
    asked: dict[str, Any], says: str, registry: Registry, tmp_path: Path
) -> None:
    path = tmp_path / "results.jsonl"
    keep_going(registry, "counter", results=path, runs=20)
    with pytest.raises(UsageError, match=says):
        keep_going(registry, "counter", results=path, **{"runs": 20, **asked})


def test_results_of_other_code_are_not_gone_on_with(registry: Registry, tmp_path: Path) -> None:
    path = tmp_path / "results.jsonl"
    keep_going(registry, "counter", results=path, runs=5)
    code = lines(path)[0]["campaign"]["code"]
    path.write_text(path.read_text().replace(code, "0" * len(code)))
    with pytest.raises(UsageError, match="code is"):
        keep_going(registry, "counter", results=path, runs=5)


@pytest.mark.slow
def test_a_system_that_runs_differently_now_is_not_gone_on_with(registry: Registry, tmp_path: Path) -> None:
    path = tmp_path / "results.jsonl"
    keep_going(registry, "counter", results=path, runs=5)
    digest = lines(path)[1]["runs"][0]["digest"]
    path.write_text(path.read_text().replace(digest, "0" * len(digest)))
    with pytest.raises(UsageError, match=r"written for another system \(the first run of counter"):
        keep_going(registry, "counter", results=path, runs=5)


@pytest.mark.slow
def test_seeds_that_end_their_worker_are_named_and_nothing_else_is_lost(registry: Registry, tmp_path: Path) -> None:
    path = tmp_path / "results.jsonl"
    workers = Local(2, memory_max=512 * MB)
    found = keep_going(registry, "doomed", engine=workers, results=path, runs=24)
    lost = {line["seed"]: line["lost"] for line in lines(path)[1:] if "lost" in line}
    assert lost.keys() == {11, 17}
    assert lost[11] == "seed 11 killed its process (signal SIGKILL)"
    assert re.fullmatch(r"seed 17 needed more than 512 MB of memory at .*doomed\.py:\d+ \(--memory\)", lost[17])
    assert [line["seed"] for line in lines(path)[1:]] == list(range(24))
    (row,) = found.claims
    assert (row.verdict, row.runs, row.runs_undecided) == ("undecided", 22, 2)
    assert found.groups[0].unproven == dict.fromkeys(sorted(lost.values()), 1)


def test_a_lack_of_memory_in_a_node_ends_the_run_and_is_no_finding(registry: Registry) -> None:
    reference = registry.system("counter").variants["reference"]

    class Greedy(reference.nodes):  # type: ignore[name-defined, misc]  # the class that the variant has
        def add(self, out: object) -> None:
            raise MemoryError

    greedy = Variant(nodes=Greedy, client=reference.client, workloads=reference.workloads)
    system = System(name="greedy", variants={"reference": greedy}, budget=registry.system("counter").budget)
    plan = Plan(
        system="greedy",
        nodes=1,
        operations=(PlannedOperation(0, 1, "add", node="n1"),),
        phases=Phases(0, 0, 0, 1_000_000_000),
    )
    with pytest.raises(MemoryError):
        run_plan(plan, system)


def test_a_campaign_whose_time_is_up_before_its_first_run_ends_at_once(registry: Registry) -> None:
    found = keep_going(registry, "counter", runs=10**9, control=RunControl(time_limit_s=0.0), shrinks=False)
    (group,) = found.groups
    assert (group.runs, group.asked, group.cut_short) == (0, 10**9, "the time limit was reached")
    assert {row.verdict for row in found.claims} == {"undecided"}


@pytest.mark.slow
def test_a_campaign_that_ended_early_upholds_what_had_all_the_runs_that_it_needs(
    registry: Registry, monkeypatch: pytest.MonkeyPatch
) -> None:
    def after(seeds: int, runs: int) -> dict[str, str]:
        monkeypatch.setattr("upheld.usercode.stopping.monotonic", count().__next__)
        control = RunControl(time_limit_s=seeds, started_s=0)
        monkeypatch.setattr("upheld.usercode.stopping.time_limit", lambda *_, **__: nullcontext())
        found = keep_going(registry, "counter", runs=runs, control=control, shrinks=False)
        assert {group.cut_short for group in found.groups} == {"the time limit was reached"}
        return {row.id: row.verdict for row in found.claims if row.kind == "always"}

    assert set(after(4, runs=8).values()) == {"undecided"}
    assert set(after(300, runs=1_000).values()) == {"upheld"}
