"""What the models of Raft and Paxos share: the violations that their hidden state shows, and their notes."""

from __future__ import annotations

from upheld.checkers.verdict import Refuted
from upheld.histories.trace import Note

STEP_NS = 10**9


class Truth:
    """The clock of a run, and the time at which each rule was first violated.

    Attributes:
        violated: All violations. A checker must refute no other rule, and none of these any earlier.
        visible: The violations that complete notes can show.
    """

    def __init__(self, options) -> None:
        self.options = options
        self.time = 0
        self.violated: dict[str, int] = {}
        self.visible: dict[str, int] = {}

    def tick(self) -> None:
        self.time += STEP_NS

    def require(self, rule: str, condition: object, *, is_visible: bool = True) -> None:
        if not condition:
            self.violated.setdefault(rule, self.time)
            if is_visible:
                self.visible.setdefault(rule, self.time)

    def compare(self, rule: str, verdict, *, is_exact: bool, is_timed: bool) -> None:
        """Assert that a refutation is true, and if `is_exact`, that a visible violation is refuted.

        With `is_timed`, the last note of the counterexample must also lie in the step of the violation.
        """
        context = rule, self.options, self.violated, verdict
        if not isinstance(verdict, Refuted):
            assert not (is_exact and rule in self.visible), context
            return
        assert rule in self.violated, context
        if is_timed:
            time = max(note.time for note in verdict.anomaly.facts)
            latest = self.visible.get(rule, time) if is_exact else time
            assert self.violated[rule] <= time <= latest, context


class Recorder:
    """Adds the notes of one node to a list."""

    def __init__(self, truth: Truth, node: str, notes: list[Note]) -> None:
        self.truth, self.node, self.notes = truth, node, notes

    def note(self, kind, *facts) -> None:
        self.notes.append(Note(self.truth.time, self.node, kind, facts))


def is_majority(nodes, members) -> bool:
    return 2 * len({*nodes} & {*members}) > len(members)
