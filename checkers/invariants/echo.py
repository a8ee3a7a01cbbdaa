"""The invariant of Maelstrom's echo workload."""

from __future__ import annotations

from dataclasses import dataclass
from typing import ClassVar

from ...histories.history import History
from ...histories.values import Map, same, to_json
from .invariant import Invariant, ScanResult, completed, result_of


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
            echoed = result_of(operation, history, "result")
            echoed = echoed["echo"] if isinstance(echoed, Map) and "echo" in echoed else echoed
            if not same(echoed, operation.argument):
                headline = f"{to_json(operation.argument)} was echoed as {to_json(echoed)}:"
                return ScanResult(anomaly=self.violation("wrong-echo", headline, operation), checked=checked)
        return ScanResult(checked=len(echoes))
