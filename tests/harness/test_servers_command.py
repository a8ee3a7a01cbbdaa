"""`upheld live`: what it keeps and prints, and that nothing outlives it."""

import json
import pydoc
import re
import shlex
import signal
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest
from probing import EXAMPLES, KV, MS, eventually, has_recorded, signal_and_see_all_end

import upheld as package
from upheld import Fault, check_linearizability, parse, read_history
from upheld.harness.servers.explain import explain_with_faults
from upheld.harness.servers.nemesis import InjectedFault
from upheld.harness.servers.network import Effect
from upheld.harness.servers.world import ServersResult

LIVE = ["live", "--start", shlex.join(KV), "--client", f"{EXAMPLES}/kv.py:ask", "--nodes", "2"]


@pytest.mark.slow
def test_a_run_is_kept_shown_and_done_again(upheld):
    first = json.loads(upheld(*LIVE, "--faults", "pause", "--seconds", 2, "--settle", 0, "--timeout", 30, "--json").out)
    assert (first["verdict"], first["evidence"]["faults"]) == ("upheld", {"pause": 2})
    again = json.loads(upheld(*first["replay"].split()[1:], "--json").out)
    assert again["history"] != first["history"]
    assert Path(again["plan"]).read_bytes() == Path(first["plan"]).read_bytes()
    assert upheld("show", "latest").status == 0
    assert [run["run"] for run in json.loads(upheld("runs", "--json").out)["runs"]] == ["1", "2"]


@pytest.mark.parametrize(
    "wrong",
    [
        "--faults kil",
        "--client ask",
        "--model vk",
        "--definite builtins:len",
        "--grace 0",
        "--sessions node",
        "--network lan",
    ],
)
def test_bad_input_gets_one_line(upheld, wrong):
    result = upheld(*LIVE, *wrong.split())
    assert (result.status, result.out, result.err.count("\n")) == (2, "", 1)


@pytest.mark.parametrize(("number", "status"), [(signal.SIGINT, 130), (signal.SIGKILL, -9)])
@pytest.mark.slow
def test_no_process_or_port_outlives_it_and_the_history_does(tmp_path, number, status):
    command = [sys.executable, "-m", "upheld", *LIVE, "--faults", "pause", "--interval", "2", "--store", tmp_path]
    with subprocess.Popen(command, start_new_session=True) as child:
        eventually(lambda: has_recorded(tmp_path / "live", '"pause"'))
        assert signal_and_see_all_end(child, number) == (5, 4)
    assert child.returncode == status
    assert "pause" in {event.action for event in read_history(tmp_path / "live/1/history.jsonl")}


@pytest.mark.parametrize("width", [80, 160])
def test_what_it_prints_of_a_lost_write(upheld, golden, monkeypatch, width):
    """No two real runs have the same times, so this one is written down."""
    history = parse(
        "0 invoke put x: 7 time=1500000000 node=n1\n0 ok put time=1502000000 node=n1\n"
        "1 invoke get x: time=9000000000 node=n2\n1 ok get x: null time=9001000000 node=n2"
    )
    faults = [
        InjectedFault(Fault(fault="pause", nodes=("n2",)), 100 * MS, 500 * MS, Effect(fired=True)),
        InjectedFault(
            Fault(fault="partition", sides=(("n1",), ("n2",)), one_way=True), 1_000 * MS, 4_000 * MS, Effect(fired=True)
        ),
        InjectedFault(Fault(fault="crash", nodes=("n1",)), 5_000 * MS, 6_000 * MS, Effect(fired=True)),
    ]
    verdict = check_linearizability(history, "kv")
    verdict = replace(
        verdict, anomaly=replace(verdict.anomaly, explanation=explain_with_faults(verdict.anomaly, faults))
    )
    monkeypatch.setattr(
        "upheld.cli.live.run_on_new_cluster",
        lambda config, *_: ServersResult(verdict, Path("runs/live/1"), config),
    )
    monkeypatch.setattr("upheld.cli.output.UNLIMITED_WIDTH", width)
    result = upheld(*LIVE)
    assert result.status == 1
    golden(f"live-{width}.txt", result.out)


@pytest.mark.slow
def test_several_runs_with_a_custom_fault_are_summarized_replayed_and_reported(upheld, tmp_path):
    file = tmp_path / "faults.py"
    file.write_text("def mark(server):\n    with server.log.open('a') as log:\n        log.write('<marked>')\n")
    options = ["--faults", f"{file}:mark", "--seconds", 1, "--settle", 0, "--timeout", 30]
    summary = json.loads(upheld(*LIVE, *options, "--runs", 2, "--seed", 5, "--json").out)
    assert (summary["verdict"], [run["seed"] for run in summary["runs"]]) == ("upheld", [5, 6])
    last = summary["runs"][1]
    assert json.loads(upheld(*last["replay"].split()[1:], "--json").out)["evidence"]["faults"] == {"mark": 2}
    upheld("report", last["folder"], "-o", tmp_path / "report.html")
    page = (tmp_path / "report.html").read_text()
    assert re.search(r"(?s)s: mark n\d</h3>.*&lt;marked&gt;", page)
    assert '"c0 on n1","c1 on n2"' in page
    assert set(re.findall(r"(\d+) operations", page)) == {str(last["operations"])}


@pytest.mark.slow
def test_help_works_on_every_public_name():
    for name in package.__all__:
        value = getattr(package, name)
        assert isinstance(value, str) or pydoc.render_doc(value)


LEASE = """
import threading, time

guard, expiry = threading.Lock(), []

def ask(call):
    with guard:
        if call.action == "release":
            return expiry.clear()
        is_free = not expiry or expiry[-1] < time.monotonic()
        if is_free:
            expiry.append(time.monotonic() + {lease_s})
        return is_free
"""


@pytest.mark.parametrize(("lease_s", "status"), [(0.5, 1), (3_600, 0)])
@pytest.mark.slow
def test_holding_locks_finds_a_lease_that_expires(upheld, tmp_path, lease_s, status):
    file = tmp_path / f"lease{status}.py"
    file.write_text(LEASE.format(lease_s=lease_s))
    options = ["--model", "mutex", "--faults", "calm", "--seconds", 0.2, "--settle", 0, "--timeout", 30, "--json"]
    result = upheld(*LIVE, "--client", f"{file}:ask", "--hold-locks", "600ms", *options)
    assert (result.status, "a lease may have expired" in result.out) == (status, bool(status))
    plan = json.loads(Path(json.loads(result.out)["plan"]).read_text())
    assert plan["settings"]["hold_locks_ns"] == 600 * MS
