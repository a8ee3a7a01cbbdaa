"""Processes and their folders, programs that misbehave, and commands that make no sense."""

from __future__ import annotations

import os
import select
import shlex
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from upheld.harness.programs.preload_time import library


@pytest.mark.slow
def test_a_folder_outlives_a_kill_and_not_a_wipe(maelstrom, program):
    command, options = f"{program('ids.c')} disk", "--nemesis"
    assert maelstrom("unique-ids", command, f"{options} kill")["verdict"] == "upheld"
    assert maelstrom("unique-ids", command, f"{options} wipe")["verdict"] == "refuted"


@pytest.mark.slow
@pytest.mark.linux("reads /proc")
def test_a_run_leaves_no_process_and_no_open_file(maelstrom, program):
    def held():
        return {*Path("/proc/thread-self/children").read_text().split(), *Path("/proc/self/fd").iterdir()}

    before, processors = held(), os.sched_getaffinity(0)
    maelstrom("unique-ids", program("ids.c"), "--nemesis kill,wipe,pause")
    assert held() <= before
    assert os.sched_getaffinity(0) == processors


@pytest.mark.posix("uses a named pipe and signals")
@pytest.mark.parametrize("name", ["SIGKILL", pytest.param("SIGTERM", marks=pytest.mark.long)])
@pytest.mark.slow
def test_a_program_and_its_children_end_with_upheld(name, script, tmp_path):
    os.mkfifo(fifo := tmp_path / "alive")
    command = script(f"held = open({str(fifo)!r}, 'w'); os.fork(); time.sleep(120)")
    arguments = ["maelstrom", "-w", "echo", "--bin", command, "--node-count", "1", "--time", "real"]
    environment = os.environ | {"TMPDIR": str(tmp_path)}
    with (
        subprocess.Popen([sys.executable, "-m", "upheld", *arguments], cwd=tmp_path, env=environment) as parent,
        fifo.open() as alive,
    ):
        parent.send_signal(signal.Signals[name])
        assert select.select([alive], [], [], 60)[0], "somebody still holds it open"


@pytest.mark.parametrize(
    ("line", "kind", "said"),
    [
        ("sys.exit(3)", "node-exited", "exited with status 3"),
        ("print('hello')", "malformed-message", "logs belong on standard error): hello"),
        ("out['dest'] = 'n9'", "unknown-destination", "sent to 'n9'"),
        ("del reply['echo']", "malformed-reply", "`echo` is missing"),
        ("del reply['in_reply_to']", "unavailable", "0 of "),
    ],
)
@pytest.mark.sampled
def test_a_node_that_breaks_the_protocol_is_refuted(line, kind, said, maelstrom, script):
    anomaly = maelstrom("echo", script(line), "--node-count 1")["anomaly"]
    assert anomaly["kind"] == kind
    assert said in anomaly["story"][0]


@pytest.mark.parametrize(
    ("options", "said"),
    [
        ("--bin ./none", "there is no program ./none"),
        ("--bin ''", "the command is empty"),
        ("--bin 'sh -c \"echo no luck >&2\"'", "n1 exited with status 0\n    no luck"),
        pytest.param(
            "--bin 'sleep 100'",
            "did not answer init within 10 s",
            marks=pytest.mark.skipif(library() is None, reason="takes minutes without the preload library"),
        ),
        ("-w ecko", "did you mean echo"),
        ("--nemesis flood", "there are partition, kill"),
        ("--topology star", "there is no topology"),
        ("--concurrency 0", "2n for two"),
        ("--availability 2", "from 0 to 1"),
        ("--time-limit 1e30", "give a number"),
        ("--rate 1e8", "lower --rate"),
        ("-w echo --consistency-models serializable", "echo has its own checker"),
    ],
)
def test_what_makes_no_sense_is_misuse(options, said, upheld):
    result = upheld("maelstrom", "--bin", "cat", *shlex.split(options))
    assert result.status == 2
    assert said in result.err
