"""Checkers for primary-backup replication: consistent prefix, and convergence to the primary.

They read the `state` and `leads` notes. Two states are equal if their digests are. A node is a primary from its
`leads` note until it notes a higher term or crashes.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Hashable, Mapping
from typing import ClassVar, NamedTuple

from ....checkers.runs.deadline import BoundedLiveness
from ....checkers.runs.monitor import SafetyProperty
from ....checkers.runs.notes import anomaly_from_notes, number
from ....checkers.runs.timeline import Timeline
from ....checkers.verdict import Anomaly, Undecided, Verdict
from ....histories.evidence import Evidence
from ....histories.trace import LIFECYCLE, Note, Trace
from ....histories.values import identity

RULE = "A replica must pass through states of the primary, in the primary's order."


class Primaries:
    """Tracks which nodes are currently primaries."""

    def __init__(self) -> None:
        self._terms: dict[str, int] = {}

    def observe(self, note: Note) -> None:
        """Process the next note."""
        if note.kind == "leads":
            self._terms[note.node] = number(note, "term")
        elif note.kind in LIFECYCLE or (note.kind == "term" and number(note, "term") > self._terms.get(note.node, 0)):
            self._terms.pop(note.node, None)

    def __contains__(self, node: str) -> bool:
        return node in self._terms

    @property
    def latest(self) -> str | None:
        """The primary with the highest term, or None if there is no primary."""
        return max(self._terms, key=lambda node: self._terms[node], default=None)


class ConsistentPrefix(SafetyProperty):
    """Consistent prefix: a replica passes through past states of the primary, and never moves backward.

    A replica may resume from an earlier state after a restart.
    """

    name = "past-states"
    required_notes = ("leads", "state")
    observed_notes = frozenset({"leads", "term", "state", *LIFECYCLE})

    def _begin(self) -> None:
        self._primaries = Primaries()
        self._primary_states: list[Note] = []  # the states of the primaries, in order
        self._positions: dict[Hashable, list[int]] = {}  # the positions of each state in that list
        self._position_by_node: dict[str, int] = {}  # the position that each node has reached
        self._last_note: dict[str, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Record a primary's state, or look up a replica's state among those recorded."""
        self._primaries.observe(note)
        if note.kind in LIFECYCLE:
            self._position_by_node.pop(note.node, None)
            self._last_note.pop(note.node, None)
        if note.kind != "state":
            return None
        state = identity(note.fact("digest"))
        if note.node in self._primaries or not self._primary_states:
            self._positions.setdefault(state, []).append(len(self._primary_states))
            self._primary_states.append(note)
        return self._match_state(note, self._positions.get(state, []))

    def _match_state(self, note: Note, positions: list[int]) -> Anomaly | None:
        """Match the state greedily to its earliest position that is not before the replica's previous match."""
        self.checked += 1
        index = bisect_left(positions, self._position_by_node.get(note.node, 0))
        if index == len(positions):
            return self._explain(note, positions)
        self._position_by_node[note.node] = positions[index]
        self._last_note[note.node] = note
        return None

    def _explain(self, note: Note, positions: list[int]) -> Anomaly:
        previous = [self._last_note[note.node]] if note.node in self._last_note else []
        if positions:
            headline = f"{note.node} returns to an earlier state of the primary:"
            return anomaly_from_notes(
                "goes-back", headline, self._primary_states[positions[-1]], *previous, note, because=RULE
            )
        headline = f"{note.node} is in a state that no primary has been in:"
        return anomaly_from_notes("no-past-state", headline, *self._primary_states[-1:], *previous, note, because=RULE)


class _State(NamedTuple):
    """A node's current state: the note that reported it, and the time since which it has not changed."""

    note: Note
    since_ns: int


class ConvergesToPrimary(BoundedLiveness):
    """Convergence: after the heal, every node reaches the primary's state and stays in it.

    The bound counts from the heal or the primary's last change, whichever is later. Nodes that are down at the end are
    exempt.
    """

    name: ClassVar[str] = "ends-as-primary"

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Check the node that converged last."""
        heal_ns = Timeline(evidence).heal_ns
        if heal_ns is None:
            return Undecided("nothing to check: the history has no heal phase", checker=self.name)
        primary, states = last_states(evidence.trace)
        if primary is None or primary not in states:
            # A run may end during an election. A primary that stays missing could be the reason for a failure.
            deadline = self.deadline(evidence, heal_ns)
            begin_ns = deadline.timeline.ended_ns - deadline.bound_ns
            is_recent = last_states(evidence.trace, begin_ns)[0] is not None or any(
                note.time >= begin_ns for note in evidence.trace.of_kind("leads")
            )
            reason = "nothing to check: there is no primary at the end of the run"
            is_vacuous = primary is None and is_recent
            return Undecided(reason, is_vacuous=is_vacuous, until_ns=deadline.at_ns + 1, checker=self.name)
        primary_state = states[primary]
        since_ns = max(heal_ns, primary_state.since_ns)
        deadline = self.deadline(evidence, since_ns)
        for node, state in states.items():
            if identity(state.note.fact("digest")) != identity(primary_state.note.fact("digest")):
                expectation = f"convergence of {node} to the state of primary {primary}"
                return deadline.missing(expectation, facts=(primary_state.note, state.note))
        last = max(states.values(), key=lambda state: state.since_ns)
        expectation = f"convergence of {last.note.node} to the state of primary {primary}"
        return deadline.verdict(expectation, last.since_ns, facts=(primary_state.note, last.note))


def last_states(trace: Trace, until_ns: int | None = None) -> tuple[str | None, Mapping[str, _State]]:
    """Return the latest primary and the state of each live node, at `until_ns` or else at the end of the trace."""
    primaries, states = Primaries(), dict[str, _State]()
    for note in trace:
        if until_ns is not None and note.time > until_ns:
            break
        primaries.observe(note)
        if note.kind in LIFECYCLE:
            states.pop(note.node, None)
        elif note.kind == "state":
            previous = states.get(note.node)
            is_same = previous is not None and identity(previous.note.fact("digest")) == identity(note.fact("digest"))
            if previous is None or not is_same:
                states[note.node] = _State(note, note.time)
    return primaries.latest, states
