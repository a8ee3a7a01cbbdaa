"""Loading, interrupting and blaming the user's code."""

import json
import os
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from importlib import import_module
from unittest.mock import DEFAULT, patch

import numpy as np
import pytest

import upheld
from upheld.checkers.assess import assess
from upheld.cli.signals import interrupt_on_signals
from upheld.usercode import time_limits
from upheld.usercode.blame import choose_line, locate
from upheld.usercode.loading import load_object, split_source
from upheld.usercode.naming import source_of
from upheld.usercode.ownership import owner
from upheld.usercode.stopping import RunControl
from upheld.usercode.time_limits import TimeUp, time_limit

HISTORY = "0 invoke write 1\n0 ok write\n1 invoke read\n1 ok read 1"


@pytest.fixture
def project(tmp_path, monkeypatch):
    """A working directory on the import path, whose modules are forgotten afterward."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [str(tmp_path), *sys.path])
    for file in ("faults_of_shop.py", "shop_package/faults_of_shop.py", "json.py"):
        (tmp_path / file).parent.mkdir(exist_ok=True)
        (tmp_path / file).write_text("class Busy(Exception): pass\ndef fail(): __import__('json').loads('')\n")
    before = set(sys.modules)
    yield tmp_path
    for name in set(sys.modules) - before:
        if "_shop" in name or name.startswith("shop_"):
            del sys.modules[name]


@pytest.mark.parametrize("module", ["faults_of_shop", "shop_package.faults_of_shop"])
@pytest.mark.parametrize("is_imported_first", [True, False])
def test_a_file_is_one_module_whether_it_is_named_or_imported(project, module, is_imported_first):
    if is_imported_first:
        import_module(module)
    by_path = load_object(f"{module.replace('.', '/')}.py:Busy")
    assert by_path is import_module(module).Busy is load_object(f"{module}:Busy")
    assert load_object(source_of(by_path)) is by_path


def test_files_with_the_same_name_are_different_modules(project):
    inner, outer = load_object("shop_package/faults_of_shop.py:Busy"), load_object("faults_of_shop.py:Busy")
    assert inner is not outer
    assert outer.__module__ == "faults_of_shop"


def test_a_file_does_not_replace_the_module_that_owns_its_name(project):
    assert load_object("json.py:Busy").__module__ != "json"
    assert sys.modules["json"] is json


@pytest.mark.parametrize("statement", ["raise KeyError(7)", "raise SystemExit(0)"])
def test_an_import_error_names_its_line_and_leaves_no_module(project, statement):
    (project / "shop_broken.py").write_text(f"\n{statement}\n")
    with pytest.raises(upheld.UsageError, match=r"shop_broken.py: cannot be imported: .* \(at shop_broken.py:2\)"):
        load_object("shop_broken.py:Name")
    assert not [name for name in sys.modules if name.startswith("shop_broken")]


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ("a.py:B", ("a.py", "B")),
        ("a.b", ("a.b", "")),
        (r"C:\a.py", (r"C:\a.py", "")),
        (r"C:\a.py:B", (r"C:\a.py", "B")),
    ],
)
def test_a_source_is_split_after_its_file(source, expected):
    assert split_source(source) == expected


@pytest.mark.parametrize(
    ("file", "expected"),
    [(__file__, "user"), (np.__file__, "library"), (json.__file__, "stdlib"), (time_limits.__file__, "upheld")],
)
def test_owner(file, expected):
    assert owner(file) == expected


def test_an_error_is_located_in_the_innermost_line_of_the_user(project):
    with pytest.raises(json.JSONDecodeError) as raised:
        load_object("faults_of_shop.py:fail")()
    assert locate(raised.value) == (str(project / "faults_of_shop.py"), 2, "fail")


@pytest.fixture(params=["interval timer", "main thread without one", "other thread"])
def call(request, monkeypatch):
    """Calls a function with each mechanism that interrupts it."""
    if request.param == "main thread without one":
        monkeypatch.setattr(time_limits, "_ALARMS", {})
    with ThreadPoolExecutor(1) as pool:
        yield lambda function: pool.submit(function).result() if request.param == "other thread" else function()


def spin():
    end = time.monotonic() + 30
    while time.monotonic() < end:
        with suppress(Exception):
            sum(range(100))
    raise AssertionError("it was not interrupted")


@pytest.mark.parametrize("clock", ["wall", "cpu"])
def test_except_exception_cannot_swallow_a_limit(call, clock):
    def run():
        with pytest.raises(TimeUp) as raised, time_limit(0.01, clock=clock):
            spin()
        assert "spin" in [each.name for each in raised.traceback]

    call(run)


def test_a_block_that_catches_everything_is_interrupted_again_and_still_fails(call):
    def run():
        with pytest.raises(TimeUp), time_limit(0.01, repeat_s=0.01):  # noqa: PT012
            for _ in range(2):
                with suppress(time_limits.Stop):
                    spin()

    call(run)


@pytest.mark.parametrize(("outer_s", "inner_s", "expected"), [(500, 0.01, "inner"), (0.01, 500, "outer")])
def test_each_of_two_nested_limits_ends_its_own_block(call, outer_s, inner_s, expected):
    def run():
        try:
            with time_limit(outer_s):
                with suppress(TimeUp), time_limit(inner_s):
                    spin()
                return "inner"
        except TimeUp:
            return "outer"

    assert call(run) == expected


class SlowToFinalize:
    def __del__(self):
        spin()


@pytest.mark.parametrize("alarms", [time_limits._ALARMS, {}], ids=["interval timer", "watchdog"])
def test_a_limit_that_expires_in_a_finalizer_is_not_lost(monkeypatch, alarms):
    monkeypatch.setattr(time_limits, "_ALARMS", alarms)
    with pytest.raises(TimeUp) as raised, time_limit(0.01, repeat_s=0):  # noqa: PT012
        SlowToFinalize()
        spin()
    assert not isinstance(raised.value.__context__, AssertionError)


def test_an_interrupt_in_a_finalizer_is_not_lost():
    class Interrupted:
        def __del__(self):
            signal.raise_signal(signal.SIGTERM)

    with pytest.raises(KeyboardInterrupt), interrupt_on_signals() as stopped:  # noqa: PT012
        Interrupted()
        spin()
    assert stopped.by == signal.SIGTERM


def test_a_limit_leaves_nothing_behind(call):
    def run():
        threads = threading.active_count()
        for limit_s in np.linspace(1e-6, 0.002, 50):  # it expires before, while and after the block ends
            with suppress(TimeUp), time_limit(limit_s):
                time.sleep(0.001)
        with time_limit(1e30):
            pass
        time.sleep(0.01)
        assert threading.active_count() == threads

    call(run)


@pytest.fixture
def alarms():
    if os.name != "posix":
        pytest.skip("needs SIGALRM")
    received = []
    previous = signal.signal(signal.SIGALRM, lambda *_: received.append(True))
    yield received
    signal.setitimer(signal.ITIMER_REAL, 0)
    signal.signal(signal.SIGALRM, previous)


def test_a_check_leaves_the_timer_of_its_caller_running(alarms):
    handler = signal.getsignal(signal.SIGALRM)
    signal.setitimer(signal.ITIMER_REAL, 1000)
    assess(upheld.parse(HISTORY), timeout_s=50)
    assert 900 < signal.getitimer(signal.ITIMER_REAL)[0] <= 1000
    assert signal.getsignal(signal.SIGALRM) is handler


def test_the_timer_of_the_caller_fires_inside_a_limit(alarms):
    signal.setitimer(signal.ITIMER_REAL, 0.01)
    with time_limit(50):
        while not alarms:
            time.sleep(0.001)
    assert alarms == [True]
    assert signal.getitimer(signal.ITIMER_REAL) == (0, 0)


def test_a_limit_of_zero_is_no_limit():
    with time_limit(0):
        time.sleep(0.01)


def test_an_error_after_a_failure_does_not_hide_it():
    notes = []
    with RunControl(notify=notes.append) as control, control.after_failure():
        raise upheld.UsageError("the program does not start")
    assert notes == ["stopped after the failure: the program does not start"]


@pytest.mark.parametrize(("method", "event"), [("__enter__", "return"), ("__exit__", "call")])
def test_a_limit_that_expires_at_the_edge_of_a_stoppable_block_does_not_escape(alarms, method, event):
    def expire(frame, kind, _):
        if frame.f_back is caller and (frame.f_code.co_name, kind) == (method, event):
            with patch.multiple(time_limits._ALARMS["wall"], _now=lambda: time.monotonic() + 60, _set_timer=DEFAULT):
                signal.getsignal(signal.SIGALRM)(signal.SIGALRM, frame)
            alarms.append(method)

    caller = sys._getframe()
    sys.setprofile(expire)
    try:
        with RunControl(time_limit_s=50).stoppable():
            pass
    finally:
        sys.setprofile(None)
    assert alarms == [method]


@pytest.mark.parametrize(
    ("stack", "expected"),
    [
        pytest.param([("node.py", 9), ("node.py", 3)], "node.py:9", id="one file"),
        pytest.param([("trie.py", 7), ("node.py", 9), ("node.py", 3)], "trie.py:7, called from node.py:9", id="two"),
    ],
)
def test_the_line_of_a_hang_includes_the_file_of_the_handler(monkeypatch, tmp_path, stack, expected):
    monkeypatch.chdir(tmp_path)
    assert choose_line([(str(tmp_path / file), line) for file, line in stack]) == expected
