"""How commands end when they cannot write, when nobody reads, and when somebody stops them: one sentence, nothing left."""

from __future__ import annotations

import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

STALE = "0 invoke write 7\n0 ok write\n1 invoke read\n1 ok read null\n"
FULL = Path("/dev/full")


@pytest.fixture
def stale(tmp_path: Path) -> Path:
    (tmp_path / "stale.txt").write_text(STALE)
    return tmp_path / "stale.txt"


def until(happens: Callable[[], object]) -> None:
    """Wait until it does; the patience with a test ends this."""
    while not happens():
        time.sleep(0.01)


def said(err: bytes) -> list[str]:
    """The lines on standard error, without the progress that is reported on a machine that is busy."""
    return [line for line in err.decode().splitlines() if not re.search(r" \.\.\. \d+ s$", line)]


@pytest.mark.slow
@pytest.mark.skipif(not FULL.exists(), reason="needs /dev/full")
@pytest.mark.parametrize(
    "command",
    [["check", "{}"], ["check", "{}", "--json"], ["convert", "{}", "-"], ["--help"], ["--version"]],
    ids=" ".join,
)
@pytest.mark.sampled
def test_a_full_disk_is_said_in_one_sentence(start: Callable[..., Any], stale: Path, command: list[str]) -> None:
    with FULL.open("wb") as full:
        process = start(*(word.format(stale) for word in command), stdout=full)
        _, err = process.communicate()
    assert process.returncode == 2
    assert re.fullmatch("upheld: .*No space left on device", "".join(said(err)))


@pytest.mark.slow
@pytest.mark.posix("closes standard output with sh")
def test_a_verdict_needs_no_output(stale: Path) -> None:
    command = f"exec {subprocess.list2cmdline([sys.executable, '-m', 'upheld', 'check', str(stale)])} >&-"
    done = subprocess.run(["sh", "-c", command], stderr=subprocess.PIPE, check=False)
    assert (done.returncode, said(done.stderr)) == (1, [])


@pytest.mark.slow
@pytest.mark.parametrize("name", ["SIGTERM", "SIGHUP"])
@pytest.mark.posix("sends a signal that the process handles")
def test_a_signal_leaves_no_half_of_a_file(start: Callable[..., Any], tmp_path: Path, name: str) -> None:
    number = signal.Signals[name]
    process = start("generate", tmp_path / "big.jsonl", "--operations", 1_000_000_000, "--quiet")
    until(lambda: any(path.stat().st_size for path in tmp_path.iterdir()))
    process.send_signal(number)
    process.send_signal(number)  # as `timeout` does
    _, err = process.communicate()
    assert (process.returncode, said(err)) == (128 + number, [f"upheld: stopped by {number.name}"])
    assert list(tmp_path.iterdir()) == []


def test_a_signal_that_comes_while_a_node_is_at_work_is_not_taken_for_its_look_at_a_clock(upheld, monkeypatch) -> None:
    monkeypatch.setattr(
        "upheld.impl.consensus.raft.stable.Stable.on_start", lambda *_: signal.raise_signal(signal.SIGTERM)
    )
    result = upheld("run", "raft-kv", "--runs", 1, "--jobs", 1)
    assert result.status == 128 + signal.SIGTERM


def children(process: int) -> list[int]:
    return [int(child) for child in Path(f"/proc/{process}/task/{process}/children").read_text().split()]


@pytest.mark.skipif(not Path("/proc/self/task").exists(), reason="needs /proc")
@pytest.mark.parametrize("name", ["SIGTERM", "SIGKILL"])
@pytest.mark.slow
def test_no_worker_outlives_its_parent(start: Callable[..., Any], tmp_path: Path, name: str) -> None:
    process = start("run", "raft-kv", "--runs", 1_000_000, "--jobs", 2, "--quiet", cwd=tmp_path)
    until(lambda: len(children(process.pid)) == 2)
    workers = children(process.pid)
    process.send_signal(signal.Signals[name])
    process.communicate()
    until(lambda: not any(_is_running(worker) for worker in workers))


def _is_running(process: int) -> bool:
    try:
        return " Z " not in Path(f"/proc/{process}/stat").read_text()
    except OSError:
        return False
