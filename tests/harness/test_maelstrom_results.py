"""The figures, coverage and report of a run of a Maelstrom program."""

from __future__ import annotations

import json
import re
import sys
from pathlib import Path

import pytest

from upheld import parse
from upheld.harness.maelstrom import runs
from upheld.harness.maelstrom.figures import stable_latencies_ms
from upheld.harness.plan import Delay, Link, Phases, Plan, PlannedOperation, Program, write_plan

MS = 1_000_000

NODE = """\
import json, sys
seen, offset = [], 0
print("<script>alert(1)</script>", file=sys.stderr, flush=True)
def send(to, **body):
    print(json.dumps({"src": me, "dest": to, "body": body}))
for line in sys.stdin:
    message = json.loads(line)
    body, me, reply = message["body"], message["dest"], {}
    kind = body["type"]
    if kind == "init":
        others = [node for node in body["node_ids"] if node != me]
    if kind in ("broadcast", "tell"):
        seen.append(body["message"])
    for other in others if kind == "broadcast" else ():
        send(other, type="tell", message=body["message"])
    offset += kind == "send"
    reply = {"read": {"messages": seen}, "send": {"offset": offset}, "list_committed_offsets": {"offsets": {}},
             "poll": {"msgs": {"k": [[1, 7]]}}}.get(kind, {})
    if kind != "tell":
        send(message["src"], type=kind + "_ok", in_reply_to=body["msg_id"], **reply)
    print('{"done": true}', flush=True)
"""

# A request and a reply take 1 ms each, and a message between nodes takes 100 ms.
FLOOD = (
    (0, 0, "broadcast", 1),  # known at 2 ms
    (1, 42, "read", None),  # the last read without 1: 40 ms
    (0, 200, "broadcast", 2),  # known at 202 ms
    (2, 292, "read", None),  # the last read without 2: 90 ms
    (1, 400, "broadcast", 3),  # no later read lacks it: 0 ms
    (1, 410, "read", None),
    *((client, 1001, "read", None) for client in range(3)),
)


def plan_of(folder: Path, workload: str, operations) -> Plan:
    (folder / "node.py").write_text(NODE)
    remote = {
        f"n{a}>n{b}": Link(delay=Delay("constant", 100 * MS, 100 * MS)) for a in range(3) for b in range(3) if a != b
    }
    return Plan(
        system="maelstrom",
        workload=workload,
        program=Program((sys.executable, "-S", str(folder / "node.py")), "says"),
        operations=tuple(
            PlannedOperation(client, ms * MS, action, None, argument, f"n{client}")
            for client, ms, action, argument in operations
        ),
        links={"*": Link(delay=Delay("constant", MS, MS)), **remote},
        phases=Phases(500 * MS, 500 * MS, 1000 * MS, 2000 * MS),
    )


@pytest.fixture
def flood(tmp_path):
    return plan_of(tmp_path, "broadcast", FLOOD)


@pytest.mark.slow
def test_the_printed_figures_equal_those_worked_out_by_hand(upheld, flood, tmp_path):
    (tmp_path / "plan.json").write_bytes(write_plan(flood))
    out = upheld("replay", str(tmp_path / "plan.json"), "--trust").out
    assert "messages between nodes per operation: 0.67 (6 in all)" in out
    assert "stable latencies: min 0 ms, median 40 ms, p95 90 ms, p99 90 ms, max 90 ms" in out
    assert "faults not tried: partition, kill, pause, wipe\n" in out
    fields = json.loads(upheld("replay", str(tmp_path / "plan.json"), "--trust", "--json").out)
    assert (fields["messages"], fields["server_messages"], fields["server_messages_per_operation"]) == (24, 6, 6 / 9)
    assert fields["stable_latencies_ms"] == {"0": 0, "0.5": 40, "0.95": 90, "0.99": 90, "1": 90}


def test_a_read_makes_an_element_known_and_a_lost_element_has_no_latency():
    history = parse(f"""
        0 invoke add 1 time=0
        1 invoke add 2 time=0
        1 ok add time={MS}
        1 invoke read time={2 * MS}
        1 ok read [1,2] time={3 * MS}
        1 invoke read time={10 * MS}
        1 ok read [] time={11 * MS}
        0 ok add time={12 * MS}
        1 invoke read time={20 * MS}
        1 ok read [1] time={21 * MS}
    """)
    assert list(stable_latencies_ms(history, "add")) == [7]


def test_sends_that_no_final_poll_returns_are_counted_and_do_not_refute(tmp_path):
    sends = [(0, 10 * value, "send", (("send", "k", value),)) for value in (7, 8, 9)]
    finals = [(0, 1001, "subscribe", ("k",)), (0, 1001, "poll", (("poll",),))]
    verdict = runs.run_program(plan_of(tmp_path, "kafka", sends + finals)).verdict
    assert type(verdict).__name__ == "Upheld"
    assert "the final polls missed 2 of 3 acknowledged sends" in verdict.notes[-1]


@pytest.mark.slow
@pytest.mark.parametrize("limit", [0, 3, 100])
@pytest.mark.sampled
@pytest.mark.determinism
def test_the_report_has_the_first_messages_and_the_escaped_logs(upheld, flood, tmp_path, monkeypatch, limit):
    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(runs, "TRACED_MESSAGES_MAX", limit)
        checked = runs.run_program(flood)
    assert checked.run.digest == runs.run_program(flood, trace="full").run.digest
    folder = runs.save_run(checked, runs.Store(tmp_path / "saved"), "flood", world="maelstrom")
    upheld("report", str(folder))
    page = (folder / "report.html").read_text()
    data = json.loads(re.findall(r'<script type="application/json">(.*?)</script>', page)[0])
    assert len(data["messages"]) == min(limit, 24)
    assert all(arrival > 0 for _, _, _, arrival, *_ in data["messages"])
    assert ("messages 1 to 3 of 24" in page) == (limit == 3)
    assert page.count("&lt;script&gt;alert(1)") == 3
    assert "<script>alert" not in page
