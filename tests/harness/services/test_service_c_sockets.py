"""C code uses the simulated sockets. `tests/external/services/test_driver_services.py` tests real drivers."""

import platform
import shutil
import subprocess

import pytest
import service_runs
from service_runs import SECOND, results

from upheld import UsageError
from upheld.harness.plan import PlannedOperation

pytestmark = [
    pytest.mark.linux("uses seccomp"),
    pytest.mark.skipif(platform.machine() != "x86_64", reason="sockets in C need x86-64"),
]

RETRYING_POLL = b"""
#include <poll.h>

int count_polls(struct pollfd *entry) {
    int polls = 1;
    while (poll(entry, 1, -1) < 0) polls++;
    return polls;
}
"""


def run(*calls):
    operations = [PlannedOperation(0, SECOND, action, argument=argument) for action, argument in calls]
    return service_runs.run("c_sockets.py", *operations)


@pytest.mark.slow
def test_libc_sockets_are_simulated():
    expected = {
        ("two_threads", None): ("1", "5"),
        ("dial", 7001): "ECONNREFUSED",
        ("timed_polls", None): ((0, 0), (0, 100), (1, 300)),
        ("shared_with_python", None): ("1", -1, True, "2"),
        ("real_pipe", None): (0, 1, 1, -1),
    }
    first = run(*expected)
    assert results(first) == list(expected.values())
    assert run(*expected).digest == first.digest


def test_a_handler_runs_after_c_code_has_returned():
    assert results(run(("alarm", None))) == [("interrupted", 1, "2")]


@pytest.mark.skipif(not shutil.which("cc"), reason="needs a C compiler")
def test_a_handler_does_not_run_between_two_calls_of_c_code(tmp_path):
    """Two calls through ctypes would not do, because its audit event runs Python code between them."""
    library = str(tmp_path / "retrying.so")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, "-x", "c", "-"], input=RETRYING_POLL, check=True)
    assert results(run(("retried_poll", library))) == [(2, (500,))]


@pytest.mark.long
@pytest.mark.parametrize(
    ("action", "call"),
    [
        ("c_thread", "a socket in a thread that C code started"),
        ("mixed_poll", r"poll\(\) in C code with a descriptor that is not one of its own sockets"),
        ("system_after_socket", r"the system call clone\(\) from C code"),
    ],
)
def test_a_refusal_names_the_call_and_the_line(action, call):
    with pytest.raises(UsageError, match=rf"^c_sockets.py:\d+: {call} cannot be simulated; "):
        run((action, None))
