"""The commands that count as reads, compared with what Redis says of its own."""

import subprocess
import time
from pathlib import Path

import pytest
from redis import Redis

from upheld.harness.services.exchanges.following import Follower

pytestmark = pytest.mark.linux("starts Redis on a Unix socket")

WITHOUT_DATA = {"ping", "info", "time", "multi", "watch", "unwatch"}
"""Redis marks these neither as writes nor as reads."""


@pytest.fixture
def flags(tmp_path, monkeypatch):
    """Return the flags that `COMMAND` gives each command and subcommand, by names such as `xgroup|create`."""
    monkeypatch.chdir(tmp_path)  # the path of a socket must be short
    words = ["redis-server", "--port", "0", "--unixsocket", "redis.sock", "--save", ""]
    with subprocess.Popen(words, stdout=subprocess.DEVNULL) as server:
        try:
            while server.poll() is None and not Path("redis.sock").exists():
                time.sleep(0.01)
            with Redis(unix_socket_path="redis.sock", decode_responses=True) as client:
                client.set_response_callback("COMMAND", lambda reply, **_: reply)
                commands = client.execute_command("COMMAND")
        finally:
            server.terminate()
    return {each[0]: set(each[2]) for command in commands for each in (command, *command[9])}


def follow(name):
    """Return the steps of a command with one argument."""
    words = [*name.split("|"), "key"]
    follower = Follower()
    follower.on_written(f"*{len(words)}\r\n{''.join(f'${len(word)}\r\n{word}\r\n' for word in words)}".encode())
    return list(follower.on_received(b":1\r\n"))


def test_each_write_is_a_step_that_meets_a_kill(flags):
    writes = {name for name in flags if "write" in flags[name]}
    assert {"zremrangebyscore", "georadiusbymember", "xgroup|create"} <= writes
    assert {name for name in writes if not any(step.is_visible for step in follow(name))} == set()


def test_each_of_our_reads_is_one(flags):
    reads = {name for name in flags if any(not step.is_change for step in follow(name))}
    assert {"get", "zrangebyscore"} <= reads
    assert {name for name in reads if "readonly" not in flags[name]} <= WITHOUT_DATA
