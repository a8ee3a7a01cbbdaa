"""The claims about the session guarantees that an available store declares."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass
from typing import Final

from ....checkers.evidence import require_evidence
from ....checkers.runs.timeline import FOREVER, Timeline
from ....checkers.sessions.decision import decide_guarantees
from ....checkers.sessions.guarantees import Guarantees
from ....checkers.verdict import Refuted, Undecided, Verdict, finding_fields, is_vacuous
from ....histories.errors import UsageError
from ....histories.evidence import Evidence
from ....histories.history import History
from ....histories.values import identity
from ...cited_operations import asked_node
from ...claim import Trials
from ...sessions import why_sessions_too_short
from ..implementation import Implementation
from ..stores.operations import successful
from ..suite import SuiteClaim, needs_feature

GUARANTEES: Final = {
    "read-your-writes": "A read sees the earlier writes of its session.",
    "monotonic-reads": "A read sees the writes that earlier reads of its session saw.",
    "monotonic-writes": "A write takes effect after the earlier writes of its session, at every replica.",
    "writes-follow-reads": "A write takes effect after the writes that its session had seen, at every replica.",
}
"""The session guarantees (Terry et al., 1994), by the names of their features."""

WRITE_GUARANTEES: Final = ("monotonic-writes", "writes-follow-reads")
"""These order writes to different keys, which only a session with monotonic reads can observe."""


@dataclass(frozen=True)
class Keeps:
    """Checks some session guarantees together."""

    names: Collection[str]

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return the verdict on the history of a run."""
        own_writes, reads, writes, follows = (name in self.names for name in GUARANTEES)
        wanted = Guarantees(own_writes, reads, writes, writes, follows, follows)
        history = evidence.history
        verdict = require_evidence(decide_guarantees(history, wanted), history)
        # A saved plan may move a client: it was written by hand, or shrunk by an earlier release.
        if isinstance(verdict, Refuted) and (move := _find_cited_move(verdict, history)):
            reason = f"the guarantees assume that a client stays with one node, but {move}"
            return Undecided(reason, is_vacuous=True, checker=verdict.checker)
        if is_vacuous(verdict) and (reason := why_sessions_too_short(history, self.names)):
            return Undecided(reason, is_vacuous=True, **finding_fields(verdict))
        return verdict


def _find_cited_move(verdict: Refuted, history: History) -> str:
    """Describe a session that contacts two nodes in the counterexample, or return ""."""
    homes: dict[object, str | None] = {}
    for operation in verdict.anomaly.operations:
        node = asked_node(operation, history)
        home = homes.setdefault(operation.session, node)
        if node != home:
            return f"process {operation.process} moves from {home} to {node}"
    return ""


def replicated_reads(evidence: Evidence) -> int:
    """Count the reads before the final phase that returned a value that was written at another replica."""
    history, final_ns = evidence.history, Timeline(evidence).begin_ns("final") or FOREVER
    origins = {identity(put.argument): asked_node(put, history) for put in history.operations if put.action == "put"}
    reads = (read for read in successful(history, {"get"}) if (read.invoked_ns or 0) < final_ns)
    return sum(origins.get(identity(read.result), read.node) != read.node for read in reads)


def guarantee_claims(
    prefix: str, trials: Callable[..., Trials], implementation: Implementation
) -> Iterator[SuiteClaim]:
    """Yield a claim for each guarantee. One about writes is checked together with the declared ones before it.

    Raises:
        UsageError: A guarantee about writes is declared without monotonic reads.
    """
    declared: list[str] = []
    for name, statement in GUARANTEES.items():
        orders_writes = name in WRITE_GUARANTEES
        if name in implementation.features:
            declared.append(name)
            if orders_writes and "monotonic-reads" not in declared:
                raise UsageError(f'clients can observe "{name}" only with "monotonic-reads"; add that to `features`')
        yield SuiteClaim(
            id=f"{prefix}.{name.replace('-', '_')}",
            statement=statement,
            by=trials(Keeps(tuple(declared) if orders_writes else (name,))),
            antecedent=replicated_reads if orders_writes else None,
            not_applicable=needs_feature(implementation, name),
        )
