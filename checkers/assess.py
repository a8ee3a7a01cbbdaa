"""The entry point for checking a history, used by the command line, the library and the pytest plugin.

    match assess(read_history("history.jsonl")).verdict:
        case Refuted(anomaly): ...

`assess` infers the model and runs the applicable checkers, cheapest first. It adds a note to the verdict for each
assumption that the verdict depends on.
"""

from __future__ import annotations

from collections.abc import Collection
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property, partial
from math import inf
from typing import Any, Final, Literal

from msgspec import structs
lazy import networkx as nx

from ..histories.coverage import CoverageEntry
from ..histories.errors import MalformedHistory, UsageError, input_error
from ..histories.event import PHASES, Missing
from ..histories.header import OPTIONAL_RESULTS
from ..histories.history import History
from ..histories.text import as_names
from ..specs import objects
from ..specs.model import Model
from ..specs.objects.base import BuiltinModel
from ..specs.objects.registry import MODELS, model_named
from ..usercode.time_limits import TimeUp, time_limit
from .verdict import Refuted, Undecided, Upheld, Verdict, finding_fields, undecided_on
lazy from ..specs.consistency.lattice import Contradiction, family, frontier, weaker
lazy from . import convergence_advice as advice
lazy from .assessment import Assessment, Question
lazy from .assumptions import allow_for_omissions, with_initial_value
lazy from .closing import close_explanations  # only a refutation needs it
lazy from .consistency import LINEARIZABLE, ConsistencyCheck
lazy from .context import make_self_contained
lazy from .convergence.decision import decide
lazy from .convergence.final_reads import mark_settled_reads, with_final_actions
lazy from .convergence.overwrites import find_lost_overwrite
lazy from .coverage import WEAKER_READING, coverage_of, decide_operations
lazy from .evidence import waive_evidence
lazy from .inference import InferenceResult, infer
lazy from .inference.optional_results import set_aside_optional_results
lazy from .initial_state import (
    account_for_start,
    describe_start,
    doubt_initial_object,
    doubt_zero_start,
    find_zero_start,
    is_start_assumed,
    note_given_start,
    note_initial_object,
    spread_initial_object,
    validate_initial_by_key,
)
lazy from .isolation.levels import LEVELS, STRICT
lazy from .linearizability import LinearizabilityCheck
lazy from .linearizability.conditions import check_condition
lazy from .linearizability.portfolio import implied_invariant, invariant_may_be_shorter, quick_step_limit
lazy from .reads_from.relation import Outside
lazy from .reordered_writes import find_reordered_writes
lazy from .uncertain_times import account_for_times, logger_entry, may_start_earlier, with_earlier_starts
lazy from .versioned.options import check_with_options
lazy from .weakest import find_weakest_violated, weakest_known_violated

MODELS_RECHECKED_MAX: Final = 8
"""The number of requested models whose verdicts are checked again with another initial state."""


REGISTERS: Final = (
    objects.Register,
    objects.CasRegister,
    objects.KeyValue,
    objects.MultiRegister,
    objects.ReadWriteRegister,
)


def assess(history: History, question: Question | None = None, /, **asked: Any) -> Assessment:
    """Check a history, and return the verdicts together with what was inferred about it.

    Args:
        history: The recorded client operations.
        question: What to check. By default linearizability, the isolation levels of transactions, or the checker of
            the inferred workload.
        asked: The fields of a `Question`, used if `question` is None.

    Raises:
        UsageError: No event belongs to a client, or the model does not exist.
        MalformedHistory: The history is invalid, or an operation lacks a required value.
    """
    question = question or Question(**asked)
    history = _with_initial_of(question.model, history)
    history = account_for_times(history, question.accept)
    history = _without_optional_results(history, question.model or history.header.model)
    assessment = _assess_as_timed(history, question)
    return (
        _confirm_violations(assessment, history, question)
        if may_start_earlier(history, question.accept)
        else assessment
    )


def _with_initial_of(model: Model[Any] | str | None, history: History) -> History:
    """Put a model's own initial value in the header, where the checkers of registers, counters and sets look for it."""
    if not isinstance(model, BuiltinModel) or isinstance(model.given_initial, Missing):
        return history
    initial = model.given_initial
    if isinstance(model, (*REGISTERS, objects.Counter, objects.ElementSet)):
        return with_initial_value(history, initial)
    return history


