"""How the checkers of claims cite the operations of clients."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ..checkers.runs.notes import milliseconds
from ..checkers.verdict import Anomaly
from ..histories.event import Operation
from ..histories.history import History

WRITES: Final = frozenset({"put", "write", "delete"})
"""The actions whose null result is only an acknowledgment."""


def asked_node(operation: Operation, history: History) -> str | None:
    """Return the node that an operation was first sent to. Another node may have responded."""
    return history[operation.invocation].node


def anomaly_from_operations(kind: str, headline: str, operations: Sequence[Operation], *closing: str) -> Anomaly:
    """Build an anomaly whose explanation is the headline, the operations with their nodes and times, and more lines."""
    shown = tuple(sorted({each.invocation: each for each in operations}.values(), key=lambda each: each.began))
    return Anomaly(kind, (headline, *map(_format, shown), *closing), operations=shown)


def _format(operation: Operation) -> str:
    place = f" at {operation.node}" if operation.node else ""
    end = "" if operation.completed_ns is None else f" to {milliseconds(operation.completed_ns)}"
    text = str(operation)
    if operation.action in WRITES and text.endswith(" -> null"):
        text = text.removesuffix("null") + "ok"
    return f"  {text}{place}, from {milliseconds(operation.invoked_ns or 0)}{end}"
