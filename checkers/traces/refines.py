"""Asks of a run of upheld whether what its nodes noted is a behaviour of a protocol."""

from __future__ import annotations

from dataclasses import dataclass

from ...histories.evidence import Evidence
from ..verdict import Verdict
from .judge import judged
from .logs import notes
from .mapping import LogMap, opened
from .runs import judged_apart
from .validate import validate


@dataclass(frozen=True)
class Refines:
    """Upheld where the trace can be followed to its end.

    Attributes:
        mapping: what a note stands for.
    """

    mapping: LogMap

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Each run by itself, where the map tells several apart."""
        events = notes(evidence.trace)
        if hasattr(self.mapping, "run_of"):
            return judged_apart(self.mapping, {"trace": events})
        return judged(validate(*opened(self.mapping, events)))
