"""The invariant of an ID generator: IDs are unique, and optionally increasing."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, ClassVar, Literal

from ...histories.event import Operation
from ...histories.history import History
from ...histories.values import identity, to_json
from ..fault_listing import format_faults
from ..grouping import by_key, by_session
from ..verdict import Anomaly
from .invariant import Invariant, ScanResult, completed, format_share, quote, result_of, with_largest_before


@dataclass(frozen=True, kw_only=True)
class UniqueIds(Invariant):
    """Checks that no identifier is issued twice. O(n), or O(n log n) with an order.

    Attributes:
        order: An additional requirement: `none`; `session`, if each session's identifiers must increase; or
            `real-time`, if an identifier requested after another was returned must be larger.
        generate: The action that requests an identifier.
    """

    order: Literal["none", "session", "real-time"] = "none"
    generate: str = "generate"

    name: ClassVar[str] = "unique-ids"
    rule: ClassVar[str] = "An identifier must be issued only once."
    requires: ClassVar[str] = "pair of completed requests for an identifier"

    @property
    def needs_real_time(self) -> bool:
        """Whether `order` requires identifiers to increase."""
        return self.order != "none"

    def scan(self, history: History) -> ScanResult:
        issued = completed(history, self.generate)
        checked = 0
        for key_operations in by_key(issued).values():
            checked += len(key_operations) - 1
            anomaly = self._find_duplicate(key_operations, history) or (
                None if self.order == "none" else self._find_out_of_order(key_operations)
            )
            if isinstance(anomaly, str):
                return ScanResult(undecided_reason=anomaly, checked=checked)
            if anomaly is not None:
                return ScanResult(anomaly=anomaly, checked=checked)
        return ScanResult(checked=checked, evidence={"identifiers": len(issued)})

    def extent(self, history: History, anomaly: Anomaly) -> str:
        """Count the requests that returned an identifier again."""
        issued = completed(history, self.generate)
        count = len(issued) - len({identity((each.key, result_of(each, history, "identifier"))) for each in issued})
        is_duplicate = anomaly.kind == "duplicate-id"
        return format_share(count * is_duplicate, len(issued), "issued identifier", "is a duplicate", "are duplicates")

    def _find_duplicate(self, issued: list[Operation], history: History) -> Anomaly | None:
        first: dict[Any, Operation] = {}
        for operation in issued:
            earlier = first.setdefault(identity(result_of(operation, history, "identifier")), operation)
            if earlier is not operation:
                headline = f"{to_json(operation.result)} was issued twice:"
                return self.violation(
                    "duplicate-id", headline, earlier, operation, more=format_faults((earlier, operation), history)
                )
        return None

    def _find_out_of_order(self, issued: list[Operation]) -> Anomaly | str | None:
        """Return an anomaly for the first out-of-order identifier, the reason why they are not comparable, or None."""
        types = {type(operation.result) for operation in issued}
        if len(types) > 1 or not types <= {int, str}:
            return f"not applicable: the identifiers cannot be ordered, as in {quote(issued[0])}"
        sequences = by_session(issued) if self.order == "session" else [issued]
        for sequence in sequences:
            for before, operation in with_largest_before(sequence, lambda each: each.result):
                if operation.result <= before.result:  # type: ignore[operator]  # all integers or all strings
                    headline = f"{to_json(operation.result)} was issued after {to_json(before.result)}:"
                    return self.violation("id-out-of-order", headline, before, operation)
        return None
