"""The place of the search among the other checkers: it takes over where reads cannot be matched with writes."""

from __future__ import annotations

from collections.abc import Collection, MutableMapping
from typing import Final

from ...histories.coverage import Coverage
from ...histories.history import History
from ..inference import InferenceResult
from ..reads_from.relation import NotApplicable, Outside
from ..verdict import Refuted, Verdict, undecided_on
from .axioms import AXIOMS
from .decision import VisibilitySearch, has_reads_from
from .interpretation import TooLarge

BRIEF_STEPS_DIVISOR: Final = 10
"""A model that was not requested gets this fraction of the default step limit."""


class SearchStage:
    """The searches on one history. The arguments are those of `ConsistencyCheck`."""

    def __init__(
        self, history: History, inferred: InferenceResult | None, problem: str, outside: Outside, steps_max: int | None
    ) -> None:
        self.history, self.steps_max = history, steps_max
        self.search: VisibilitySearch | None = None
        self.too_large = ""
        self._was_brief: dict[str, bool] = {}
        needs_search = not problem and not has_reads_from(history, outside)
        try:
            model, set_aside = (None, ()) if inferred is None else (inferred.model, inferred.coverage)
            search = VisibilitySearch(history, model, outside=outside, set_aside=Coverage().with_entries(set_aside))
        except TooLarge as error:
            self.too_large = str(error) if needs_search else ""
        except NotApplicable:
            return  # the other checkers have said why
        else:
            self.search = search if needs_search or search.has_compound_reads else None

    def choose(self, ids: Collection[str], found: MutableMapping[str, Verdict]) -> list[str]:
        """Return the models in `ids` to search for, strongest first. Withdraw verdicts that took siblings for one value."""
        if self.search is None and not self.too_large:
            return []
        for name, verdict in [*found.items()] if self.search is not None and self.search.has_compound_reads else ():
            if name not in self._was_brief and isinstance(verdict, Refuted) and verdict.anomaly.kind == "thin-air-read":
                reason = "not applicable: reads return siblings or a whole map; pass --consistency causal or session"
                found[name] = undecided_on(self.history, reason, checker=verdict.checker)
        return [name for name in AXIOMS if name in ids and self._was_brief.get(name, True)]

    def decide(self, name: str, *, is_brief: bool) -> Verdict:
        """Return the verdict on a model that `choose` returned."""
        self._was_brief[name] = is_brief
        if self.search is None:
            return undecided_on(self.history, self.too_large, checker="consistency")
        default = self.search.default_steps() // (BRIEF_STEPS_DIVISOR if is_brief else 1)
        return self.search.decide(name, default if self.steps_max is None else self.steps_max)
