"""A checker that validates the trace of a simulated run against a protocol."""

from __future__ import annotations

from dataclasses import dataclass

from ...histories.evidence import Evidence
from ..verdict import Verdict
from .logs import notes
from .mapping import TraceMapping, get_run_of, open_log
from .runs import check_each_run
from .validate import validate
from .verdicts import trace_verdict

__all__ = ["Refines"]


@dataclass(frozen=True)
class Refines:
    """A checker that upholds a run if its trace is a behavior of the protocol.

    Attributes:
        mapping: The trace mapping from the nodes' notes to the protocol's steps.
    """

    mapping: TraceMapping

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Validate the trace. If the mapping has `run_of`, validate each of its runs separately."""
        events = notes(evidence.trace)
        if get_run_of(self.mapping) is not None:
            return check_each_run(self.mapping, {"trace": events})
        return trace_verdict(validate(*open_log(self.mapping, events)))
