"""Refusals, signals, the watchdog, and what a run leaves behind."""

import ctypes.util
import os
import platform
import select
import signal
import socket
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path

import psutil
import pytest
import service_runs
from service_runs import results

from upheld import UsageError
from upheld.harness.plan import PlannedOperation
from upheld.harness.services.machines.host import close_servers
from upheld.harness.services.processes import watchdog
from upheld.harness.services.processes.handles import ForkServer

HERE = Path(__file__).parent


def run(action, argument=None):
    return service_runs.run("escapes.py", PlannedOperation(0, 0, action, argument=argument))


def line_of(action):
    lines = (HERE / "programs/escapes.py").read_text().splitlines()
    return next(f"escapes.py:{number}" for number, line in enumerate(lines, 1) if action in line.split("  # "))


def refusal(action, argument=None):
    """Return the message without the location, which must be the action's line."""
    with pytest.raises(UsageError, match=f"^{line_of(action)}: ") as caught:
        run(action, argument)
    return str(caught.value).partition(": ")[2]


def long(*values):
    return pytest.param(*values, marks=pytest.mark.long)


def wait_until(condition):
    while not condition():
        time.sleep(0.05)


@pytest.mark.parametrize(
    ("action", "result"),
    [("alarms", ((2, 5), 2, 16)), ("interrupt", "interrupted"), ("masked", "SIGHUP"), ("loop_handler", True)],
)
@pytest.mark.sampled
def test_signals_are_simulated(action, result):
    assert results(run(action)) == [result]


def test_real_processes_do_not_exist():
    assert results(run("other_process", os.getpid()))[0].startswith("ProcessLookupError")


@pytest.mark.slow
def test_the_only_shell_command_is_clearing_the_terminal():
    assert results(run("shell", "clear")) == [0]
    assert refusal("shell", "clear; true").startswith("os.system()")


def test_incidental_calls_work():
    assert results(run("harmless")) == [(ctypes.util.find_library("c"), "", ())]


@pytest.mark.parametrize(
    ("action", "cause"),
    [("leave", "os._exit(3)"), ("abort", "os.abort()"), ("c_abort", "SIGABRT"), ("terminate", "SIGTERM")],
)
def test_an_abrupt_exit_is_a_crash(action, cause):
    (error,) = run(action).errors
    assert error.location == line_of(action)
    assert cause in error.message


@pytest.mark.slow
def test_c_code_opens_no_real_connection():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        if platform.machine() == "x86_64":
            assert results(run("c_tcp", port)) == ["ECONNREFUSED"]
        else:
            assert refusal("c_tcp", port).startswith("the system call socket() from C code cannot")
        assert select.select([listener], [], [], 0)[0] == []


@pytest.mark.parametrize(
    ("action", "call"),
    [
        long("c_unix", "the system call connect() from C code"),
        long("c_system", "the system call clone() from C code"),
        long("c_exec", "the system call execve() from C code"),
        long("c_kill", "the system call kill() from C code"),
        long("c_thread", "a callback from a thread that C code started"),
        ("child", "subprocess.run()"),
        long("fork", "os.fork()"),
        long("process", "multiprocessing.Process.start()"),
        long("pool", "multiprocessing.Pool()"),
        long("executor", "ProcessPoolExecutor.submit()"),
        long("tls", "a TLS handshake"),
        ("async_tls", "a TLS handshake"),
        long("cpu_timer", "a timer of CPU time"),
    ],
)
@pytest.mark.slow
def test_a_refusal_names_the_call_and_the_line(action, call):
    assert refusal(action).startswith(f"{call} cannot be simulated; ")


@pytest.mark.slow
def test_an_accelerator_is_hidden_if_optional_and_otherwise_refused(tmp_path):
    (tmp_path / "uvloop.py").write_text("class Loop: pass")
    assert results(run("optional_uvloop", str(tmp_path))) == ["asyncio"]
    assert refusal("explicit_uvloop", str(tmp_path)).startswith("uvloop's event loop")


@pytest.mark.long
def test_without_seccomp_the_run_is_approximated(tmp_path, monkeypatch):
    (tmp_path / "sitecustomize.py").write_text("import sys\nsys.maxsize = 2**31 - 1")  # no filter fits 32 bits
    monkeypatch.syspath_prepend(tmp_path)
    close_servers()
    trace = repr(list(run("masked").evidence.trace))
    assert refusal("child").startswith("subprocess.run()")
    assert "seccomp is not available" in trace


@pytest.mark.long
def test_an_import_in_the_fork_server_opens_no_socket(tmp_path):
    (tmp_path / "eager.py").write_text("import ctypes\nctypes.CDLL(None).socket(2, 1, 0)")
    server = ForkServer(f"{tmp_path}/service.py:SERVICE", 0)
    with pytest.raises(UsageError, match=r"eager.py:2: the system call socket\(\)"):
        server.request("import", ["eager"])
    server.close()


@pytest.mark.parametrize(
    ("action", "problem"), [long("loop", "computed"), long("backtrack", "computed"), ("c_block", "blocked")]
)
@pytest.mark.slow
def test_a_stuck_machine_is_refused(action, problem, monkeypatch):
    run("masked")
    monkeypatch.setattr(watchdog, "PATIENCE_S", 0.5)
    assert refusal(action).startswith(f"the program {problem} for")


@pytest.mark.long
def test_a_real_kill_is_not_a_simulated_crash():
    with pytest.raises(UsageError, match="SIGKILL from outside the simulation"):
        run("real_signal", "SIGKILL")


@pytest.mark.long
def test_a_stopped_server_can_be_closed():
    server = ForkServer("service:SERVICE", 0)
    os.kill(server.pid, signal.SIGSTOP)
    assert server.close() == -signal.SIGKILL
    assert not server.folder.exists()


@pytest.mark.slow
def test_the_calling_process_is_as_before():
    def state():
        close_servers()
        modules = "os", "time", "socket", "select", "threading", "random", "signal", "subprocess", "builtins"
        return (
            [dict(vars(sys.modules[each])) for each in modules],
            (set(Path("/proc/self/fd").iterdir()), threading.enumerate(), psutil.Process().children()),
            (os.sched_getaffinity(0), dict(os.environ), Path.cwd(), list(sys.meta_path)),
            [signal.getsignal(each) for each in signal.Signals],
        )

    before = state()
    run("alarms")
    refusal("fork")
    assert state() == before


def has_ended(process):
    with suppress(psutil.NoSuchProcess):
        return process.status() == psutil.STATUS_ZOMBIE
    return True


@pytest.mark.long
@pytest.mark.parametrize("send", [os.kill, os.killpg])
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def test_nothing_remains_after_the_simulator_is_ended(send, number, tmp_path):
    script = "import signal, service_runs; signal.signal(2, signal.default_int_handler); service_runs.run('escapes.py', 'loop')"
    environment = {**os.environ, "TMPDIR": str(tmp_path), "PYTHONPATH": os.pathsep.join(sys.path)}
    with psutil.Popen([sys.executable, "-c", script], env=environment, start_new_session=True) as simulator:

        def is_looping():
            with suppress(psutil.Error):
                machines = [each for child in simulator.children() for each in child.children()]
                return any(each.cpu_times().user > 0.5 for each in machines)

        wait_until(is_looping)
        processes = simulator.children(recursive=True)
        assert any(tmp_path.iterdir())
        send(simulator.pid, number)
    wait_until(lambda: all(map(has_ended, processes)))
    assert not any(tmp_path.iterdir())
