"""What machines print goes to the full trace, and nowhere else."""

from functools import partial

import pytest
import service_runs

from upheld.harness.services.machines.host import close_servers
from upheld.harness.services.processes.output import LINE_MAX, LINES_MAX
from upheld.histories.trace import OUTPUT

pytestmark = pytest.mark.linux("runs simulated services")

run = partial(service_runs.run, "printing.py", trace="full")


def lines(result):
    return [(note.time // 10**9, note.fact("line")) for note in result.evidence.trace.of_kind(OUTPUT)]


@pytest.mark.slow
def test_output_is_traced_outside_the_digest(capfd):
    close_servers()
    traced, untraced = run("everything"), run("everything", trace="notes")
    assert lines(traced) == [
        (0, "first <object object at 0x...> /c0"),
        (2, "logged"),
        (2, "red \\xff"),
        (2, "store.py:1: UserWarning: old"),
        (2, "unfinished"),
    ]
    assert (untraced.digest, lines(untraced)) == (traced.digest, [])
    assert capfd.readouterr() == ("", "")


@pytest.mark.slow
def test_output_is_bounded():
    found = lines(run("flood"))
    assert (len(found), len(found[0][1])) == (LINES_MAX + 1, LINE_MAX + 1)
    assert "not recorded" in found[-1][1]


def test_an_exception_that_asyncio_logs_is_recorded():
    result = run("fail_in_callback")
    assert [error.type for error in result.errors] == ["ZeroDivisionError"]
    assert (0, "ZeroDivisionError: division by zero") in lines(result)
