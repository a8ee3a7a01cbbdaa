"""Liveness of replicas that have come apart: after the heal, within a bound, all of them hold the same state again."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, ClassVar, NamedTuple

from ...histories.evidence import Evidence
from ...histories.trace import LIFECYCLE, Note, Trace
from ...histories.values import identity
from ..runs.deadline import METHOD, Timely
from ..runs.timeline import Timeline
from ..verdict import Undecided, Upheld, Verdict, gravest


class Separation(NamedTuple):
    """A time in which living replicas did not all hold the same state.

    Attributes:
        began: the note with which it began.
        ended: the note with which all were the same; None: none did.
        states: the last state of each living replica at its end.
    """

    began: Note
    ended: Note | None
    states: tuple[Note, ...]


class Reunited(Timely):
    """Decides whether no separation outlasts the bound, from its beginning or from the heal, whichever comes later.

    A replica holds what it noted last as its `state`; one that starts holds nothing, until it notes what it got back, and
    who is down does not count. States that change all the time may never be the same at one moment: it takes pauses that
    are longer than a change takes to reach everybody.
    """

    name: ClassVar[str] = "reunited"

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """The verdict; on several separations, the first that refutes, or else that leaves it open."""
        healed = Timeline(evidence).heal_ns
        if healed is None or len({note.node for note in evidence.trace.of_kind("state")}) < 2:
            reason = "nothing to judge: no heal after which two replicas could come together"
            return Undecided(reason, is_vacuous=True, checker=self.name)
        found = [
            self._judged(each, healed, evidence)
            for each in separations(evidence.trace)
            if each.ended is None or each.ended.time > healed
        ]
        longest = max((verdict.evidence.get("took_ns", 0) for verdict in found), default=0)
        told = {"separations": len(found), "took_ns": longest}
        return gravest(found, Upheld(checker=self.name, method=METHOD, evidence=told))

    def _judged(self, apart: Separation, healed_ns: int, evidence: Evidence) -> Verdict:
        since_ns = max(healed_ns, apart.began.time)
        deadline = self.deadline(evidence, since_ns)
        happened = None if apart.ended is None else apart.ended.time
        return deadline.verdict("one state at all replicas", happened, facts=apart.states)


def separations(trace: Trace) -> Iterator[Separation]:
    """The times in which living replicas held different states, in order."""
    held: dict[str, Any] = {}
    last: dict[str, Note] = {}
    began: Note | None = None
    for note in trace.of_kind("state", *LIFECYCLE):
        if note.kind == "crash":
            held.pop(note.node, None)
            last.pop(note.node, None)
        else:
            held[note.node] = identity(note.fact("digest")) if note.kind == "state" else None
            last[note.node] = note
        if len(set(held.values())) > 1:
            began = began or note
        elif began is not None:
            yield Separation(began, note, tuple(last.values()))
            began = None
    if began is not None:
        yield Separation(began, None, tuple(last.values()))
