"""Tells the simulator of the steps of a node, so that a fault can begin at one of them."""

from __future__ import annotations

from ...simulator.node_incarnation import NodeIncarnation
from ..exchanges.messages import Message as Decoded
from ..exchanges.naming import StepName, StepNamer
from ..exchanges.pairing import SQLITE
from .transport import Connection


class StepReporter:
    """Reports the exchanges and the SQLite statements of one incarnation."""

    def __init__(self, out: NodeIncarnation) -> None:
        self._out = out
        self._statements = StepNamer(SQLITE)

    def on_step(self, step: StepName, connection: Connection | None) -> None:
        self._out.hold_reply = connection.hold_reply if connection else None
        for name in step.aliases:
            self._out.step(name)

    def on_statement(self, statement: str, result: str) -> None:
        if step := self._statements.name([Decoded(0, statement)], [Decoded(0, result)]):
            self.on_step(step, None)
