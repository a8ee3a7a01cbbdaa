"""The result of interpreting a history."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from ...histories.coverage import CoverageEntry
from ...histories.history import History
from ...specs.model import Model
from ..verdict import Checker

if TYPE_CHECKING:
    from ..convergence.edits import Edits


@dataclass(frozen=True, kw_only=True)
class InferenceResult:
    """A normalized history, with the model or checker that applies to it.

    Attributes:
        history: The same events, with keys, arguments and results in the form that the checkers expect.
        model: The model for linearizability, or None if there is none.
        checker: The workload checker that replaces linearizability, or None.
        is_exact: Whether a pass of `checker` proves linearizability.
        name: The name of the model or workload, for output.
        notes: The interpretations that were made. Show them with every verdict that depends on them.
        coverage: Each decision, and each part of the input that the interpretation used or set aside.
        problem: Why the history cannot be checked and what to do, or "". A problem makes the verdict undecided.
        is_register_history: Whether it only reads and writes registers, as the weaker consistency models require.
        is_transactional: Whether it consists of transactions on lists and registers, as the isolation levels require.
        is_replicated: Whether it is a list or map that was recognized as a replicated one, which has no model.
        edits: The plausible readings of the edits of a list, if it was interpreted for convergence.
    """

    history: History
    model: Model[Any] | None = None
    checker: Checker | None = None
    is_exact: bool = False
    name: str = ""
    notes: tuple[str, ...] = ()
    coverage: tuple[CoverageEntry, ...] = ()
    problem: str = ""
    is_register_history: bool = False
    is_transactional: bool = False
    is_replicated: bool = False
    edits: tuple[Edits, ...] = ()

    @property
    def is_ambiguous(self) -> bool:
        """Whether the history cannot be checked because the meaning of some operations is unknown."""
        return bool(self.problem) and any(entry.ambiguous_events for entry in self.coverage)
