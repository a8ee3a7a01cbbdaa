"""Reading the stacks of all threads cannot deadlock, and leaves the garbage collector as it was."""

import gc
import subprocess
import sys
import threading
import time
from pathlib import Path

import pytest

import upheld
from upheld.usercode.stacks import current_frames

COLLECTS_DURING_THE_CALL = """
import faulthandler, gc, sys, threading
from upheld.usercode.stacks import current_frames

def enable_collector(event, _arguments):
    if event == "sys._current_frames":
        gc.enable()

def read_stacks():
    return current_frames()

if sys.argv[1] == "enabled meanwhile":
    sys.addaudithook(enable_collector)  # as another thread could, at the worst moment
faulthandler.dump_traceback_later(20, exit=True)
gc.freeze()
for allocations in range(30):
    gc.collect()
    gc.set_threshold(10**6)
    cycle = [threading.local()]
    cycle.append(cycle)
    del cycle
    gc.set_threshold(gc.get_count()[0] + allocations % 10)
    read_stacks()
"""


@pytest.mark.parametrize("collector", ["enabled", "enabled meanwhile"])
def test_a_collection_that_is_due_does_not_deadlock(collector):
    command = [sys.executable, "-c", COLLECTS_DURING_THE_CALL, collector]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr


def test_a_disabled_collector_stays_disabled():
    gc.disable()
    try:
        assert threading.get_ident() in current_frames()
        assert not gc.isenabled()
    finally:
        gc.enable()


def test_concurrent_calls_keep_the_collector_off_and_then_restore_it(monkeypatch):
    def read_slowly():
        time.sleep(0.01)
        seen.append(gc.get_threshold()[0])

    seen = []
    thresholds = gc.get_threshold()
    monkeypatch.setattr(sys, "_current_frames", read_slowly)
    threads = [threading.Thread(target=current_frames) for _ in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert seen == [0, 0, 0, 0]
    assert gc.get_threshold() == thresholds


def test_no_other_module_makes_the_call():
    root = Path(upheld.__file__).parent
    packages = [each.parent for each in root.glob("*/__init__.py")]
    files = [file for package in packages for file in package.rglob("*.py")]
    assert [file.name for file in files if b"sys._current_frames" in file.read_bytes()] == ["stacks.py"]
