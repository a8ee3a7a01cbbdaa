"""The drivers of PostgreSQL that use libpq run repeatably, or are refused. Run by `tox -e services`."""

import ctypes.util
import json
import platform
import subprocess
import sys
from pathlib import Path

import pytest

from upheld import Plan, UsageError, run_plan
from upheld.claims.registry import open_registry
from upheld.harness.plan import Fault, Interpreter, Phases, PlannedOperation, write_plan
from upheld.harness.services.diagnostics import WAITING
from upheld.harness.services.machines.host import close_servers

CASE = Path(__file__).parent / "cases/postgres_drivers.py"
SECOND = 10**9

pytestmark = [pytest.mark.long, pytest.mark.skipif(platform.machine() != "x86_64", reason="sockets in C need x86-64")]


@pytest.fixture(
    scope="module",
    params=[("psycopg", "binary"), ("psycopg", "python"), ("psycopg-async", "binary"), ("psycopg2", "binary")],
    ids="-".join,
)
def driver(request):
    name, implementation = request.param
    if implementation == "python" and not ctypes.util.find_library("pq"):
        pytest.skip("needs the system's libpq")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("DRIVER", name)
        patch.setenv("PSYCOPG_IMPL", implementation)
        close_servers()
        yield name
    close_servers()


def run(*calls, faults=(), timeout_s=100):
    """Make a call every ten seconds. The final phase, which records waiting lines, begins during the last one."""
    system = open_registry([str(CASE)]).system(str(CASE))
    operations = tuple(
        PlannedOperation(0, (1 + 10 * index) * SECOND, action, argument=argument)
        for index, (action, argument) in enumerate(calls)
    )
    phases = Phases(*[(10 * len(calls) - 8) * SECOND] * 3, 1_000 * SECOND)
    fields = {"nodes": 1, "client_timeout_ns": timeout_s * SECOND, "phases": phases, "python": Interpreter()}
    plan = Plan(system=system.name, module=str(CASE), operations=operations, faults=faults, **fields)
    return run_plan(plan, system, trace="notes")


def results(run):
    """Return the result of each operation, or its error and its duration in seconds."""
    events = [each for each in run.evidence.history if isinstance(each.process, int)]
    return [
        end.value if end.kind == "ok" else (end.error, round((end.time - begin.time) / SECOND))
        for begin, end in zip(events[::2], events[1::2], strict=True)
    ]


def line_of(text):
    lines = CASE.read_text().splitlines()
    return next(f"{CASE.name}:{number}" for number, line in enumerate(lines, 1) if line.endswith(text))


def run_with_crash():
    crash = Fault(fault="crash", cause="kill", at_ns=12 * SECOND, undo_after_ns=15 * SECOND)
    calls = [("write", 7), ("sleep", 5), ("read", None), ("read", None), ("connect", "dbname=silent")]
    return run(*calls, faults=(crash,))


@pytest.mark.usefixtures("driver")
def test_queries_continue_after_a_crash_of_the_server():
    _, interrupted, refused, read, _ = results(run_with_crash())
    assert "OperationalError" in interrupted[0]
    assert "OperationalError" in refused[0]
    assert read == 7


@pytest.mark.usefixtures("driver")
def test_connection_options_do_not_depend_on_the_computer():
    options = ["", "user=ann dbname=md5 password=secret", "dbname=silent", "host=nowhere", "host=localhost"]
    default, md5, silent, unknown, local = results(run(*[("connect", each) for each in options]))
    assert (default, md5) == ("upheld", "ann")
    assert "timeout expired" in silent[0]
    assert silent[1] == 2
    assert "nowhere" in unknown[0]
    assert "Connection refused" in local[0]


@pytest.mark.usefixtures("driver")
def test_the_nonces_of_scram_follow_the_seed():
    calls = [("connect", f"dbname=scram password={each}") for each in ("secret", "secret", "wrong")]
    first, second, wrong = results(run(*calls))
    assert first != second
    assert "incorrect server signature" in wrong[0]
    assert results(run(*calls))[:2] == [first, second]


@pytest.mark.usefixtures("driver")
def test_a_node_can_use_the_driver():
    assert results(run(("relay", 3), ("read", None))) == ["3", 3]


def test_a_handler_raises_when_the_driver_checks_for_signals(driver):
    if driver == "psycopg-async":
        pytest.skip("it waits in Python")
    seconds = 3 if driver == "psycopg2" else 1  # libpq itself ignores EINTR
    assert results(run(("alarm", False), ("alarm", True))) == [seconds] * 2


def test_an_operation_that_times_out_names_its_line(driver):
    timed_out = run(("sleep", 1000), timeout_s=5)
    assert results(timed_out) == [("timeout", 5)]
    line = line_of("the awaiting line" if driver == "psycopg-async" else "the waiting line")
    places = [str(place) for note in timed_out.evidence.diagnostics if note.kind == WAITING for place in note.facts]
    assert any(place.startswith(line) for place in places)


def test_a_query_can_be_cancelled(driver):
    (result,) = results(run(("cancel", None)))
    if driver == "psycopg-async":
        assert "TimeoutError" in result[0]
        assert result[1] == 1
    else:
        assert result == (1, "cancelled")


def test_threads_share_a_connection_and_errors_survive_its_closing(driver):
    if driver == "psycopg-async":
        pytest.skip("the async client has no threads")
    shared, failed = results(run(("share", None), ("fail", None)))
    assert shared == (3, 6)
    assert "QueryCanceled" in failed[0]


@pytest.mark.usefixtures("driver")
@pytest.mark.parametrize(
    ("options", "message"),
    [
        pytest.param("port=5433", "a TLS handshake in libpq .* sslmode=disable", id="TLS"),
        pytest.param("host=/tmp/none", r"the system call connect\(\) .* psycopg over TCP", id="Unix socket"),
    ],
)
def test_what_would_not_repeat_is_refused(options, message):
    with pytest.raises(UsageError, match=rf"^{CASE.name}:\d+.*: {message}"):
        run(("connect", options))


@pytest.mark.usefixtures("driver")
def test_another_process_replays_a_run_with_its_digest(tmp_path):
    first = run_with_crash()
    (tmp_path / "plan.json").write_bytes(write_plan(first.plan))
    command = [sys.executable, CASE.parents[1] / "repeat.py", CASE, tmp_path / "plan.json", "2"]
    assert subprocess.check_output(command, cwd=tmp_path, text=True).split() == [first.digest] * 2


def test_the_debugger_stops_while_the_driver_waits_and_keeps_the_digest(driver, tmp_path):
    if driver == "psycopg-async":
        pytest.skip("the async client waits in its event loop")
    first = run(("read", None))
    (tmp_path / "plan.json").write_bytes(write_plan(first.plan))
    command = [sys.executable, "-m", "upheld", "replay", "plan.json", "--debug-at", "c0@1.001s", "--json"]
    done = subprocess.run(
        command, input="up\np call.action\nc\n", cwd=tmp_path, capture_output=True, text=True, check=False
    )
    assert "where it waits" in done.stderr
    assert "(Pdb) 'read'" in done.stderr
    assert json.loads(done.stdout)["digest"] == first.digest
