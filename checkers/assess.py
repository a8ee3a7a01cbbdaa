"""The entry point for checking a history, used by the command line, the library and the pytest plugin.

    match assess(read_history("history.jsonl")).verdict:
        case Refuted(anomaly): ...

`assess` infers the model and runs the applicable checkers, cheapest first. It adds a note to the verdict for each
assumption that the verdict depends on.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from math import inf
from typing import Any, Final

from ..histories.errors import MalformedHistory, UsageError
from ..histories.event import MISSING, PHASES, Missing
from ..histories.history import History
from ..histories.values import Value, to_json
from ..specs import objects
from ..specs.consistency.lattice import Contradiction, family, weaker
from ..specs.model import Model
from .assessment import Assessment, Question
from .assumptions import allow_for_omissions, possible_initial_values, with_initial_value
from .consistency import LINEARIZABLE, ConsistencyCheck
from .context import make_self_contained
from .coverage import coverage_of
from .inference import InferenceResult, infer
from .linearizability import Linearizable
from .linearizability.conditions import check_condition
from .linearizability.portfolio import implied_invariant, invariant_may_be_shorter, quick_step_limit
from .time_limit import TimeUp, time_limit
from .verdict import Refuted, Undecided, Upheld, Verdict, undecided_on, verdict_name

INITIAL_VALUES_MAX: Final = 3
"""Maximum number of alternative initial values to try for a refuted history."""


REGISTERS: Final = (objects.Register, objects.CasRegister, objects.KeyValue, objects.MultiRegister)


def assess(history: History, question: Question | None = None, /, **asked: Any) -> Assessment:
    """Check a history, and return the verdicts together with what was inferred about it.

    Args:
        history: The recorded client operations.
        question: What to check. By default, linearizability or the checker of the inferred workload.
        asked: The fields of a `Question`, used if `question` is None.

    Raises:
        UsageError: No event belongs to a client, or the model does not exist.
        MalformedHistory: The history is invalid, or an operation lacks a required value.
    """
    return _Assessor(history, question or Question(**asked)).run()


def check_linearizability(history: History, model: Model[Any] | str | None = None, **options: Any) -> Verdict:
    """Check whether a history is linearizable, and return the verdict of `assess`.

    Args:
        history: The recorded client operations.
        model: A model, the name of a built-in model, or None to infer it from the history.
        options: Further fields of a `Question`, such as `steps_max` or `timeout_s`.
    """
    return assess(history, model=model, **options).verdict


@dataclass(frozen=True, slots=True)
class Consistent:
    """A checker for a consistency model. A model without its own checker is decided by implication from other models.

    Attributes:
        model: A model id such as `register.regular`, or a family such as `session` to check all its members. See
            `upheld list consistency`.
    """

    model: str

    def __post_init__(self) -> None:
        family(self.model)

    def check(self, history: History, /) -> Verdict:
        """Return the verdict. For a family, this is the first refuted one, else the first undecided one, else the last.

        Raises:
            UsageError: The history has no operations that the model applies to.
            MalformedHistory: The history is invalid.
        """
        return assess(history, consistency=self.model).verdict


class _Assessor:
    """The state of assessing one history. For a part of a history (`is_part`), it skips explanations and notes."""

    def __init__(self, history: History, question: Question, *, is_part: bool = False) -> None:
        _require_clients(history)
        if not is_part:
            history = _with_final_marks(history, question)
        self.question, self.recorded, self.is_part = question, history, is_part
        self.inferred = infer(history, question.model, actions=question.actions)
        self.history = (
            self.inferred.history if self.inferred.history is history else _with_inference_notes(self.inferred)
        )
        self.models = ConsistencyCheck(
            history=self.history,
            outside=question.outside,
            linearizable=self._linearizable,
            problem=self._read_write_problem(),
            steps_max=question.steps_max,
        )
        self.assessment = Assessment(question=question, about=self.inferred, models=self.models)
        if not is_part:
            self.assessment.coverage = coverage_of(history).with_entries(self.inferred.coverage)

    def _read_write_problem(self) -> str:
        """Return why the read/write checkers do not apply, or "" if they do.

        They treat each key as a register, so their refutations do not hold for objects with weaker semantics, such as
        caches.
        """
        model = self.inferred.model
        if model is not None and type(model) not in REGISTERS and [*self.question.ids] == [LINEARIZABLE]:
            return f"not applicable: a {self.inferred.name} is not a register"
        return "" if self.inferred.is_register_history else self.inferred.problem

    def run(self) -> Assessment:
        """Run the requested checks within the time limit."""
        try:
            with time_limit(self.question.timeout_s):
                self._decide()
                self._confirm_counterexamples()
                self._find_weakest_violated()
        except TimeUp:
            self._mark_undecided(f"the time limit of {self.question.timeout_s:g} s ran out; raise it with --timeout")
        except KeyboardInterrupt:
            if self.assessment.own is None and not self.models.found.keys() >= set(self.question.ids):
                raise
            self._mark_undecided("interrupted before the checker finished")
            self.assessment.interrupted = True
        except Contradiction as contradiction:
            self.assessment.contradiction = str(contradiction)
        if any(isinstance(each, Refuted) for each in (self.assessment.own, *self.models.found.values())):
            from .closing import close_explanations  # noqa: PLC0415  # only a refutation needs it

            close_explanations(self.assessment, self.recorded)
        return self.assessment

    def _decide(self) -> None:
        question = self.question
        if question.condition is not None:
            self.assessment.own = self._linearizable(self.history)  # the lattice has no implications for a variant
            return
        if question.consistency is None and self.inferred.checker is not None and not self.inferred.problem:
            workload_verdict = allow_for_omissions(self.inferred.checker.check(self.history), question.outside)
            if self.inferred.model is None or isinstance(workload_verdict, Refuted):
                notes = (*workload_verdict.notes, *self.inferred.notes, *self._initial_value_notes(workload_verdict))
                self.assessment.own = replace(workload_verdict, notes=tuple(dict.fromkeys(notes)))
                return
        if LINEARIZABLE in question.ids:
            self._quick_pass()
        already_decided = {LINEARIZABLE} & self.models.conclusions().keys()
        self.models.decide(name for name in question.ids if name not in already_decided)
        if question.consistency is None and self.assessment.includes_frontier:
            self.models.decide_all()
        self.models.conclusions()  # raises if two checkers contradict each other

    def _confirm_counterexamples(self) -> None:
        """Ensure that each counterexample is refuted when it is checked by itself with the same options."""
        if isinstance(self.assessment.own, Refuted):
            self.assessment.own = make_self_contained(
                self.recorded, self.assessment.own, lambda part: self._assess_part(part).verdict
            )
            return
        for name, conclusion in self.models.conclusions().items():
            refuted = self.models.found[conclusion.because]
            if name in self.question.ids and isinstance(refuted, Refuted):
                check_part, is_implied = (
                    partial(self._verdict_on, name),
                    conclusion.because != name or name == LINEARIZABLE,
                )
                self.models.found[conclusion.because] = make_self_contained(
                    self.recorded, refuted, check_part, by_any_kind=is_implied
                )

    def _find_weakest_violated(self) -> None:
        question, assessment = self.question, self.assessment
        if not question.weakest or assessment.own is not None or not isinstance(verdict := assessment.verdict, Refuted):
            return
        if any(entry.ambiguous_events for entry in verdict.coverage.unchecked):  # they may explain another violation
            return
        from .weakest import find_weakest_violated, weakest_known_violated  # noqa: PLC0415  # only for a refutation

        assessment.also_violated = (
            weakest_known_violated(self.models, question.ids)
            if question.frontier or question.consistency is not None
            else find_weakest_violated(self.models, verdict)
        )

    def _verdict_on(self, name: str, part: History) -> Verdict:
        return self._assess_part(part).models.verdict_on(name).verdict

    def _assess_part(self, part: History) -> Assessment:
        assessor = _Assessor(part, replace(self.question, frontier=False), is_part=True)
        assessor._decide()
        return assessor.assessment

    def _quick_pass(self) -> None:
        """Try to decide linearizability quickly. If that fails, run the cheap checkers before a long search starts."""
        if self.inferred.problem or self.inferred.model is None:
            return
        steps = quick_step_limit(self.history)
        if self.question.steps_max is not None and self.question.steps_max <= steps:
            return
        verdict = self._run_linearizable(self.history, steps_max=steps)
        if not isinstance(verdict, Undecided) or verdict.is_vacuous:
            self.models.found[LINEARIZABLE] = self._with_notes(verdict)
            if not invariant_may_be_shorter(verdict, self.inferred.model):
                return
        if (invariant := implied_invariant(self.inferred.model)) is not None and self._history_defines_initial_state():
            with suppress(MalformedHistory):  # the search will report the malformed result
                invariant_verdict = allow_for_omissions(invariant.check(self.history), self.question.outside)
                if isinstance(invariant_verdict, Refuted) and _size(invariant_verdict) <= _size(verdict):
                    self.models.found[LINEARIZABLE] = self._with_notes(invariant_verdict)
        cheaper_models = weaker(LINEARIZABLE)
        self.models.ask(name for name in self.models.applicable() if name in cheaper_models)

    def _history_defines_initial_state(self) -> bool:
        """Return whether the history alone determines the initial state. A user's model may define its own."""
        return isinstance(self.question.model, str | None)

    def _mark_undecided(self, reason: str) -> None:
        """Mark every model without a verdict as undecided."""
        for name in (*self.question.ids, *self.models.applicable()):
            checker = "linearizability" if name == LINEARIZABLE else "consistency"
            self.models.found.setdefault(name, undecided_on(self.history, reason, checker=checker))

    # --- linearizability

    def _linearizable(self, history: History) -> Verdict:
        return self._with_notes(self._run_linearizable(history, steps_max=self.question.steps_max))

    def _run_linearizable(self, history: History, *, steps_max: int | None, explains: bool = True) -> Verdict:
        if self.inferred.problem or self.inferred.model is None:
            reason = (
                self.inferred.problem
                or f"no checker for this yet: there is no linearizability model for a {self.inferred.name}"
            )
            return undecided_on(history, reason, checker="linearizability")
        question = self.question
        checker = Linearizable(
            self.inferred.model,
            steps_max=steps_max,
            memory_max=question.memory_max,
            engine=question.engine,
            outside=question.outside,
            explains=explains and not self.is_part,
        )
        return (
            checker.check(history)
            if question.condition is None
            else check_condition(question.condition, checker, history)
        )

    def _with_notes(self, verdict: Verdict) -> Verdict:
        if self.is_part:
            return verdict
        notes = (*self.history.remarks, *self.inferred.notes, *verdict.notes, *self._initial_value_notes(verdict))
        return replace(verdict, notes=tuple(dict.fromkeys(notes)))

    def _initial_value_notes(self, verdict: Verdict) -> Iterator[str]:
        """Yield a note for each alternative initial value that would reverse the verdict."""
        if isinstance(verdict, Undecided) or self.inferred.model is None:
            return
        for option, initial in self._alternative_initial_values(verdict):
            if self._reverses(verdict, initial):
                yield f"this depends on the initial value: {option} the verdict would be {_opposite(verdict)}"

    def _alternative_initial_values(self, verdict: Verdict) -> Iterator[tuple[str, Value | Missing]]:
        if self.question.assumed_initial:
            yield "without --initial", MISSING
        elif (
            isinstance(verdict, Refuted)
            and self.question.outside == "nothing"
            and isinstance(self.history.header.initial, Missing)
        ):
            for value in possible_initial_values(verdict, self.inferred.model, self.history)[:INITIAL_VALUES_MAX]:
                yield f"with --initial {to_json(value)}", value

    def _reverses(self, verdict: Verdict, initial: Value | Missing) -> bool:
        """Return whether `initial` reverses the verdict. The counterexample is tried first, because it is small."""
        is_linearizability_refutation = isinstance(verdict, Refuted) and verdict.checker == "linearizability"
        counterexample = (
            verdict.anomaly.history if isinstance(verdict, Refuted) and is_linearizability_refutation else None
        )
        parts = [self.history] if counterexample is None else [counterexample, self.history]
        steps = quick_step_limit(self.history, self.question.steps_max)
        try:
            return all(
                verdict_name(self._run_linearizable(with_initial_value(part, initial), steps_max=steps, explains=False))
                == _opposite(verdict)
                for part in parts
            )
        except MalformedHistory:  # invalid initial value for this model: a queue holds [7], not 7
            return False