def _without_optional_results(history: History, model: Model[Any] | str | None) -> History:
    """Set aside the results in a file of `exercise` or `live` that the run itself set aside."""
    if history.header.extra.get(OPTIONAL_RESULTS) is not True:
        return history
    resolved = model_named(model) if isinstance(model, str) and model in MODELS else model
    if isinstance(resolved, str | None):
        return history
    history, entries = set_aside_optional_results(history, resolved, {})
    return history.replace(entries=entries)


def _confirm_violations(assessment: Assessment, history: History, question: Question) -> Assessment:
    """Return an assessment whose violations survive earlier starts, and whose passes do not need them."""
    variants = {*question.ids} - {*question.required}
    lists_others = assessment.includes_frontier or (variants and not assessment.contradiction)
    lists_violation = lists_others and assessment.models.frontier().refuted
    if not assessment.has_violation and not lists_violation:
        return assessment
    doubt = structs.replace(logger_entry(history), treatment="unchecked")
    relaxed = assessment if assessment.interrupted else _assess_as_timed(with_earlier_starts(history), question)
    if relaxed is assessment or relaxed.contradiction or relaxed.has_violation != assessment.has_violation:
        assessment.coverage = assessment.coverage.with_entries([doubt])
        return assessment
    assessment.frontier_checks = relaxed.frontier_checks = (relaxed.models, assessment.models)
    if not assessment.has_violation:
        for name in variants:  # with the coverage of the first check, a violation would be undecided
            if isinstance(confirmed := relaxed.models.found.get(name), Refuted):
                coverage = relaxed.coverage.with_entries(confirmed.coverage)
                assessment.models.found[name] = replace(confirmed, coverage=coverage)
        return assessment
    if _count_upheld(relaxed) > _count_upheld(assessment):  # earlier starts must not give another model a pass
        relaxed.coverage = relaxed.coverage.with_entries([structs.replace(doubt, ambiguous_events=())])
    return relaxed


def _count_upheld(assessment: Assessment) -> int:
    return sum(isinstance(verdict, Upheld) for verdict in assessment.verdicts)


def _assess_as_timed(history: History, question: Question) -> Assessment:
    others = [name for name in question.names if not _is_convergence(family(name)[0])]
    is_mixed = 0 < len(others) < len(question.names)
    assessor = _Assessor(history, replace(question, consistency=",".join(others)) if is_mixed else question)
    assessment = assessor.run()
    if is_mixed:
        assessment.question = question
    if not assessment.interrupted and not assessment.contradiction and assessment.own is None:
        _complete_convergence(assessment, history, assessor.recorded)
    return assessment


def _is_convergence(name: str) -> bool:
    return name.startswith("eventual.")


def _complete_convergence(assessment: Assessment, history: History, marked: History) -> None:
    """Add what needs a check of its own for convergence. `marked` is the history with its final reads marked."""
    question = assessment.question
    asked = [*map(_is_convergence, question.ids)]
    may_have_finals = bool(marked.columns.extras) or PHASES in marked.columns.processes
    is_open = question.consistency is None and may_have_finals and not isinstance(assessment.verdict, Upheld)
    if not any(asked) and not is_open:
        return

    def assess_again(other: Question) -> Assessment:
        return _Assessor(history, other).run()

    if is_open:
        advice.advise_on_convergence(assessment, marked, assess_again)
        return
    if not all(asked):
        advice.add_convergence(assessment, assess_again)
    advice.advise_on_final_reads(assessment, marked, assess_again)
    advice.narrow_family(assessment)


def check_linearizability(history: History, model: Model[Any] | str | None = None, **options: Any) -> Verdict:
    """Check whether a history is linearizable, and return the verdict of `upheld check`.

    Args:
        history: The recorded client operations.
        model: A model, the name of a built-in model, or None to infer it from the history.
        options: Further fields of a `Question`, such as `accept`, `steps_max` or `timeout_s`.
    """
    return assess(history, model=model, **options).verdict


