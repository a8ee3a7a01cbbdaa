"""Runs and checks the programs of a state machine, and separates races of the object from races of the machine.

A rule that calls the object and then updates a shadow model is not atomic, even if the object is correct. So the first
failure with each symptom is shrunk, and its program is run with switches only between the calls of the object. If that
fails in the same way, the machine is at fault: the run is undecided, and the search continues for other symptoms.
"""

from __future__ import annotations

from collections.abc import Hashable
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import chain, islice
from types import CodeType
from typing import Any, ClassVar, Final

import msgspec

from ....checkers.verdict import Refuted, Undecided
from ....histories.coverage import ACCEPT_ALL
from ....histories.errors import no_such
from ..control.choices import Choice, Move, Script, script_of
from ..execution import Runner
from ..hypothesis_api import UnsatisfiedAssumption
from ..oracle import list_calls, refutation
from ..plan import StressPlan
from ..recording import CallRecord, StressRun
from ..reporting.interleaving import with_interleaving
from ..search.exhaustive import Exploration
from ..search.shrink import shrink
from ..self_check import SelfCheck
from ..testbed import CheckedRun, Testbed
from .calling import TEARDOWN, MachineCaller, Skipped
from .own_code import find_boundaries, find_own_code, is_object_atomic

ATOMIC_RUNS_MAX: Final = 300
"""The number of schedules that try to reproduce a failure without interrupting the object."""

OWN_POINTS_MAX: Final = 1_000
"""The number of switch points after which rules that have called no other Python code are preempted themselves."""

OWN_RACE: Final = (
    "the test itself has a race: a switch in the machine's own code makes it fail even if each call of the object is "
    "atomic, so this shows no bug in the object. Make one call in each rule and return its result instead of comparing "
    "it with a shadow model, or list the rule in `sequential` or `sequential_rules`."
)
SEQUENTIAL_NOTE: Final = "no rules overlap, so this needs no race; if a rule expects an exception, catch and return it"
SHADOW_NOTE: Final = "if this compares with a shadow model, check that the model cannot be out of date during an await"


class MachineCheck(SelfCheck):
    """Fails a run for any exception, as Hypothesis does, unless a failed `assume` has discarded it.

    Attributes:
        symptom: If not None, the only symptom that counts as a failure.
    """

    def __init__(self, runner: Runner, caller: MachineCaller, template: StressPlan) -> None:
        super().__init__(runner, caller, template, (BaseException,))
        self._machine = caller
        self.symptom: Hashable = None

    def check(self, run: StressRun) -> Refuted | Undecided | None:
        self._machine.shown = self._machine.received
        if _is_discarded(run):
            return None
        if (call := _first_error(run)) is None:
            results = [each.result for each in run.calls if not each.operation.first]
            is_comparable = run.stuck or any(each is not None and each is not Skipped.RULE for each in results)
            return super().check(run) if is_comparable and not isinstance(self.symptom, tuple) else None
        is_assertion = isinstance(call.error, AssertionError)
        first = "an assertion fails:" if is_assertion else f"{call.operation.action} raises an exception:"
        notes = (SHADOW_NOTE,) * (is_assertion and run.noun == "task") if run.has_overlap else (SEQUENTIAL_NOTE,)
        return replace(refutation("assertion", first, list_calls(run, self._caller), self.history(run)), notes=notes)


@dataclass
class Findings:
    """What the runs so far have shown.

    Attributes:
        own_points, has_object: The number of choices in the machine's code, and whether there was one in other code.
        own_races: The symptoms that the machine causes by itself.
        failure: The first failure of the object, shrunk.
    """

    own_points: int = 0
    has_object: bool = False
    own_races: set[Hashable] = field(default_factory=set)
    failure: CheckedRun | None = None


