"""Primary and replicas: whether a replica's state is one that its primary had, and whether they end with the same.

Judged from the notes `state` and `leads`; states are equal where their digests are. Who has noted that it leads is a
primary until it notes a higher term, or crashes.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Collection, Hashable, Mapping
from dataclasses import dataclass
from typing import Any, ClassVar, NamedTuple

from ....checkers.runs.deadline import Timely
from ....checkers.runs.monitor import SafetyProperty
from ....checkers.runs.notes import number, tell
from ....checkers.runs.timeline import Timeline
from ....checkers.verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from ....histories.event import Kind, Operation
from ....histories.evidence import Evidence
from ....histories.history import History
from ....histories.trace import LIFECYCLE, Note, Trace
from ....histories.values import identity

RULE = "A replica goes through states that the primary had, in their order."


class Primaries:
    """Who is a primary, as far as the notes so far say."""

    def __init__(self) -> None:
        self._terms: dict[str, int] = {}

    def observe(self, note: Note) -> None:
        """Take in a note."""
        if note.kind == "leads":
            self._terms[note.node] = number(note, "term")
        elif note.kind in LIFECYCLE or (note.kind == "term" and number(note, "term") > self._terms.get(note.node, 0)):
            self._terms.pop(note.node, None)

    def __contains__(self, node: str) -> bool:
        return node in self._terms

    @property
    def latest(self) -> str | None:
        """The primary of the highest term."""
        return max(self._terms, key=lambda node: self._terms[node], default=None)


class PastStates(SafetyProperty):
    """A replica's state is some past state of the primary, and none that comes before the one that it had.

    A replica that starts again may begin further back.
    """

    name = "past-states"
    looks_at = ("leads", "state")
    heeds = frozenset({"leads", "term", "state", *LIFECYCLE})

    def _begin(self) -> None:
        self._primaries = Primaries()
        self._past: list[Note] = []
        self._places: dict[Hashable, list[int]] = {}
        self._at: dict[str, int] = {}
        self._before: dict[str, Note] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Take in a note; a replica's state is looked for among those that a primary has noted."""
        self._primaries.observe(note)
        if note.kind in LIFECYCLE:
            self._at.pop(note.node, None)
            self._before.pop(note.node, None)
        if note.kind != "state":
            return None
        state = identity(note.fact("digest"))
        if note.node in self._primaries or not self._past:
            self._places.setdefault(state, []).append(len(self._past))
            self._past.append(note)
        return self._follow(note, self._places.get(state, []))

    def _follow(self, note: Note, places: list[int]) -> Anomaly | None:
        """The earliest place that comes no sooner than the one before leaves most to what follows."""
        self.judged += 1
        at = bisect_left(places, self._at.get(note.node, 0))
        if at == len(places):
            return self._stray(note, places)
        self._at[note.node] = places[at]
        self._before[note.node] = note
        return None

    def _stray(self, note: Note, places: list[int]) -> Anomaly:
        before = [self._before[note.node]] if note.node in self._before else []
        if places:
            headline = f"{note.node} goes back to a state that the primary had before:"
            return tell("goes-back", headline, self._past[places[-1]], *before, note, because=RULE)
        headline = f"{note.node} is in a state that no primary has been in:"
        return tell("no-past-state", headline, *self._past[-1:], *before, note, because=RULE)


class _State(NamedTuple):
    """What a node holds: the note that says so, and since when nothing else was there."""

    note: Note
    since_ns: int


class EndsAsPrimary(Timely):
    """After the heal every node comes to the state of the primary, within the bound from its last change, and stays there.

    Nodes that are down at the end owe nothing.
    """

    name: ClassVar[str] = "ends-as-primary"

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """The verdict on the node that comes last."""
        healed = Timeline(evidence).heal_ns
        if healed is None:
            return Undecided("nothing to judge: the history tells of no heal", checker=self.name)
        primary, states = last_states(evidence.trace)
        if primary is None or primary not in states:
            return Undecided("nothing to judge: in the end there is no primary", checker=self.name)
        goal = states[primary]
        since_ns = max(healed, goal.since_ns)
        deadline = self.deadline(evidence, since_ns)
        for node, state in states.items():
            if identity(state.note.fact("digest")) != identity(goal.note.fact("digest")):
                what = f"the state of {primary}, the primary, at {node}"
                return deadline.missing(what, facts=(goal.note, state.note))
        last = max(states.values(), key=lambda state: state.since_ns)
        what = f"the state of {primary}, the primary, at {last.note.node}"
        return deadline.verdict(what, last.since_ns, facts=(goal.note, last.note))


def last_states(trace: Trace, until_ns: int | None = None) -> tuple[str | None, Mapping[str, _State]]:
    """The latest primary, and the state of each node that is up: at the end of the trace, or at that time."""
    primaries, states = Primaries(), dict[str, _State]()
    for note in trace:
        if until_ns is not None and note.time > until_ns:
            break
        primaries.observe(note)
        if note.kind in LIFECYCLE:
            states.pop(note.node, None)
        elif note.kind == "state":
            before = states.get(note.node)
            is_same = before is not None and identity(before.note.fact("digest")) == identity(note.fact("digest"))
            if before is None or not is_same:
                states[note.node] = _State(note, note.time)
    return primaries.latest, states


@dataclass(frozen=True, kw_only=True)
class TakenWhereAsked:
    """Every operation of these actions that was sent to a named node was answered by it, and not refused.

    An operation that nobody answered is left aside: that node may have been down. O(n).

    Attributes:
        actions: those that every node has to take.
    """

    actions: Collection[str]

    def check(self, history: History, /) -> Verdict:
        """The verdict; the first operation that went elsewhere refutes."""
        asked = [
            (operation, node)
            for operation in history.operations
            if operation.action in self.actions and (node := history[operation.invocation].node) is not None
        ]
        about: dict[str, Any] = {
            "checker": "taken-where-asked",
            "method": "who was asked, and who answered",
            "operations": len(asked),
            "evidence": {"nodes": len({node for _, node in asked})},
        }
        for operation, node in asked:
            if operation.outcome is Kind.FAIL:
                return Refuted(_elsewhere("refused", operation, node, f"{node} refused it"), **about)
            if operation.outcome is Kind.OK and operation.node != node:
                return Refuted(_elsewhere("taken-elsewhere", operation, node, f"{operation.node} answered"), **about)
        if all(operation.is_pending for operation, _ in asked):
            return Undecided("no operation that names a node was answered", is_vacuous=True, **about)
        return Upheld(**about)


def _elsewhere(kind: str, operation: Operation, node: str, became: str) -> Anomaly:
    return Anomaly(kind=kind, story=(f"{node} was asked for this:", f"  {operation}", became), operations=(operation,))