def check_consistency(
    history: History, consistency: str, model: Model[Any] | str | None = None, **options: Any
) -> Verdict:
    """Check a history against consistency models, and return the verdict of `upheld check --consistency`.

    The verdict is `Upheld`, `Refuted` or `Undecided`. For several models, it is the first refuted one, else the first
    undecided one, else the last.

    Args:
        history: The recorded client operations.
        consistency: Comma-separated models or families from `upheld list consistency`, such as `"causal,eventual"`.
        model: A model, the name of a built-in model, or None to infer it from the history.
        options: Further fields of a `Question`, such as `accept`, `settle_ns` or `timeout_s`.

    Raises:
        UsageError: There is no such consistency model or model.
        MalformedHistory: The history is invalid.
    """
    if not isinstance(consistency, str):
        raise UsageError(f'consistency must be a string such as "causal" or "causal,eventual", got {consistency!r:.60}')
    return assess(history, model=model, consistency=consistency, **options).verdict


def dependency_graph(history: History, model: Model[Any] | str | None = None) -> nx.MultiDiGraph[int]:
    """Return the dependencies in a history of transactions, registers or a map, as a networkx graph.

    `model` is a model or its name, such as `"kv"`. By default, it is inferred from the history.

    A node is the index of an invocation, and has a `label`. An edge has a `kind`, a `data_key` if it concerns a key, and
    `is_observed`, which is false if the edge rests on a version order that no read shows.

    Committed transactions have `ww`, `wr` and `rw` edges, under the version order found for a strongest upheld level.

    Operations on registers and maps have `wr` edges, and the transitive reductions of `session` and `realtime` order. An
    append has a `ww` edge from the write that it extends, if the reads show one. The node of a read has `reads_from`,
    which is `write` if it has an edge. Otherwise it describes the value that was found:

    - `initial`: it is the initial value.
    - `ambiguous`: it matches several writes, or a write and the initial value.
    - `unknown`: it was not returned, as in a `cas` that returns false.
    - `conflicting`: it differs between two reads that show this append.
    - `aborted`, `future`, `thin-air`: it was written only by a failed operation, only after the read, or never.

    A failed operation has no node, and a pending one has a node only if a read is traced to it.
    The attributes `omitted_failed` and `omitted_pending` of the graph count the operations
    without a node, and `unchecked` names the input that was set aside although it could matter.

    The cycle of a refutation is a networkx graph too:

        verdict = Consistent("isolation.serializable").check(history)
        if isinstance(verdict, Refuted):
            print(verdict.anomaly.kind, verdict.anomaly.graph.edges(data="reason"))

    `to_dot` formats either graph, with dashed edges where `is_observed` is false.
    `upheld.checkers.assess.assess(history).models.frontier()` returns the weakest refuted and the strongest upheld
    levels.

    Raises:
        UsageError: The history is of another kind of object, such as a queue.
        MalformedHistory: The history is invalid.
    """
    assessor = _Assessor(history, Question(model=model, consistency="isolation"))
    if assessor.models.isolation is not None:
        assessor.run()  # finds the version order
    return assessor.assessment.dependency_graph()


class Linearizable:
    """Checks that each operation appears to take effect atomically, at some instant between its invocation and completion.

    It has the verdicts of `check_linearizability` and of `upheld check`: Upheld with a witness, Refuted with a minimal
    counterexample, or Undecided with a reason.

    Args:
        model: A model, the name of a built-in model, or None to infer it from the history.
        steps_max: The maximum number of configurations to visit for each object. The default is ten million, or eight
            times the object's operations if that is more.
        memory_max: The memory limit of a search in bytes, by the search's own estimate. By default only `steps_max`
            limits the configurations, and states may take 4 GiB.
        engine: The backend, `native` (Rust core) or `pure` (Python fallback), or None for the active one.
        outside: What the history may omit: `nothing`, the `start` state of each object, or `anything`, including writes
            by other clients. The history is refuted only if no such omission explains it.
        explains: Whether to explain a refutation in full. This takes longer than finding the verdict.
        is_summary: Whether the first sentence of an explanation suffices, without the advice on null reads.
        accept: The names of the unchecked coverage entries that must not make the verdict undecided, or `["all"]`.
    """

    def __init__(
        self,
        model: Model[Any] | str | None = None,
        *,
        steps_max: int | None = None,
        memory_max: int | None = None,
        engine: Literal["native", "pure"] | None = None,
        outside: Outside = "nothing",
        explains: bool = True,
        is_summary: bool = False,
        accept: Collection[str] = (),
    ) -> None:
        self.model: Model[Any] | None = model_named(model) if isinstance(model, str) else model
        self.options: dict[str, Any] = {
            "steps_max": steps_max,
            "memory_max": memory_max,
            "engine": engine,
            "outside": outside,
            "is_summary": is_summary or not explains,
        }
        self.accept = as_names(accept)

    def check(self, history: History, /, *, accept: Collection[str] = ()) -> Verdict:
        """Return the verdict on `history`, with its coverage. It is deterministic, on every platform.

        Args:
            history: The recorded client operations.
            accept: Further names of coverage entries to accept.

        Raises:
            UsageError: The model lacks an action, or the backend is unavailable.
            MalformedHistory: The history is invalid, or an operation lacks a required value.
        """
        accept = (*self.accept, *as_names(accept))
        # The report of a run lists its faults and its size itself.
        return check_linearizability(history, self.model, accept=accept, has_closing=False, **self.options)