def _with_final_marks(history: History, question: Question) -> History:
    """Return the history with a marker field on the reads that are final by their action or by the settling time."""
    if question.settle_ns is None and not any("final" in action.lower() for action in history.columns.actions):
        return history
    from .convergence.final_reads import mark_settled_reads, with_final_actions  # noqa: PLC0415  # rarely needed

    if isinstance(question.model, str | None):  # a user's own model gets its actions as recorded
        history = with_final_actions(history)
    if question.settle_ns is None:
        return history
    return mark_settled_reads(history, question.settle_ns, actions=question.actions)


def _require_clients(history: History) -> None:
    """Raise UsageError if there are events but none belongs to a client.

    A simulated run is exempt, because its plan may have no client operations.
    """
    if history.clients or not len(history) or PHASES in history.columns.processes:
        return
    where = f"{history.path}: " if history.path else ""
    others = ", ".join(str(process) for process in history.columns.processes[:3])
    raise UsageError(
        f"{where}no event belongs to a client, only to {others}. A client is a process that has an invoke event"
    )


def _with_inference_notes(inferred: InferenceResult) -> History:
    """Return the normalized history, with notes on how it was interpreted."""
    history = inferred.history
    notes = tuple(dict.fromkeys((*history.notes, *inferred.notes)))
    return history.replace(notes=notes)


def _size(verdict: Verdict) -> float:
    """Return the number of operations in the counterexample, or infinity if there is none."""
    return len(verdict.anomaly.operations) if isinstance(verdict, Refuted) else inf


def _opposite(verdict: Verdict) -> str:
    return "refuted" if isinstance(verdict, Upheld) else "upheld"
