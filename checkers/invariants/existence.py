"""The invariant that updates to objects that were never created are rejected."""

from __future__ import annotations

from collections.abc import Hashable
from dataclasses import dataclass
from typing import ClassVar

from ...histories.event import Kind
from ...histories.history import History
from ...histories.values import Value, identity, same, to_json
from .invariant import Invariant, ScanResult


@dataclass(frozen=True, kw_only=True)
class RefusesUnknown(Invariant):
    """Checks that an update is rejected if no client had tried to create its key. O(n).

    Attributes:
        makes: The actions that create the object named by their key.
        changes: The actions that require the object to exist.
        refusal: The result that these actions must return if it does not.
    """

    makes: frozenset[str]
    changes: frozenset[str]
    refusal: Value

    name: ClassVar[str] = "refuses-unknown"
    rule: ClassVar[str] = "An update of a key that was never created must be rejected."
    requires: ClassVar[str] = "completed update of a key that was never created"

    def scan(self, history: History) -> ScanResult:
        first_created: dict[Hashable, int] = {}
        for operation in history.operations:
            if operation.action in self.makes:
                first_created.setdefault(identity(operation.key), operation.began)
        checked = 0
        for operation in history.operations:
            if operation.action not in self.changes or operation.outcome is not Kind.OK or operation.ended is None:
                continue
            if first_created.get(identity(operation.key), operation.ended) < operation.ended:
                continue
            checked += 1
            if isinstance(operation.result, type(None) | str) and same(operation.result, self.refusal):
                continue
            headline = f"This update was accepted before any client tried to create {to_json(operation.key)}:"
            return ScanResult(anomaly=self.violation("unknown-accepted", headline, operation), checked=checked)
        return ScanResult(checked=checked)
