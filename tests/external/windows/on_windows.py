"""Hangs, crashes, interrupts and pipes. `test_same_results.py` runs this file on Windows, for its processes and pipes."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path
from subprocess import PIPE

import psutil
import pytest

from upheld.histories.io.sinks import write_atomically

UPHELD = [sys.executable, "-m", "upheld"]
EXAMPLES = Path(__file__).resolve().parents[3] / "examples"
LOOP = 'os.write(2, b"worker %d\\n" % PID); exec("while True: pass")'
INTERRUPTED_BY_FILE = """
import signal, threading, time, pathlib
from upheld.cli import main

def interrupt():
    while not pathlib.Path("interrupt").exists():
        time.sleep(0.1)
    signal.raise_signal(signal.{name})

threading.Thread(target=interrupt, daemon=True).start()
main()
"""
SWITCH = """
from upheld.specs.protocols import Specification, action

class Switch:
    def initial(self):
        return 0

    @action
    def flip(self, state):
        return 1 - state

SPEC = Specification(name="switch", protocol=Switch)
"""
DEADLOCKING_DRIVER = """
import threading

class Driver:
    def __init__(self):
        self.lock = threading.Lock()

    def flip(self):
        self.lock.acquire()

    def state(self):
        return {"state": int(self.lock.locked())}
"""


@pytest.fixture(autouse=True)
def empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def run_with(statement: str) -> list[str]:
    """Return the arguments to run a system whose node executes this statement when it starts."""
    source = (EXAMPLES / "cell.py").read_text(encoding="utf-8")
    source = source.replace('"""Do nothing until a request arrives."""', statement)
    Path("faulty.py").write_text(f"{source}\nimport os\nPID = os.getpid()\n", encoding="utf-8")
    return ["run", "faulty.py", "--runs", "1", "--jobs", "1"]


@pytest.mark.parametrize(
    ("statement", "options", "reason"),
    [
        pytest.param(LOOP, ["--run-timeout", "2s"], b"hung for more than 2 s", id="hang"),
        pytest.param(LOOP, ["--run-timeout", "1s", "--executor", "inline"], b"hung for more than 1 s", id="inline"),
        pytest.param(LOOP, ["--max-time", "5s"], b"time limit", id="time limit"),
        pytest.param("os._exit(7)", [], b"killed its process (exit status 7)", id="exit"),
        pytest.param(f'held = b"x" * (400 << 20); {LOOP}', ["--memory", "300M"], b"more than 300 MB", id="memory"),
    ],
)
def test_a_run_without_a_result_is_undecided(statement: str, options: list[str], reason: bytes) -> None:
    done = subprocess.run([*UPHELD, *run_with(statement), *options], capture_output=True, check=False)
    assert (done.returncode, reason in b" ".join(done.stdout.split())) == (3, True), done.stdout + done.stderr
    assert not list(Path("runs").glob("*/running-*"))


@pytest.mark.parametrize(("name", "status"), [("SIGINT", 130), ("SIGBREAK", 149)])
def test_an_interrupt_ends_the_command_and_its_worker(name: str, status: int) -> None:
    command = [sys.executable, "-c", INTERRUPTED_BY_FILE.format(name=name), *run_with(LOOP)]
    with subprocess.Popen(command, stdout=PIPE, stderr=PIPE) as process:
        assert process.stderr is not None
        worker = psutil.Process(next(int(line.split()[1]) for line in process.stderr if line.startswith(b"worker ")))
        Path("interrupt").touch()
        _, errors = process.communicate()
    assert (process.returncode, b"Traceback" in errors) == (status, False), errors
    assert not psutil.wait_procs([worker], timeout=10)[1]


def test_a_deadlock_in_a_driver_is_refuted_shrunk_and_replayed() -> None:
    Path("switch.py").write_text(SWITCH, encoding="utf-8")
    Path("driver.py").write_text(DEADLOCKING_DRIVER, encoding="utf-8")
    for command in ("spec test switch.py --driver driver.py --step-timeout 1s", "replay latest"):
        done = subprocess.run([*UPHELD, *command.split()], capture_output=True, check=False, timeout=300)
        assert (done.returncode, b"Traceback" in done.stderr) == (1, False), done.stdout + done.stderr
        assert b"At step 2 the implementation did not answer" in done.stdout
        assert b"driver.py:9: still running after 1 s" in done.stdout


def test_following_a_silent_pipe_ends_at_the_timeout() -> None:
    with subprocess.Popen([*UPHELD, "check", "-", "--follow", "--timeout", "1s"], stdin=PIPE, stdout=PIPE) as process:
        assert process.wait() == 3


def test_following_an_open_pipe_ends_at_the_violation() -> None:
    with subprocess.Popen([*UPHELD, "check", "-", "--follow"], stdin=PIPE, stdout=PIPE, bufsize=0) as process:
        assert process.stdin is not None
        process.stdin.write((EXAMPLES / "stale.jsonl").read_bytes())
        assert process.wait() == 1


def test_a_reader_that_exits_is_no_error() -> None:
    with subprocess.Popen([*UPHELD, "generate", "-", "--operations", "5000"], stdout=PIPE, stderr=PIPE) as process:
        assert process.stdout is not None
        assert process.stderr is not None
        process.stdout.close()
        assert (process.stderr.read(), process.wait()) == (b"", 0)


def test_a_file_is_replaced_once_its_reader_has_closed_it(monkeypatch: pytest.MonkeyPatch) -> None:
    (path := Path("plan.json")).write_bytes(b"old")
    with path.open("rb") as reader:
        monkeypatch.setattr("upheld.platforms.files.sleep", lambda _: reader.close())
        write_atomically(path, b"new")
        assert reader.closed
    assert path.read_bytes() == b"new"
