"""The same description of examples/servers/kv.py gets the same verdicts from each command."""

import shutil
from pathlib import Path

import pytest

from upheld.usercode.digests import UserCode
from upheld.usercode.sources import IMPORTED

FILE = Path(__file__).resolve().parents[3] / "examples" / "servers" / "kv_service.py"
COMMANDS = {
    "run": ("run", "--runs", 10),
    "live": ("live", "--faults", "stop-all", "--seconds", 4),
}

pytestmark = pytest.mark.long


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize(("name", "status"), [("SERVICE", 1), ("SYNCED", 0)])
def test_only_the_server_that_syncs_is_upheld(upheld, command, name, status):
    result = upheld(*COMMANDS[command], f"{FILE}:{name}")
    assert result.status == status, result.out + result.err


def describe(arguments):
    """Write a description beside a copy of the server."""
    shutil.copy(FILE.with_name("kv.py"), "copied_kv.py")
    Path("own.py").write_text(f"import upheld\nfrom copied_kv import ask\nS = upheld.Service.from_command({arguments})")


def test_real_processes_do_not_pass_what_only_the_simulator_checks(upheld):
    describe("'python copied_kv.py {port} {peers} --sync', ask, invariant=lambda _: False, must_recover=True")
    command = "live", "own.py", "--faults", "calm", "--seconds", 2
    result = upheld(*command)
    assert result.status == 3, result.out + result.err
    assert "--accept invariant,must_recover" in " ".join(result.out.split())
    assert upheld(*command, "--accept", "invariant,must_recover").status == 0


def test_a_dask_worker_receives_the_program_and_its_data(upheld, monkeypatch):
    describe("'python app/launch.py {port} {peers} flag.txt', ask, nodes=2, time_scale=1, faults='calm'")
    Path("app").mkdir()
    Path("app/launch.py").write_text(
        "import runpy, sys\nassert open(sys.argv[-1]).read() == 'a'\nrunpy.run_module('copied_kv', run_name='__main__')"
    )
    # The disk stands for the worker's machine. It has another flag, so the worker must use the copies that it receives.
    Path("flag.txt").write_text("b")
    monkeypatch.setitem(IMPORTED, str(Path("flag.txt").resolve()), b"a")
    monkeypatch.setattr(UserCode, "require_unchanged", lambda _: None)
    result = upheld("run", "own.py", "--runs", 2, "--executor", "dask", "--jobs", 1)
    assert result.status == 0, result.out + result.err


def test_an_assertion_that_ends_the_main_thread_refutes(upheld):
    describe("'python late.py {port} {peers} --sync', ask, nodes=2, time_scale=1, faults='calm'")
    Path("late.py").write_text(
        "import runpy, threading, time\n"
        "threading.Thread(target=runpy.run_module, args=('copied_kv', {}, '__main__'), daemon=True).start()\n"
        "time.sleep(2)\n"
        "assert False"
    )
    result = upheld("run", "own.py", "--runs", 1, "--keep-going", "--no-shrink")
    assert result.status == 1, result.out + result.err
    assert "assertion" in result.out
