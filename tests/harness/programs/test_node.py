"""`upheld node`: our own nodes as programs."""

from __future__ import annotations

import json
import shlex
import sys

import pytest

from upheld.harness.maelstrom.node_file import NodeFile
from upheld.impl.consensus.raft.messages import Entry

NODE = shlex.join([sys.executable, "-m", "upheld", "node"])
INIT = {"type": "init", "node_id": "n0", "node_ids": ["n0"]}


def test_a_node_answers_as_maelstrom_expects_and_finds_its_disk_again(upheld):
    def life(*bodies):
        sent = [("c1", INIT), ("n0", {"type": "wake"}), *(("c1", {"key": 7, **body}) for body in bodies)]
        lines = (
            json.dumps({"src": src, "body": {**body, "msg_id": at}, "monotonic_ns": at * 10**9})
            for at, (src, body) in enumerate(sent)
        )
        out = upheld("node", "raft-kv", "--disk", "disk", stdin="\n".join(lines).encode()).out
        replies = [json.loads(line)["body"] for line in out.splitlines()]
        return [reply.get("code", reply.get("value", reply["type"])) for reply in replies]

    read, cas = {"type": "read"}, {"type": "cas", "from": 1, "to": {"a": [2]}}
    assert life(read, {"type": "write", "value": 1}, cas, cas) == ["init_ok", 20, "write_ok", "cas_ok", 22]
    assert life(read) == ["init_ok", {"a": [2]}]


def test_a_disk_holds_what_was_synced_and_no_torn_line(tmp_path):
    path = tmp_path / "disk"
    path.write_text('[["old", 1]]\n[["torn"')
    disk = NodeFile(path)
    disk.pending += [(("log", 1), Entry(3, members=("n0",))), ("old",)]
    disk.sync()
    disk.pending.append(("late", 1))
    assert NodeFile(path).stored == {("log", 1): Entry(3, members=("n0",))}


def test_input_that_is_no_message_is_misuse(upheld):
    result = upheld("node", "raft-kv", stdin=b"hello\n")
    assert (result.status, "the message init" in result.err) == (2, True)


@pytest.mark.long
@pytest.mark.parametrize(
    ("system", "options", "verdict"),
    [
        ("raft-kv", "--nemesis partition,kill --time-limit 10", "upheld"),
        ("raft-kv", "--time real", "upheld"),
        ("multipaxos", "--nemesis partition", "upheld"),
        ("raft-kv --mutant log-not-persisted", "--nemesis kill --node-count 1 --client-timeout 0.2", "refuted"),
    ],
)
def test_our_stores_pass_lin_kv_unless_they_are_broken(system, options, verdict, maelstrom):
    assert maelstrom("lin-kv", f"{NODE} {system}", f"--node-count 3 {options}")["verdict"] == verdict
