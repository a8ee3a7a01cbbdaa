"""Packages that do their I/O in C are refused, or avoided if they are optional. Missing packages are skipped."""

import select
import socket
from importlib.util import find_spec

import pytest
import service_runs

from upheld import UsageError
from upheld.harness.plan import PlannedOperation

pytestmark = [pytest.mark.long, pytest.mark.linux("runs simulated services")]


def use(package, *others):
    if missing := [each for each in (package, *others) if not find_spec(each)]:
        pytest.skip(f"needs {missing[0]}")
    with socket.create_server(("127.0.0.1", 0)) as listener:
        operation = PlannedOperation(0, 0, package, argument=listener.getsockname()[1])
        try:
            return service_runs.results(service_runs.run("native_packages.py", operation))
        finally:
            assert select.select([listener], [], [], 0)[0] == []


@pytest.mark.parametrize(
    ("package", "call"),
    [
        ("psycopg", "psycopg.connect"),
        ("pycurl", "the system call socket"),
        ("zmq", "zmq.Context"),
        ("uvloop", "uvloop's event loop"),
        ("gevent", "gevent's event loop"),
    ],
)
def test_it_is_refused_before_it_connects(package, call):
    with pytest.raises(UsageError, match=rf"^native_packages.py:\d+.*: {call}"):
        pytest.fail(f"it returned {use(package)}")


def test_uvicorn_does_without_uvloop_and_stops_on_a_signal():
    assert use("uvicorn", "uvloop") == ["asyncio.unix_events"]


def test_aiohttp_does_without_aiodns_and_stops_on_a_signal():
    assert use("aiohttp", "aiodns") == ["ThreadedResolver"]


def test_psutil_finds_the_process():
    assert use("psutil") == [True]


def test_trio_runs_in_virtual_time():
    assert use("trio") == [600]
