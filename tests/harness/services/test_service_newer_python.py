"""The recent additions to the standard library are simulated or refused."""

from functools import partial

import pytest
import service_runs
from service_runs import results

from upheld import UsageError
from upheld.harness.services.machines.host import close_servers

pytestmark = [
    pytest.mark.slow,
    pytest.mark.linux("runs simulated services"),
]
run = partial(service_runs.run, "newer_python.py")


@pytest.mark.parametrize(("inherits", "default"), [(0, "unset"), (1, "at start")])
def test_a_thread_runs_in_its_context(inherits, default, monkeypatch):
    monkeypatch.setenv("PYTHON_THREAD_INHERIT_CONTEXT", str(inherits))
    close_servers()
    try:
        assert results(run("contexts")) == [("given", "unset", default, inherits)]
    finally:
        close_servers()


def test_readinto_reads_pipes_sockets_and_files():
    assert results(run("read_streams")) == [("0102", "03", "04")]


def test_random_values_follow_the_seed():
    (one,), (again,), (other,) = (results(run("random_values", seed=seed)) for seed in (0, 0, 1))
    assert one == again
    assert all(a != b for a, b in zip(one, other, strict=True))


def test_the_number_of_processors_is_fixed():
    assert results(run("processors")) == [4]


@pytest.mark.parametrize(
    ("action", "call"),
    [
        ("timer", "os.timerfd_create"),
        ("joinable_thread", "_thread.start_joinable_thread"),
        ("interpreter", "a subinterpreter"),
    ],
)
def test_a_call_that_would_leave_the_simulation_is_refused(action, call):
    with pytest.raises(UsageError, match=f"{call}.* cannot be simulated"):
        run(action)
