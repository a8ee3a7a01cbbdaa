"""A long step on a busy core is not a hang, but an endless loop or a deadlock is, however the code is plugged in."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.linux("pins processes to a core")

HOSTS = Path(__file__).resolve().parents[2] / "examples" / "hosts" / "python"

STEPS = """
import os
from pathlib import Path

def cpu_s():
    # The preloaded library replaces the clocks.
    user, system = Path("/proc/self/stat").read_text().rpartition(")")[2].split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")

def compute():
    marker = Path(__file__).with_name("computed")
    if not marker.exists():
        marker.touch()
        end_s = cpu_s() + 4
        while cpu_s() < end_s:
            sum(range(100_000))

def loop():
    while True:
        pass

def deadlock():
    os.read(os.pipe()[0], 1)
"""

DRIVER = """
from upheld.specs.protocols import Immutable, Specification, action

class State(Immutable):
    count: int

class Counter:
    def initial(self):
        return State(0)

    @action()
    def add(self, state):
        return State(1)

SPEC = Specification(name="counter", protocol=Counter)

class Driver:
    count = 0

    def add(self):
        step()
        self.count = 1

    def state(self):
        return {"count": self.count}
"""

PROGRAM = f"""
import sys
sys.path.append({str(HOSTS)!r})
from primary import Store, serve

class SlowStore(Store):
    def on_message(self, *arguments):
        step()
        super().on_message(*arguments)

serve(SlowStore, timeout_s=LIMIT_S)
"""

NODE = """
import json, sys

for line in sys.stdin:
    request = json.loads(line)
    body = request["body"]
    if body["type"] == "echo":
        step()
    reply = body | {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": reply}), flush=True)
    if sys.argv[1:]:
        print('{"done": true}', flush=True)
"""

MAELSTROM = "maelstrom -w echo --node-count 1 --time-limit 5 --step-timeout {limit_s} --bin"
PLUG_INS = {
    "driver": (DRIVER, "spec test slow_code.py --driver slow_code.py:Driver --step-timeout {limit_s}", []),
    "program": (PROGRAM, "run --runs 1 --jobs 1", [f"bin(. {sys.executable} slow_code.py)@linearizable-store"]),
    "cooperative node": (NODE, MAELSTROM, [f"{sys.executable} slow_code.py cooperative", "--time", "cooperative"]),
    "node": (NODE, MAELSTROM, [f"{sys.executable} slow_code.py"]),
}


def run_upheld(folder, plug_in, step, limit_s):
    source, command, arguments = PLUG_INS[plug_in]
    (folder / "slow_code.py").write_text(f"{STEPS}\nstep = {step}\nLIMIT_S = {limit_s}\n{source}")
    words = [sys.executable, "-m", "upheld", *command.format(limit_s=limit_s).split(), *arguments]
    result = subprocess.run(words, cwd=folder, capture_output=True, text=True, check=False)
    return result.returncode, " ".join((result.stdout + result.stderr).split())


@pytest.fixture
def busy_core():
    """Pin this process and its children to one core, which eight other processes keep busy."""
    cores = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {min(cores)})
    # Linux may share a core equally among sessions, and a program under test has its own.
    others = [subprocess.Popen(["sh", "-c", "while :; do :; done"], start_new_session=True) for _ in range(8)]
    yield
    for process in others:
        process.kill()
        process.wait()
    os.sched_setaffinity(0, cores)


@pytest.mark.long
@pytest.mark.usefixtures("busy_core")
@pytest.mark.parametrize("plug_in", PLUG_INS)
def test_a_step_of_four_cpu_seconds_passes_on_a_busy_core(tmp_path, plug_in):
    status, output = run_upheld(tmp_path, plug_in, "compute", limit_s=10)
    assert status == 0, output
    assert (tmp_path / "computed").exists()


@pytest.mark.slow
@pytest.mark.parametrize("step", ["loop", "deadlock"])
@pytest.mark.parametrize(
    ("plug_in", "expected_status", "message"),
    [
        ("driver", 1, "the implementation did not answer"),
        ("program", 2, "did not answer within 0.5 s"),
        ("cooperative node", 2, 'did not print {"done": true} within 0.5 s'),
        ("node", 1, "0 of 1 operations succeeded"),
    ],
)
def test_a_hang_is_reported(tmp_path, plug_in, step, expected_status, message):
    status, output = run_upheld(tmp_path, plug_in, step, limit_s=0.5)
    assert status == expected_status
    assert message in output
