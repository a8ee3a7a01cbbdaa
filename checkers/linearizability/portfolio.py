"""The portfolio of linearizability strategies: which ones run, and in which order.

`STRATEGIES` is the order. No other module imports more than one strategy.

- `monitors`: specialized polynomial algorithms for some objects. They uphold and refute.
- `bounds`: lower and upper bounds on the sums of counters and banks. It only refutes.
- `counting`: two holders of one lock, or an element that was taken too often. It only refutes.
- `repair`: conflict-driven order repair for cells and deques. It upholds and refutes.
- `search`: the general search of Wing, Gong and Lowe. It is complete, but exponential in the worst case.
- `beam`: beam search for sums and LRU caches, in the Rust core only. It only upholds.
- `restart`: a search from an anchor operation near the point of failure. It only refutes.

All strategies that work on a subhistory share its step budget (`Progress`). Every linearization is replayed, and every
counterexample is checked again by brute force (`certificates`), from the initial state and from that of its anchor.
After order repair or beam search, the reads and writes are replayed, and a search along that order checks any further
rules of the model.

The refutation of a monitor or of order repair is confirmed by a search of the operations in its proof, and that of
`bounds` by adding up the updates again. A replay takes linear time.

A strategy's module is imported when the strategy first runs, because a monitor decides most histories by itself.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple, Self, TypeAlias

from ... import native
from ...histories.history import History
from ...specs.consistency.lattice import Contradiction
from ...specs.initial_state import with_initial_state
from ...specs.model import Model, deque_shape, get_state_after, get_states_before, get_touches, is_shipped
from ...specs.objects.bank import Bank
from ...specs.objects.counter import Counter
from ..reads_from.relation import Outside
from ..verdict import Anomaly, Checker, Refuted, Upheld, Verdict, is_vacuous
from .assumptions import Assumptions, AssumptionSearch
from .formatting import LINES_MAX
from .monitors import MonitorRun, run_monitor
from .prepare import Prepared, prepare
from .result import SMALL_COUNTEREXAMPLE_MAX, Segment, StrategyResult
from .subhistory import Subhistory, step_limit
from .verdicts import VerdictBuilder, refuted_by_rule, refuted_without_search
from .witness import find_witness_error
lazy from .. import invariants
lazy from . import beam, bounds, counting, repair, restart
lazy from .beam import missing_core_hint
lazy from .certificates import confirm_counterexample
lazy from .explain.explanation import Whole, explanations
lazy from .facts import Facts
lazy from .progress import BUDGET_DIVISOR, EXPLAIN_OPERATIONS_MAX, Progress, encode_facts
lazy from .search.backend import Backend, select_backend

if TYPE_CHECKING:  # `dataclass` would resolve a lazy name that begins the type of a field
    from .bounds import OutOfBounds

EXPLAIN_STEPS_MAX: Final = 20_000
"""Base step limit of the search that explains a monitor's refutation."""

BEAM_FIRST_CAPACITY_MAX: Final = 8
"""For a cache of up to this many keys, beam search runs before order repair. For a larger one it runs afterwards."""

UNEXPLAINED: Final = Refuted(Anomaly("not-linearizable", ()), checker="linearizability")
"""The refutation that is returned if the caller wants no explanation."""


class Options(NamedTuple):
    """The settings of a check, as in `Question`. Without `explains`, a refutation has no counterexample."""

    steps_max: int | None = None
    memory_max: int | None = None
    engine: Literal["native", "pure"] | None = None
    outside: Outside = "nothing"
    explains: bool = True
    is_summary: bool = False


