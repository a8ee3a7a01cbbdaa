"""The memory limit of a real server, on this machine and on a host with `env` in place of ssh."""

import shlex
import socket
import sys

import pytest
from model_stores import make
from probing import eventually, unchecked

from upheld import Fault, Undecided, Upheld, UsageError, cluster

pytestmark = [pytest.mark.linux("starts real servers"), pytest.mark.slow]

SERVER = """
import mmap, os, socket, sys, time
reserved = mmap.mmap(-1, 1 << 28, flags=mmap.MAP_PRIVATE)
print("starts", flush=True)
if not os.fork():
    while not os.path.exists("grow"):
        time.sleep(0.05)
    used = b"x" * (80 << 20)
    time.sleep(60)
    os._exit(0)
listener = socket.create_server((sys.argv[1], int(sys.argv[2])))
while True:
    listener.accept()[0].close()
"""
COMMAND = [sys.executable, "-S", "-c", SERVER, "{host}", "{port}"]
BRIEFLY = {"seconds": 0.6, "settle": 0, "timeout": 30, "actions": ["get", "put"]}


@pytest.fixture(autouse=True)
def temporary_folders(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    monkeypatch.setenv("TMPDIR", str(tmp_path))


@pytest.fixture(params=["local", "remote"])
def place(request):
    if request.param == "local":
        return {"nodes": 1}
    with socket.create_server(("127.0.0.9", 0)) as listener:
        return {"hosts": [f"127.0.0.9:{listener.getsockname()[1]}"], "via": "env"}


def test_reserved_addresses_do_not_count(place):
    with cluster(COMMAND, memory="50M", **place) as servers:
        kill = Fault(fault="kill", at_ns=700_000_000, undo_after_ns=100_000_000)
        verdict = servers.exercise(make("kv"), "kv", faults=[kill], **BRIEFLY | {"seconds": 1})
        assert servers[0].log.read_text() == "starts\n" * 2
    assert (verdict.evidence["out_of_memory"], "memory" in unchecked(verdict)) == ([], False)


@pytest.mark.parametrize(("accept", "expected"), [((), Undecided), (["memory"], Upheld)])
def test_server_whose_child_exceeds_the_limit_is_killed_and_reported(place, accept, expected):
    with cluster(COMMAND, memory="50M", **place) as servers:
        node = servers.runner.targets.nodes["n1"]
        node.may_exit_after = "bit-flip"
        servers[0].run("touch grow")
        eventually(lambda: not node.is_running())
        verdict = servers.exercise(make("kv"), "kv", faults="calm", accept=accept, **BRIEFLY)
        assert servers[0].log.read_text() == "starts\n"
    assert (type(verdict), verdict.evidence["out_of_memory"]) == (expected, ["n1"])
    assert any(note.startswith("n1 reached the memory limit of 50 MiB") for note in verdict.notes)


def test_limit_that_is_reached_at_the_start_is_an_error():
    start = shlex.join([sys.executable, "-S", "-c", "import time; used = b'x' * (80 << 20); time.sleep(60)"])
    with (
        pytest.raises(UsageError, match="n1 reached the memory limit of 50 MiB"),
        cluster(start, nodes=1, memory="50M"),
    ):
        pass


def test_invalid_limit_is_rejected():
    with pytest.raises(UsageError, match="'lots' is not a memory size"), cluster(COMMAND, memory="lots"):
        pass
