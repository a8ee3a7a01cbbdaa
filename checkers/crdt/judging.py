"""What checkers of executions share: one read after the other, against what it saw, then the updates themselves.

A pending update may count or not, for each read anew: it may take effect late, and a crash may take it back.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, ClassVar

from ...histories.values import Value
from ..verdict import Anomaly, Objection, Refuted, Undecided, Upheld, Verdict
from .execution import CrdtExecution, LocalOperation


@dataclass(frozen=True, kw_only=True)
class OfReads:
    """Decides whether every read returned what its specification says, and every update was allowed where it was made.

    Attributes:
        read: the action of reads.
    """

    read: str = "read"
    name: ClassVar[str]

    def check(self, execution: CrdtExecution, /) -> Verdict:
        """The verdict; the first refutation refutes, then the first doubt leaves it open."""
        method = "each read against the updates that it saw"
        about: dict[str, Any] = {"checker": self.name, "method": method, "operations": len(execution.operations)}
        reads = list(self.reads(execution))
        evidence = {"steps": len(execution.operations), "reads": len(reads)}
        doubt = self.doubt(execution)
        for finding in self._findings(execution, () if doubt else reads):
            if isinstance(finding, Anomaly):
                return Refuted(finding, evidence=evidence, **about)
            doubt = doubt or finding or ""
        if doubt or not reads:
            return Undecided(doubt or "there is no read", is_vacuous=not reads, **about)
        return Upheld(evidence=evidence, **about)

    def _findings(self, execution: CrdtExecution, reads: Iterable[LocalOperation]) -> Iterator[Objection]:
        for read in reads:
            yield self.look(execution, read)
        yield self.look_at_updates(execution)

    def reads(self, execution: CrdtExecution) -> Iterable[LocalOperation]:
        """The operations whose results are judged."""
        return execution.reads(self.read)

    def doubt(self, execution: CrdtExecution) -> str:  # noqa: ARG002  # most have none
        """Why the specification does not apply; "" when it does."""
        return ""

    def look_at_updates(self, execution: CrdtExecution) -> Anomaly | None:  # noqa: ARG002  # most allow all of them
        """What there is to say against the updates, whatever was read."""
        return None

    def look(self, execution: CrdtExecution, read: LocalOperation) -> Objection:
        """What there is to say against a read."""
        raise NotImplementedError


def elements_of(read: LocalOperation) -> tuple[Value, ...] | None:
    """What a read of a collection shows; nothing where it returned null. None: it returned no collection."""
    if read.result is None:
        return ()
    return read.result if isinstance(read.result, tuple) else None


def no_collection(read: LocalOperation) -> str:
    """Why a read that returned no collection cannot be judged."""
    return f"not applicable: {read} shows no array"
