"""The client loop: rounds, stalls, the controls that a world has over it, and locks that are held for long."""

import subprocess
import sys
import threading
import time
from collections import defaultdict
from contextlib import ExitStack
from types import SimpleNamespace

import pytest

from upheld import Refuted, Upheld, UsageError, exercise, record
from upheld.harness.clients import rounds, stalls
from upheld.harness.clients.call_thread import in_background
from upheld.harness.clients.client_run import ThreadClient
from upheld.harness.clients.loop import ClientLoop
from upheld.specs.objects import model_named
from upheld.specs.workloads import locks, workload_for


@pytest.fixture
def new_loop(tmp_path):
    def make(count, invoke=lambda _: None, **options):
        workload = workload_for(model_named("kv"), ["get", "put"])
        clients = [ThreadClient(invoke, workload, recorder, number, count, 0) for number in range(count)]
        loop = ClientLoop(workload, clients, seed=0, timeout_s=1, **options)
        stack.callback(loop.stop)
        for client in clients:
            stack.callback(client.thread.close)
        return loop, clients

    with record(tmp_path / "history.jsonl") as recorder, ExitStack() as stack:
        yield make


def keys_of(client, prefix):
    return [each.call.key for each in client.attempts if each.call.key.startswith(prefix)]


def test_all_clients_use_the_key_of_a_round_and_also_run_freely(new_loop, monkeypatch):
    monkeypatch.setattr(rounds, "WAIT_MAX_S", 60)
    loop, clients = new_loop(3)
    for future in [in_background(loop.run, client, 60) for client in clients]:
        future.result()
    assert len({tuple(dict.fromkeys(keys_of(client, "r")))[:4] for client in clients}) == 1
    assert all(keys_of(client, "r") and keys_of(client, "k") for client in clients)


def test_a_client_that_missed_a_round_is_not_awaited_again(monkeypatch):
    barrier = rounds.Rounds([0, 1], 0, 0)
    first = barrier.join(0, 0)
    monkeypatch.setattr(rounds, "WAIT_MAX_S", 3600)
    assert barrier.join(0, 0) is not first


def test_free_running_has_neither_rounds_nor_stalls(new_loop):
    profiles = set()
    loop, (client,) = new_loop(1, lambda _: profiles.add(sys.getprofile()), runs_freely=lambda: True)
    loop.run(client, 40)
    assert (keys_of(client, "r"), profiles) == ([], {None})


def test_a_write_can_be_held_back(new_loop):
    allowed, is_waiting = threading.Event(), threading.Event()

    def before_write():
        is_waiting.set()
        allowed.wait()

    loop, (client,) = new_loop(1, before_write=before_write)
    running = in_background(loop.run, client, 40)
    is_waiting.wait()
    before = {each.call.action for each in client.attempts}
    allowed.set()
    running.result()
    assert "put" not in before
    assert "put" in {each.call.action for each in client.attempts}


def test_the_rate_limits_calls_and_a_stop_ends_all_waiting(new_loop):
    loop, clients = new_loop(2, rate=1e-5)
    running = in_background(loop.run, clients[0])
    time.sleep(0.05)
    loop.stop()
    running.result(60)
    assert not clients[0].attempts


@pytest.mark.parametrize(("file", "expected"), [("/project/store.py", {1, 2, 3}), ("/site-packages/store.py", {3})])
def test_stalls_are_short_and_reach_other_files_of_the_user_only(monkeypatch, file, expected):
    module, done, lengths = {}, [], defaultdict(list)
    exec(compile("def work(done): done.append(1); done.append(2); done.append(3)", file, "exec"), module)
    clock = SimpleNamespace(sleep=lambda seconds: lengths[len(done)].append(seconds), perf_counter=time.perf_counter)  # noqa: PLW0108
    monkeypatch.setattr(stalls, "time", clock)

    def client():
        module["work"](done)

    staller = stalls.Stalls(client, 0, 0)
    for _ in range(50):
        done.clear()
        staller.call("put", client, stalls.stall_limit(0.01, 5))
    assert set(lengths) == expected
    assert max(map(max, lengths.values())) <= 0.0001
    assert sys.getprofile() is None


def test_waiting_for_a_stalled_client_does_not_lengthen_stalls(monkeypatch):
    lengths, waits = [], []
    monkeypatch.setattr(stalls, "time", SimpleNamespace(sleep=lengths.append, perf_counter=lambda: sum(waits)))

    def client():
        waits.append(1 if sys.getprofile() else 0.001)

    staller = stalls.Stalls(client, 0, 0)
    for limit_s in [0, 1, 1, 1] * 20:
        staller.call("put", client, limit_s)
    assert 0.003 < max(lengths) <= 0.004


RACE = """
import sys, upheld

def ask(call):
    global total, stops
    if call.action == "read":
        return total
    if sys.getprofile():
        if stops and call.process == 0:
            stops = False
            breakpoint()
        tracer = sys.gettrace()
        total = sum([total, call.argument])
        assert sys.gettrace() is tracer
    else:
        total += call.argument

total, stops = 0, "debug" in sys.argv
print(type(upheld.exercise(ask, "counter", operations=60, timeout=100)).__name__)
"""


def run_python(folder, *arguments, typed=""):
    (folder / "race.py").write_text(RACE)
    command = [sys.executable, *arguments]
    return subprocess.run(command, cwd=folder, input=typed, capture_output=True, text=True, check=True).stdout


@pytest.mark.slow
def test_coverage_sees_the_lines_of_stalled_calls(tmp_path):
    pytest.importorskip("coverage")
    assert "Refuted" in run_python(tmp_path, "-m", "coverage", "run", "--include=race.py", "race.py")
    assert "%   10-11\n" in run_python(tmp_path, "-m", "coverage", "report", "-m")  # all but the breakpoint


@pytest.mark.slow
def test_a_debugger_steps_through_a_stalled_call(tmp_path):
    output = run_python(tmp_path, "race.py", "debug", typed="step\nstep\nstep\ncontinue\n")
    assert "-> assert sys.gettrace() is tracer" in output
    assert "on_event" not in output


@pytest.mark.parametrize(("hold_locks", "expected"), [(0, Upheld), ("5s", Upheld), (100, Refuted)])
def test_a_lease_expires_only_if_the_lock_is_held_for_longer(monkeypatch, hold_locks, expected):
    slept, expiry, guard = [], [], threading.Lock()
    monkeypatch.setattr(locks, "time", SimpleNamespace(sleep=slept.append, monotonic=lambda: sum(slept)))

    def lease(call):
        with guard:
            if call.action == "release":
                return expiry.clear()
            is_free = not expiry or expiry[-1] < sum(slept)
            if is_free:
                expiry.append(sum(slept) + 60)
            return is_free

    verdict = exercise(lease, "mutex", operations=10, hold_locks=hold_locks)
    assert isinstance(verdict, expected)
    assert any("a lease may have expired" in note for note in verdict.notes) == (expected is Refuted)


@pytest.mark.parametrize(("model", "duration"), [("kv", 1), ("mutex", -1), ("mutex", "soon"), ("mutex", float("inf"))])
def test_holding_needs_a_lock_and_a_duration(model, duration):
    with pytest.raises(UsageError, match="hold"):
        exercise(lambda _: None, model, hold_locks=duration)
