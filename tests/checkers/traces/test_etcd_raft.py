"""Events as etcd's raft library traces them, held against Raft whose members change: one node founds a cluster, and lets another one join."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import pytest

from upheld.checkers.exploration import explore
from upheld.checkers.traces import trace_verdict, validate
from upheld.checkers.traces.mapping import open_log
from upheld.checkers.traces.mutations import run_mutations
from upheld.checkers.verdict import Refuted, Upheld
from upheld.histories.errors import UsageError
from upheld.specs.maps.etcd_raft import MAP
from upheld.specs.protocols import rules_of
from upheld.specs.protocols.raft_members import RaftMembers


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

LOG = [
    line("7", "InitState", "Follower", (0, "0", 0, 0)),
    line("7", "ApplyConfChange", "Follower", (0, "0", 0, 0), **members("")),
    line("7", "BecomeFollower", "Follower", (1, "0", 0, 0)),
    line("7", "ApplyConfChange", "Follower", (1, "0", 1, 1), **members("7")),
    line("7", "Ready", "Follower", (1, "0", 1, 1), "7"),
    line("7", "ApplyConfChange", "Follower", (1, "0", 1, 1), "7", **members("7")),
    line("7", "BecomeCandidate", "Candidate", (2, "7", 1, 1), "7"),
    line("7", "SendRequestVoteResponse", "Candidate", (2, "7", 1, 1), "7", **message("MsgVoteResp", "77")),
    line("7", "ReceiveRequestVoteResponse", "Candidate", (2, "7", 1, 1), "7", **message("MsgVoteResp", "77")),
    line("7", "BecomeLeader", "Leader", (2, "7", 1, 1), "7"),
    line("7", "Replicate", "Leader", (2, "7", 1, 1), "7"),
    line("7", "SendAppendEntriesResponse", "Leader", (2, "7", 1, 2), "7", **STORED[0]),
    line("7", "ChangeConf", "Leader", (2, "7", 1, 2), "7", **JOINS),
    line("7", "SendAppendEntriesResponse", "Leader", (2, "7", 1, 3), "7", **STORED[1]),
    line("7", "ReceiveAppendEntriesResponse", "Leader", (2, "7", 1, 3), "7", **STORED[0]),
    line("7", "Commit", "Leader", (2, "7", 2, 3), "7"),
    line("7", "ReceiveAppendEntriesResponse", "Leader", (2, "7", 2, 3), "7", **STORED[1]),
    line("7", "Commit", "Leader", (2, "7", 3, 3), "7"),
    line("7", "ApplyConfChange", "Leader", (2, "7", 3, 3), "7", **members("79")),
    line("7", "SendAppendEntriesRequest", "Leader", (2, "7", 3, 3), "79", **ENTRIES),
    line("9", "InitState", "Follower", (0, "0", 0, 0)),
    line("9", "ReceiveAppendEntriesRequest", "Follower", (0, "0", 0, 0), **ENTRIES),
    line("9", "BecomeFollower", "Follower", (2, "0", 0, 0)),
    line("9", "SendAppendEntriesResponse", "Follower", (2, "0", 3, 3), **message("MsgAppResp", "97", index=3)),
    line("9", "ApplyConfChange", "Follower", (2, "0", 3, 3), **members("7")),
    line("9", "ApplyConfChange", "Follower", (2, "0", 3, 3), "7", **members("79")),
    line("9", "Ready", "Follower", (2, "0", 3, 3), "79"),
]


def followed(log: list[Mapping[str, Any]]) -> Any:
    return trace_verdict(validate(*open_log(MAP, log)))


def test_a_trace_of_etcd_is_a_run_of_raft_whose_members_change() -> None:
    verdict = followed(LOG)
    assert isinstance(verdict, Upheld)
    assert verdict.evidence["events"] == len(LOG)


@pytest.mark.parametrize(
    ("number", "instead", "reason"),
    [
        (16, line("7", "Commit", "Leader", (2, "7", 3, 3), "7"), "after commit(7) commit would be 2, not 3"),
        (10, line("7", "BecomeLeader", "Leader", (3, "7", 1, 1), "7"), "after lead(7) term would be 2, not 3"),
        (
            26,
            line("9", "ApplyConfChange", "Follower", (2, "0", 3, 3), "7", **members("9")),
            "newconf would be [7, 9], not [9]",
        ),
        (
            22,
            line("9", "ReceiveAppendEntriesRequest", "Follower", (0, "0", 0, 0), **message("MsgApp", "79", entries=2)),
            "message not in state.messages",
        ),
    ],
)
def test_a_wrong_value_is_told_at_its_line(number: int, instead: dict[str, Any], reason: str) -> None:
    verdict = followed([*LOG[: number - 1], instead, *LOG[number:]])
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.explanation[0].startswith(f"Event {number} ")
    assert reason in verdict.anomaly.explanation[-1]


def test_most_changes_of_a_trace_are_noticed() -> None:
    mapping, events = open_log(MAP, LOG)
    found = run_mutations(mapping, list(events), count=len(LOG))
    assert found.noticed >= 0.9 * (found.noticed + len(found.missed))


@pytest.mark.parametrize(
    ("unread", "reason"),
    [
        ({"kind": "leads"}, "lines have an 'event' field"),
        (line("7", "InitState", "Follower", (2, "0", 3, 3)), "event 1: Restarts are not supported"),
        (line("7", "SendAppendEntriesRequest", "Leader", (2, "7", 3, 3), **message("MsgSnap", "79")), "MsgSnap"),
        (line("7", "BecomeFollower", "PreCandidate", (0, "0", 0, 0)), "StatePreCandidate"),
        (line("7", "ChangeConf", "Leader", (2, "7", 3, 3)), "membership change is missing"),
        (line("7", "SendAppendEntriesRequest", "Leader", (2, "7", 3, 3)), "message is missing"),
        ({"event": {"nid": "7"}}, "event 1: .*name"),
        ({"event": 5}, "event 1: "),
    ],
)
def test_a_trace_that_the_map_cannot_read_is_no_wrong_one(unread: dict[str, Any], reason: str) -> None:
    with pytest.raises(UsageError, match=reason):
        followed([unread])


def test_what_a_founder_alone_can_do_keeps_the_invariants() -> None:
    explored = explore(rules_of(RaftMembers(founders=1, joiners=1, terms=2, entries=0)))
    assert (explored.broken, explored.cut_short) == ("", "")
    assert explored.fired["lead"]
