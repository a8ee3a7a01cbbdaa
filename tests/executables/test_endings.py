"""How an executable fails, hangs, is refused or is killed, and what it cannot see or reach."""

import errno
import os
import re
import signal
import subprocess
from pathlib import Path

import psutil
import pytest
from c_programs import SECOND, results

from upheld import Fault, SimulatedCluster
from upheld.claims.services.exceptions import find_violation, survived_assertions
from upheld.claims.services.recovery import find_crash_loop
from upheld.harness.plan import Occurrence, Phases
from upheld.harness.services.description import stub
from upheld.harness.services.diagnostics import describe_waiting
from upheld.harness.services.machines.startup import CommandClient
from upheld.harness.services.processes import watchdog
from upheld.harness.services.processes.executable_process import ExecutableProcess
from upheld.harness.services.processes.handles import MachineProcess
from upheld.histories.errors import UsageError
from upheld.histories.node_error import VANISHED
from upheld.histories.trace import INTERRUPTED

pytestmark = pytest.mark.linux("runs simulated services")

RESTARTS = (SECOND * 2 // 5,)

COMPLAINING = """
import socket
from upheld import Service

def ask(call, server):
    with socket.create_connection((server.host, server.port)) as connection:
        connection.sendall(b"complain nothing\\n")
        connection.makefile().readline()

SERVICE = Service.from_command("%s {port} ''", ask, nodes=1, actions="get,put", time_scale=1)
"""


@pytest.fixture
def run(programs):
    def run_failing(*requests, at_start="", **fields):
        return programs.run(f"{programs.build('failing.c')} {{port}} '{at_start}'", *requests, **fields)

    return run_failing


@pytest.fixture
def before_request(monkeypatch):
    """Return a function that arranges a call with the real process of the server, which this test has started."""

    def arrange(act):
        invoke = CommandClient.on_invoke

        def act_and_invoke(*arguments):
            children = [each for each in psutil.Process().children() if each.status() != psutil.STATUS_ZOMBIE]
            (server,) = (each for each in children if stub.STUB.samefile(each.exe()))
            act(server)
            invoke(*arguments)

        monkeypatch.setattr(CommandClient, "on_invoke", act_and_invoke)

    return arrange


def approximations(result):
    return " ".join(note.facts[0] for note in result.evidence.trace.of_kind("approximated"))


@pytest.mark.parametrize(
    ("action", "name", "last_line"),
    [
        ("null", "SIGSEGV", "performing null"),
        ("beyond-file", "SIGBUS", "performing beyond-file"),
        ("trap", "SIGILL", "performing trap"),
        ("divide", "SIGFPE", "performing divide"),
        ("reported", "SIGSEGV", "crash report"),
        ("caught abort", "SIGSEGV", "performing abort"),
        ("caught exit 1", "SIGSEGV", "performing exit"),
        ("alternate caught abort", "SIGSEGV", "performing abort"),
        ("caught repaired abort", "SIGSEGV", "performing abort"),
        ("child null", "SIGSEGV", "performing null"),
    ],
)
def test_a_fault_refutes_with_the_last_output(run, action, name, last_line):
    lines = find_violation(run(action).evidence).explanation
    assert lines[0].startswith("A runtime error ended the server on n1")
    assert re.match(rf"  {name} at failing\+0x\w+: in thread \d 'worker'", lines[1])
    assert lines[-1] == f"    {last_line}"


def test_an_overflow_of_the_main_stack_refutes(run):
    assert "SIGSEGV at failing+" in find_violation(run(at_start="overflow").evidence).explanation[1]


def test_a_fault_at_an_invalid_instruction_pointer_refutes(run):
    assert "SIGSEGV at failing: in thread" in find_violation(run("wild-handler").evidence).explanation[1]


@pytest.mark.parametrize("action", ["assert", "child assert", "reported-assert"])
def test_a_failed_assertion_refutes(run, action):
    anomaly = find_violation(run(action).evidence)
    assert anomaly.kind == "assertion"
    assert "zero == 1" in anomaly.explanation[1]
    assert anomaly.explanation[2] == "  Its last output:"


def test_a_failed_assertion_refutes_if_standard_error_is_a_file(run):
    assert "zero == 1" in find_violation(run("redirect assert").evidence).explanation[1]


def test_a_thread_may_wait_between_a_failed_assertion_and_its_abort(run):
    assert find_violation(run("complain sleep abort").evidence).explanation[1].endswith("assertion failed: a < b")


@pytest.mark.parametrize(
    "requests",
    [
        pytest.param(["complain nothing"] * 2, id="survived"),
        pytest.param(["complain poll exit 101"], id="exit after further input"),
        pytest.param(["complain nothing", "exit 101"], id="exit at a later request"),
        pytest.param(["complain nothing", "abort"], id="another thread aborts"),
        pytest.param(["complain poll abort"], id="abort after further input"),
    ],
)
def test_an_assertion_that_the_server_survives_withholds_the_pass(run, requests):
    evidence = run(*requests).evidence
    assert find_violation(evidence) is None
    assert [error.message for _, error in evidence.raised if error.is_handled] == ["assertion failed: a < b"]
    entry = next(survived_assertions(evidence))
    assert (entry.code, entry.name) == (VANISHED, "failing continued after printing: assertion failed: a < b")


def test_an_exit_at_sigterm_is_not_blamed_on_an_earlier_assertion(run):
    restart = Fault(fault="restart", at_ns=SECOND // 2, amount_ns=SECOND)
    evidence = run(at_start="complain await-sigterm", faults=(restart,)).evidence
    assert find_violation(evidence) is None
    assert list(survived_assertions(evidence))


@pytest.mark.slow
def test_a_survived_assertion_leaves_a_script_undecided(programs):
    description = programs.here / "complaining.py"
    description.write_text(COMPLAINING % programs.build("failing.c"))
    with SimulatedCluster(f"{description}:SERVICE") as cluster:
        cluster.call("put", "x", 1)
        result = cluster.check("linearizable")
    assert result.verdict == "undecided"
    assert result.deciding["assertions"].reason.endswith("continued after printing: assertion failed: a < b")


@pytest.mark.parametrize(
    "action", ["complain exit 101", "complain glance exit 101", "child complain exit 101", "thread-complains exit 101"]
)
def test_an_exit_after_a_failed_assertion_refutes(run, action):
    lines = find_violation(run(action).evidence).explanation
    assert re.match("An assertion failed on n1 .*, and failing exited with status 101", lines[0])
    assert lines[1].endswith("assertion failed: a < b")


@pytest.mark.parametrize(
    ("action", "site"),
    [
        ("abort", "SIGABRT at failing"),
        ("repaired abort", "SIGABRT at failing"),
        ("recovered abort", "SIGABRT at failing"),
        ("alternate recovered abort", "SIGABRT at failing"),
        ("child abort", "SIGABRT at failing"),
        ("terminate", "SIGTERM at failing"),
        ("exit 0", "ProcessExit at failing (status 0)"),
        ("exit 3", "ProcessExit at failing (status 3)"),
    ],
)
def test_a_deliberate_end_is_listed_and_the_server_restarts(run, action, site):
    result = run("helper", action, "nothing", restart_delays_ns=RESTARTS)
    ((_, error),) = result.evidence.raised
    assert error.site == site
    assert "after printing: performing" in error.message
    assert not error.is_failure
    assert results(result)[-1] == "0"


def test_a_memory_error_that_glibc_detects_refutes_even_after_a_network_error(run):
    lines = find_violation(run("refused double-free").evidence).explanation
    assert lines[0].startswith("A runtime error ended the server on n1")
    assert lines[1].startswith("  SIGABRT at failing: free(): double free")


@pytest.mark.parametrize(
    ("line", "is_refuted"),
    [
        ("panic: runtime error: index out of range [1] with length 0", True),
        ("fatal error: concurrent map writes", True),
        ("fatal error: no such option", False),
        ("malloc(): Invalid argument", False),
    ],
)
def test_an_exit_refutes_after_the_report_of_a_runtime_error(run, line, is_refuted):
    evidence = run(f"say {line}").evidence
    assert (find_violation(evidence) is not None) == is_refuted
    assert is_refuted or not list(survived_assertions(evidence))


@pytest.mark.parametrize(
    ("requests", "site"),
    [
        pytest.param(["abort"], "SIGABRT at failing", id="abort"),
        pytest.param(["child abort"], "SIGABRT at failing", id="abort of a child"),
        pytest.param(["refused abort"], "", id="abort after a refused connection"),
        pytest.param(["refused sleep abort"], "", id="abort after a refused connection and a sleep"),
        pytest.param(["refused poll abort"], "SIGABRT at failing", id="abort after further input"),
        pytest.param(["refused join 1 abort"], "", id="abort after a short wait for another thread"),
        pytest.param(["refused join 200000 abort"], "SIGABRT at failing", id="abort after a long one"),
        pytest.param(["refused nothing", "abort"], "SIGABRT at failing", id="error of another thread"),
        pytest.param(["eof abort"], "SIGABRT at failing", id="end of a stream without a fault"),
        pytest.param(["panic exit 101"], "panic at log.rs:15", id="panic"),
        pytest.param(["panic nothing"], "panic at log.rs:15", id="survived panic"),
        pytest.param(["panic abort"], "panic at log.rs:15", id="panic that aborts"),
        pytest.param(["refused panic exit 101"], "", id="panic after a refused connection"),
        pytest.param(
            ["refused panic nothing", "panic nothing"], "panic at log.rs:15", id="only the first is explained"
        ),
        pytest.param(["say panic: connection reset by peer"], "panic at failing", id="a message explains nothing"),
        pytest.param(["exit 101"], "", id="exit"),
    ],
)
def test_an_abort_or_a_panic_withholds_the_pass_unless_a_network_error_explains_it(run, requests, site):
    evidence = run(*requests).evidence
    assert find_violation(evidence) is None
    expected = [f"no network error explains the {site}"] if site else []
    assert [each.name for each in survived_assertions(evidence)] == expected


def test_the_end_of_a_stream_explains_an_abort_after_a_fault(run):
    crash = Fault(fault="crash", nodes=("n1",), at_ns=SECOND * 3 // 2, undo_after_ns=0)
    evidence = run("nothing", "eof abort", faults=(crash,)).evidence
    assert [error.site for _, error in evidence.raised] == ["SIGABRT at failing"]
    assert not list(survived_assertions(evidence))


def test_aborts_at_each_start_are_a_crash_loop(run):
    result = run(at_start="abort", restart_delays_ns=RESTARTS, phases=Phases(1, SECOND // 2, SECOND, SECOND))
    assert "keeps crashing with SIGABRT at failing" in find_crash_loop(result.evidence).explanation[0]


def test_a_hang_names_the_call_of_each_thread(run):
    evidence = run("helper", "deadlock").evidence
    lines = describe_waiting(evidence.history.operations[-1], evidence)
    assert lines[-1] == "n1 waits at accept in thread 1; pause in thread 3 'worker'; futex in thread 4 'worker'"


@pytest.mark.parametrize(
    ("action", "message"),
    [
        ("daemon", "stay in the foreground"),
        ("stop", "stopping a process with SIGSTOP"),
        ("profile", "setitimer on CPU time"),
        ("call 220", "the system call semtimedop"),
        ("call 65537", "the system call 65537"),
        ("huge-read", "read exceeded a limit of this computer"),
        ("int80", "32-bit system call"),
        ("vector", "instruction that this processor lacks"),
    ],
)
def test_refusals(run, action, message):
    with pytest.raises(UsageError, match=message):
        run(at_start=action)


@pytest.mark.slow
@pytest.mark.parametrize("action", ["spin", "child spin"])
def test_a_loop_without_calls_is_refused(run, action, monkeypatch):
    run()  # the start of the fork server needs the usual patience
    monkeypatch.setattr(watchdog, "PATIENCE_S", 0.5)
    with pytest.raises(UsageError, match=r"failing\+0x\w+: thread \d 'worker' computed for too long"):
        run(action)


@pytest.mark.parametrize("name", ["SIGKILL", "SIGSEGV"])
def test_a_real_signal_is_not_blamed_on_the_server(run, before_request, name):
    before_request(lambda server: server.send_signal(signal.Signals[name]))
    with pytest.raises(UsageError, match="ended from outside the simulation"):
        run("nothing")


@pytest.mark.parametrize("action", ["allocate", "allocate-or-exit"])
def test_a_real_lack_of_memory_is_not_blamed_on_the_server(run, before_request, action):
    before_request(lambda server: server.rlimit(psutil.RLIMIT_AS, (1 << 29, 1 << 29)))
    with pytest.raises(UsageError, match=r"mmap exceeded a limit of this computer \(Cannot allocate memory"):
        run(action)


def test_the_children_of_a_server_are_reaped_before_it_ends(run, monkeypatch):
    kill = MachineProcess.kill
    children = []

    def count_and_kill(process):
        if isinstance(process, ExecutableProcess):
            children.append(psutil.Process(process._program.pid).children())
        return kill(process)

    monkeypatch.setattr(MachineProcess, "kill", count_and_kill)
    run("helper", "helper")
    assert children
    assert not any(children)


def test_the_real_limit_on_open_files_does_not_reach_the_server(run, monkeypatch):
    start = ExecutableProcess.__init__

    def start_with_limit(machine, *arguments):
        start(machine, *arguments)
        psutil.Process(machine.pid).rlimit(psutil.RLIMIT_NOFILE, (100, 100))

    monkeypatch.setattr(ExecutableProcess, "__init__", start_with_limit)
    with pytest.raises(UsageError, match=r"exceeded a limit of this computer \(Too many open files"):
        run("open-many 100")


def test_a_signal_cannot_reach_a_real_process(run):
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, process_group=0) as real:
        requests = [f"{call} {real.pid}" for call in ("kill", "tkill", "tgkill", "sigqueue")] + [f"kill -{real.pid}"]
        # A simulated id may happen to equal the real one.
        seed = next(each for each in range(9) if abs(int(results(run("pid", seed=each))[0]) - real.pid) > len(requests))
        assert results(run(*requests, seed=seed)) == [str(errno.ESRCH)] * len(requests)
        assert real.communicate(b"alive")[0] == b"alive"


@pytest.mark.slow
def test_a_signal_of_a_child_program_cannot_reach_a_real_process(run):
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, process_group=0) as real:
        seed = next(each for each in range(9) if abs(int(results(run("pid", seed=each))[0]) - real.pid) > 9)
        statuses = results(run(f"system kill -KILL {real.pid}", f"system kill -KILL -{real.pid}", seed=seed))
        assert [os.waitstatus_to_exitcode(int(each)) for each in statuses] == [1, 1]
        assert real.communicate(b"alive")[0] == b"alive"


@pytest.mark.parametrize("action", ["save", "child save"])
@pytest.mark.parametrize(
    ("kind", "change", "left"), [("write", "wrote to a", ["1", "0"]), ("rename", "renamed a to b", ["0", "1"])]
)
def test_a_kill_falls_right_after_a_change(run, action, kind, change, left):
    kill = Fault(fault="crash", cause="kill", on=Occurrence("n1", f"file_change:{kind}", 1), undo_after_ns=0)
    result = run(action, "exists a", "exists b", faults=(kill,))
    assert [note.facts for note in result.evidence.trace.of_kind(INTERRUPTED)] == [(change,)]
    assert results(result)[1:] == left


def test_the_checksum_sees_data_that_reaches_no_client(run):
    def checksum(action):
        return [note.facts for note in run(at_start=action).evidence.diagnostics if note.kind == "calls"]

    assert checksum("discard 1") == checksum("discard 1") != checksum("discard 2")


@pytest.mark.parametrize("traps_cpuid", ["0", "1"])
def test_the_seed_decides_what_linux_leaves_to_chance(run, traps_cpuid, monkeypatch):
    monkeypatch.setenv("UPHELD_TRAP_CPUID", traps_cpuid)
    first, again, other = (results(run("random", "cycles", "address", "pid", seed=seed)) for seed in (1, 1, 2))
    assert first == again
    assert first[0] != other[0]


@pytest.mark.parametrize("traps_cpuid", ["0", "1"])
def test_a_run_says_what_it_could_not_control(run, traps_cpuid, monkeypatch):
    monkeypatch.setenv("UPHELD_TRAP_CPUID", traps_cpuid)
    features = Path("/proc/cpuinfo").read_text().split()
    is_hidden = traps_cpuid == "1" and "cpuid_fault" in features
    result = run("has-rdrand")
    assert results(result) == [str(int("rdrand" in features and not is_hidden))]
    assert ("rdrand" not in approximations(result)) == is_hidden
    assert "other races were not explored" in approximations(result)
