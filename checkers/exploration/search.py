"""The state and the inner loop of a breadth-first search. `explore.py` drives it level by level."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from types import GeneratorType
from typing import Any, Final, TypeAlias

from ...histories.errors import UpheldError, UsageError
from .audit import Auditor, MutableStates, Suspicion, unexplained
from .fingerprint import check_fingerprintable, fingerprint
from .result import DEADLOCK, DeadlockMode, ExplorationResult
from .run import Behavior, NotReproducible, reconstruct_run
from .slips import PASSED_ON, Slip
from .tally import Tally
from .unrolled import unrolled_successors

__all__ = ["NewStep", "ProgressCallback", "Search"]

ProgressCallback: TypeAlias = Callable[[int, int], None]
"""A callback that periodically receives the number of states found and the current depth."""

NewStep: TypeAlias = tuple[int, int, int, int]
"""A step to a new state: the indices of its state, action and choice, and the hash of the new state."""

PROGRESS_INTERVAL: Final = 1024
"""The number of states expanded between two progress reports. It is a multiple of the auditor's `SAMPLE_INTERVAL`."""

REVIEW_SIZE: Final = 2048
"""The number of states that are collected for a review by the auditor."""

_NONE: Final = object()
"""The predecessor of an initial state."""


class _Violation(Exception):
    """A state that follows `Search.state` violates an invariant. The argument is its key."""


class _Deadlock(Exception):
    """The first deadlock ends the search."""


class _StateLimit(Exception):
    """The search reached `states_max`."""


