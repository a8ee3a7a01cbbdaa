"""Servers that say what they are told."""

from __future__ import annotations

from dataclasses import dataclass
from typing import ClassVar

from ...histories.history import History
from ...histories.values import Map, same, to_json
from .invariant import Invariant, Look, answered, result_of


@dataclass(frozen=True, kw_only=True)
class Echo(Invariant):
    """Every answer repeats its request, by itself or as the `echo` of an object. O(n).

    Attributes:
        echo: the action.
    """

    echo: str = "echo"

    name: ClassVar[str] = "echo"
    rule: ClassVar[str] = "An echo repeats what it was told."
    judges: ClassVar[str] = "answered echo"
    needs_real_time = False
    """Each answer is about its own request."""

    def look(self, history: History) -> Look:
        """What one pass over the history finds."""
        echoes = answered(history, self.echo)
        for judged, operation in enumerate(echoes, start=1):
            said = result_of(operation, history, "what came back")
            said = said["echo"] if isinstance(said, Map) and "echo" in said else said
            if not same(said, operation.argument):
                headline = f"{to_json(operation.argument)} comes back as {to_json(said)}:"
                return Look(anomaly=self.breach("wrong-echo", headline, operation), judged=judged)
        return Look(judged=len(echoes))
