"""The input of a checker: the history and trace of one run."""

from __future__ import annotations

import msgspec

from .history import History
from .node_error import NodeError
from .trace import Note, Trace


class Evidence(msgspec.Struct, frozen=True):
    """The history and the trace of one run.

    Attributes:
        history: The events of the clients and the nemesis.
        trace: The notes recorded by the nodes; empty if only a history was recorded.
        exceptions: A description of each exception that a handler of a node or client raised in a simulated run.
        raised: The time and the record of each of these exceptions.
        diagnostics: What the machines of a service reported to explain a failure. It is not part of the run's digest.
    """

    history: History
    trace: Trace = Trace()
    exceptions: tuple[str, ...] = ()
    raised: tuple[tuple[int, NodeError], ...] = ()
    diagnostics: tuple[Note, ...] = ()
