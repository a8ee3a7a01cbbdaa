"""The input of a checker: the history and trace of one run."""

from __future__ import annotations

import msgspec

from .history import History
from .trace import Trace


class Evidence(msgspec.Struct, frozen=True):
    """The history and the trace of one run.

    Attributes:
        history: The events of the clients and the nemesis.
        trace: The notes recorded by the nodes; empty if only a history was recorded.
        exceptions: A description of each exception that a handler of a node or client raised in a simulated run.
    """

    history: History
    trace: Trace = Trace()
    exceptions: tuple[str, ...] = ()
