"""One property gets the same test everywhere: each correct store of `property_table.py` is upheld, and no broken twin.

The columns are a service's campaign, its styles of plan, a conformance suite, a script and `ClusterMachine`. The last
two drive a store both as a service and as the nodes of its suite. `tox -e models` also runs the long rows.
"""

from __future__ import annotations

import json
from pathlib import Path

import hypothesis
import pytest
from hypothesis import strategies as st
from hypothesis.stateful import rule
from property_table import ROWS, Row

from upheld import RefutedError, SimulatedCluster, UndecidedError
from upheld.harness.services.plans.opening import has_opening
from upheld.harness.simulator.run import run_plan
from upheld.testing import ClusterMachine, any_node

FOLDER = Path(__file__).resolve().parent
FAILURE_OPERATIONS_MAX = 8

STYLE_SEEDS = range(119, 131)
"""Seeds that a default campaign does not reach. Their plans have the opening and each of `STYLES`."""
STYLES = {"", "between-syncs", "classic-outages", "late-messages", "rare-events", "rounds", "slow-input", "turns"}

SERVICE_FILE = """
import sys

sys.path.append({folder!r})
from property_service import create_service

SERVICE = create_service({title!r}, {consistency!r})
"""

NODE_FILE = """
from property_stores import RESEND_NS
from property_table import ROWS

from upheld.conformance import Implementation

ROW = ROWS[{title!r}]
IMPLEMENTATION = Implementation(ROW.replica, features=ROW.features, settings={{"resend_ns": RESEND_NS}})
"""

EXEMPT_FROM_SUITE = {
    "read-your-writes ignores tokens": "the suite keeps each client at one node, so it needs no token",
    "monotonic-reads ignores tokens": "the suite keeps each client at one node, so it needs no token",
}
"""The rows that no column with a suite can decide, and the reasons."""

CORRECT = [title for title, row in ROWS.items() if row.is_correct]
WEAKER = [title for title in CORRECT if ROWS[title].consistency != "linearizable"]
IN_SUITE = [title for title, row in ROWS.items() if row.suite and title not in EXEMPT_FROM_SUITE]
PINNED = [title for title in CORRECT if ROWS[title].suite == "available-store"]

needs_services = pytest.mark.linux("runs simulated services")


def select_rows(titles, *, default=(), slow=()):
    """Return a test case for each row. It is long, unless it is listed in `default` or `slow`."""
    assert {*default, *slow} <= {*titles}
    marks = dict.fromkeys(slow, pytest.mark.slow) | dict.fromkeys(default, ())
    return [pytest.param(ROWS[title], id=title, marks=marks.get(title, pytest.mark.long)) for title in titles]


@pytest.fixture
def no_detours():
    """Replace the fixture that shortens shrinking, because the size of a failure is tested here."""


def write_service(row: Row, folder: Path, consistency: str = "") -> Path:
    file = folder / "served_replicas.py"
    text = SERVICE_FILE.format(folder=str(FOLDER), title=row.title, consistency=consistency or row.consistency)
    file.write_text(text, encoding="utf-8")
    return file


def write_node(row: Row, folder: Path) -> Path:
    file = folder / "replica_node.py"
    file.write_text(NODE_FILE.format(title=row.title), encoding="utf-8")
    return file


def expected_verdict(row: Row) -> str:
    return "upheld" if row.is_correct else "refuted"


def read_report(result) -> dict:
    assert result.status in {0, 1, 3}, result.err
    return json.loads(result.out)


def describe_claims(report: dict) -> str:
    lines = []
    for claim in report["claims"]:
        lines += [f"{claim['verdict']} {claim['id']}: {claim['reason']}", *claim["story"]]
    return "\n".join(lines)


def test_exemptions_name_existing_twins():
    assert EXEMPT_FROM_SUITE.keys() <= ROWS.keys() - CORRECT


# --- campaigns