@dataclass
class Run:
    """The state of one pass through the portfolio.

    Attributes:
        history: The operations to decide. The monitor removes the objects that it upholds.
        steps_max: The step limit of this pass for each subhistory, or None for the default.
        monitor: The monitor's results, if the model has a monitor.
        violation: The read that is outside its bounds, if there is one.
        is_finished: Whether the remaining strategies are skipped.
    """

    history: History
    model: Model[Any]
    options: Options
    steps_max: int | None
    monitor: MonitorRun | None = None
    violation: OutOfBounds | None = None
    is_finished: bool = False

    def execute(self, strategies: Sequence[Strategy]) -> Self:
        """Run the strategies in order, until one of them finishes the run."""
        self.is_finished = False
        for strategy in strategies:
            if not self.is_finished:
                strategy(self)
        return self

    @cached_property
    def case(self) -> Prepared:
        """The history, split into subhistories."""
        return prepare(self.history, self.model)

    @cached_property
    def backend(self) -> Backend:
        """The Rust core or the Python fallback."""
        return select_backend(self.case, self.options.engine, self.options.memory_max)

    @cached_property
    def objects(self) -> list[Progress]:
        """The progress on each subhistory."""
        return [self._start(each) for each in self.case.subhistories]

    def _start(self, subhistory: Subhistory) -> Progress:
        return Progress(subhistory, self.case.signatures, self.backend, step_limit(subhistory, self.steps_max))

    @property
    def undecided(self) -> list[Progress]:
        """The objects that no strategy has decided yet."""
        return [each for each in self.objects if not each.result.decided]

    @property
    def results(self) -> list[StrategyResult]:
        """The result for each subhistory."""
        return [each.result for each in self.objects]

    @property
    def is_complete(self) -> bool:
        """Whether the history includes the initial state and all writers, so that one refuted object refutes it."""
        return self.options.outside == "nothing"

    @property
    def is_refuted_without_search(self) -> bool:
        """Whether the monitor or the bounds refuted the history."""
        by_monitor = self.monitor is not None and self.monitor.refuted is not None and self.is_complete
        return by_monitor or self.violation is not None


Strategy: TypeAlias = Callable[[Run], None]


# --- strategies


def _monitor(run: Run) -> None:
    run.monitor = run_monitor(run.history, run.model, run.options.engine)
    run.is_finished = run.is_refuted_without_search
    if run.monitor is not None and not run.is_finished:
        run.history = run.monitor.remaining_history
        run.is_finished = run.options.engine is None and not len(run.history)  # `backend` validates an engine


def _check_bounds(run: Run) -> None:
    run.violation = bounds.find_violation(run.case) if run.is_complete else None
    run.is_finished = run.violation is not None


def _search_opaque_model(run: Run) -> None:
    """Give the search the whole budget if the model declares nothing that another strategy could use."""
    model = run.model
    if not counting.is_owned_lock(model) and not any(
        hint(model) for hint in (get_touches, deque_shape, get_state_after, get_states_before)
    ):
        _search(run.backend, [(each, each.remaining) for each in run.objects])
        run.is_finished = True


def _count_lock_holders(run: Run) -> None:
    for progress in run.objects if counting.is_owned_lock(run.model) else ():
        if progress.is_long:
            counting.refute_by_holders(progress)


def _repair_long(run: Run) -> None:
    _repair([each for each in run.objects if each.is_long])


def _short_search(run: Run) -> None:
    _search(run.backend, [(each, each.short_steps) for each in run.undecided])
    if run.is_complete and not run.options.explains:  # the other strategies would only narrow a refutation down
        run.is_finished = any(each.refuted for each in run.results)


def _repair_short(run: Run) -> None:
    _repair([each for each in run.undecided if not each.is_long])


def _beam_search_sums(run: Run) -> None:
    beam.search_sums([each for each in run.undecided if each.remaining])


def _count_elements(run: Run) -> None:
    for progress in run.objects:
        if progress.is_hard:
            counting.refute_by_elements(progress)


def _restart_from_anchor(run: Run) -> None:
    for progress in run.objects:
        if progress.is_hard:
            restart.restart(progress)


def _full_search(run: Run) -> None:
    """Search with all remaining steps unless the verdict is known, then restart to narrow down a refutation."""
    if run.is_complete and any(each.refuted for each in run.results):
        return
    objects = [each for each in run.undecided if each.remaining]
    _search(run.backend, [(each, each.remaining) for each in objects])
    for progress in objects:
        restart.restart(progress)


STRATEGIES: Final[Sequence[Strategy]] = (
    _monitor,
    _check_bounds,
    _search_opaque_model,
    _count_lock_holders,
    _repair_long,  # with beam search for LRU caches
    _short_search,
    _repair_short,  # with beam search for LRU caches
    _beam_search_sums,
    _count_elements,
    _restart_from_anchor,
    _full_search,
)
"""All strategies, in the order in which they run."""

SEARCH_STRATEGIES: Final = STRATEGIES[STRATEGIES.index(_search_opaque_model) :]
"""The strategies whose refutations the search confirms, and from which a minimal counterexample can be derived."""


def _search(backend: Backend, jobs: Sequence[tuple[Progress, int]]) -> None:
    results = backend.search_within([(progress.subhistory, steps) for progress, steps in jobs]) if jobs else []
    for (progress, _), result in zip(jobs, results, strict=True):
        progress.accept_search(result)


