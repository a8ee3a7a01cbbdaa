"""Checking a history against many consistency models, to find the weakest it violates and the strongest it satisfies.

Each model is decided by the checker that the lattice names for it, or by implication: a history that violates a model
violates every stronger one, and a history that satisfies a model satisfies every weaker one.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from importlib import import_module
from itertools import groupby
from typing import Any, Final, Literal, NamedTuple

from ..histories.columnar.columns import distinct_codes
from ..histories.coverage import CoverageEntry
from ..histories.errors import UsageError
from ..histories.history import History
from ..specs.consistency.lattice import Conclusion, Frontier, frontier, propagate, stronger, weaker
from ..specs.consistency.models import MODELS
from ..specs.model import Model
from .assumptions import with_initial_value
from .evidence import EvidenceResult, count_evidence
from .linearizability import LinearizabilityCheck
from .linearizability.observed import effects_of
from .reads_from.relation import READS, WRITES, Outside
from .verdict import Refuted, Undecided, Upheld, Verdict, is_vacuous, undecided_on
lazy from .isolation.decision import IsolationCheck
lazy from .isolation.levels import CAUSAL, LEVELS, STRICT
lazy from .visibility.interpretation import reads_single_values
lazy from .visibility.stage import SearchStage

__all__ = ["BOUNDS", "LINEARIZABLE", "READS_AND_WRITES", "UPDATES", "ConsistencyCheck", "ModelVerdict", "actions_of"]

LINEARIZABLE: Final = "linearizable"
READS_AND_WRITES: Final = READS | WRITES | {"cas", "delete", "txn"}
BOUNDS: Final = ("k", "t_ns", "delta_ns")
"""The evidence keys that hold the measured bound of an upheld model. Such a model always holds for some bound."""
UPDATES: Final = frozenset({"add", "broadcast"})
_WITH_READINGS: Final = frozenset(
    name for name, model in MODELS.items() if model.checker in {"causality.decision", "sessions.decision"}
)
"""The models that are refuted only if every way to resolve conflicts violates them."""
SEARCHED: Final = _WITH_READINGS | {"causal.memory"}
"""The models that `visibility` decides by search if their own checker cannot match reads with writes."""
_ARBITRATION_CYCLES: Final = frozenset({"cyclic-arbitration", "cyclic-time", "session-guarantee-cycle"})
_NEEDS_REGISTERS: Final = "not applicable to transactions on lists or with queries; pass --consistency isolation"
_NO_REGISTER: Final = "not applicable: the reads are not those of a register"
_NEEDS_SINGLE_VALUES: Final = (
    "not applicable: this model needs reads of single values, not of arrays of siblings or of whole maps; "
    "pass --consistency causal.convergence, session or eventual"
)


class ModelVerdict(NamedTuple):
    """The verdict on one consistency model, and its source.

    Attributes:
        verdict: The verdict on the model.
        implied_by: The id of the model whose verdict implies this one, or "" if the model's own checker decided it.
    """

    verdict: Verdict
    implied_by: str

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        return bool(self.verdict)


@dataclass(kw_only=True)
class ConsistencyCheck:
    """A check of one history against many consistency models.

    See docs/reference/check-consistency.md.

    For example:

        models = ConsistencyCheck(history=read_history("history.jsonl"))
        models.decide_all()
        print(models.frontier())
        print(models.verdict_on("causal.convergence").verdict)

    Attributes:
        history: The history to check.
        outside: What may explain values that no recorded operation wrote: `nothing`, `start` (an unknown initial
            state) or `anything` (also clients that were not recorded).
        linearizable: The function that decides linearizability, or None to use the model inferred from the history.
        problem: Why the operations cannot be interpreted as reads and writes, or "". Convergence is checked regardless.
        steps_max: The step limit of each search, or None for the default.
        model: The model of the object, or None if the actions alone determine the data type.
        coverage: What inference interpreted or set aside.
        engine: The backend of the isolation checker, or None for the active one.
        found: The checkers' verdicts so far, by model id. They survive an interruption.
        inapplicable: The searched models that are not defined for the data type, such as causal memory for a set.
    """

    history: History
    outside: Outside = "nothing"
    linearizable: Callable[[History], Verdict] | None = None
    problem: str = ""
    steps_max: int | None = None
    found: dict[str, Verdict] = field(default_factory=dict)
    model: Model[Any] | None = None
    coverage: Sequence[CoverageEntry] = ()
    engine: Literal["native", "pure"] | None = None
    inapplicable: set[str] = field(default_factory=set, init=False, repr=False, compare=False)
    _has_searched_strict: bool = field(default=False, init=False, repr=False, compare=False)
    _searched: set[str] = field(default_factory=set, init=False, repr=False, compare=False)

    def ask(self, ids: Iterable[str]) -> None:
        """Run the checkers of these models, and no others. Raises the same errors as `decide`."""
        for checker, names in _by_checker(ids):
            self._run(checker, [name for name in names if name not in self.found])

    def decide(self, ids: Iterable[str]) -> None:
        """Run the checkers of these models, then those of related models that may imply a missing verdict.

        Raises:
            UsageError: Linearizability was requested, but no object model can be inferred.
            MalformedHistory: The history is invalid.
        """
        requested = list(ids)
        self.ask(requested)
        if self.isolation is not None and LEVELS.keys() >= {*requested}:
            return
        self._search(requested)
        if not (related := self._related(requested)):
            return
        self.ask(name for name in self.applicable() if name in related - {LINEARIZABLE})
        if requested != [LINEARIZABLE]:
            self._search(related, for_sake_of=requested)
        if LINEARIZABLE in self._related(requested):  # last, since a search may take long
            self._try_linearizable()

    def decide_all(self) -> None:
        """Decide every applicable model whose verdict is not already implied.

        Raises:
            MalformedHistory: The history is invalid.
        """
        if LINEARIZABLE not in self.found and LINEARIZABLE not in self.conclusions():
            self._try_linearizable()
        for checker, ids in _by_checker(self.applicable()):
            conclusions = self.conclusions()
            self._run(checker, [name for name in ids if name not in conclusions and name not in self.found])
        self._search(self.applicable(), for_sake_of=self.applicable())

    def survey_levels(self) -> None:
        """Try the isolation levels that are still open, at about the cost of those that were decided."""
        if self.isolation is not None:
            self.isolation.survey()
            self.found.update({**self.isolation.verdicts(LEVELS), **self.found})

    def is_unfinished(self, name: str) -> bool:
        """Return whether a model has no verdict yet, or an undecided one that a search may still replace."""
        awaits_search = name in SEARCHED and name not in self._searched
        return name not in self.found or (awaits_search and isinstance(self.found[name], Undecided))

    def applicable(self) -> list[str]:
        """Return the models that have a checker and apply to the history's actions."""
        actions = actions_of(self.history)

        def applies(name: str) -> bool:
            match name.partition(".")[0]:
                case "eventual" if self.history.header.initial_by_key:
                    return False
                case "eventual":
                    return bool(actions & UPDATES) or (
                        "final" in self.history.columns.actions and actions <= READS | WRITES
                    )
                case "isolation":
                    return self.isolation is not None
            return bool(actions) and actions <= READS_AND_WRITES and not self.problem

        return [name for name, model in MODELS.items() if model.checker and applies(name)]

    def verdict_on(self, name: str) -> ModelVerdict:
        """Return the verdict on a model, from its own checker or by implication."""
        conclusion = self.conclusions().get(name)
        if conclusion is not None and conclusion.because != name:
            implied = replace(
                self._reported(conclusion.because), consistency=name, method=f"implication from {conclusion.because}"
            )
            return ModelVerdict(implied, "" if isinstance(implied, Undecided) else conclusion.because)
        if name in self.found:
            direct_verdict = self._reported(name)
        else:
            why = "its checker was not run" if MODELS[name].checker else "it has no checker yet"
            reason = f"{why}, and no other verdict implies it"
            direct_verdict = undecided_on(self.history, reason, checker="consistency")
        return ModelVerdict(replace(direct_verdict, consistency=name), "")

    def conclusions(self) -> dict[str, Conclusion]:
        """Return the conclusion about each model that the verdicts so far imply, even if a pass lacks evidence.

        Raises:
            Contradiction: Two checkers contradict each other.
        """
        decided = [name for name in MODELS if name in self.found and not isinstance(self.found[name], Undecided)]
        return propagate({name: "upheld" if isinstance(self.found[name], Upheld) else "refuted" for name in decided})

    def frontier(self) -> Frontier:
        """Return the weakest refuted and the strongest upheld models."""
        return frontier(self._reported_conclusions())

    def bounds(self) -> dict[str, dict[str, Any]]:
        """Return the measured bounds of those strongest upheld models that have any."""
        by_model = {
            name: {bound: value for bound, value in self.found[name].evidence.items() if bound in BOUNDS}
            for name in self.frontier().upheld
        }
        return {name: bounds for name, bounds in by_model.items() if bounds}

    def undecided(self) -> dict[str, str]:
        """Return the reason for each model that was checked and is still undecided."""
        conclusions = self._reported_conclusions()
        return {
            name: verdict.reason
            for name in MODELS
            if name in self.found and name not in conclusions and isinstance(verdict := self._reported(name), Undecided)
        }

    # --- evidence, which affects what is reported but not which checkers run

    def _reported(self, name: str) -> Verdict:
        verdict = self.found[name]
        if not isinstance(verdict, Upheld) or name.startswith("eventual."):  # convergence applies the rule itself
            return verdict
        if verdict.checker == "isolation" and self.isolation is not None:
            return self.isolation.evidence.apply(verdict, self.history)
        if name == LINEARIZABLE and self.model is None:
            return verdict if self.linearizable else LinearizabilityCheck().require_evidence(verdict, self.history)
        return verdict if self._evidence is None else self._evidence.apply(verdict, self.history)

    def _reported_conclusions(self) -> dict[str, Conclusion]:
        return {name: each for name, each in self.conclusions().items() if not is_vacuous(self._reported(each.because))}

    @cached_property
    def _evidence(self) -> EvidenceResult | None:
        is_modeled = self.model is not None and (
            isinstance(self.found.get(LINEARIZABLE), Upheld) or actions_of(self.history).issubset(self.model.actions)
        )
        effects = effects_of(self.model if is_modeled else None, self.history)
        return None if effects is None else count_evidence(self.history, effects)

    # --- choosing checkers

    def _related(self, ids: Sequence[str]) -> set[str]:
        """Return the models that could imply a verdict on an undecided model in `ids`."""
        conclusions = self.conclusions()
        undecided_ids = [name for name in ids if name not in conclusions and not self._is_vacuously_linearizable(name)]
        return {other for name in undecided_ids for other in weaker(name) | stronger(name)}

    def _is_vacuously_linearizable(self, name: str) -> bool:
        """Return whether the history is vacuously linearizable, so that no other checker can add anything."""
        return name == LINEARIZABLE and name in self.found and is_vacuous(self.found[name])

    def _run(self, checker: str, ids: Sequence[str]) -> None:
        if ids == [LINEARIZABLE]:
            self.found[LINEARIZABLE] = (self.linearizable or LinearizabilityCheck(outside=self.outside).decide)(
                self.history
            )
        elif ids and checker == "isolation.decision" and self.isolation is not None:
            self._run_isolation(self.isolation, ids)
        elif ids and self._has_lists_or_queries:
            self.found.update(dict.fromkeys(ids, undecided_on(self.history, _NEEDS_REGISTERS, checker="consistency")))
        elif self.problem and not all(name.startswith("eventual.") for name in ids):
            self.found.update(dict.fromkeys(ids, undecided_on(self.history, self.problem, checker="consistency")))
        elif self._reads_no_register and not all(name.startswith("eventual.") for name in ids):
            self.found.update(dict.fromkeys(ids, undecided_on(self.history, _NO_REGISTER, checker="consistency")))
        elif ids and checker:
            module = import_module(f".{checker}", __package__)
            limits = {"steps_max": self.steps_max} if checker == MODELS["sequential"].checker else {}
            verdicts = module.decide(self.history, ids, outside=self.outside, **limits)
            self.found.update({name: self._reviewed(name, verdict) for name, verdict in verdicts.items()})

    @cached_property
    def isolation(self) -> IsolationCheck | None:
        """The check of isolation levels, or None if the operations are not transactions."""
        if self.problem or actions_of(self.history) != {"txn"}:
            return None
        initial = getattr(self.model, "cells_start", None)  # a model's own initial value overrides the header's
        history = self.history if initial is None else with_initial_value(self.history, initial)
        return IsolationCheck(history, self.outside, self.engine, self.steps_max)

    @cached_property
    def _reads_no_register(self) -> bool:
        """Whether the history has only reads, which look like those of a register although the model is another."""
        if self.model is None or not {*WRITES, "txn"}.isdisjoint(self.model.actions):
            return False
        return actions_of(self.history) <= READS

    @property
    def _has_lists_or_queries(self) -> bool:
        return self.isolation is not None and not self.isolation.has_only_registers

    def _run_isolation(self, check: IsolationCheck, ids: Sequence[str]) -> None:
        """Decide isolation levels. Two of them have a second checker, for repeated values and for excerpts."""
        if self.conclusions().keys() >= {*ids}:
            return
        try:
            check.run(ids)
        finally:  # what was decided before an interruption stands
            self.found.update({**check.verdicts(ids), **self.found})
        conclusions = self.conclusions()
        undecided = [name for name in ids if name not in conclusions]
        if undecided and STRICT not in conclusions and self.linearizable is not None and not self._has_searched_strict:
            self._has_searched_strict = True
            if not isinstance(verdict := self.linearizable(self.history), Undecided):
                self.found[STRICT] = verdict
        if CAUSAL in undecided and self.outside != "nothing" and check.has_only_registers:
            self._run(MODELS["causal.convergence"].checker, [CAUSAL])

    def _search(self, ids: Collection[str], *, for_sake_of: Sequence[str] = ()) -> None:
        """Search for executions of the models in `ids` that reads-from has not decided.

        If the models matter only for what they imply, the searches are shorter, and stop once `for_sake_of` is decided.
        """
        ids = [name for name in ids if name in SEARCHED and not isinstance(self.found.get(name), Upheld | Refuted)]
        chosen = []
        if ids and not self._has_lists_or_queries:
            chosen = self._stage.choose(ids)
            self.inapplicable.update(name for name in ids if not self._stage.applies(name))
        self._searched |= {*ids} - {*chosen}
        for name in chosen:
            conclusions = self.conclusions() if for_sake_of else {}
            if name not in conclusions and not (for_sake_of and conclusions.keys() >= {*for_sake_of}):
                self.found[name] = self._stage.decide(name, is_brief=bool(for_sake_of))
            self._searched.add(name)

    def _reviewed(self, name: str, verdict: Verdict) -> Verdict:
        """Return the verdict, after a search if siblings or another rule for deletes may explain its anomaly."""
        if not isinstance(verdict, Refuted) or name.startswith("eventual."):
            return verdict
        kind = verdict.anomaly.kind
        if name not in _WITH_READINGS:
            if kind != "thin-air-read" or self._reads_single_values:
                return verdict
            return undecided_on(self.history, _NEEDS_SINGLE_VALUES, checker=verdict.checker)
        is_doubtful = kind == "thin-air-read" or (
            kind in _ARBITRATION_CYCLES and "delete" in self.history.columns.actions
        )
        return self._stage.review(name, verdict) if is_doubtful else verdict

    @cached_property
    def _reads_single_values(self) -> bool:
        return reads_single_values(self.history, self.model)

    @cached_property
    def _stage(self) -> SearchStage:
        return SearchStage(
            self.history,
            self.model,
            coverage=self.coverage,
            problem=self.problem,
            may_be_register=not self._reads_no_register,
            outside=self.outside,
            steps_max=self.steps_max,
        )

    def _try_linearizable(self) -> None:
        """Decide linearizability if a model can be inferred. The user did not request it, so failing is no error."""
        try:
            self.ask([LINEARIZABLE])
        except UsageError as error:
            self.found[LINEARIZABLE] = Undecided(f"not applicable: {error}", checker="linearizability")


def actions_of(history: History) -> frozenset[str]:
    """Return the distinct actions of the clients."""
    columns = history.columns
    return frozenset(columns.actions[action] for action in distinct_codes(columns.action[history.pairing.invocation]))


def _by_checker(ids: Iterable[str]) -> list[tuple[str, list[str]]]:
    """Group model ids by checker, in order of first appearance."""
    requested = list(ids)
    order = {checker: index for index, checker in enumerate(dict.fromkeys(MODELS[name].checker for name in requested))}
    grouped = groupby(
        sorted(requested, key=lambda name: order[MODELS[name].checker]), key=lambda name: MODELS[name].checker
    )
    return [(checker, list(names)) for checker, names in grouped]
