"""Claims are put to the test by rules: who is upheld, refuted or undecided, on how much, and with which minimal plan."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from upheld.claims.applicability import applies_to
from upheld.claims.registry import Registry, open_registry
from upheld.claims.replay import replay
from upheld.claims.results import ClaimResult
from upheld.claims.verification import run_system, verify, verify_claims
from upheld.harness.campaigns.executors import Executor, Local
from upheld.harness.campaigns.options import Options
from upheld.harness.campaigns.store import Store
from upheld.histories.errors import UsageError
from upheld.histories.files import read_history
from upheld.usercode.stopping import RunControl

pytestmark = pytest.mark.usefixtures("one_process", "no_detours")

HERE = str(Path(__file__).parent / "systems.py")


@pytest.fixture(scope="module")
def counters() -> Registry:
    return open_registry([HERE])


@pytest.fixture(scope="module")
def rows(counters: Registry, tmp_path_factory: pytest.TempPathFactory) -> dict[tuple[str, str], ClaimResult]:
    found = verify(
        counters.select(["counter.counts", "counter.five", "counter.arithmetic", "counter.both"]),
        counters,
        Options(runs=20, store=Store(tmp_path_factory.mktemp("runs"))),
        ("reference", "as-written"),
    )
    return {(row.id, row.variant): row for row in found}


class TestAlways:
    def test_it_is_upheld_on_enough_runs_in_which_it_was_at_risk(
        self, rows: dict[tuple[str, str], ClaimResult]
    ) -> None:
        row = rows["counter.counts", "reference"]
        assert row.verdict == "upheld"
        assert row.runs >= 20
        assert row.failure_rate_below == pytest.approx(1 - 0.05 ** (1 / row.runs))

    def test_runs_in_which_it_was_not_at_risk_are_counted_apart(self, rows: dict[tuple[str, str], ClaimResult]) -> None:
        assert rows["counter.counts", "reference"].runs_vacuous > 0

    def test_one_run_refutes_it_and_the_plan_is_minimal(self, rows: dict[tuple[str, str], ClaimResult]) -> None:
        row = rows["counter.counts", "as-written"]
        assert (row.verdict, row.anomaly) == ("refuted", "count-repeats")
        assert (row.plan_operations, row.plan_faults) == (4, 0)
        assert row.story == ("the counts are [1, 2, 3, 3]",)

    def test_too_few_runs_leave_it_undecided(self, counters: Registry) -> None:
        claims = counters.select(["counter.counts"])
        (row,) = verify(claims, counters, Options(runs=1_000, control=RunControl(time_limit_s=0.0)))
        assert row.verdict == "undecided"
        assert "of the 1000 needed; the time limit was reached" in row.reason


def test_a_failure_is_told_before_all_is_done(counters: Registry) -> None:
    told: list[str] = []
    options = Options(runs=5, control=RunControl(notify=told.append))
    verify(counters.select(["counter.counts"]), counters, options, ("as-written",))
    (news,) = told
    assert news.startswith("counter.counts (as-written) was refuted in run ")
    assert news.endswith(": count-repeats. Shrinking")


def test_what_sometimes_happens_is_no_such_failure(counters: Registry) -> None:
    told: list[str] = []
    verify(counters.select(["counter.five"]), counters, Options(runs=5, control=RunControl(notify=told.append)))
    assert not told


class TestSometimes:
    def test_one_run_shows_it(self, rows: dict[tuple[str, str], ClaimResult]) -> None:
        row = rows["counter.five", "reference"]
        assert (row.verdict, row.plan_operations) == ("upheld", 5)

    def test_none_that_shows_it_leaves_it_undecided(self, rows: dict[tuple[str, str], ClaimResult]) -> None:
        row = rows["counter.five", "as-written"]
        assert row.verdict == "undecided"
        assert "no witness in" in row.reason


def test_an_examination_needs_no_runs(rows: dict[tuple[str, str], ClaimResult]) -> None:
    row = rows["counter.arithmetic", "reference"]
    assert (row.verdict, row.runs, row.reason) == ("upheld", 0, "by addition")
    assert ("counter.arithmetic", "as-written") not in rows


def test_a_derived_claim_follows_from_others(rows: dict[tuple[str, str], ClaimResult]) -> None:
    assert rows["counter.both", "reference"].verdict == "upheld"
    assert rows["counter.both", "reference"].evidence["premises"] == {
        "counter.counts": "upheld",
        "counter.arithmetic": "upheld",
    }


def test_a_derived_claim_is_replayed_as_the_one_that_refuted_it(rows: dict[tuple[str, str], ClaimResult]) -> None:
    row, premise = rows["counter.both", "as-written"], rows["counter.counts", "as-written"]
    assert row.verdict == "refuted"
    assert (row.story, row.replay, row.digest) == (premise.story, premise.replay, premise.digest)
    assert row.replay is not None


@pytest.mark.slow
@pytest.mark.determinism
def test_the_result_does_not_depend_on_the_number_of_processes(counters: Registry) -> None:
    def worked_off_by(engine: Executor) -> list[ClaimResult]:
        claims = counters.select(["counter.counts"])
        return verify(claims, counters, Options(runs=10, engine=engine), ("reference", "as-written"))

    assert worked_off_by(Local(1)) == worked_off_by(Local(2))


@pytest.mark.parametrize(
    ("claim", "asked", "expected"),
    [
        ("raft.linearizable", Options(nodes=5, faults="crash,loss"), True),
        ("cap.single_node_ca", Options(), True),
        ("cap.single_node_ca", Options(nodes=1), True),
        ("cap.single_node_ca", Options(nodes=5), False),
        ("cap.single_node_ca", Options(faults="crash,loss"), False),
    ],
)
def test_what_is_said_of_one_node_without_faults_judges_no_others(
    claim: str, asked: Options, *, expected: bool
) -> None:
    assert applies_to(open_registry().claim(claim), asked.nodes, asked.faults) is expected


def test_running_a_mutant_finds_the_lowest_seed_and_shrinks_it(counters: Registry, tmp_path: Path) -> None:
    options = Options(mutants=["stops-counting"], runs=50, store=Store(tmp_path))
    found = run_system("counter", counters, options)
    (refuted,) = (row for row in found.claims if row.verdict == "refuted")
    assert refuted.id == "counter.counts"
    assert refuted.replay is not None
    assert refuted.replay.replace('"', "").startswith(f"upheld replay {tmp_path.anchor}")


def test_a_minimal_failure_replays_to_the_same_digest(
    counters: Registry, rows: dict[tuple[str, str], ClaimResult]
) -> None:
    row = rows["counter.counts", "as-written"]
    assert row.plan is not None
    replayed = replay(Path(row.plan), counters)
    assert replayed.digest == replayed.expected == row.digest
    assert [(each.id, each.verdict) for each in replayed.results] == [("counter.counts", "refuted")]


def test_its_history_is_kept_beside_it(rows: dict[tuple[str, str], ClaimResult]) -> None:
    row = rows["counter.counts", "as-written"]
    assert row.history is not None
    assert len(read_history(row.history).operations) == row.plan_operations


@pytest.mark.parametrize(
    ("named", "message"),
    [
        ({"variant": "as-meant"}, "has no variant 'as-meant'; it has reference, as-written"),
        ({"mutants": ["stops-countin"]}, "has no mutant 'stops-countin'; did you mean stops-counting"),
    ],
)
def test_what_does_not_exist_is_named_with_what_does(counters: Registry, named: dict[str, Any], message: str) -> None:
    with pytest.raises(UsageError, match=message):
        run_system("counter", counters, Options(**named))


@pytest.mark.slow
def test_the_corpus_runs_first_and_a_system_is_reported_before_the_next_starts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("upheld.harness.campaigns.schedule.CAMPAIGNS_PER_ROUND", 1)
    registry, activities, reports = open_registry(), [], []
    result = verify_claims(
        registry.select(["bank.total", "chat.no_duplicates", "cap.experiment.chat"]),
        registry,
        Options(runs=1, accept=["all"], progress=lambda progress: activities.append(progress.doing)),
        on_system=lambda system: reports.append((system.claims, any("examining" in each for each in activities))),
    )
    assert activities[0].startswith("running bank")
    assert reports == [(result.claims[:1], False), (result.claims[1:], True)]
