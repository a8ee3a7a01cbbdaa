"""Traces of etcd's Raft library: a short one written by hand, and those that tests/external/etcd-raft/recorder made."""

from __future__ import annotations

import gzip
import json
import runpy
from collections.abc import Callable, Mapping
from pathlib import Path
from random import Random
from typing import Any

import pytest

from upheld.checkers.exploration import explore
from upheld.checkers.traces import trace_verdict, validate
from upheld.checkers.traces.check import check
from upheld.checkers.traces.mapping import open_log
from upheld.checkers.traces.mutations import run_mutations
from upheld.checkers.verdict import Refuted, Upheld
from upheld.histories.errors import UsageError
from upheld.specs.maps.etcd_raft import MAP
from upheld.specs.protocols import rules_of
from upheld.specs.protocols.raft_members import RaftMembers

RECORDER = Path(__file__).parents[2] / "external" / "etcd-raft"
RECORDED = ("pre-vote", "snapshot", "async")
choose_changes = runpy.run_path(str(RECORDER / "changes.py"))["choose_changes"]


def line(
    nid: str, name: str, role: str, knows: tuple[int, str, int, int], conf: str = "", **more: Any
) -> dict[str, Any]:
    """A line of the log; a node knows its term, its vote, how much is committed and how much it has."""
    term, vote, commit, log = knows
    state = {"term": term, "vote": vote, "commit": commit}
    return {
        "event": {
            "name": name,
            "nid": nid,
            "state": state,
            "role": f"State{role}",
            "log": log,
            "conf": [[*conf], []],
            **more,
        }
    }


def message(kind: str, way: str, **told: Any) -> dict[str, Any]:
    """What one node tells another one in term 2."""
    nothing = {"entries": 0, "logTerm": 0, "index": 0, "commit": 0, "vote": "0", "reject": False, "rejectHint": 0}
    return {"msg": {"type": kind, "term": 2, "from": way[0], "to": way[1], **nothing, **told}}


def members(conf: str) -> dict[str, Any]:
    return {"prop": {"cc": {"newconf": [*conf]} if conf else {}}}


STORED = [message("MsgAppResp", "77", index=index) for index in (2, 3)]
ENTRIES = message("MsgApp", "79", index=0, entries=3, commit=3)
JOINS = {"prop": {"cc": {"changes": [{"nid": "9", "action": "AddNewServer"}]}}}


def start(nid: str, knows: tuple[int, str, int, int] = (0, "0", 0, 0), compacted: int = 0) -> list[dict[str, Any]]:
    """The three lines with which a node starts from a storage without a snapshot."""
    loading = (0, "0", compacted, knows[3])
    return [
        line(nid, "InitState", "Follower", loading),
        line(nid, "ApplyConfChange", "Follower", loading, **members("")),
        line(nid, "BecomeFollower", "Follower", knows),
    ]


STARTING = ("InitState", "ApplyConfChange")
ACKNOWLEDGED = message("MsgAppResp", "97", index=3)

