"""The base class of CRDT specifications: it checks each read against its visible updates, then the updates themselves.

Each read may independently include or omit a pending update, which can take effect late or be lost in a crash.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from typing import Any, ClassVar, Final

from ...histories.event import Missing
from ...histories.values import Map, Value, identity
from ..verdict import Anomaly, CheckResult, Refuted, Undecided, Upheld, Verdict
from .execution import CrdtExecution, LocalOperation

SOURCES_MAX: Final = 5
"""The number of updates that an explanation lists for the values of a read."""


@dataclass(frozen=True, kw_only=True)
class CrdtSpecification:
    """Checks that every read returns what the specification requires, and that every update meets its precondition.

    Attributes:
        read: The action name of reads.
    """

    read: str = "read"
    name: ClassVar[str]

    def check(self, execution: CrdtExecution, /) -> Verdict:
        """Check the execution. Return the first refutation, else the first undecided result, else upheld."""
        method = "each read checked against its visible updates"
        details: dict[str, Any] = {"checker": self.name, "method": method, "operations": len(execution.operations)}
        reads = list(self.reads(execution))
        evidence = {"steps": len(execution.operations), "reads": len(reads)}
        reason = self.inapplicable_reason(execution)
        for finding in self._findings(execution, () if reason else reads):
            if isinstance(finding, Anomaly):
                return Refuted(finding, evidence=evidence, **details)
            reason = reason or finding or ""
        if reason or not reads:
            return Undecided(reason or "there is no read", is_vacuous=not reads, **details)
        return Upheld(evidence=evidence, **details)

    def _findings(self, execution: CrdtExecution, reads: Iterable[LocalOperation]) -> Iterator[CheckResult]:
        for read in reads:
            finding = self.check_read(execution, read)
            if isinstance(finding, Anomaly) and (sources := self.sources(execution, read)):
                lines = [f"  {each}" for each in sources[:SOURCES_MAX]]
                lines += [f"  and {len(sources) - SOURCES_MAX:,} more"] if len(sources) > SOURCES_MAX else []
                finding = replace(finding, explanation=(*finding.explanation, "Updates of the values read:", *lines))
            if isinstance(finding, Anomaly) and read.note:
                finding = replace(finding, facts=(*finding.facts, read.note))
            yield finding
        yield self.check_updates(execution)

    def sources(self, execution: CrdtExecution, read: LocalOperation) -> list[LocalOperation]:
        """Return the updates whose argument is the result of `read`, or one of its elements."""
        parts = read.result.values() if isinstance(read.result, Map) else elements_of(read) or (read.result,)
        shown = {identity(each) for each in parts if not isinstance(each, Missing | None)}
        return [each for each in execution.operations if identity(each.argument) in shown]

    def reads(self, execution: CrdtExecution) -> Iterable[LocalOperation]:
        """Return the operations whose results are checked."""
        return execution.reads(self.read)

    def inapplicable_reason(self, execution: CrdtExecution) -> str:  # noqa: ARG002  # used by subclasses
        """Return why the specification does not apply to the execution, or "" if it does."""
        return ""

    def check_updates(self, execution: CrdtExecution) -> Anomaly | None:  # noqa: ARG002  # used by subclasses
        """Return the anomaly of an update that violates its precondition, or None."""
        return None

    def check_read(self, execution: CrdtExecution, read: LocalOperation) -> CheckResult:
        """Return the read's anomaly, the reason why it cannot be checked, or None if it is correct."""
        raise NotImplementedError


def elements_of(read: LocalOperation) -> tuple[Value, ...] | None:
    """Return the elements that a read returned: () for null, and None if the result is not a collection."""
    if read.result is None:
        return ()
    return read.result if isinstance(read.result, tuple) else None


def not_a_collection_reason(read: LocalOperation) -> str:
    """Return the undecided reason for a read whose result is not a collection."""
    return f"not applicable: {read} did not return an array"