@needs_services
@pytest.mark.parametrize("row", select_rows(ROWS, slow=["causal ignores dependencies", "eventual never resends"]))
def test_default_campaign(row, upheld, tmp_path):
    report = read_report(upheld("run", write_service(row, tmp_path), "--json"))
    assert report["verdict"] == expected_verdict(row), describe_claims(report)
    if not row.is_correct:
        [claim] = report["claims"]
        assert claim["plan_operations"] <= FAILURE_OPERATIONS_MAX, describe_claims(report)


@needs_services
@pytest.mark.parametrize("row", select_rows(CORRECT, slow=["causal is correct", "causal,eventual is correct"]))
def test_every_style(row, upheld, tmp_path, monkeypatch):
    plans = []

    def record_and_run(plan, system, **options):
        plans.append(plan)
        return run_plan(plan, system, **options)

    monkeypatch.setattr("upheld.harness.campaigns.judging.run_plan", record_and_run)
    seeds = ("--seed", STYLE_SEEDS.start, "--runs", len(STYLE_SEEDS))
    report = read_report(upheld("run", write_service(row, tmp_path), *seeds, "--keep-going", "--json"))
    assert report["verdict"] == "upheld", describe_claims(report)

    plans = [plan for plan in plans if plan.seed in STYLE_SEEDS]
    assert {plan.style for plan in plans} == STYLES
    assert any(has_opening(plan.seed) for plan in plans)


@needs_services
@pytest.mark.parametrize("row", select_rows(WEAKER))
def test_weaker_store_is_not_linearizable(row, upheld, tmp_path):
    file = write_service(row, tmp_path, "linearizable")
    for runs in (1, 11):  # the first run refutes most stores, and needs no calibration
        report = read_report(upheld("run", file, "--runs", runs, "--keep-going", "--no-shrink", "--json"))
        if report["verdict"] == "refuted":
            break
    assert report["verdict"] == "refuted", describe_claims(report)


@pytest.mark.parametrize("row", select_rows(IN_SUITE))
def test_conform(row, upheld, tmp_path, monkeypatch):
    # Only the verdict matters. A twin fails in several ways, and shrinking them all takes up to a minute.
    monkeypatch.setattr("upheld.harness.campaigns.reproduction.REPLAYS_MAX", 5)
    report = read_report(upheld("conform", row.suite, write_node(row, tmp_path), "--json"))
    assert report["verdict"] == expected_verdict(row), describe_claims(report)


# --- scripts


class Clients:
    """Makes the same calls on a map and on a set. They may fail or time out."""

    def __init__(self, cluster: SimulatedCluster) -> None:
        self._cluster = cluster
        self._is_set = "add" in cluster.actions
        self._last_value = 0

    def write(self, client: str | None, node: str, key: str) -> None:
        self._last_value += 1
        call = ("add", self._last_value) if self._is_set else ("put", key, self._last_value)
        self._cluster.start(*call, at=node, client=client).wait()

    def read(self, client: str | None, node: str, *keys: str) -> None:
        for key in keys:
            call = ("read",) if self._is_set else ("get", key)
            self._cluster.start(*call, at=node, client=client).wait()


def overtake_causes(cluster: SimulatedCluster, clients: Clients) -> None:
    """Let two writes reach n3 before the write that they follow. It is cut off from n1, but not from n2."""
    cluster.partition(cut=["n1>n3", "n3>n1"])
    clients.write("ann", "n1", "x")
    clients.read("ann", "n1", "x")
    cluster.sleep(0.05)
    clients.read("bob", "n2", "x")
    clients.write("bob", "n2", "y")
    cluster.sleep(0.05)
    clients.read("cat", "n3", "y", "x", "y")

    # The first write is lost on its way to n3, and the second arrives before it is sent again.
    clients.write("ann", "n1", "a")
    cluster.heal()
    clients.write("ann", "n1", "b")
    cluster.sleep(0.05)
    clients.read("cat", "n3", "b", "a")


def write_on_both_sides(cluster: SimulatedCluster, clients: Clients) -> None:
    """Write one key on both sides of a partition, and restart a node before the other side has heard of its write."""
    cluster.partition("n3")
    clients.write("ann", "n1", "z")
    clients.read("cat", "n3", "z")
    clients.write("cat", "n3", "z")
    cluster.crash("n3")
    cluster.restart("n3")
    clients.read("cat", "n3", "z")
    cluster.heal()


