"""After a fault, an exception in an installed package is a crash of the node, and no mistake in the user's code."""

import pytest
from service_runs import SECOND, run

from upheld import Fault

pytestmark = [pytest.mark.linux("runs simulated services"), pytest.mark.slow]

LIBRARY = """
import queue

def take():
    queue.Queue().get_nowait()

def check():
    assert False

def call(function):
    function()
"""
SERVICE = """
import time
from types import SimpleNamespace
import library

def start(machine):
    time.sleep(2)
    if machine.name == "n1":
        {statement}
    time.sleep(99)

SERVICE = SimpleNamespace(start=start, connect=None, perform=id, definite=())
"""
CRASH = Fault(fault="crash", nodes=("n2",), at_ns=SECOND, undo_after_ns=0)
PAUSE = Fault(fault="pause", nodes=("n2",), at_ns=SECOND, undo_after_ns=2 * SECOND)


@pytest.mark.parametrize(
    ("statement", "cases"),
    [
        pytest.param("library.take()", {None: True, CRASH: False, PAUSE: False}, id="in the library"),
        pytest.param("library.call(lambda: 1 / 0)", {CRASH: True}, id="in a callback"),
        pytest.param("library.check()", {CRASH: True}, id="assertion"),
    ],
)
def test_only_an_exception_of_the_library_after_a_fault_is_no_mistake(tmp_path, monkeypatch, statement, cases):
    packages = tmp_path / "site-packages"
    (packages / "library-1.0.dist-info").mkdir(parents=True)
    (packages / "library.py").write_text(LIBRARY)
    monkeypatch.syspath_prepend(packages)
    (tmp_path / "service.py").write_text(SERVICE.format(statement=statement))
    for fault, is_mistake in cases.items():
        [error] = run(tmp_path / "service.py", nodes=2, until_s=4, faults=(fault,) if fault else ()).errors
        assert error.is_programming_error == is_mistake, fault