LOG = [  # one node founds a cluster, and lets another one join
    *start("7"),
    line("7", "BecomeFollower", "Follower", (1, "0", 0, 0)),
    line("7", "ApplyConfChange", "Follower", (1, "0", 1, 1), **members("7")),
    line("7", "Ready", "Follower", (1, "0", 1, 1), "7"),
    line("7", "ApplyConfChange", "Follower", (1, "0", 1, 1), "7", **members("7")),
    line("7", "BecomeCandidate", "Candidate", (2, "7", 1, 1), "7"),
    line("7", "SendRequestVoteResponse", "Candidate", (2, "7", 1, 1), "7", **message("MsgVoteResp", "77")),
    line("7", "Ready", "Candidate", (2, "7", 1, 1), "7"),  # 10
    line("7", "ReceiveRequestVoteResponse", "Candidate", (2, "7", 1, 1), "7", **message("MsgVoteResp", "77")),
    line("7", "BecomeLeader", "Leader", (2, "7", 1, 1), "7"),
    line("7", "Replicate", "Leader", (2, "7", 1, 1), "7"),
    line("7", "SendAppendEntriesResponse", "Leader", (2, "7", 1, 2), "7", **STORED[0]),
    line("7", "ChangeConf", "Leader", (2, "7", 1, 2), "7", **JOINS),
    line("7", "SendAppendEntriesResponse", "Leader", (2, "7", 1, 3), "7", **STORED[1]),
    line("7", "Ready", "Leader", (2, "7", 1, 3), "7"),
    line("7", "ReceiveAppendEntriesResponse", "Leader", (2, "7", 1, 3), "7", **STORED[0]),
    line("7", "Commit", "Leader", (2, "7", 2, 3), "7"),
    line("7", "ReceiveAppendEntriesResponse", "Leader", (2, "7", 2, 3), "7", **STORED[1]),  # 20
    line("7", "Commit", "Leader", (2, "7", 3, 3), "7"),
    line("7", "Ready", "Leader", (2, "7", 3, 3), "7"),
    line("7", "ApplyConfChange", "Leader", (2, "7", 3, 3), "7", **members("79")),
    line("7", "Commit", "Leader", (2, "7", 3, 3), "79"),
    line("7", "SendAppendEntriesRequest", "Leader", (2, "7", 3, 3), "79", **ENTRIES),
    line("7", "Ready", "Leader", (2, "7", 3, 3), "79"),
    *start("9"),
    line("9", "ReceiveAppendEntriesRequest", "Follower", (0, "0", 0, 0), **ENTRIES),  # 30
    line("9", "BecomeFollower", "Follower", (2, "0", 0, 0)),
    line("9", "SendAppendEntriesResponse", "Follower", (2, "0", 3, 3), **ACKNOWLEDGED),
    line("9", "Ready", "Follower", (2, "0", 3, 3)),
    line("9", "ApplyConfChange", "Follower", (2, "0", 3, 3), **members("7")),
    line("9", "ApplyConfChange", "Follower", (2, "0", 3, 3), "7", **members("79")),
    line("7", "ReceiveAppendEntriesResponse", "Leader", (2, "7", 3, 3), "79", **ACKNOWLEDGED),
    line("7", "Commit", "Leader", (2, "7", 3, 3), "79"),
]


def followed(log: list[Mapping[str, Any]]) -> Any:
    return trace_verdict(validate(*open_log(MAP, log)))


def recorded(name: str) -> list[str]:
    return gzip.decompress((RECORDER / "traces" / f"{name}.ndjson.gz").read_bytes()).decode().splitlines()


@pytest.mark.parametrize(
    "log",
    [
        pytest.param(LOG, id="a node joins"),
        pytest.param([{"msg": "starting"}, *LOG], id="other lines of the program"),
        pytest.param([*LOG[:25], *LOG[26:32], LOG[25], *LOG[32:]], id="a Ready is logged after its message arrives"),
        pytest.param([*LOG[:33], *start("9")], id="a write is lost before its acknowledgement arrives"),
        pytest.param([*LOG[:33], *start("9", (0, "0", 0, 2))], id="a write is cut short"),
        pytest.param([*LOG, *start("9", (2, "0", 1, 3))], id="the commit index is lost"),
        pytest.param([*LOG, line("9", "Ready", "PreCandidate", (2, "0", 3, 3), "79")], id="a pre-vote"),
        pytest.param([*LOG, line("7", "BecomeFollower", "Follower", (2, "7", 3, 3), "79")], id="a leader steps down"),
        pytest.param(
            [*LOG[:22], line("7", "ApplyConfChange", "Leader", (2, "7", 3, 3), "7", **members("7"))],
            id="the application cancels a change",
        ),
    ],
)
def test_a_correct_trace_is_upheld(log: list[Mapping[str, Any]]) -> None:
    assert isinstance(followed(log), Upheld)


@pytest.mark.parametrize(
    ("log", "reason"),
    [
        pytest.param(
            [*LOG[:18], line("7", "Commit", "Leader", (2, "7", 3, 3), "7")],
            "after commit(7) commit would be 2, not 3",
            id="commit without a quorum",
        ),
        pytest.param([*LOG[:10], LOG[11]], "has_just_won", id="leader without votes"),
        pytest.param([*LOG[:16], LOG[14]], "has_pending_change", id="two changes at once"),
        pytest.param([*LOG[:31], LOG[32]], "has_unfinished_handler", id="no reply"),
        pytest.param([*LOG[:24], *LOG[26:30]], "message not in state.messages", id="message that was not sent"),
        pytest.param([*LOG, *start("7", (2, "0", 3, 3))], "not in on_disk", id="vote is lost"),
        pytest.param([*LOG, start("9", (2, "0", 2, 2))[0]], "stored_logs", id="acknowledged entry is lost"),
        pytest.param([*LOG[:33], *start("9"), LOG[35]], "kept_its_promise", id="acknowledgement before the write"),
        pytest.param([*LOG[:17], start("7", (2, "7", 1, 3), 2)[0]], "compacted >", id="uncommitted entry is compacted"),
        pytest.param(
            [*LOG[:34], line("9", "ApplyConfChange", "Follower", (2, "0", 3, 3), "7", **members("7"))],
            "changes_with_this_result",
            id="only one node cancels a change",
        ),
        pytest.param(
            [*LOG[:34], line("9", "Ready", "PreCandidate", (2, "0", 3, 3), "7")],
            "_may_campaign",
            id="pre-vote by a node that is no voter",
        ),
        pytest.param(
            [*LOG, line("9", "BecomeFollower", "Follower", (3, "0", 3, 3), "79")], "term_max", id="term from nowhere"
        ),
    ],
)
def test_a_fault_is_refuted_at_its_event(log: list[Mapping[str, Any]], reason: str) -> None:
    verdict = followed(log)
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.explanation[0].startswith(f"Event {len(log)} ")
    assert reason in verdict.anomaly.explanation[-1]


