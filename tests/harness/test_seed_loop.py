"""The loop over seeds stops at a failure, and never repeats a run against a real system."""

from functools import partial
from threading import Lock

import pytest

from upheld import UsageError
from upheld.harness.campaigns.seed_loop import SeedLoop
from upheld.usercode.stopping import RunControl

DYING = """
import os

def run(seed, control):
    if seed == 0:
        with open(__file__ + ".log", "a") as log:
            log.write("started")
        os._exit(1)
"""


@pytest.mark.parametrize(("keep_going", "expected"), [(False, [0, 1, "shrink"]), (True, [0, 1, "shrink", 2, 3])])
def test_only_keep_going_continues_after_a_failure(keep_going, expected):
    events = []
    loop = SeedLoop(range(4), lambda seed: events.append(seed) or seed > 0, RunControl(), keep_going)
    loop.run(loop.remaining_seeds(), lambda: events.append("shrink"))
    assert events == expected


@pytest.mark.slow
def test_a_run_whose_worker_died_is_not_repeated(tmp_path, monkeypatch):
    (tmp_path / "dying_run.py").write_text(DYING)
    monkeypatch.syspath_prepend(tmp_path)
    loop = SeedLoop(range(2), bool, RunControl(), keep_going=True)
    with pytest.raises(UsageError, match=r"seed 0 .*--jobs 1"):
        loop.run_each_once(__import__("dying_run").run, 2, print)
    assert (tmp_path / "dying_run.py.log").read_text() == "started"


@pytest.mark.slow
def test_a_run_that_cannot_be_sent_to_a_worker_is_an_error():
    loop = SeedLoop(range(2), bool, RunControl(), keep_going=True)
    with pytest.raises(TypeError, match="pickle"):
        loop.run_each_once(partial(print, Lock()), 2, print)