@dataclass(frozen=True, slots=True)
class Consistent:
    """A checker for a consistency model. A model without its own checker is decided by implication from other models.

    Attributes:
        model: A model id such as `register.regular`, or a family such as `session` to check all its members. See
            `upheld list consistency`. `causal` requires causal memory or causal convergence, and `causal.*` all variants.
    """

    model: str

    def __post_init__(self) -> None:
        family(self.model)

    def check(self, history: History, /, *, accept: Collection[str] = ()) -> Verdict:
        """Return the verdict. For a family, this is the first refuted one, else the first undecided one, else the last.

        Args:
            history: The recorded client operations.
            accept: The names of the unchecked coverage entries that must not make the verdict undecided, or `["all"]`.

        Raises:
            UsageError: The history has no operations that the model applies to.
            MalformedHistory: The history is invalid.
        """
        return check_consistency(history, self.model, accept=accept)


class _Assessor:
    """The state of assessing one history. For a part of a history (`is_part`), it skips explanations and notes."""

    def __init__(
        self, history: History, question: Question, *, is_part: bool = False, inferred: InferenceResult | None = None
    ) -> None:
        _require_clients(history)
        is_whole = not is_part and inferred is None
        if is_whole:
            history = _with_final_marks(history, question)
        self.question, self.recorded, self.is_part = question, history, is_part
        self.is_start_in_doubt = False
        converges, is_complete = all(map(_is_convergence, question.ids)), question.outside == "nothing"
        self.inferred = inferred or infer(
            history,
            question.model,
            actions=question.actions,
            for_convergence=converges,
            for_weaker_models=question.ids != (LINEARIZABLE,),
            is_complete=is_complete,
        )
        if _defaults_to_isolation(question, self.inferred):
            self.question = question = replace(question, consistency=STRICT, frontier=not is_part)
        is_as_recorded = self.inferred.history is history and not self.inferred.is_replicated
        self.history = self.inferred.history if is_as_recorded else _with_inference_notes(self.inferred)
        self.models = ConsistencyCheck(
            history=self.history,
            outside=question.outside,
            linearizable=self._linearizable,
            problem=self._read_write_problem(),
            steps_max=question.steps_max,
            model=self.inferred.model,
            coverage=self.inferred.coverage,
            engine=question.engine,
        )
        self.is_about_isolation = self.inferred.is_transactional and LEVELS.keys() >= {*question.ids}
        self.assessment = Assessment(question=question, about=self.inferred, models=self.models)
        if is_whole:
            validate_initial_by_key(self.inferred, question.ids)
            start = describe_start(self.history, question.outside)
            recorded = coverage_of(history, checks_failures=self.inferred.name.startswith("versioned-"))
            allows_stale_reads = self.is_about_isolation and question.ids != (STRICT,)
            if allows_stale_reads and self.models.isolation is not None:
                recorded = recorded.with_entries(self.models.isolation.coverage_entries())
            self.assessment.coverage = recorded.with_entries((*self.inferred.coverage, start))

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
        is_start_checked = False
        try:
            with time_limit(self.question.timeout_s):
                self._decide()
                self._account_for_initial_state()
                is_start_checked = True
                self._check_stronger_readings()
                if not self.question.is_summary or self._has_ambiguous_events():
                    self._confirm_counterexamples()
                self._find_weakest_violated()
        except TimeUp:
            self._mark_undecided(f"the time limit of {self.question.timeout_s:g} s ran out; raise it with --timeout")
        except KeyboardInterrupt:
            if not self.question.keeps_partial or (self.assessment.own is None and not self._has_requested_verdicts()):
                raise
            self._mark_undecided("interrupted before the checker finished")
            self.assessment.interrupted = True
        except Contradiction as contradiction:
            self.assessment.contradiction = str(contradiction)
        if refuted := [
            each for each in (self.assessment.own, *self.models.found.values()) if isinstance(each, Refuted)
        ]:
            if not is_start_checked and self._may_start_at_zero():
                self.assessment.coverage = self.assessment.coverage.with_entries(doubt_zero_start(refuted))
            if not is_start_checked and (spread := self._start_by_key) is not None:
                self.assessment.coverage = self.assessment.coverage.with_entries(doubt_initial_object(spread, ()))
            if self.question.has_closing:
                close_explanations(self.assessment, self.recorded)
        return self.assessment

    def _has_ambiguous_events(self) -> bool:
        """Return whether a verdict may depend on the context that is added to its counterexample."""
        sources = (self.assessment, self.assessment.own, *self.models.found.values())
        return any(entry.ambiguous_events for each in sources if each is not None for entry in each.coverage)

    def _has_requested_verdicts(self) -> bool:
        implied = self.models.conclusions() if self.is_about_isolation else {}
        return all(name in self.models.found or name in implied for name in self.question.ids)

    def _decide(self) -> None:
        question = self.question
        if self.inferred.checker is not None and self.inferred.name.startswith("versioned-"):
            verdict = check_with_options(
                self.inferred.checker,
                self.history,
                is_linearizability=question.ids == (LINEARIZABLE,) and question.condition is None,
                steps_max=question.steps_max,
                outside=question.outside,
            )
            self.assessment.own = replace(verdict, notes=(*verdict.notes, *self.inferred.notes))
            return
        if question.condition is not None:
            self.assessment.own = self._linearizable(self.history)  # the lattice has no implications for a variant
            return
        if self.inferred.is_replicated and all(map(_is_convergence, question.ids)):
            self._decide_convergence()
        self.assessment.own = self._check_workload()
        if self.assessment.own is not None:
            return
        is_brief = self.is_about_isolation and question.frontier and question.is_frontier_brief
        if self.is_about_isolation and question.frontier and not is_brief:
            self.models.decide(LEVELS)
        if LINEARIZABLE in question.ids:
            self._quick_pass()
        already_decided = {LINEARIZABLE} & self.models.conclusions().keys()
        self.models.decide(name for name in question.ids if name not in already_decided)
        if is_brief:
            self.models.survey_levels()
        if question.consistency is None and self.assessment.includes_frontier and not self.assessment.is_in_doubt:
            self.models.decide_all()
        self.models.conclusions()  # raises if two checkers contradict each other

    def _check_workload(self) -> Verdict | None:
        """Return the verdict of the workload's checker, or None if that does not answer the question.

        It stands in for linearizability if there is no model, but if that was asked for by name, a pass must prove it.
        """
        question, inferred = self.question, self.inferred
        if inferred.checker is None or inferred.problem or self.history.header.initial_by_key:
            return None
        is_named = question.consistency is not None
        if is_named and (question.ids != (LINEARIZABLE,) or inferred.model is not None):
            return None
        verdict = allow_for_omissions(decide_operations(inferred.checker, self.history), question.outside)
        if inferred.model is not None and not isinstance(verdict, Refuted):
            return None
        verdict = replace(verdict, notes=tuple(dict.fromkeys((*verdict.notes, *inferred.notes))))
        if question.settle_ns is not None and inferred.name == "set":  # a time to settle allows stale reads
            verdict = replace(verdict, coverage=verdict.coverage.accepting([WEAKER_READING]))
        is_proof = inferred.is_exact or verdict.evidence.get("linearizable")
        if is_named and isinstance(verdict, Upheld) and not is_proof:
            reason = f"only the rule of the checker {verdict.checker} is upheld; pass --model to check linearizability"
            return Undecided(reason, **finding_fields(verdict))
        return verdict

    def _decide_convergence(self) -> None:
        """Decide the convergence of a list or map, with what inference found out about it."""
        ids, edits = family("eventual"), self.inferred.edits
        if self.inferred.problem:
            unclear = undecided_on(self.history, self.inferred.problem, checker="convergence")
            self.models.found.update(dict.fromkeys(ids, unclear))
        else:
            self.models.found.update(decide(self.history, ids, outside=self.question.outside, edits=edits))

    def _check_stronger_readings(self) -> None:
        """Add an unchecked entry to the pass of each loosely named model whose stronger reading is refuted."""
        for name in self.question.loose_ids:
            verdict = self.models.found.get(name)
            if not isinstance(verdict, Upheld):
                continue
            if _is_convergence(name):
                entry = find_lost_overwrite(self.history, verdict)
            else:
                entry = find_reordered_writes(self.models, name, verdict)
            if entry is not None:
                self.models.found[name] = replace(verdict, coverage=verdict.coverage.with_entries([entry]))

    def _confirm_counterexamples(self) -> None:
        """Ensure that each counterexample is refuted when it is checked by itself with the same options."""
        if isinstance(self.assessment.own, Refuted):
            self.assessment.own = make_self_contained(
                self.recorded, self.assessment.own, lambda part: self._assess_part(part).verdict
            )
            return
        for name, conclusion in self.models.conclusions().items():
            refuted = self.models.found[conclusion.because]
            # The isolation checker has confirmed its counterexamples, and has removed their reads from other transactions.
            if name in self.question.ids and isinstance(refuted, Refuted) and refuted.checker != "isolation":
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
        if self.is_about_isolation:
            return  # the anomaly is already that of a weakest level
        if self.is_start_in_doubt or any(entry.ambiguous_events for entry in verdict.coverage.unchecked):
            return  # they may explain another violation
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
                invariant_verdict = allow_for_omissions(
                    decide_operations(invariant, self.history), self.question.outside
                )
                if isinstance(invariant_verdict, Refuted) and _size(invariant_verdict) <= _size(verdict):
                    self.models.found[LINEARIZABLE] = self._with_notes(invariant_verdict)
        cheaper_models = weaker(LINEARIZABLE)
        self.models.ask(name for name in self.models.applicable() if name in cheaper_models)

    def _history_defines_initial_state(self) -> bool:
        """Return whether the history alone determines the initial state. A user's model may define its own."""
        return isinstance(self.question.model, str | None) and not self.history.header.initial_by_key

    def _mark_undecided(self, reason: str) -> None:
        """Mark every model without a verdict as undecided."""
        if self.is_about_isolation:  # any level that was not reached might have decided the others
            unfinished = (name for name in LEVELS if name not in self.models.conclusions())
            self.models.found.update(dict.fromkeys(unfinished, undecided_on(self.history, reason, checker="isolation")))
            return
        for name in filter(self.models.is_unfinished, (*self.question.ids, *self.models.applicable())):
            checker = "linearizability" if name == LINEARIZABLE else "consistency"
            self.models.found[name] = undecided_on(self.history, reason, checker=checker)

    # --- linearizability

    def _linearizable(self, history: History) -> Verdict:
        return self._with_notes(self._run_linearizable(history, steps_max=self.question.steps_max))

    def _run_linearizable(self, history: History, *, steps_max: int | None) -> Verdict:
        if self.inferred.problem or self.inferred.model is None:
            reason = (
                self.inferred.problem
                or f"no checker for this yet: there is no linearizability model for a {self.inferred.name}"
            )
            return undecided_on(history, reason, checker="linearizability")
        question = self.question
        checker = LinearizabilityCheck(
            self.inferred.model,
            steps_max=steps_max,
            memory_max=question.memory_max,
            engine=question.engine,
            outside=question.outside,
            explains=not self.is_part,
            is_summary=question.is_summary,
        )
        return (
            checker.decide(history)
            if question.condition is None
            else check_condition(question.condition, checker, history)
        )

    def _with_notes(self, verdict: Verdict) -> Verdict:
        if self.is_part:
            return verdict
        notes = (*self.history.remarks, *self.inferred.notes, *verdict.notes)
        return replace(verdict, notes=tuple(dict.fromkeys(notes)))

    # --- the initial state

    def _account_for_initial_state(self) -> None:
        """Note how the verdict depends on the initial state, and prefer a violation that does not depend on it."""
        assessment, question = self.assessment, self.question
        decided = [(name, each.because) for name, each in self.models.conclusions().items() if name in question.ids]
        if assessment.own is not None:
            assessment.own = self._with_initial_state(assessment.own, question.consistency)
        if self.is_about_isolation:  # many levels share one verdict
            decided = [*dict.fromkeys((source, source) for _, source in decided)]
        for name, source in decided[:MODELS_RECHECKED_MAX] if assessment.own is None else ():
            verdict = self.models.found[source]
            self.models.found[source] = self._with_initial_state(
                verdict, None if source == name == LINEARIZABLE else source
            )
        if self.is_start_in_doubt and self._may_start_at_zero():
            rechecks = (partial(self._recheck, name) for name in question.ids)
            assessment.coverage = assessment.coverage.with_entries(find_zero_start(self.history, rechecks))

    @cached_property
    def _start_by_key(self) -> History | None:
        return spread_initial_object(self.inferred, self.question.ids)

    @cached_property
    def _doubts_of_initial_object(self) -> list[CoverageEntry]:
        requested = {name: each for name, each in self.models.conclusions().items() if name in self.question.ids}
        weakest = frontier(requested).refuted if self.assessment.own is None else self.question.ids
        rechecks = [partial(self._recheck, name) for name in weakest]
        return [] if self._start_by_key is None else [*doubt_initial_object(self._start_by_key, rechecks)]

    def _may_start_at_zero(self) -> bool:
        return self._is_guessed_register() and is_start_assumed(self.history, self.question.outside)

    def _is_guessed_register(self) -> bool:
        is_guessed = self.question.model is None and self.recorded.header.model is None
        return is_guessed and self.inferred.is_register_history

    def _with_initial_state(self, verdict: Verdict, consistency: str | None) -> Verdict:
        recheck = partial(self._recheck, consistency)
        if isinstance(verdict, Refuted) and self._start_by_key is not None:
            self.is_start_in_doubt = True
            self.assessment.coverage = self.assessment.coverage.with_entries(self._doubts_of_initial_object)
            return verdict if self._doubts_of_initial_object else note_initial_object(verdict)
        if self.question.assumed_initial:
            if consistency:
                return verdict
            return note_given_start(verdict, self.history, recheck, tries_zero=self._is_guessed_register())
        if not isinstance(verdict, Refuted) or not is_start_assumed(self.history, self.question.outside):
            return verdict
        if verdict.checker == "isolation" and verdict.anomaly.kind != "thin-air-read":
            return verdict
        model = None if verdict.checker == "isolation" else self.inferred.model  # one verdict stands for many levels
        reported = account_for_start(verdict, self.history, model, recheck)
        self.is_start_in_doubt |= reported is not verdict
        return reported

    def _recheck(
        self, consistency: str | None, history: History, outside: Outside, *, explains: bool = False
    ) -> Verdict:
        """Check the interpreted history, or a part of it, under another assumption about its initial state."""
        steps_max = quick_step_limit(history, self.question.steps_max)
        question = replace(self.question, consistency=consistency, outside=outside, steps_max=steps_max, frontier=False)
        assessor = _Assessor(history, question, is_part=not explains, inferred=replace(self.inferred, history=history))
        assessor._decide()
        return waive_evidence(
            assessor.models.verdict_on(consistency or LINEARIZABLE).verdict
            if (own := assessor.assessment.own) is None
            else own
        )