def test_most_changes_of_a_trace_are_noticed() -> None:
    mapping, events = open_log(MAP, LOG)
    found = run_mutations(mapping, list(events), count=len(LOG))
    assert found.noticed >= 0.9 * (found.noticed + len(found.missed))


@pytest.mark.parametrize(
    ("name", "actions"),
    [
        ("pre-vote", {"pre_campaign", "found", "step_down"}),
        ("snapshot", {"send_snapshot", "install", "reveal_learner", "reveal_initial_term"}),
        ("async", {"take_change", "apply"}),
    ],
)
def test_a_recorded_trace_is_upheld(upheld: Callable[..., Any], name: str, actions: set[str]) -> None:
    result = upheld("spec", "trace", RECORDER / "traces" / f"{name}.ndjson.gz", "--map", "etcd-raft", "--json")
    assert result.status == 0
    assert actions <= json.loads(result.out)["evidence"]["steps"].keys()


@pytest.mark.slow
@pytest.mark.parametrize("name", RECORDED)
@pytest.mark.sampled
def test_a_changed_value_is_refuted_at_its_line(name: str, tmp_path: Path) -> None:
    lines, path = recorded(name), tmp_path / "changed.ndjson"
    for number, field, changed in choose_changes(lines, 8, Random(name)):
        path.write_text("\n".join([*lines[: number - 1], changed, *lines[number:]]))
        verdict = check(MAP, [str(path)])
        assert isinstance(verdict, Refuted), field
        assert f", line {number})" in verdict.anomaly.explanation[0], field


def test_a_response_that_is_sent_again_after_a_crash_is_not_taken_for_the_lost_one(tmp_path: Path) -> None:
    log = [*LOG[:33], *start("9"), *LOG[29:]]
    for nid in "79":
        (tmp_path / nid).write_text("\n".join(json.dumps(each) for each in log if each["event"]["nid"] == nid))
    assert isinstance(check(MAP, [str(tmp_path / nid) for nid in "79"]), Upheld)


@pytest.mark.parametrize(
    ("log", "reason"),
    [
        ([{"kind": "leads"}], "lines have an 'event' field"),
        (start("7", (2, "0", 3, 3)), "node 7 starts with entries from before the trace"),
        (LOG[5:], "begins with Ready"),
        ([*LOG[26:32], LOG[29]], "node 7 sent 2 messages but has no events"),
        ([{"event": {**LOG[0]["event"], "conf": [["7"], ["9"]]}}], "Joint consensus is not supported"),
        (
            [line(nid, name, "Follower", (0, "0", 1, 1), **members(nid)) for nid in "79" for name in STARTING],
            "node 9 starts with other voters",
        ),
        ([line("7", "ChangeConf", "Leader", (2, "7", 3, 3))], "membership change is missing"),
        ([line("7", "SendAppendEntriesRequest", "Leader", (2, "7", 3, 3))], "message is missing"),
        ([{"event": {"nid": "7"}}], "event 1: .*name"),
        ([{"event": 5}], "event 1: "),
    ],
)
def test_an_unsupported_trace_is_a_usage_error(log: list[Mapping[str, Any]], reason: str) -> None:
    with pytest.raises(UsageError, match=reason):
        followed(log)


def test_what_a_founder_alone_can_do_keeps_the_invariants() -> None:
    explored = explore(rules_of(RaftMembers(founders=1, joiners=1, terms=2, entries=0)))
    assert (explored.broken, explored.cut_short) == ("", "")
    assert explored.fired["lead"]
