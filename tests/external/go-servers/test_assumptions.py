"""Programs that assume more than Linux guarantees lose data in each runtime, and their corrected twins do not."""

import pytest
from step_scripts import SECOND, results

from upheld import Fault
from upheld.harness.plan import Occurrence
from upheld.histories.trace import INTERRUPTED

pytestmark = pytest.mark.linux("runs simulated services")

VERSIONS = "; ".join(f"put-numbered v{number}" for number in range(8))


def crash(cause, at_s=15, down_s=0):
    return Fault(fault="crash", nodes=("n1",), cause=cause, at_ns=at_s * SECOND, undo_after_ns=down_s * SECOND)


def kill_on(event, k):
    return Fault(fault="crash", cause="kill", on=Occurrence("n1", event, k), undo_after_ns=0)


def last_observations(run):
    return [each[-1] for each in results(run)]


def test_a_store_must_sort_a_listing(run_in_each_runtime):
    def read_versions(**fields):
        return last_observations(run_in_each_runtime(f"{VERSIONS}; get-unsorted", "get-sorted", **fields))

    unsorted, in_order = zip(*(read_versions(seed=seed) for seed in range(3)), strict=True)
    assert set(unsorted) != {"v7"}
    assert set(in_order) == {"v7"}


def test_the_order_of_a_listing_follows_the_seed_and_outlasts_a_reboot(run_in_each_runtime):
    def list_twice(seed):
        scripts = f"{VERSIONS}; sync; order .", "order ."
        return last_observations(run_in_each_runtime(*scripts, faults=(crash("power-loss"),), seed=seed))

    before, after = list_twice(0)
    assert list_twice(0) == [before, after] == [before, before]
    assert list_twice(1)[0] != before


@pytest.mark.parametrize(
    ("put", "faults", "expected"),
    [
        pytest.param("put-timed", (crash("power-loss"),), "old", id="power loss"),
        pytest.param("put-timed", (crash("halt"),), "old", id="halt"),
        pytest.param("put-timed", (crash("kill", 14, down_s=3), crash("halt")), "old", id="halt after a kill"),
        pytest.param("put-timed", (crash("kill"),), "new", id="kill"),
        pytest.param("put-numbered", (crash("power-loss"),), "new", id="corrected"),
    ],
)
def test_a_store_must_not_save_the_monotonic_time(run_in_each_runtime, put, faults, expected):
    run = run_in_each_runtime(f"{put} old; sync", f"{put} new; get-sorted", faults=faults)
    assert last_observations(run)[1] == expected


def test_each_machine_has_its_own_monotonic_clock_and_keeps_it_after_a_kill(run_in_each_runtime):
    run = run_in_each_runtime("monotonic; relay n2:7000 monotonic", "monotonic", nodes=2, faults=(crash("kill"),))
    (first, other), (later,) = results(run)
    assert abs(int(other) - int(first)) > 10 * SECOND
    assert round((int(later) - int(first)) / SECOND) == 10


@pytest.mark.parametrize("cause", ["kill", "halt"])
def test_the_runtime_of_go_reads_the_monotonic_clock_of_its_machine(scripted, cause):
    scripts = ["monotonic; nanotime; wall"] * 2
    run = scripted.run(*scripts, faults=(crash(cause),))
    monotonic_ns, nanotime_ns, wall_ns = zip(*(map(int, each) for each in results(run)), strict=True)
    assert nanotime_ns == pytest.approx(monotonic_ns, abs=SECOND / 10)
    assert wall_ns[1] - wall_ns[0] == pytest.approx(10 * SECOND, abs=SECOND / 10)


@pytest.fixture
def run_with_busy_start(run_in_each_runtime):
    """Return a function that runs a server whose first start changes files over 40 times, syncs, and has no `ready`."""
    service = f"BUSY_{run_in_each_runtime.keywords['service']}"
    return lambda *scripts, **fields: run_in_each_runtime(*scripts, service=service, **fields)


@pytest.mark.parametrize(
    ("replacement", "expected"),
    [
        pytest.param("unlink a; rename b a", {"old", "errno 2", "new"}, id="removes first"),
        pytest.param("rename b a", {"old", "new"}, id="corrected"),
    ],
)
def test_the_start_does_not_use_up_the_kills(run_with_busy_start, replacement, expected):
    def load_after_kill(k):
        scripts = "save a old", f"save b new; {replacement}", "load a"
        run = run_with_busy_start(*scripts, faults=(kill_on("file_change", k),))
        return last_observations(run)[-1]

    assert {load_after_kill(k) for k in (4, 5, 6)} == expected


def test_a_kill_can_wait_for_a_change_of_the_start(run_with_busy_start):
    faults = kill_on("early_file_change:remove", 20), kill_on("file_change:remove", 1)
    run = run_with_busy_start("save a x; unlink a", "list .", faults=faults, trace="full")
    assert [note.facts for note in run.evidence.trace.of_kind(INTERRUPTED)] == [("removed scratch",), ("removed a",)]


def test_the_start_does_not_use_up_the_power_losses_during_syncs(run_with_busy_start):
    loss = Fault(fault="crash", cause="power-loss", on=Occurrence("n1", "dirty_sync", 1), undo_after_ns=0)
    run = run_with_busy_start("save a x; sync", "load a", faults=(loss,))
    assert last_observations(run)[-1] == "errno 2"
