"""A lack of memory never gives the exit status of a refutation, and a signal is never lost."""

from __future__ import annotations

import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from upheld.cli.signals import interrupt_on_signals

RIGHT = "0 invoke write 7\n0 ok write\n1 invoke read\n1 ok read 7\n"


def run_out(*_: object, **__: object) -> None:
    raise MemoryError


def test_a_lack_of_memory_is_reported(upheld, monkeypatch) -> None:
    monkeypatch.setattr("upheld.cli._invoke", run_out)
    result = upheld("list")
    assert (result.status, result.err.startswith("upheld: out of memory")) == (2, True)


def test_a_lack_of_memory_while_an_error_is_reported_is_no_refutation(upheld, monkeypatch) -> None:
    monkeypatch.setattr("upheld.cli._invoke", run_out)
    monkeypatch.setattr("upheld.cli.print_error", run_out)
    assert upheld("list").status == 2


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux enforces the limit")
@pytest.mark.parametrize("megabytes", [40, 80, 100, 120])
def test_a_correct_history_is_not_refuted_under_a_memory_limit(tmp_path: Path, megabytes: int) -> None:
    (tmp_path / "right.txt").write_text(RIGHT)
    # On rare occasions, an interpreter that is this short of memory hangs.
    script = f'ulimit -v {megabytes * 1000}; exec timeout -s KILL 30 "$0" -m upheld check right.txt'
    ended = subprocess.run(["/bin/sh", "-c", script, sys.executable], cwd=tmp_path, capture_output=True, check=False)
    assert ended.returncode != 1, ended.stderr


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux enforces the limit")
def test_a_worker_that_cannot_start_within_the_limit_is_no_internal_error(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "upheld", "run", "raft-kv", "--runs", "1", "--jobs", "1", "--memory", "5M"]
    ended = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert ended.returncode == 2
    assert "needed more than 5 MB of memory" in ended.stderr


def test_a_signal_during_a_finalizer_is_repeated() -> None:
    class Signaled:
        def __del__(self) -> None:
            signal.raise_signal(signal.SIGTERM)

    def wait_after_finalizer() -> None:
        Signaled()
        for _ in range(1000):
            time.sleep(0.01)

    with interrupt_on_signals() as stopped, pytest.raises(KeyboardInterrupt):
        wait_after_finalizer()
    assert stopped.by == signal.SIGTERM