def _repair(objects: Sequence[Progress], outside: Outside = "nothing") -> None:
    if not objects:
        return
    if (encoded := encode_facts(objects, outside)) is None:
        return
    facts, jobs = encoded
    if not facts.evicts:
        repair.repair_objects(facts, jobs)
        return
    for progress, subhistory in jobs:
        _decide_cache(progress, facts, subhistory)


def _decide_cache(progress: Progress, facts: Facts, encoded: Subhistory) -> None:
    """Repair an order as if the cache never evicted, then try beam search and order repair with evictions.

    The relaxed problem is cheap, its refutation holds for the real cache, and its order matches each hit to a put.
    """
    relaxed_facts = facts.without_evictions()
    (relaxed,) = repair.repair_orders(progress.backend.core, relaxed_facts, [(encoded, progress.share(BUDGET_DIVISOR))])
    repair.confirm_proof(progress, relaxed, relaxed_facts, encoded)
    if facts.capacity <= BEAM_FIRST_CAPACITY_MAX:
        beam.search_cache(progress, facts, encoded, relaxed)
    if not progress.result.decided:
        repair.repair_objects(facts, [(progress, encoded)])
    if facts.capacity > BEAM_FIRST_CAPACITY_MAX:
        beam.search_cache(progress, facts, encoded, relaxed)


def _decide_widened(progress: Progress) -> StrategyResult:
    """Run a short search, order repair and a full search on an object whose history is incomplete."""
    assert progress.widened is not None
    whole = Segment(progress.subhistory, progress.starts)
    progress.accept_search(progress.search(whole, progress.short_steps))
    if progress.is_hard:
        _repair([progress], progress.widened.outside)
    if not progress.result.decided and progress.remaining:
        progress.accept_search(progress.search(whole, progress.remaining))
    return progress.result


# --- the quick pass, which `assess` runs before the checkers of weaker consistency models


def quick_step_limit(history: History, steps_max: int | None = None) -> int:
    """Return the step limit of a quick pass through the portfolio: linear in the history, at most `steps_max`."""
    steps = 100_000 + 2 * len(history.pairing)
    return min(steps, steps_max or steps)


def implied_invariant(model: object) -> Checker | None:
    """Return a single-pass checker of an invariant that every linearizable history of `model` satisfies, if any."""
    if type(model) not in {Counter, Bank}:
        return None
    return invariants.Bank(may_be_negative=True) if type(model) is Bank else invariants.Counter()


def invariant_may_be_shorter(verdict: Verdict, model: object) -> bool:
    """Return whether `implied_invariant` may give a shorter counterexample, as a bank's total often does."""
    if type(model) is not Bank:
        return False
    return verdict.method == bounds.BY_BOUNDS


# --- from results to a verdict


def check_history(history: History, model: Model[Any], options: Options, notes: tuple[str, ...]) -> Verdict:
    """Run the portfolio on `history`, and return the verdict with `notes` attached.

    Raises:
        Contradiction: A strategy's linearization or counterexample failed its independent check.
    """
    model = with_initial_state(model, history)
    run = Run(history, model, options, options.steps_max).execute(STRATEGIES)
    if not run.is_refuted_without_search:
        verdict = _build_verdict(run, run.monitor, notes)
    elif not options.explains:
        return UNEXPLAINED
    else:
        verdict = _explain_monitor(run, notes) if run.violation is None else _explain_bounds(run, run.violation, notes)
    if isinstance(verdict, Refuted) and verdict.anomaly.history is not None:
        confirm_counterexample(verdict.anomaly.history, model, verdict.method)
    # The Rust core replays the orders of its monitors, but only on its own versions of the built-in models.
    is_replayed = options.engine != "pure" and native.core is not None and is_shipped(model)
    if run.monitor is not None and isinstance(verdict, Upheld) and not is_replayed:
        error = find_witness_error(verdict.witness, history, model)
        if error is not None:
            raise Contradiction(f"{run.monitor.method} gave an order that the model rejects: {error}")
    return verdict


def _apply_assumptions(run: Run) -> tuple[list[StrategyResult], Assumptions]:
    """Return the results, after retrying each refuted object with what an incomplete history may omit."""
    results = run.results
    if run.is_complete or not any(each.refuted for each in results):
        return results, Assumptions()
    retry = AssumptionSearch(run.case.signatures, run.backend, run.options.outside, run.steps_max, _decide_widened)
    pairs = enumerate(zip(run.case.subhistories, results, strict=True))
    return [retry.search(at, part, each) if each.refuted else each for at, (part, each) in pairs], retry.assumptions


