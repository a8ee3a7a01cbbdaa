"""Threads, clocks, randomness and module state on a simulated machine."""

from functools import partial

import pytest
import service_runs
from service_runs import results

from upheld import UsageError
from upheld.harness.plan import Interpreter, PlannedOperation
from upheld.harness.services.machines.host import close_servers

pytestmark = pytest.mark.linux("runs simulated services")

run = partial(service_runs.run, "standard_library.py")


@pytest.mark.slow
def test_all_clocks_are_virtual():
    assert results(run("clocks", "spin")) == [((100,) * 5, "2020", 2020), 2]


@pytest.mark.slow
@pytest.mark.determinism
def test_every_random_value_depends_on_the_seed():
    (one,), (other,) = (results(run("randomness", seed=seed)) for seed in range(2))
    assert all(a != b for a, b in zip(one, other, strict=True))


@pytest.mark.slow
def test_the_seed_decides_the_order_of_threads():
    orders = {results(run("threads", seed=seed))[0] for seed in range(5)}
    assert len(orders) > 1
    assert all(sorted(order) == [0, 1, 2, 3] for order in orders)


def test_the_threads_of_a_node_can_switch_after_a_seek():
    runs = (run(settings={"at_start": "seek_and_write"}, until_s=5, seed=seed) for seed in range(4))
    assert "overlapped" in {each.errors[0].message for each in runs}


def test_waiting_for_futures_does_not_depend_on_their_addresses():
    assert results(run("futures_in_lock_order")) == [tuple(range(20))]


def test_functions_from_before_the_simulation_keep_their_hashes():
    assert results(run("has_old_hash")) == [True]


def test_the_real_load_average_is_hidden():
    assert results(run("load_average")) == [(0, 0, 0)]


def test_machines_and_runs_share_no_module_state():
    operations = [PlannedOperation(client, at, "count_calls") for at, client in enumerate((0, 0, 1))]
    assert results(run(*operations)) == results(run(*operations)) == [(1, 1), (2, 2), (1, 1)]


def test_a_blocked_client_is_replaced():
    assert results(run("count_calls", "block", "count_calls")) == [(1, 1), "timeout", (1, 1)]


def test_an_exception_in_a_thread_is_recorded():
    (error,) = run("fail_in_thread").errors
    assert error.site.startswith("KeyError at standard_library.py:")


@pytest.mark.slow
@pytest.mark.determinism
def test_a_run_repeats_in_another_process_with_the_hash_seed_of_its_plan():
    actions = "strings", "objects", "callables", "sockets", "randomness", "threads", "tasks"
    first = run(*actions)
    close_servers()
    assert all(isinstance(each, tuple) for each in results(first)), results(first)
    assert run(*actions, trace="full").digest == first.digest
    assert results(run("strings", python=Interpreter(1))) != results(first)[:1]


@pytest.mark.slow
def test_a_result_must_be_json():
    with pytest.raises(UsageError, match="not_json returned b'3'"):
        run("not_json")
