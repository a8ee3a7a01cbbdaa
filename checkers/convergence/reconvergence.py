"""Bounded reconvergence: after the heal, diverged replicas reach the same state within a bound."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, ClassVar, NamedTuple

from ...histories.evidence import Evidence
from ...histories.trace import LIFECYCLE, Note, Trace
from ...histories.values import identity
from ..runs.deadline import METHOD, BoundedLiveness
from ..runs.timeline import Timeline
from ..verdict import Undecided, Upheld, Verdict, most_severe


class Divergence(NamedTuple):
    """An interval in which the live replicas had different states.

    Attributes:
        began: The note at which they diverged.
        ended: The note at which they converged, or None if they never did.
        states: The last state of each live replica at the end of the interval.
    """

    began: Note
    ended: Note | None
    states: tuple[Note, ...]


class Reconverges(BoundedLiveness):
    """Checks that each divergence ends within the bound, counted from its start or the heal, whichever is later.

    A replica's state is its last `state` note. A replica that has just started has an empty state, and one that is down
    is ignored. Continuously changing states may never be equal at one moment, so the workload needs pauses longer than
    the propagation delay.
    """

    name: ClassVar[str] = "reunited"

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return the most severe verdict among the divergences."""
        heal_ns = Timeline(evidence).heal_ns
        if heal_ns is None or len({note.node for note in evidence.trace.of_kind("state")}) < 2:
            reason = "nothing to check: no heal after which two replicas could converge"
            return Undecided(reason, is_vacuous=True, checker=self.name)
        verdicts = [
            self._check(each, heal_ns, evidence)
            for each in divergences(evidence.trace)
            if each.ended is None or each.ended.time > heal_ns
        ]
        longest = max((verdict.evidence.get("took_ns", 0) for verdict in verdicts), default=0)
        stats = {"separations": len(verdicts), "took_ns": longest}
        return most_severe(verdicts, Upheld(checker=self.name, method=METHOD, evidence=stats))

    def _check(self, divergence: Divergence, heal_ns: int, evidence: Evidence) -> Verdict:
        since_ns = max(heal_ns, divergence.began.time)
        deadline = self.deadline(evidence, since_ns)
        converged_ns = None if divergence.ended is None else divergence.ended.time
        return deadline.verdict("convergence of all replicas", converged_ns, facts=divergence.states)


def divergences(trace: Trace) -> Iterator[Divergence]:
    """Yield the intervals in which the live replicas had different states, in order."""
    digests: dict[str, Any] = {}
    last: dict[str, Note] = {}
    began: Note | None = None
    for note in trace.of_kind("state", *LIFECYCLE):
        if note.kind == "crash":
            digests.pop(note.node, None)
            last.pop(note.node, None)
        else:
            digests[note.node] = identity(note.fact("digest")) if note.kind == "state" else None
            last[note.node] = note
        if len(set(digests.values())) > 1:
            began = began or note
        elif began is not None:
            yield Divergence(began, note, tuple(last.values()))
            began = None
    if began is not None:
        yield Divergence(began, None, tuple(last.values()))
