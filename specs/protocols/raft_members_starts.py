"""The starting states of `RaftMembers`, with three founders. A position in a log is a pair of an index and a term."""

from __future__ import annotations

from typing import Final

from .raft_members_state import Message
from .steps import SpecStep, step

_FOUNDERS: Final = (1, 2, 3)
_FOUNDING: Final = (3, 1)
"""The position of the last entry that adds a founder."""


def _found(name: int, founders: tuple[int, ...] = _FOUNDERS) -> list[SpecStep]:
    count = len(founders)
    return [step("follow", name, 1), *[step("found", name, founders)] * count, *[step("apply", name)] * count]


def _stand(name: int, term: int, timeouts: int = 1) -> list[SpecStep]:
    own_vote = Message("vote", term, name, name)
    return [*[step("time_out", name)] * timeouts, step("ask", name, name), step("hear", name, own_vote)]


def _ask(name: int, voter: int, term: int, last: tuple[int, int] = _FOUNDING) -> list[SpecStep]:
    request = Message("ask", term, name, voter, *last)
    return [step("ask", name, voter), step("hear", voter, request), step("follow", voter, term)]


def _win_vote(name: int, term: int, last: tuple[int, int] = _FOUNDING, timeouts: int = 1) -> list[SpecStep]:
    """Return the steps in which a candidate receives its own vote and that of node 2."""
    grant = [step("vote", 2, True), step("hear", name, Message("vote", term, 2, name))]  # a parameter of the action
    return [*_stand(name, term, timeouts), *_ask(name, 2, term, last), *grant]


def _write(leader: int, term: int, index: int, leaves: int = 0) -> list[SpecStep]:
    stored = Message("appended", term, leader, leader, index)
    return [step("take", leader, 0, leaves), step("store", leader), step("hear", leader, stored)]


def _replicate(leader: int, to: int, term: int, after: tuple[int, int], commit: int = 3) -> list[SpecStep]:
    """Return the steps in which a leader sends the entry that follows `after`, and receives the acknowledgement."""
    request = Message("append", term, leader, to, *after, entries=1, commit=commit)
    reply = Message("appended", term, to, leader, after[0] + 1)
    delivery = [step("send", leader, to, after[0], 1), step("hear", to, request), step("follow", to, term)]
    return [*delivery, step("answer", to), step("hear", leader, reply)]


_FOUNDED: Final = [each for name in _FOUNDERS for each in _found(name)]
_ELECTED: Final = [*_FOUNDED, *_win_vote(1, 2), step("lead", 1)]
_LATE_APPEND: Final = [step("hear", 2, Message("append", 2, 1, 2, *_FOUNDING, entries=1, commit=3)), step("answer", 2)]
_COMMIT_CHANGE: Final = [step("commit", 1), step("apply", 1)]
_ALONE: Final = [*_write(1, 2, 6), step("commit", 1), *_win_vote(3, 3, (5, 2))]
"""Node 1 commits an entry as the only member, and node 3 wins a majority of the founders."""

_SPLIT_VOTE: Final = [*_ELECTED, *_stand(3, 2), *_ask(3, 2, 2)]
"""Node 1 leads term 2, in which node 3 also asks for votes."""

_RIVAL_ENTRIES: Final = [
    *(*_ELECTED, *_write(1, 2, 4), step("send", 1, 2, 3, 1)),
    *(*_win_vote(3, 3, timeouts=2), step("lead", 3), *_write(3, 3, 4)),
]
"""Nodes 1 and 3 lead terms 2 and 3, and each has a fourth entry that no other node has."""

_SUPERSEDED: Final = [
    *(*_RIVAL_ENTRIES, *_replicate(3, 2, 3, _FOUNDING), step("commit", 3), *_LATE_APPEND),
    *(step("send", 3, 1, 4, 0), step("hear", 1, Message("append", 3, 3, 1, 4, 3, commit=4)), step("follow", 1, 3)),
]
"""Node 3 has committed its entry, and node 1 has just heard of term 3."""

STARTS: Final = {
    # Only two founders, each of which has asked for the other's vote.
    "two-candidates": [
        *(*_found(1, (1, 2)), *_found(2, (1, 2)), *_stand(1, 2), *_stand(2, 2)),
        *(step("ask", 1, 2), step("ask", 2, 1)),
    ],
    "split-vote": _SPLIT_VOTE,
    "late-request": [*_SPLIT_VOTE, step("time_out", 2)],
    "late-vote": [*_FOUNDED, *_win_vote(1, 2), *_stand(1, 3), *_win_vote(3, 3, timeouts=2), step("lead", 3)],
    "rival-entries": _RIVAL_ENTRIES,
    "superseded": _SUPERSEDED,
    "older-log": [*_SUPERSEDED, *_stand(1, 4), *_ask(1, 2, 4, (4, 2))],
    "shorter-log": [
        *(*_ELECTED, *_write(1, 2, 4), *_replicate(1, 2, 2, _FOUNDING), *_replicate(1, 3, 2, _FOUNDING)),
        *(*_write(1, 2, 5), *_replicate(1, 2, 2, (4, 2)), step("commit", 1), *_LATE_APPEND),
        *(*_stand(3, 3), *_ask(3, 2, 3, (4, 2))),
    ],
    "figure-8": [
        *(*_RIVAL_ENTRIES, step("follow", 1, 2), *_win_vote(1, 4, (4, 2), timeouts=2), step("lead", 1)),
        *(
            *_replicate(1, 2, 4, _FOUNDING),
            step("commit", 1),
            step("follow", 3, 3),
            *_win_vote(3, 5, (4, 3), timeouts=2),
        ),
    ],
    # The original cannot take the steps of the following ones.
    "uncommitted-changes": [
        *(*_ELECTED, *_write(1, 2, 4, leaves=2), step("apply", 1), *_write(1, 2, 5, leaves=3), step("apply", 1)),
        *(step("commit", 1), *_win_vote(3, 3, timeouts=2)),
    ],
    "overlapping-changes": [
        *(*_ELECTED, *_write(1, 2, 4, leaves=2), *_write(1, 2, 5, leaves=3)),
        *(*_replicate(1, 3, 2, _FOUNDING), *_replicate(1, 3, 2, (4, 2)), *_COMMIT_CHANGE * 2, *_ALONE),
    ],
    "unapplied-change": [
        *(*_ELECTED, *_write(1, 2, 4, leaves=2), *_replicate(1, 3, 2, _FOUNDING), *_COMMIT_CHANGE),
        *(*_write(1, 2, 5, leaves=3), *_replicate(1, 3, 2, (4, 2), commit=4), *_COMMIT_CHANGE, *_ALONE),
    ],
}
