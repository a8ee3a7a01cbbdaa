"""Packages that do their I/O in C reach no real socket, or are avoided if they are optional. Missing packages are skipped."""

import platform
import select
import socket
from importlib.util import find_spec

import pytest
import service_runs

from upheld import UsageError
from upheld.harness.plan import PlannedOperation
from upheld.harness.services.machines.host import close_servers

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
        ("pycurl", "the system call socket"),
        ("zmq", "zmq.Context"),
        ("uvloop", "uvloop's event loop"),
        ("gevent", "gevent's event loop"),
    ],
)
def test_it_is_refused_before_it_connects(package, call):
    with pytest.raises(UsageError, match=rf"^native_packages.py:\d+.*: {call}"):
        pytest.fail(f"it returned {use(package)}")


@pytest.mark.skipif(platform.machine() != "x86_64", reason="sockets in C need x86-64")
def test_psycopg_dials_the_simulated_network():
    assert "Connection refused" in use("psycopg")[0]


def test_psycopg_is_refused_if_its_sockets_cannot_be_simulated(tmp_path, monkeypatch):
    (tmp_path / "sitecustomize.py").write_text("import sys\nsys.maxsize = 2**31 - 1")  # no filter fits 32 bits
    monkeypatch.syspath_prepend(tmp_path)
    close_servers()
    try:
        with pytest.raises(UsageError, match=r"psycopg.connect\(\) cannot be simulated; .* Linux on x86-64"):
            use("psycopg")
    finally:
        close_servers()


def test_uvicorn_does_without_uvloop_and_stops_on_a_signal():
    assert use("uvicorn", "uvloop") == ["asyncio.unix_events"]


def test_aiohttp_does_without_aiodns_and_stops_on_a_signal():
    assert use("aiohttp", "aiodns") == ["ThreadedResolver"]


def test_psutil_finds_the_process():
    assert use("psutil") == [True]


def test_trio_runs_in_virtual_time():
    assert use("trio") == [600]