def move_to_stale_node(cluster: SimulatedCluster, clients: Clients) -> None:
    """Move a writer and a reader to a node that is behind. Their second read follows a timeout, if that node waits."""
    cluster.partition("n3")
    clients.write("dan", "n1", "m")
    clients.read("eve", "n1", "m")
    clients.read("dan", "n3", "m", "m")
    clients.read("eve", "n3", "m", "m")
    cluster.heal()


def play(cluster: SimulatedCluster, *scenes) -> None:
    clients = Clients(cluster)
    for scene in scenes:
        scene(cluster, clients)
    cluster.finish()


@needs_services
@pytest.mark.parametrize("row", select_rows(ROWS, slow=CORRECT))
def test_script_on_service(row, tmp_path):
    with SimulatedCluster(write_service(row, tmp_path)) as cluster:
        play(cluster, overtake_causes, write_on_both_sides, move_to_stale_node)
    for names in ((), row.consistency.split(",")):
        result = cluster.check(*names)
        assert result.verdict == expected_verdict(row), str(result)
    if row.title in WEAKER:
        assert cluster.check("linearizable").verdict == "refuted"


@pytest.mark.parametrize("row", select_rows(IN_SUITE, default=IN_SUITE))
def test_script_in_suite(row, tmp_path):
    cluster = SimulatedCluster(write_node(row, tmp_path), suite=row.suite)
    play(cluster, overtake_causes, write_on_both_sides)
    result = cluster.check()
    assert result.verdict == expected_verdict(row), str(result)
    if row.title in WEAKER:
        assert cluster.check("linearizable").verdict == "refuted"


@pytest.mark.parametrize("row", select_rows(PINNED, default=PINNED))
def test_moving_client_does_not_refute_suite(row, tmp_path):
    cluster = SimulatedCluster(write_node(row, tmp_path), suite=row.suite)
    play(cluster, overtake_causes, move_to_stale_node)
    result = cluster.check()
    assert result.verdict != "refuted", str(result)


# --- state machines


def run_machine(file: Path, *, suite: str | None, checks: list[str], model: str, client_names: list[str | None]):
    """Return the verdict of a `ClusterMachine` with a rule for writes and one for reads, and its explanation."""
    names = st.sampled_from(client_names)
    keys = st.sampled_from("xy")

    class Machine(ClusterMachine):
        @rule(client=names, node=any_node, key=keys)
        def write(self, client, node, key):
            call = ("add", self.unique()) if model == "set" else ("put", key, self.unique())
            self.call(*call, at=node, client=client)

        @rule(client=names, node=any_node, key=keys)
        def read(self, client, node, key):
            call = ("read",) if model == "set" else ("get", key)
            self.call(*call, at=node, client=client)

    Machine.system, Machine.suite, Machine.checks = file, suite, checks
    # Only the verdict matters, so a failure is not shrunk.
    default = hypothesis.settings.get_profile("default")
    settings = hypothesis.settings(default, derandomize=True, database=None, phases=[hypothesis.Phase.generate])
    try:
        Machine.run(settings)
    except RefutedError as error:
        return "refuted", error
    except UndecidedError as error:
        return "undecided", error
    return "upheld", None


@needs_services
@pytest.mark.parametrize("row", select_rows(ROWS))
def test_machine_on_service(row, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    file = write_service(row, tmp_path)
    verdict, error = run_machine(file, suite=None, checks=[], model=row.model, client_names=["ann", "bob"])
    assert verdict == expected_verdict(row), error


@pytest.mark.parametrize("row", select_rows(IN_SUITE, slow=["causal only gossips"]))
def test_machine_in_suite(row, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    # The suite has only maps, so its own claims must decide a guarantee about writes.
    checks = row.consistency.split(",") if row.model == "kv" else []
    verdict, error = run_machine(
        write_node(row, tmp_path), suite=row.suite, checks=checks, model="kv", client_names=[None]
    )
    assert verdict == expected_verdict(row), error
