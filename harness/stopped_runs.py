"""The verdict of a run that an interrupt or the time limit has stopped."""

from __future__ import annotations

from typing import Final

from ..checkers.verdict import Refuted, Undecided, Verdict, finding_fields
from .stopping import RunControl

GRACE_S: Final = 5.0
"""The time that checking may take after a run was stopped."""


def stopped_verdict(verdict: Verdict, control: RunControl) -> Verdict:
    """Return a refutation unchanged, and any other verdict as undecided, without the notes that assume a whole run."""
    return verdict if isinstance(verdict, Refuted) else Undecided(control.reason, **finding_fields(verdict, notes=()))
