"""What a history says: the one place that the command line, the library and pytest ask.

    match assess(read_history("history.jsonl")).verdict:
        case Refuted(anomaly): ...

It recognises what the history is about, asks the checkers for that, the cheap ones first, and says what each verdict hangs on.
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
from .consistency import LINEARIZABLE, ConsistencyCheck
from .context import proven_by_itself
from .inference import Recognised, recognise
from .linearizability import Linearizable
from .linearizability.bounds import BY_BOUNDS
from .linearizability.check import glance
from .linearizability.conditions import under
from .outside import excused, possible_starts, starting
from .time_limit import TimeUp, time_limit
from .verdict import Checker, Refuted, Undecided, Upheld, Verdict, undecided_on, word

STARTS_MAX: Final = 3
"""How many other initial values are tried for a refuted history."""


def _implied(model: object) -> Checker | None:
    """What one pass can decide, and every linearizable history of this model has."""
    if type(model) not in {objects.Counter, objects.Bank}:
        return None
    from .invariants import Bank, Counter  # noqa: PLC0415  # slow to import, and most histories need none

    return Bank(may_be_negative=True) if type(model) is objects.Bank else Counter()


REGISTERS: Final = (objects.Register, objects.CasRegister, objects.KeyValue, objects.MultiRegister)


def assess(history: History, question: Question | None = None, /, **asked: Any) -> Assessment:
    """What the history says.

    Args:
        history: what clients saw.
        question: what is asked; by default whether it is right.
        asked: the attributes of a `Question`, in its place.

    Raises:
        UsageError: no event belongs to a client, or there is no such model.
        MalformedHistory: it is no history, or an operation says nothing where it must.
    """
    return _Assessor(history, question or Question(**asked)).assessment()


def check_linearizability(history: History, model: Model[Any] | str | None = None, **options: Any) -> Verdict:
    """Whether a history is right, by a model: the verdict of `assess`; the options are the attributes of a `Question`."""
    return assess(history, model=model, **options).verdict


@dataclass(frozen=True, slots=True)
class Consistent:
    """Whether a history keeps a consistency model; one without a checker of its own is decided by what follows from others.

    Attributes:
        model: its id, `register.regular`, or a family such as `session`, of which all are asked; `upheld list consistency`.
    """

    model: str

    def __post_init__(self) -> None:
        family(self.model)

    def check(self, history: History, /) -> Verdict:
        """The verdict: of several models the first that is refuted, or else open, or else the last.

        Raises:
            UsageError: the history says nothing that the model is about.
            MalformedHistory: it is no history.
        """
        return assess(history, consistency=self.model).verdict


class _Assessor:
    """One history on its way to an assessment; of a part of one only the verdicts are wanted, and not what to say of them."""

    def __init__(self, history: History, question: Question, *, is_part: bool = False) -> None:
        _must_have_clients(history)
        self.question, self.recorded, self.is_part = question, history, is_part
        self.about = recognise(history, question.model)
        self.history = self.about.history if self.about.history is history else _noted(self.about)
        self.models = ConsistencyCheck(
            history=self.history,
            outside=question.outside,
            linearizable=self._linearizable,
            problem=self._no_cells(),
            steps_max=question.steps_max,
        )
        self.found = Assessment(question=question, about=self.about, models=self.models)

    def _no_cells(self) -> str:
        """Why the checkers of reads and writes have nothing to say; "" where they have.

        They take every key for a register. What they refute says nothing of an object that may answer otherwise, as a cache may.
        """
        model = self.about.model
        if model is not None and type(model) not in REGISTERS and [*self.question.ids] == [LINEARIZABLE]:
            return f"not applicable: a {self.about.name} is no register"
        return "" if self.about.is_of_cells else self.about.problem

    def assessment(self) -> Assessment:
        """All that is asked, as far as the limit in wall time lets it."""
        try:
            with time_limit(self.question.timeout_s):
                self._decide()
                self._prove()
        except TimeUp:
            self._end(f"the time limit of {self.question.timeout_s:g} s ran out; --timeout raises it")
        except KeyboardInterrupt:
            if self.found.own is None and not self.models.found.keys() >= set(self.question.ids):
                raise
            self._end("interrupted before its checker had decided")
            self.found.interrupted = True
        except Contradiction as contradiction:
            self.found.contradiction = str(contradiction)
        return self.found

    def _decide(self) -> None:
        asked = self.question
        if asked.condition is not None:
            self.found.own = self._linearizable(self.history)  # the lattice says nothing of what follows from it
            return
        if asked.consistency is None and self.about.checker is not None and not self.about.problem:
            own = excused(self.about.checker.check(self.history), asked.outside)
            if self.about.model is None or isinstance(own, Refuted):
                notes = (*own.notes, *self.about.notes, *self._dependences(own))
                self.found.own = replace(own, notes=tuple(dict.fromkeys(notes)))
                return
        if LINEARIZABLE in asked.ids:
            self._glance()
        follows = {LINEARIZABLE} & self.models.conclusions().keys()
        self.models.decide(name for name in asked.ids if name not in follows)
        if asked.consistency is None and self.found.tells_frontier:
            self.models.decide_all()
        self.models.conclusions()  # so that a contradiction shows

    def _prove(self) -> None:
        """See to it that each counter-example is refuted by itself, when the same is asked of it."""
        if isinstance(self.found.own, Refuted):
            self.found.own = proven_by_itself(self.recorded, self.found.own, lambda part: self._alone(part).verdict)
            return
        for name, conclusion in self.models.conclusions().items():
            refuted = self.models.found[conclusion.because]
            if name in self.question.ids and isinstance(refuted, Refuted):
                ask, is_implied = partial(self._verdict_on, name), conclusion.because != name or name == LINEARIZABLE
                self.models.found[conclusion.because] = proven_by_itself(
                    self.recorded, refuted, ask, by_any_kind=is_implied
                )

    def _verdict_on(self, name: str, part: History) -> Verdict:
        return self._alone(part).models.verdict_on(name).verdict

    def _alone(self, part: History) -> Assessment:
        """What a part of the history says."""
        other = _Assessor(part, replace(self.question, frontier=False), is_part=True)
        other._decide()
        return other.found

    def _glance(self) -> None:
        """Decide linearizability where that is quick, and ask checkers that need no search before a long one begins."""
        if self.about.problem or self.about.model is None:
            return
        steps = glance(self.history)
        if self.question.steps_max is not None and self.question.steps_max <= steps:
            return
        verdict = self._search(self.history, steps_max=steps)
        if not isinstance(verdict, Undecided) or verdict.is_vacuous:
            self.models.found[LINEARIZABLE] = self._with_notes(verdict)
            if verdict.method != BY_BOUNDS or type(self.about.model) is not objects.Bank:  # its total may tell more
                return
        if (implied := _implied(self.about.model)) is not None and self._starts_as_told():
            with suppress(MalformedHistory):  # the search will tell what is wrong with such an answer
                passed = excused(implied.check(self.history), self.question.outside)
                if isinstance(passed, Refuted) and _size(passed) <= _size(verdict):
                    self.models.found[LINEARIZABLE] = self._with_notes(passed)
        cheap = weaker(LINEARIZABLE)
        self.models.ask(name for name in self.models.applicable() if name in cheap)

    def _starts_as_told(self) -> bool:
        """Whether the history alone says how objects start; a model that somebody made may have a start of its own."""
        return isinstance(self.question.model, str | None)

    def _end(self, reason: str) -> None:
        """What it has not come to is undecided."""
        for name in (*self.question.ids, *self.models.applicable()):
            checker = "linearizability" if name == LINEARIZABLE else "consistency"
            self.models.found.setdefault(name, undecided_on(self.history, reason, checker=checker))

    # --- linearizability

    def _linearizable(self, history: History) -> Verdict:
        return self._with_notes(self._search(history, steps_max=self.question.steps_max))

    def _search(self, history: History, *, steps_max: int | None, explains: bool = True) -> Verdict:
        if self.about.problem or self.about.model is None:
            why = (
                self.about.problem
                or f"no checker for this yet: nobody can tell whether a {self.about.name} is linearizable"
            )
            return undecided_on(history, why, checker="linearizability")
        asked = self.question
        checker = Linearizable(
            self.about.model,
            steps_max=steps_max,
            memory_max=asked.memory_max,
            engine=asked.engine,
            outside=asked.outside,
            explains=explains and not self.is_part,
        )
        return checker.check(history) if asked.condition is None else under(asked.condition, checker, history)

    def _with_notes(self, verdict: Verdict) -> Verdict:
        if self.is_part:
            return verdict
        notes = (*self.history.remarks, *self.about.notes, *verdict.notes, *self._dependences(verdict))
        return replace(verdict, notes=tuple(dict.fromkeys(notes)))

    def _dependences(self, verdict: Verdict) -> Iterator[str]:
        """Which initial value would turn the verdict round: each is tried, and told only if it does."""
        if isinstance(verdict, Undecided) or self.about.model is None:
            return
        for told, initial in self._other_starts(verdict):
            if self._turns(verdict, initial):
                yield f"this depends on how objects start: {told} the verdict would be {_opposite(verdict)}"

    def _other_starts(self, verdict: Verdict) -> Iterator[tuple[str, Value | Missing]]:
        if self.question.assumed_initial:
            yield "without --initial", MISSING
        elif (
            isinstance(verdict, Refuted)
            and self.question.outside == "nothing"
            and isinstance(self.history.header.initial, Missing)
        ):
            for value in possible_starts(verdict, self.about.model, self.history)[:STARTS_MAX]:
                yield f"with --initial {to_json(value)}", value

    def _turns(self, verdict: Verdict, initial: Value | Missing) -> bool:
        """Whether the verdict is the opposite from another start; the small core of a search's anomaly is asked first."""
        is_searched = isinstance(verdict, Refuted) and verdict.checker == "linearizability"
        core = verdict.anomaly.history if isinstance(verdict, Refuted) and is_searched else None
        parts = [self.history] if core is None else [core, self.history]
        steps = glance(self.history, self.question.steps_max)
        try:
            return all(
                word(self._search(starting(part, initial), steps_max=steps, explains=False)) == _opposite(verdict)
                for part in parts
            )
        except MalformedHistory:  # the object cannot start so: a queue does not hold 7, but [7]
            return False


def _must_have_clients(history: History) -> None:
    """Raises: UsageError: there are events, and none belongs to a client.

    In a run of the simulator that is no mistake: its plan let nobody ask anything.
    """
    if history.clients or not len(history) or PHASES in history.columns.processes:
        return
    where = f"{history.path}: " if history.path else ""
    others = ", ".join(str(process) for process in history.columns.processes[:3])
    raise UsageError(
        f"{where}no event belongs to a client, only to {others}. A client is a process that invokes something"
    )


def _noted(about: Recognised) -> History:
    """A history in another form than it was recorded in; every verdict on it says how it was understood."""
    told = about.history
    notes = tuple(dict.fromkeys((*told.notes, *about.notes)))
    return History(told.columns, header=told.header, notes=notes, path=told.path, lines=told.lines)


def _size(verdict: Verdict) -> float:
    """How many operations its story has; there is no end to one that is not there."""
    return len(verdict.anomaly.operations) if isinstance(verdict, Refuted) else inf


def _opposite(verdict: Verdict) -> str:
    return "refuted" if isinstance(verdict, Upheld) else "upheld"
