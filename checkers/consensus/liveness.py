"""Liveness after the heal: within a bound somebody leads, a decision is made, and who was left behind catches up."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, Final, NamedTuple

from ...histories.event import Operation
from ...histories.evidence import Evidence
from ...histories.history import History
from ...histories.trace import Note, Trace
from ...histories.values import Value, identity
from ..runs.deadline import METHOD, Timely
from ..runs.notes import number
from ..runs.timeline import Timeline
from ..verdict import Undecided, Upheld, Verdict, gravest
from .log_state import is_same


class Reelection(Timely):
    """After the crash of the leader, a node begins to lead, within the bound from the crash or from the heal.

    The leader is the node that noted the highest term in which it leads. The bound of a crash in the storm runs from the
    heal on. In which term the next one leads is not asked here: a cluster that forgets its terms breaks other properties.
    """

    name: ClassVar[str] = "reelection"

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """The verdict on the first crash of a leader that is not Upheld, or else Upheld."""
        crashes = _leader_crashes(evidence.trace)
        if not crashes:
            return Undecided("nothing to judge: no leader crashed", checker=self.name, method=METHOD)
        verdicts = [self._judge(evidence, leads, crash) for leads, crash in crashes]
        took = max(verdict.evidence.get("took_ns", 0) for verdict in verdicts)
        told = {"leader_crashes": len(crashes), "took_ns": took}
        return gravest(verdicts, Upheld(checker=self.name, method=METHOD, evidence=told))

    def _judge(self, evidence: Evidence, leads: Note, crash: Note) -> Verdict:
        since = max(crash.time, Timeline(evidence).heal_ns or 0)
        successor = next((note for note in evidence.trace.of_kind("leads") if note.time >= crash.time), None)
        return self.deadline(evidence, since).noted(f"a leader after {leads.node}", successor, leads, crash)


def _leader_crashes(trace: Iterable[Note]) -> list[tuple[Note, Note]]:
    """Each crash of the node that led in the highest term, with its `leads`."""
    leads: Note | None = None
    crashes: dict[int, tuple[Note, Note]] = {}
    for note in trace:
        if note.kind == "leads" and (leads is None or number(note, "term") >= number(leads, "term")):
            leads = note
        elif note.kind == "crash" and leads is not None and note.node == leads.node:
            crashes.setdefault(number(leads, "term"), (leads, note))
    return list(crashes.values())


@dataclass(frozen=True, kw_only=True)
class Decides(Timely):
    """Eventually a decision is made: after the heal, within the bound, there is one that was not made before.

    It is about a slot that was not decided before, or, in a log, another entry than was ever applied there: a cluster that
    has forgotten its log decides anew, whatever else it breaks.

    Attributes:
        asks: which operations ask for a decision; the wait begins when the first of them is invoked after the heal, and
            without any there is nothing to judge. None: a protocol that decides without being asked.
    """

    name: ClassVar[str] = "decides"

    asks: Callable[[Operation], bool] | None = None

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Upheld, or Refuted as late or stuck; Undecided where the run ended too early to tell."""
        healed = Timeline(evidence).heal_ns
        if healed is None:
            return Undecided("nothing to judge: the history tells of no heal", checker=self.name)
        asked = healed if self.asks is None else _first_asked(evidence.history, self.asks, after_ns=healed)
        if asked is None:
            return Undecided("nothing to judge: nobody asked for a decision after the heal", checker=self.name)
        return self.deadline(evidence, asked).noted("a new decision", _first_new_decision(evidence, after_ns=healed))


def _first_asked(history: History, asks: Callable[[Operation], bool], *, after_ns: int) -> int | None:
    times = [operation.invoked_ns for operation in history.operations if asks(operation)]
    return min((time for time in times if time is not None and time >= after_ns), default=None)


def _first_new_decision(evidence: Evidence, *, after_ns: int) -> Note | None:
    highest = 0
    known: dict[Any, list[Sequence[Value]]] = {}
    for note in evidence.trace.of_kind("decided", "committed", "applied"):
        if note.kind == "committed":
            index = number(note, "index")
            is_new, highest = index > highest, max(index, highest)
        else:
            alike = known.setdefault((note.kind, identity(note.facts[0])), [])
            is_new = note.time > after_ns and not any(_is_same_decision(note, facts) for facts in alike)
            alike.append(note.facts)
            if note.kind == "applied":
                highest = max(highest, number(note, "index"))
        if is_new and note.time > after_ns:
            return note
    return None


