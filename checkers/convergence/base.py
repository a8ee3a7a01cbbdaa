"""The base class of the collection checkers."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any, ClassVar

from ...histories.history import History
from ..minimal import minimal_history
from ..verdict import Anomaly, CheckResult, Refuted, Verdict, conclude
from .anomalies import extent_of
from .collection import CollectionHistory
from .final_reads import with_final_actions
from .uncovered import cover_final_reads


@dataclass(frozen=True, kw_only=True)
class CollectionChecker:
    """Base class of checkers for one property of a collection.

    Attributes:
        adds: The actions that add their argument.
        removes: The actions that remove their argument.
        read: The action that returns the whole collection.
        ignores_duplicates: Whether an element that a read returns several times counts once.
        is_initial_known: Whether the header has the initial elements. If not, any element may be an initial one.
    """

    adds: tuple[str, ...] = ("add",)
    removes: tuple[str, ...] = ("remove",)
    read: str = "read"
    ignores_duplicates: bool = False
    is_initial_known: bool = True
    name: ClassVar[str]
    preserved_operations: ClassVar[int] = 1
    """The number of leading operations of an anomaly that shrinking must preserve."""
    needs_quiescence: ClassVar[bool] = False
    """Whether the property is about final reads."""

    def check(self, history: History, /) -> Verdict:
        """Return the verdict.

        Raises:
            MalformedHistory: A read did not return an array.
        """
        history = with_final_actions(history)
        record = self.record(history)
        result = self.find_violation(record)
        metadata: dict[str, Any] = {
            "checker": self.name,
            "operations": len(record.adds) + len(record.removes) + len(record.reads),
            "evidence": counts(record),
            "notes": history.remarks,
        }
        if self.needs_quiescence:
            metadata["coverage"] = cover_final_reads(history, record.read_operations, record.updates, result)
        if isinstance(result, Anomaly):
            metadata["evidence"] |= self.measure(record) | extent_of(result)
            return Refuted(self.shrink(result, history), **metadata)
        return conclude(undecided_reason=result or "", **metadata)

    def record(self, history: History) -> CollectionHistory:
        return CollectionHistory(
            history,
            adds=self.adds,
            removes=self.removes,
            read=self.read,
            ignores_duplicates=self.ignores_duplicates,
            is_initial_known=self.is_initial_known,
        )

    def find_violation(self, record: CollectionHistory) -> CheckResult:
        """Return an anomaly, the reason why the verdict is undecided, or None if the property holds."""
        raise NotImplementedError

    def measure(self, record: CollectionHistory) -> dict[str, int]:  # noqa: ARG002
        """Return the extent of a violation, as evidence for the verdict."""
        return {}

    def shrink(self, anomaly: Anomaly, history: History) -> Anomaly:
        """Shrink the anomaly's history, preserving its kind and its leading operations."""
        involved = {operation.invocation for operation in anomaly.operations}
        excerpt = history.without(each for each in history.operations if each.invocation not in involved)

        def fails(part: History) -> bool:
            result = self.find_violation(self.record(part))
            return isinstance(result, Anomaly) and self._signature(result) == self._signature(anomaly)

        return replace(anomaly, history=minimal_history(excerpt, fails))

    def _signature(self, anomaly: Anomaly) -> tuple[str, list[int]]:
        return anomaly.kind, [operation.invocation for operation in anomaly.operations[: self.preserved_operations]]


def counts(record: CollectionHistory) -> dict[str, int]:
    """Return the operation counts that a verdict reports as evidence."""
    removes = {"removes": len(record.removes)} if record.removes else {}
    return {
        "adds": len(record.adds),
        **removes,
        "reads": len(record.reads),
        "final_reads": len(record.final_reads),
    }