@dataclass(frozen=True, kw_only=True)
class MachineTestbed(Testbed):
    """A testbed that reports only failures of the object and, after the first, only those with its symptom."""

    caller: MachineCaller
    oracle: MachineCheck
    findings: Findings = field(default_factory=Findings)

    is_state_machine: ClassVar[bool] = True

    @cached_property
    def _own_code(self) -> set[CodeType]:
        return find_own_code(self.caller.machine, self.caller.functions)

    def run(self, plan: StressPlan, script: Script | None, **options: Any) -> CheckedRun:
        checked = super().run(plan, script and self._restrict(script), **options)
        if (symptom := _symptom(checked)) is None:
            return _without_skipped(checked)
        if symptom in self.findings.own_races or self.oracle.symptom not in (None, symptom):
            return _without_skipped(checked._replace(verdict=None))
        if self.oracle.symptom is None:
            self.oracle.symptom, shown = symptom, self.caller.shown
            shrunk = shrink(self, checked)
            if reason := self.explain_own_race(shrunk):
                self.oracle.symptom = None
                self.findings.own_races.add(symptom)
                return _without_skipped(checked._replace(verdict=Undecided(reason, checker="stress")))
            self.findings.failure, self.caller.shown = shrunk, shown
        return checked

    def _restrict(self, script: Script) -> Script:
        """Hide the moves that would only break a shadow model: cancellations, and preemptions in the rules."""
        findings = self.findings

        def restricted(choice: Choice) -> Move | None:
            if choice.place is not None and choice.default is None:
                if choice.place[0] not in self._own_code:
                    findings.has_object |= not self.caller.is_async
                else:
                    findings.own_points += 1
                    if findings.has_object or findings.own_points < OWN_POINTS_MAX:
                        return None
            if self.caller.is_async:
                choice = msgspec.structs.replace(choice, moves=[e for e in choice.moves if e.event != "cancel"])
            return script(choice) if choice.moves else None

        return restricted

    def explain_own_race(self, failure: CheckedRun) -> str:
        """Explain how the program fails in the same way when only the machine is interrupted, or return ""."""
        if not failure.run.has_overlap:
            return ""
        run, plan = super().run, failure.plan
        traced = run(plan, script_of(plan.switches), traces=True)
        boundaries = find_boundaries(traced.run, self._own_code)
        scripts = Exploration(
            max(2, failure.preemptions),
            lambda choice, move: (
                move.event != "cancel" and (choice.default is not None or choice.place in (None, *boundaries))
            ),
            ATOMIC_RUNS_MAX,
        )
        for other in chain([traced], (run(plan, each, traces=True) for each in islice(scripts, ATOMIC_RUNS_MAX))):
            if _symptom(other) == _symptom(failure) and is_object_atomic(other.run, self._own_code, self.runner.points):
                verdict = with_interleaving(other, self).verdict
                assert isinstance(verdict, Refuted)
                return "\n".join((OWN_RACE, *verdict.anomaly.explanation)) if other.run.has_overlap else ""
        return ""


def make_testbed(runner: Runner, machine: type, template: StressPlan) -> MachineTestbed:
    """Return the testbed of a machine. The runner must have `MachinePoints` and `MachineState`."""
    caller = MachineCaller(machine, runner.points)
    for name in template.ignore_results:
        if name != ACCEPT_ALL and name not in caller.actions:
            raise no_such("rule", name, caller.actions)
    runner.shared_state.track_reachable(*caller.functions)
    runner.track_shared_state(caller, ())
    oracle = MachineCheck(runner, caller, template)
    return MachineTestbed(runner=runner, caller=caller, oracle=oracle, template=template, name=machine.__name__)


def _first_error(run: StressRun) -> CallRecord | None:
    return min((call for call in run.calls if call.error is not None), key=lambda call: call.completed, default=None)


def _is_discarded(run: StressRun) -> bool:
    """Return whether a rule whose assumption failed had started before the first exception."""
    first = _first_error(run)
    return first is not None and any(
        isinstance(call.error, UnsatisfiedAssumption) and call.invoked < first.completed for call in run.calls
    )


def _symptom(checked: CheckedRun) -> Hashable:
    """Return a tuple for an exception, the kind of any other anomaly, and None if the run did not fail."""
    if not isinstance(checked.verdict, Refuted):
        return None
    call = _first_error(checked.run)
    return (
        checked.verdict.anomaly.kind
        if call is None
        else (type(call.error).__name__, call.where, call.operation.is_concurrent)
    )


def _without_skipped(checked: CheckedRun) -> CheckedRun:
    """Keep only the calls that count as coverage. Ask for no jumps of the clock, which a shadow model would miss."""
    calls = [
        call for call in checked.run.calls if call.result is not Skipped.RULE and call.operation.action != TEARDOWN
    ]
    return checked._replace(
        run=replace(checked.run, calls=[] if _is_discarded(checked.run) else calls, uses_clock=False)
    )
