"""A full trace has the lines of a Python node's requests, and where a fault found its tasks."""

import pytest
import service_runs
from service_runs import SECOND

from upheld import Fault
from upheld.harness.plan import PlannedOperation
from upheld.harness.services.sites import read_sites
from upheld.reports.services.account import build_account

pytestmark = pytest.mark.linux("runs simulated services")


def run(trace):
    crash = Fault(fault="crash", at_ns=2 * SECOND, nodes=("n1",))
    order = PlannedOperation(0, SECOND, "order")
    return service_runs.run("async_shop.py", order, nodes=2, faults=(crash,), until_s=3, trace=trace)


@pytest.mark.slow
def test_the_work_of_a_call_has_its_lines_outside_the_digest():
    traced, untraced = run("full"), run("notes")
    account = build_account(traced.plan, traced.evidence.history, traced.evidence.trace, ())
    assert [(each.text, each.lines[0].text) for each in account if each.caller == "c0"] == [
        (
            "SELECT count(*), 'x' FROM orders -> (0, 'x')",
            """database.execute("SELECT count(*), 'x' FROM orders").fetchone()""",
        ),
        ("INSERT INTO orders VALUES ('7') -> 1 changed", 'database.execute("INSERT INTO orders VALUES (?)", [order])'),
        ("COMMIT -> ok", "with database:"),
        ("SHIP -> OK", r'writer.write(b"*1\r\n$4\r\nSHIP\r\n")'),
        ("ends here", "await asyncio.sleep(60)"),
    ]
    [connect] = [site for site in read_sites(traced.evidence.trace) if site.kind == "connect"]
    assert "wait_for" in connect.lines[0].text
    commit = next(site for site in read_sites(traced.evidence.trace) if site.text == "COMMIT")
    assert commit.strand != connect.strand  # although their tasks have one name
    assert (untraced.digest, read_sites(untraced.evidence.trace)) == (traced.digest, [])


def test_reading_the_stacks_keeps_no_variable_alive():
    pause = Fault(fault="pause", at_ns=SECOND, undo_after_ns=SECOND // 10, nodes=("n1",))
    get = PlannedOperation(0, 5 * SECOND, "get")
    traced = service_runs.run("implicit_close.py", get, nodes=2, faults=(pause,), until_s=6, trace="full")
    assert service_runs.results(traced) == ["closed"]
