"""The place of the search among the other checkers.

It takes over where reads cannot be matched with writes. It also reviews the refutations that rest on taking each key for
a last-writer-wins register with a single value.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Any, Final

from ...histories.coverage import Coverage, CoverageEntry
from ...histories.errors import MalformedHistory
from ...histories.history import History
from ...specs.model import Model
from ..reads_from.relation import NotApplicable, Outside
from ..verdict import Refuted, Verdict, undecided_on
from .axioms import AXIOMS
from .decision import VisibilitySearch, has_reads_from
from .interpretation import TooLarge, reads_single_values

BRIEF_STEPS_DIVISOR: Final = 10
"""A model that was not requested gets this fraction of the default step limit."""

_UNKNOWN_ARRAYS: Final = (
    "not applicable: the reads return arrays that are neither written values nor lists of them; "
    "record reads in the same form as writes"
)


class SearchStage:
    """The searches on one history. `may_be_register` is false if the model rules that out.

    The other arguments are those of `ConsistencyCheck`.
    """

    def __init__(
        self,
        history: History,
        model: Model[Any] | None,
        *,
        coverage: Sequence[CoverageEntry],
        problem: str,
        may_be_register: bool,
        outside: Outside,
        steps_max: int | None,
    ) -> None:
        self.history, self._model, self.steps_max = history, model, steps_max
        self._search: VisibilitySearch | None = None
        self._too_large = ""
        self._was_brief: dict[str, bool] = {}
        self._is_needed = not problem and not (may_be_register and has_reads_from(history, outside))
        try:
            self._search = VisibilitySearch(
                history, model, outside=outside, set_aside=Coverage().with_entries(coverage)
            )
        except TooLarge as error:
            self._too_large = str(error)
        except NotApplicable, MalformedHistory:
            self._is_needed = False  # the other checkers have said why
        else:
            self._is_needed |= self._search.has_compound_reads

    def choose(self, ids: Collection[str]) -> list[str]:
        """Return the models in `ids` that a search may still decide, strongest first."""
        names = [name for name in AXIOMS if self._is_needed and name in ids and self._was_brief.get(name, True)]
        return [name for name in names if self.applies(name)]

    def applies(self, name: str) -> bool:
        """Return False if the data type is known, and the model is not defined for it."""
        return self._search is None or self._search.applies(name)

    def decide(self, name: str, *, is_brief: bool = False) -> Verdict:
        """Return the verdict on a model that `choose` returned."""
        self._was_brief[name] = is_brief
        if self._search is None:
            return undecided_on(self.history, self._too_large, checker="consistency")
        default = self._search.default_steps() // (BRIEF_STEPS_DIVISOR if is_brief else 1)
        return self._search.decide(name, default if self.steps_max is None else self.steps_max)

    def review(self, name: str, refuted: Refuted) -> Verdict:
        """Return the verdict on a model that the reads-from relation refutes, under every plausible reading."""
        if self._search is not None and self._search.has_compound_reads:
            return self.decide(name)
        if not reads_single_values(self.history, self._model):
            return undecided_on(self.history, self._too_large or _UNKNOWN_ARRAYS, checker="consistency")
        if self._search is None:
            return refuted
        if self._search.accesses.data_type != "map" or refuted.anomaly.kind == "thin-air-read":
            return refuted
        return refuted if isinstance(verdict := self.decide(name), Refuted) else verdict
