"""A hang in real time, or a violation that does not recur, is never a pass, and is saved with its evidence."""

import json
import os
import queue
import threading
from contextlib import suppress
from itertools import count
from pathlib import Path

import pytest

from upheld import Refuted, Undecided, Upheld, stress
from upheld.harness.threads import long_sequences
from upheld.harness.threads.control import scheduler
from upheld.harness.threads.search import shrink

pytestmark = pytest.mark.slow

# The socket stands for the connection to a server. A signal is lost if it comes between the test and the subscription.
CLIENT = """
import socket

class Client:
    def __init__(self):
        self._is_busy, self._waiters = False, []

    def work(self):
        if self._is_busy:
            ours, theirs = socket.socketpair()
            with ours, theirs:
                ours.settimeout(10)
                self._waiters.append(theirs)
                ours.recv(1)
                return
        self._is_busy = True
        self._is_busy = False
        for each in self._waiters:
            each.close()
"""


@pytest.fixture(autouse=True)
def _short_searches(monkeypatch):
    monkeypatch.setattr(long_sequences, "LENGTHS", (8, 32, 32))
    monkeypatch.setattr(shrink, "STEPS_MAX", 0)
    monkeypatch.setattr(scheduler, "HANG_POLLS", 15)


@pytest.fixture
def wait_for_reply():
    reader, writer = os.pipe()
    yield lambda: os.read(reader, 1)
    os.close(writer)
    os.close(reader)


def journal(at_twentieth_entry):
    """Return a class that only long sequences fill."""

    class Journal:
        def __init__(self):
            self._entries, self._guard = 0, threading.Lock()

        def add(self):
            with self._guard:
                self._entries += 1
                if self._entries == 20:
                    at_twentieth_entry(self._guard)

    return Journal


def stress_briefly(factory, invariant=lambda _: True, **options):
    return stress(factory, invariant=invariant, threads=2, operations=1, runs=8, **options)


def test_a_hang_against_a_server_is_saved_with_its_schedule(upheld):
    Path("lost_signal.py").write_text(CLIENT)
    found = upheld("stress", "lost_signal.py:Client", "--allow=network", "--threads=2", "--operations=1", "--runs=200")
    (plan,) = Path("runs").glob("stress/*/stress.json")
    assert json.loads(plan.read_text())["switches"]
    assert "upheld replay" in found.out
    replayed = upheld("replay", "latest")
    for result in (found, replayed, upheld("show", "latest"), upheld("replay", "latest", "--as-test")):
        assert "ours.recv(1)" in result.out
        assert "preempted" in result.out
    assert found.status == replayed.status == upheld("check", plan.parent).status == 3
    assert "refuted" not in upheld("runs").out


@pytest.mark.parametrize("entries", [pytest.param(1, id="test for determinism"), pytest.param(20, id="long sequence")])
def test_an_invariant_that_fails_once_is_undecided(entries, tmp_path):
    visits = count()
    result = stress_briefly(journal(id), lambda each: each._entries != entries or next(visits) > 0, store=tmp_path)
    assert isinstance(result.verdict, Undecided)
    assert "the invariant fails after these calls" in result.verdict.reason
    assert len(result.history.operations) == len(result.plan.operations) == entries
    assert result.folder.is_dir()


@pytest.mark.parametrize(("preconditions", "expected"), [((), Undecided), (["cold start"], Upheld)])
def test_an_assertion_that_fails_once_is_undecided(preconditions, expected):
    visits = count()

    def flush(_):
        with suppress(Exception):
            assert next(visits), "cold start"

    assert isinstance(stress_briefly(journal(flush), preconditions=preconditions).verdict, expected)


def failing_once(position, fail):
    """Return a store that calls `fail` in one `get` of the whole test."""
    visits = count(1)

    class Store:
        def __init__(self):
            self._values, self._guard = {}, threading.Lock()

        def put(self, key: str, value: int):
            with self._guard:
                self._values[key] = value

        def get(self, key: str):
            if next(visits) == position:
                fail()
            with self._guard:
                return self._values.get(key)

    return Store


def corrupt():
    raise AssertionError("corrupt")


@pytest.mark.parametrize("position", [1, 7, 20, 40])
@pytest.mark.parametrize("model", [None, "kv"])
@pytest.mark.parametrize(("fail", "evidence"), [(corrupt, "corrupt"), (lambda: threading.Event().wait(), "waits")])
def test_one_failure_in_the_early_runs_is_saved(position, model, fail, evidence, tmp_path):
    result = stress(failing_once(position, fail), model=model, must_finish=True, runs=8, store=tmp_path)
    verdict = result.verdict
    assert evidence in (verdict.reason if isinstance(verdict, Undecided) else str(verdict.anomaly.explanation))
    assert result.folder.is_dir()


def test_a_probe_that_hangs_once_in_real_time_is_undecided(wait_for_reply):
    assert "outside the scheduler's control" in stress_briefly(failing_once(1, wait_for_reply)).verdict.reason


@pytest.mark.parametrize(("position", "expected"), [(0, Upheld), (20, Undecided)])
def test_an_assertion_may_reject_a_probed_argument_every_time(position, expected):
    visits = count(1)

    class Picky(journal(id)):
        def __init__(self, size: int = -7):
            assert size == -7
            super().__init__()

        def add(self, label: str = "default"):
            assert (label, next(visits) == position) == ("default", False)
            super().add()

    assert isinstance(stress_briefly(Picky).verdict, expected)


def test_a_long_sequence_that_hangs_in_real_time_is_undecided(wait_for_reply):
    result = stress_briefly(journal(lambda _: wait_for_reply()))
    assert isinstance(result.verdict, Undecided)
    assert "outside the scheduler's control" in result.verdict.reason
    assert len(result.history.operations) == 20


def test_a_hang_that_does_not_recur_is_shown_with_its_calls(wait_for_reply):
    visits = count()
    verdict = stress_briefly(journal(lambda _: next(visits) or wait_for_reply())).verdict
    assert "20. main thread  add() blocks" in verdict.reason
    assert "does not reproduce it" in verdict.notes[0]


def test_a_hang_in_the_sequential_programs_of_a_model_is_undecided(upheld, wait_for_reply, tmp_path):
    class Outbox(list):
        def enqueue(self, item):
            self.append(item)
            if len(self) == 12:
                wait_for_reply()

        def dequeue(self):
            return self.pop(0)

    result = stress_briefly(Outbox, model="queue", store=tmp_path)
    assert "outside the scheduler's control" in result.verdict.reason
    assert upheld("check", result.folder).status == 3


@pytest.mark.parametrize(
    ("options", "expected"), [({}, Undecided), ({"must_finish": ["add"]}, Refuted), ({"accept": ["add"]}, Upheld)]
)
def test_a_long_sequence_that_deadlocks_is_no_pass(options, expected):
    assert isinstance(stress_briefly(journal(lambda guard: guard.acquire()), **options).verdict, expected)


def test_a_long_sequence_may_fill_a_queue():
    verdict = stress_briefly(lambda: queue.Queue(20), methods=["put"], arguments={"block": [True]}).verdict
    assert isinstance(verdict, Upheld)
    assert any("ended at a blocked call of put" in entry.reason for entry in verdict.coverage)