class Search:
    """A breadth-first search.

    Attributes:
        key: The function that identifies a state, or None to use the state itself.
        checks: The predicates that every state must satisfy.
        seen: The key of each state's predecessor, by key.
        depth: The number of levels so far.
        state: The state that is being expanded, or the initial state that is being checked.
    """

    def __init__(
        self, auditor: Auditor, *, fingerprints: bool, symmetric: bool, states_max: int | None, mode: DeadlockMode
    ) -> None:
        self.auditor, self.rules, self.tally = auditor, auditor.rules, Tally.for_rules(auditor.rules)
        self.symmetric, self.states_max, self.mode = symmetric, states_max, mode
        self.key = _key_function(self.rules.unnamed if symmetric else None, fingerprints=fingerprints)
        self.checks = [*self.rules.invariants.values(), *([check_fingerprintable] if fingerprints else [])]
        self.on_progress: ProgressCallback | None = None
        self.seen: dict[Any, Any] = {}
        self.depth = 1
        self.state = self.rules.initial
        self._expanded = self._sample = 0
        self._successors = unrolled_successors(self.rules)
        self._unreviewed: list[Any] = []
        self._deadlock: Any = _NONE

    def first_level(self) -> list[Any]:
        """Check the initial states, and return the distinct ones within the bounds."""
        level, within = [], self.rules.within
        for state in self.rules.initial_states:
            self.state = state
            if self.would_exceed_limit(0):
                raise _StateLimit
            if (key := self._key_of(state)) in self.seen:
                continue
            if not all(self._is_true(holds, state) for holds in self.checks):
                self.seen[key] = _NONE
                raise _Violation(_NONE)
            if within is None or self._is_true(within, state):
                self.seen[key] = _NONE
                level.append(state)
        return level

    def review(self, level: Sequence[Any]) -> None:
        """Add a level to the states that the auditor reviews in batches."""
        for start in range(0, len(level), REVIEW_SIZE):
            if len(self._unreviewed) >= REVIEW_SIZE:
                self._review_now()
            self._unreviewed += level[start : start + REVIEW_SIZE]

    def expand(self, level: Sequence[Any], steps: list[NewStep] | None = None) -> list[Any]:
        """Return the new successors of the states in `level`. A worker also passes a list for the steps to them."""
        seen, key, checks, tally, auditor = self.seen, self.key, self.checks, self.tally, self.auditor
        successors, within, fired, due = self._successors, self.rules.within, tally.fired, tally.due
        found = seen if steps is None else {}  # writing to `seen` would make a worker copy it
        next_level, states_max, first = [], self.states_max, self._expanded
        for number, state in enumerate(level, first):
            self.state = state
            if states_max is not None and len(seen) > states_max:
                raise _StateLimit
            state_key, successor = state if key is None else key(state), None
            for action, chosen, successor in successors(state) if number < self._sample else self._audit(state, number):
                fired[action] = count = fired[action] + 1
                if count >= due[action]:
                    tally.note_step(auditor, action, chosen, state, successor)
                next_key = successor if key is None else key(successor)
                if next_key in seen or (steps is not None and next_key in found):
                    continue
                if type(successor) is not type(state):
                    auditor.check_successor(successor, state)
                for holds in checks:
                    if (result := holds(successor)) is not True and not auditor.is_true(holds, result, successor):
                        raise _Violation(next_key)
                if (
                    within is None
                    or (result := within(successor)) is True
                    or auditor.is_true(within, result, successor)
                ):
                    found[next_key] = state_key
                    next_level.append(successor)
                    if steps is not None:
                        steps.append((number - first, action, self._choices(action).index(chosen), hash(successor)))
                else:
                    tally.cut_off += 1
            if successor is None:
                self._note_end(state)
        self._expanded += len(level)
        return next_level

    def replay(self, share: Sequence[Any], steps: Iterable[NewStep]) -> list[Any]:
        """Repeat a worker's steps, and return the states that no earlier share has reached."""
        seen, key, actions, next_level = self.seen, self.key, self.rules.actions, []
        for state_index, action_index, choice_index, expected in steps:
            state = self.state = share[state_index]
            action, chosen = actions[action_index], self._choices(action_index)[choice_index]
            successor = action.rule(state, chosen) if len(action.domains) == 1 else action.rule(state, *chosen)
            if hash(successor) != expected:
                raise Suspicion
            next_key = successor if key is None else key(successor)
            if next_key not in seen:
                seen[next_key] = state if key is None else key(state)
                next_level.append(successor)
        return next_level

    def would_exceed_limit(self, new_states: int) -> bool:
        """Return whether so many more states would exceed `states_max`."""
        return self.states_max is not None and len(self.seen) + new_states > self.states_max

    def conclude(self, stop: BaseException | None) -> ExplorationResult:
        """Return the result of a search that is complete, or that ended with the exception `stop`.

        Raises:
            UsageError: A rule has a slip.
            MutableStates: The search must start again.
        """
        try:
            if isinstance(stop, _Violation | _Deadlock | _StateLimit | None):
                self._review_now()
                self.auditor.recheck()
                return self._outcome(stop)
            self.auditor.review_mutability(self._unreviewed)
        except (*PASSED_ON, MutableStates):
            raise
        except (Exception, SystemExit) as error:
            raise self._error(error) from error
        raise self._error(stop) from stop

    def result(self, **outcome: Any) -> ExplorationResult:
        """Return the counts so far, with these further fields."""
        return ExplorationResult(
            states=len(self.seen),
            generated=len(self.rules.initial_states) + sum(self.tally.fired),
            depth=self.depth,
            has_invariants=bool(self.rules.invariants),
            deadlock_mode=self.mode,
            **self.tally.result_fields(self.rules),
            **outcome,
        )

    def _audit(self, state: Any, number: int) -> Iterable[tuple[int, Any, Any]]:
        """Return the steps from a state of the auditor's sample, and report progress now and then."""
        self._sample = self.auditor.next_sample(number)
        if self.on_progress is not None and not number % PROGRESS_INTERVAL:
            self.on_progress(len(self.seen), self.depth)
        return self.auditor.expand(state, number)

    def _note_end(self, state: Any) -> None:
        """Count a state without steps as a deadlock, unless it is final."""
        if self.rules.is_final is None or not self._is_true(self.rules.is_final, state):
            self.tally.deadlocks += 1
            if self._deadlock is _NONE:
                self._deadlock = state
            if self.mode == "refute":
                raise _Deadlock

    def _outcome(self, stop: BaseException | None) -> ExplorationResult:
        deadlock_run = None if self._deadlock is _NONE else self._run_to(self._deadlock)
        if isinstance(stop, _Deadlock) and deadlock_run is not None:
            self.auditor.verify(deadlock_run, is_deadlock=True)
            return self.result(broken=DEADLOCK, run=deadlock_run, deadlock_run=deadlock_run)
        if isinstance(stop, _Violation):
            run = self._run_to(self.state, *(key for key in stop.args if key is not _NONE))
            broken = self.auditor.verify(run)
            return self.result(broken=broken, run=run, deadlock_run=deadlock_run)
        cut_short = "" if stop is None else f"there are more than {self.states_max:,} states"
        return self.result(cut_short=cut_short, deadlock_run=deadlock_run)

    def _error(self, error: BaseException) -> UpheldError:
        """Return the error to report for an exception, with the run that leads to it."""
        if isinstance(error, UsageError) and not isinstance(error, Slip):
            return error
        is_known = isinstance(error, Slip) and self._is_known(error.state)
        run, lost = self._find_run(error.state if isinstance(error, Slip) and is_known else self.state)
        if isinstance(error, NotReproducible):
            run, lost = error.args[0], error
        if lost is not None:
            try:
                self.auditor.recheck()  # an earlier step has changed its result, and may be in the sample
            except Slip as slip:
                earlier, also_lost = self._find_run(slip.state)
                return slip.after(None if also_lost else earlier)
            except PASSED_ON:
                raise
            except Exception as raised:  # noqa: BLE001  # it is the user's code
                lost = raised
        if run is None:
            return error if isinstance(error, Slip) else unexplained(error, None)
        return self.auditor.diagnose(run, lost or error, symmetric=self.symmetric)

    def _find_run(self, state: Any) -> tuple[Behavior | None, BaseException | None]:
        """Return the run to a state. If it cannot be repeated, return the part that can, if known, and the reason."""
        try:
            return self._run_to(state), None
        except NotReproducible as lost:
            return lost.args[0], lost
        except PASSED_ON:
            raise
        except Exception as error:  # noqa: BLE001  # it is the user's code
            return None, error

    def _is_known(self, state: Any) -> bool:
        try:
            return self._key_of(state) in self.seen
        except Slip:
            return False

    def _run_to(self, state: Any, *later_keys: Any) -> Behavior:
        """Return the run by which `state` was first reached, continued through the states with `later_keys`."""
        if not later_keys and state in self.rules.initial_states:
            return Behavior((state,), ())
        keys = [self._key_of(state)]
        while (before := self.seen[keys[-1]]) is not _NONE:
            keys.append(before)
        return reconstruct_run(self.rules, (*reversed(keys), *later_keys), self._key_of)

    def _review_now(self) -> None:
        self.auditor.review(self._unreviewed)
        self._unreviewed = []

    def _choices(self, action: int) -> Sequence[Any]:
        return self.rules.actions[action].fixed or self.rules.actions[action].choices(self.state)

    def _is_true(self, rule: Callable[[Any], Any], state: Any) -> bool:
        return (result := rule(state)) is True or self.auditor.is_true(rule, result, state)

    def _key_of(self, state: Any) -> Any:
        return state if self.key is None else self.key(state)


def _key_function(canonical: Callable[[Any], Any] | None, *, fingerprints: bool) -> Callable[[Any], Any] | None:
    """Return the function that identifies a state, or None to use the state itself."""
    if canonical is None:
        return fingerprint if fingerprints else None

    def key(state: Any) -> Any:
        form = canonical(state)
        if form is None or type(form) is GeneratorType:
            raise Suspicion
        return fingerprint(form) if fingerprints else form

    return key