def _build_verdict(run: Run, monitor: MonitorRun | None, notes: tuple[str, ...]) -> Verdict:
    results, assumed = _apply_assumptions(run)
    is_refuted = any(each.refuted for each in results)
    if is_refuted and not run.options.explains:
        return UNEXPLAINED
    builder = VerdictBuilder(run.history, run.case, results, assumed, notes, monitor)
    if not is_refuted and all(each.decided for each in results):
        return builder.decided()
    if not is_refuted:
        hint = "" if run.backend.core is not None else missing_core_hint(run.case.signatures)
        return builder.undecided(run.steps_max, hint)
    whole = Whole(builder.whole, None if monitor is None or monitor.refuted is None else monitor.refuted_mask)
    for each in explanations(
        run.history, run.case, results, run.backend, assumed.starts, whole, is_summary=run.options.is_summary
    ):
        parts = [each.anomaly.history]
        if each.anomaly.beside and not run.options.is_summary:  # an operation that is only listed may explain the rest
            parts.append(run.history.only(each.anomaly.operations))
        if all(part is not None and _is_refuted_alone(part, run) for part in parts):
            return builder.refuted(each.anomaly, each.event, each.left_out)
    return builder.refuted(replace(each.anomaly, history=run.history), each.event, each.left_out)


def _is_refuted_alone(part: History, run: Run) -> bool:
    rerun = Run(part, run.model, run.options._replace(memory_max=None, explains=False), run.options.steps_max)
    return any(each.refuted for each in _apply_assumptions(rerun.execute(SEARCH_STRATEGIES))[0])


def _search_near(run: Run, suspect: int | None, monitor: MonitorRun | None, notes: tuple[str, ...]) -> Verdict:
    """Search a history that is known to be refuted, starting near the operation invoked at event `suspect`."""
    if suspect is None or not restart.refute_near(run.objects, suspect):
        run.execute(SEARCH_STRATEGIES)
    return _build_verdict(run, monitor, notes)


def _bounds_verdict(
    run: Run, violation: bounds.OutOfBounds, monitor: MonitorRun | None, notes: tuple[str, ...]
) -> Refuted:
    anomaly = violation.anomaly(run.history, run.model)
    (event,) = (each.completion for each in anomaly.operations if each.invocation == violation.read)
    method = bounds.BY_BOUNDS if monitor is None or monitor.refuted is None else monitor.method
    counts = run.case.counts if monitor is None else monitor.counts
    return refuted_without_search(anomaly, run.model, method, notes, counts, event)


def _explain_bounds(run: Run, violation: bounds.OutOfBounds, notes: tuple[str, ...]) -> Verdict:
    """Return the refutation by bounds, unless a quick search finds a shorter counterexample."""
    verdict = _bounds_verdict(run, violation, run.monitor, notes)
    if len(verdict.anomaly.operations) <= SMALL_COUNTEREXAMPLE_MAX:
        return verdict
    run.steps_max = quick_step_limit(run.history, run.steps_max)
    other = _search_near(run, violation.read, run.monitor, notes)
    if isinstance(other, Upheld):
        raise Contradiction("a sum is outside its bounds, but the search found a linearization")
    is_shorter = isinstance(other, Refuted) and len(other.anomaly.operations) < len(verdict.anomaly.operations)
    return other if is_shorter else verdict


def _explain_monitor(run: Run, notes: tuple[str, ...]) -> Verdict:
    """Explain a monitor's refutation by searching the object or its core, or else by the rule that was violated."""
    monitor = run.monitor
    assert monitor is not None
    whole, core = monitor.refuted_object, monitor.core(with_writers=True)
    for part in (core,) if whole is None else (whole, core):
        suspect = monitor.suspect if part is whole and len(part.pairing) > EXPLAIN_OPERATIONS_MAX else None
        rerun = Run(part, run.model, run.options, EXPLAIN_STEPS_MAX + 2 * len(part))
        verdict = _search_near(rerun, suspect, monitor, notes)
        if isinstance(verdict, Upheld) or is_vacuous(verdict):
            raise Contradiction(f"{monitor.method} refuted the history, but its counterexample has a linearization")
        is_short = isinstance(verdict, Refuted) and len(verdict.anomaly.operations) <= LINES_MAX
        if part is whole and not is_short and (violation := bounds.find_violation(rerun.case)) is not None:
            return _bounds_verdict(rerun, violation, monitor, notes)
        if isinstance(verdict, Refuted) and (part is whole or monitor.rule is None):
            return verdict
    return refuted_by_rule(core, run.model, notes, monitor)
