"""The invariant of Maelstrom's echo workload."""

from __future__ import annotations

from dataclasses import dataclass
from typing import ClassVar

from ...histories.event import Operation
from ...histories.history import History
from ...histories.values import Map, Value, same, to_json
from ..verdict import Anomaly
from .invariant import Invariant, ScanResult, completed, format_share, result_of


@dataclass(frozen=True, kw_only=True)
class Echo(Invariant):
    """Checks that every response equals its request, either directly or in the `echo` field of an object. O(n).

    Attributes:
        echo: The name of the action.
    """

    echo: str = "echo"

    name: ClassVar[str] = "echo"
    rule: ClassVar[str] = "An echo must return its argument."
    requires: ClassVar[str] = "completed echo"
    needs_real_time = False
    """Each response depends only on its own request."""

    def scan(self, history: History) -> ScanResult:
        echoes = completed(history, self.echo)
        for checked, operation in enumerate(echoes, start=1):
            if not same(echoed := _echoed(operation, history), operation.argument):
                headline = f"{to_json(operation.argument)} was echoed as {to_json(echoed)}:"
                return ScanResult(anomaly=self.violation("wrong-echo", headline, operation), checked=checked)
        return ScanResult(checked=len(echoes))

    def extent(self, history: History, anomaly: Anomaly) -> str:  # noqa: ARG002
        """Count the wrong responses."""
        echoes = completed(history, self.echo)
        count = sum(not same(_echoed(each, history), each.argument) for each in echoes)
        return format_share(count, len(echoes), "response", "is wrong", "are wrong")


def _echoed(operation: Operation, history: History) -> Value:
    result = result_of(operation, history, "result")
    return result["echo"] if isinstance(result, Map) and "echo" in result else result