def _defaults_to_isolation(question: Question, inferred: InferenceResult) -> bool:
    """Return whether a question that names no isolation level is about strict serializability."""
    if question.ids != (LINEARIZABLE,) or question.condition is not None or inferred.checker is not None:
        return False
    if inferred.model is None:  # only the isolation checker knows lists together with registers
        return inferred.is_transactional
    if question.consistency is not None:
        return False
    is_linearizability = type(inferred.model) is objects.MultiRegister and question.model is not None
    return inferred.is_transactional and question.prefers_isolation and not is_linearizability


def _with_final_marks(history: History, question: Question) -> History:
    """Return the history with a marker field on the reads that are final by their action or by the settling time."""
    if question.settle_ns is None and not any("final" in action.lower() for action in history.columns.actions):
        return history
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
    others = ", ".join(str(process) for process in history.columns.processes[:3])
    raise input_error(
        history.path, f"no event belongs to a client, only to {others}. A client is a process that has an invoke event"
    )


def _with_inference_notes(inferred: InferenceResult) -> History:
    """Return the normalized history, with notes on how it was interpreted."""
    history = inferred.history
    notes = tuple(dict.fromkeys((*history.notes, *inferred.notes)))
    return history.replace(notes=notes)


def _size(verdict: Verdict) -> float:
    """Return the number of operations in the counterexample, or infinity if there is none."""
    return len(verdict.anomaly.operations) if isinstance(verdict, Refuted) else inf