def _is_same_decision(note: Note, facts: Sequence[Value]) -> bool:
    """Whether a slot was decided before, whatever the value; in a log, whether it was by this entry."""
    return note.kind == "decided" or all(map(is_same, note.facts, facts))


COMMITTED_UP_TO: Final = {"committed": "index", "installed": "index", "restored": "snapshot_index"}
"""The notes by which a node says how far it knows the log to be committed, and which of their facts says it."""


class _Behind(NamedTuple):
    """A living member, and the note by which it came to know what it lacked; None: it never did."""

    node: str
    knows: Note | None


class CatchesUp(Timely):
    """Decides whether each living member knows, within a bound, all that anybody knew to be committed at the heal.

    A node knows it by `committed` or `installed`, or from a snapshot on its disk. Members are those of the last
    configuration by which a living node goes, if its index is not above all commit indices; without `configured`, all
    nodes of the trace. The time of a node that joined counts from when its configuration is known to be committed. Who is
    down at the end owes nothing.
    """

    name: ClassVar[str] = "catches-up"

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """The verdict; on several, the worst of them."""
        healed = Timeline(evidence).heal_ns
        goal = None if healed is None else last_commit(evidence.trace, healed)
        if healed is None or goal is None:
            return Undecided("nothing was committed before the heal", checker=self.name)
        since, members = _membership(evidence.trace)
        index = number(goal, "index")
        found = []
        for each in _living(evidence.trace, members, index):
            since_ns = healed if each.node in evidence.trace.nodes else max(healed, since)
            what = f"news at {each.node} that index {index} is committed"
            found.append(self.deadline(evidence, since_ns).noted(what, each.knows, goal))
        if not found:
            return Undecided("no member lives at the end", checker=self.name)
        return gravest(found, Upheld(checker=self.name, method=METHOD, evidence={"members": len(found)}))


def last_commit(trace: Trace, until_ns: int) -> Note | None:
    """The note of the highest index that anybody had noted as committed by then."""
    known = (note for note in trace.of_kind("committed") if note.time <= until_ns)
    return max(known, key=lambda note: number(note, "index"), default=None)


def behind_at_heal(evidence: Evidence) -> int:
    """How many living members lack at the heal what somebody knows to be committed."""
    healed = Timeline(evidence).heal_ns
    goal = None if healed is None else last_commit(evidence.trace, healed)
    if healed is None or goal is None:
        return 0
    _, members = _membership(evidence.trace)
    living = _living(evidence.trace, members, number(goal, "index"))
    return sum(each.knows is None or each.knows.time > healed for each in living)


def _membership(trace: Trace) -> tuple[int, tuple[str, ...]]:
    """Since when the last committed configuration is known, and who its members are."""
    commits = trace.of_kind("committed")
    committed = max((number(note, "index") for note in commits), default=0)
    going_by: dict[str, Note] = {}
    for note in trace.of_kind("configured", "crash"):
        if note.kind == "crash":
            going_by.pop(note.node, None)
        else:
            going_by[note.node] = note
    notes = [note for note in going_by.values() if number(note, "index") <= committed]
    if not notes:
        return 0, trace.nodes
    last = max(notes, key=lambda note: number(note, "index"))
    index, members = number(last, "index"), last.fact("members")
    assert isinstance(members, tuple)
    since = min((note.time for note in commits if number(note, "index") >= index), default=last.time)
    return since, tuple(str(member) for member in members)


def _living(trace: Trace, members: tuple[str, ...], index: int) -> Iterator[_Behind]:
    """Each member that lives at the end, and when in its last life it came to know of that index."""
    knows: dict[str, Note | None] = {}
    for note in trace:
        if note.kind in {"start", "restart"}:
            knows[note.node] = None
        elif note.kind == "crash":
            knows.pop(note.node, None)
        elif note.kind in COMMITTED_UP_TO and number(note, COMMITTED_UP_TO[note.kind]) >= index:
            knows[note.node] = knows.get(note.node) or note
    return (_Behind(node, knows[node]) for node in members if node in knows)
