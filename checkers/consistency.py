"""What a history says about all consistency models at once: the weakest that it refutes, the strongest that it upholds.

Each model is decided by the checker that the lattice names. What none decides may follow from what others did: who refutes
a model refutes every stronger one, who upholds it upholds every weaker one.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from importlib import import_module
from itertools import groupby
from typing import Any, Final, NamedTuple

from ..histories.columns import occurring
from ..histories.errors import UsageError
from ..histories.history import History
from ..specs.consistency.lattice import Conclusion, Frontier, frontier, spread, stronger, weaker
from ..specs.consistency.models import MODELS
from .linearizability import Linearizable
from .reads_from.traced import READS, WRITES, Outside
from .verdict import Undecided, Upheld, Verdict, is_vacuous, undecided_on

LINEARIZABLE: Final = "linearizable"
READS_AND_WRITES: Final = READS | WRITES | {"cas", "delete", "txn"}
BOUNDS: Final = ("k", "t_ns", "delta_ns")
"""The evidence that says which bound an upheld model was found to keep: such a model always holds with some bound."""
UPDATES: Final = frozenset({"add", "broadcast"})


class ModelVerdict(NamedTuple):
    """The verdict on one model, and the model from whose verdict it follows; "" when its own checker decided it."""

    verdict: Verdict
    implied_by: str


@dataclass(kw_only=True)
class ConsistencyCheck:
    """One history, held against many consistency models.

    Attributes:
        history: what is checked.
        outside: what values may be that nobody wrote; see `reads_from`.
        linearizable: decides linearizability, which takes a model of the object; None for one that the history tells.
        problem: why nobody can tell what is read and written here, if so; what replicas come to does not hang on it.
        steps_max: the budget of the search for a sequential order; None for its own.
        found: the verdicts of checkers, by model, as far as they were asked; what was found before an interruption stays.
    """

    history: History
    outside: Outside = "nothing"
    linearizable: Callable[[History], Verdict] | None = None
    problem: str = ""
    steps_max: int | None = None
    found: dict[str, Verdict] = field(default_factory=dict)

    def ask(self, ids: Iterable[str]) -> None:
        """Decide these models by their own checkers alone; the errors are those of `decide`."""
        for checker, names in _by_checker(ids):
            self._run(checker, [name for name in names if name not in self.found])

    def decide(self, ids: Iterable[str]) -> None:
        """Decide these models, each by its own checker; what they leave open, by what follows from others.

        Raises:
            UsageError: linearizability was asked for, and no model of the object can be told.
            MalformedHistory: it is no history.
        """
        asked = list(ids)
        self.ask(asked)
        related = self._related(asked)
        self.ask(name for name in self.applicable() if name in related - {LINEARIZABLE})
        if LINEARIZABLE in self._related(asked):  # last, since a search may take long
            self._try_linearizable()

    def decide_all(self) -> None:
        """Decide whatever applies to a history of such actions, and does not follow from what is decided already.

        Raises:
            MalformedHistory: it is no history.
        """
        if LINEARIZABLE not in self.found and LINEARIZABLE not in self.conclusions():
            self._try_linearizable()
        for checker, ids in _by_checker(self.applicable()):
            known = self.conclusions()
            self._run(checker, [name for name in ids if name not in known and name not in self.found])

    def applicable(self) -> list[str]:
        """The models with a checker that such actions say something about."""
        actions = actions_of(self.history)

        def applies(name: str) -> bool:
            match name.partition(".")[0]:
                case "eventual":
                    return bool(actions & UPDATES) or (
                        "final" in self.history.columns.actions and actions <= READS | WRITES
                    )
                case "isolation":
                    return actions == {"txn"} and not self.problem
            return bool(actions) and actions <= READS_AND_WRITES and not self.problem

        return [name for name, model in MODELS.items() if model.checker and applies(name)]

    def verdict_on(self, name: str) -> ModelVerdict:
        """What is known about a model, from its own checker or another."""
        own, told = self.found.get(name), self.conclusions().get(name)
        if told is not None and told.because != name:
            implied = replace(self.found[told.because], consistency=name, method=f"implication from {told.because}")
            return ModelVerdict(implied, told.because)
        if own is None:
            why = "its checker was not asked" if MODELS[name].checker else "no checker decides it yet"
            reason = f"{why}, and nothing follows from what is decided"
            own = undecided_on(self.history, reason, checker="consistency")
        return ModelVerdict(replace(own, consistency=name), "")

    def conclusions(self) -> dict[str, Conclusion]:
        """What the verdicts say about all models.

        Raises:
            Contradiction: two of the checkers contradict each other.
        """
        decided = [name for name in MODELS if name in self.found and not isinstance(self.found[name], Undecided)]
        return spread({name: "upheld" if isinstance(self.found[name], Upheld) else "refuted" for name in decided})

    def frontier(self) -> Frontier:
        """The weakest models that are refuted, and the strongest that are upheld."""
        return frontier(self.conclusions())

    def bounds(self) -> dict[str, dict[str, Any]]:
        """What bounds the strongest upheld models were found to keep, as far as they have any."""
        found = {
            name: {bound: value for bound, value in self.found[name].evidence.items() if bound in BOUNDS}
            for name in self.frontier().upheld
        }
        return {name: bounds for name, bounds in found.items() if bounds}

    def undecided(self) -> dict[str, str]:
        """The models whose checkers were asked and about which nothing is known, with the reasons."""
        known = self.conclusions()
        return {
            name: verdict.reason
            for name in MODELS
            if isinstance(verdict := self.found.get(name), Undecided) and name not in known
        }

    # --- whom to ask

    def _related(self, ids: Sequence[str]) -> set[str]:
        """The models from which one of these may follow that is not decided."""
        known = self.conclusions()
        open_ids = [name for name in ids if name not in known and not self._holds_by_itself(name)]
        return {other for name in open_ids for other in weaker(name) | stronger(name)}

    def _holds_by_itself(self, name: str) -> bool:
        """Whether the history is linearizable whatever was answered: then it keeps every model, and no checker can tell more."""
        return name == LINEARIZABLE and name in self.found and is_vacuous(self.found[name])

    def _run(self, checker: str, ids: Sequence[str]) -> None:
        if ids == [LINEARIZABLE]:
            self.found[LINEARIZABLE] = (self.linearizable or Linearizable(outside=self.outside).check)(self.history)
        elif self.problem and not all(name.startswith("eventual.") for name in ids):
            self.found.update(dict.fromkeys(ids, undecided_on(self.history, self.problem, checker="consistency")))
        elif ids and checker:
            module = import_module(f".{checker}", __package__)
            budget = {"steps_max": self.steps_max} if checker == MODELS["sequential"].checker else {}
            self.found.update(module.decide(self.history, ids, outside=self.outside, **budget))

    def _try_linearizable(self) -> None:
        """Decide linearizability where a model of the object can be told; nobody asked for it by name."""
        try:
            self.ask([LINEARIZABLE])
        except UsageError as error:
            self.found[LINEARIZABLE] = Undecided(f"not applicable: {error}", checker="linearizability")


def actions_of(history: History) -> frozenset[str]:
    """What clients did, each action once."""
    columns = history.columns
    return frozenset(columns.actions[action] for action in occurring(columns.action[history.pairing.invocation]))


def _by_checker(ids: Iterable[str]) -> list[tuple[str, list[str]]]:
    """The models by the checker that decides them; checkers in the order of their first model."""
    wanted = list(ids)
    order = {checker: place for place, checker in enumerate(dict.fromkeys(MODELS[name].checker for name in wanted))}
    grouped = groupby(
        sorted(wanted, key=lambda name: order[MODELS[name].checker]), key=lambda name: MODELS[name].checker
    )
    return [(checker, list(names)) for checker, names in grouped]
