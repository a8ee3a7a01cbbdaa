"""Prepares the test of an object against a model, and runs it in a single thread first."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from ...checkers.assessment import Question
from ...checkers.isolation.levels import STRICT
from ...checkers.verdict import Refuted
from ...histories.errors import UsageError
from ...histories.values import Map
from ...specs.model import Model, model_name
from ...specs.objects import MultiRegister
from ...specs.objects.bank import Bank
from ...usercode.signatures import is_async_callable
from ..transactions import is_about_isolation
from .caller import Program, needs_loop
from .execution import Runner
from .modeled.evidence import measure_sequential_run
from .modeled.model_check import CALL_ERRORS, broken_action
from .modeled.programs import sequential_programs
from .modeled.subject import Invoke, Subject, make_subject
from .plan import ThreadOperation
from .recording import format_error
from .testbed import CheckedRun, Testbed


def levels_of(model: Model[Any], consistency: str | None) -> str | None:
    """Return the ids of the isolation levels to check, or None for linearizability."""
    question = Question(model=model, consistency=consistency)
    if consistency is None:
        return STRICT if is_about_isolation(question) else None
    if not (isinstance(model, MultiRegister) and is_about_isolation(question)):
        raise UsageError(
            f"cannot check {consistency} of {model_name(model)}: stress takes only isolation levels, with the model "
            "list-append or rw-register. Omit the level to check linearizability"
        )
    return ",".join(question.required)


def inspect_subject(
    runner: Runner, target: Any, model: Model[Any], calls: dict[str, str], invoke: Invoke | None
) -> Subject:
    """Create an object, and return the subject with its methods.

    Raises:
        UsageError: The object cannot be created, or has no methods for the model.
    """
    make = target if callable(target) else lambda: target
    creator = Subject(make=make, model=model, actions=(), perform=lambda *_: None)
    if needs_loop(attempts := runner.probe(creator, ())):
        attempts = runner.probe(creator := replace(creator, is_async=True), ())
    instance, error = attempts[0]
    if error is not None:
        raise UsageError(f"cannot create the object: {format_error(error)}") from error
    runner.track_shared_state(creator, ())
    subject = make_subject(make, instance, model, calls, invoke)
    methods = [invoke, *(getattr(instance, each.name) for each in subject.bindings.values())]
    has_async_method = any(is_async_callable(each, follow_wrapped=True) for each in methods if callable(each))
    subject = replace(subject, is_async=creator.is_async or has_async_method)
    if isinstance(model, Bank) and not model.initial():
        return replace(subject, model=model.with_initial(_read_balances(runner, subject)))
    return subject


def _read_balances(runner: Runner, subject: Subject) -> Map:
    """Return the balances of a new bank, which name the accounts for transfers."""
    _, run = runner.record_probe(subject, [ThreadOperation(0, "read")])
    for call in run.calls:
        if call.error is not None:
            raise broken_action(call)
        if isinstance(call.value, Map) and call.value:
            return call.value
    raise UsageError(
        f'read of a new {subject.name} must return the balances by account, such as {{"a": 10, "b": 5}}. '
        "Pass a factory that opens some accounts, or name another method with --call read=METHOD"
    )


def run_alone(testbed: Testbed, subject: Subject, *more: Program) -> CheckedRun:
    """Run the object in a single thread, which shows its usual exceptions. Return a run that fails or hangs, or the last.

    Raises:
        UsageError: One action never works although others do, or instances share state.
    """
    first, *others = sequential_programs(subject)
    hang = None
    for number, program in enumerate((first, first, *more, *others)):
        checked = testbed.run(testbed.plan(program), None)
        if checked.verdict is None:
            testbed.evidence.add(measure_sequential_run(checked.run, testbed.evidence_rules))
        for call in checked.run.calls:
            if subject.working and isinstance(call.error, CALL_ERRORS) and not isinstance(call.error, subject.definite):
                raise broken_action(call)
        if isinstance(checked.verdict, Refuted):
            if number == 1 and not _is_transient(testbed, checked):
                raise UsageError(
                    f"a new {subject.name} starts with the state of the previous one. Make the factory "
                    "clear the shared state, such as a file or a database"
                )
            return checked
        if checked.verdict is not None and checked.run.stuck:
            hang = hang or checked
    return hang or checked


def _is_transient(testbed: Testbed, failure: CheckedRun) -> bool:
    """Return whether a hang or a failed assertion or invariant is gone on the next object."""
    return bool(testbed.runner.suspects.symptoms(failure.run)) and testbed.run(failure.plan, None).verdict is None
