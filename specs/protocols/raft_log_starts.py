"""The starting states of `RaftLog`. They have three nodes, unless a comment says otherwise."""

from __future__ import annotations

from typing import Final

from .raft_log_state import LogEntry
from .steps import SpecStep, step


def elect(leader: int, term: int, *voters: int, timeouts: int = 1) -> list[SpecStep]:
    """Return the steps in which `leader` times out until it is in `term`, and is elected by `voters`."""
    votes = [each for voter in voters for each in (step("hear", voter, term), step("vote", voter, leader))]
    return [*[step("time_out", leader)] * timeouts, *votes, step("lead", leader)]


def replicate(leader: int, entry: LogEntry, *followers: int) -> list[SpecStep]:
    """Return the steps in which `leader` proposes `entry`, and `followers` append it."""
    return [step("propose", leader, None), *(step("append", follower, entry) for follower in followers)]


_FIRST: Final = LogEntry(1, 1)

COMMITTED: Final = (*elect(0, 1, 1), *replicate(0, _FIRST, 1), step("commit", 0, 1))
"""Node 0 leads term 1, and has committed an entry that node 2 lacks."""

_RIVAL_ENTRIES: Final = (*elect(0, 1, 1), *replicate(0, _FIRST), *elect(2, 2, 1, timeouts=2), step("propose", 2, None))
"""Nodes 0 and 2 lead terms 1 and 2, and each has a first entry that no other node has."""

STARTS: Final = {
    # Node 0 has committed two entries. Node 1 has both, and node 2 the first.
    "shorter-log": (
        *COMMITTED,
        step("hear", 2, 1),
        step("append", 2, _FIRST),
        *replicate(0, LogEntry(2, 1), 1),
        step("commit", 0, 2),
    ),
    "rival-entries": _RIVAL_ENTRIES,
    # Stage (c) of figure 8 in the Raft paper. Node 0 leads again, and has copied its entry of term 1 to a majority.
    "figure-8": (
        *_RIVAL_ENTRIES,
        *elect(0, 3, 1, timeouts=2),
        step("hear", 2, 3),
        step("append", 1, _FIRST),
        step("propose", 0, None),
    ),
    # Node 0 removes node 1, while the other two elect a new leader.
    "pending-change": (*COMMITTED, step("change", 0, 1), *elect(1, 2, 2), *[step("propose", 1, None)] * 2),
    # Four nodes. Node 0 removes node 3 and wins term 3 among the others, while node 1 leads term 2 among all four.
    "rival-members": (
        *elect(0, 1, 1, 2),
        *replicate(0, _FIRST, 1, 2),
        step("commit", 0, 1),
        step("change", 0, 3),
        *elect(1, 2, 2, 3),
        step("append", 3, _FIRST),
        *elect(0, 3, 2, timeouts=2),
    ),
    # Five nodes. Nodes 0, 4 and 1 lead terms 1 to 3, and only nodes 0 and 1 have the first entry.
    "three-leaders": (
        *elect(0, 1, 1, 2),
        *replicate(0, _FIRST, 1),
        *elect(4, 2, 2, 3, timeouts=2),
        *elect(1, 3, 2, 3, timeouts=2),
    ),
}
