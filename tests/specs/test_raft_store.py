"""What takes three nodes, whose states are too many for a test: a leader that is deposed and does not know it."""

from __future__ import annotations

from typing import Any

from upheld.checkers.exploration import with_refinement_check
from upheld.checkers.exploration.refinement import Foreign
from upheld.specs.protocols import rules_of
from upheld.specs.protocols.raft_log_state import LogEntry
from upheld.specs.protocols.raft_store import RaftStore

WRITER, READER = 0, 1

DEPOSED = [
    *[("time_out", 0), ("hear", 1, 1), ("vote", 1, 0), ("lead", 0)],
    *[("propose", 0, None), ("append", 1, LogEntry(1, 1)), ("commit", 0, 1)],
    *[("time_out", 1), ("hear", 2, 2), ("vote", 2, 1), ("lead", 1), ("invoke", WRITER), ("write", 1, WRITER)],
    *[("append", 2, LogEntry(1, 1)), ("append", 2, LogEntry(2, 2, WRITER)), ("commit", 1, 2), ("invoke", READER)],
]


class AsksNobody(RaftStore):
    def is_confirmed(self, *_: Any) -> bool:
        return True


def read_at(node: int, protocol: type[RaftStore]) -> Any:
    rules = with_refinement_check(rules_of(protocol(nodes=3)))
    actions, state = {action.name: action.rule for action in rules.actions}, rules.initial
    for name, *chosen in [*DEPOSED, ("read", node, READER)]:
        state = actions[name](state, *chosen)
    return state


def test_the_new_leader_reads_the_write_and_the_old_one_reads_nothing() -> None:
    assert read_at(1, RaftStore).clients[READER].result == 1
    assert read_at(0, RaftStore) is None


def test_without_a_majority_the_old_one_reads_what_the_object_does_not_hold() -> None:
    assert isinstance(read_at(0, AsksNobody), Foreign)
