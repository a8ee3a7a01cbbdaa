"""`stress`: runs an object under many schedules, then shrinks and saves the first failure."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Any, Final

from ...checkers.verdict import Refuted, Undecided
from ...histories.errors import UsageError
from ...impl.node import Rng
from ...specs.model import Model, model_name
from ...usercode.naming import source_of
from ..modules import resolve_model
from .caller import SLEEP, Program, ProgramSource
from .cancellation import effect_note
from .control.patching import REPLACEMENTS_BY_ID
from .coverage import WRITTEN_IN_C, Coverage
from .failures import confirm, minimize
from .model_setup import levels_of
from .modeled.subject import Invoke
from .plan import StressPlan, ThreadOperation
from .preparation import Prepared, load, prepare_with_model, prepare_without_model
from .search.sampling import SCHEDULES_PER_PROGRAM, Sampler
from .self_check import SelfCheck
from .world import StressResult, report_failure

UNDECIDED_MAX: Final = 3
"""The number of undecided runs after which testing stops, because each may take seconds."""

DETERMINISM_PROGRAMS: Final = 10
"""The number of programs that are first run alone, twice each."""

SLEEPS_S: Final = (1, 100, 10_000, 1_000_000)
"""The times that may pass before the threads start, so that they meet expired entries."""


def stress(
    factory: Any,
    model: Model[Any] | str | None = None,
    *,
    threads: int = 3,
    operations: int = 4,
    runs: int = 1000,
    seed: int = 0,
    calls: Mapping[str, str] | None = None,
    invoke: Invoke | str | None = None,
    store: Path | None = None,
    consistency: str | None = None,
    definite: Sequence[type[BaseException] | str] = (),
    methods: Sequence[str] | None = None,
    exclude: Collection[str] = (),
    arguments: Mapping[str, Any] | None = None,
    ignore_results: Collection[str] = (),
    allow: Collection[str] = (),
    cancel: bool = True,
    cancel_safe: Collection[str] = (),
    preemptions: int | None = None,
    accept: Collection[str] = (),
    announce: Callable[[Sequence[str]], None] = lambda _: None,
) -> StressResult:
    """Call an object from several threads or asyncio tasks, until its results are not those of any sequential order.

    Args:
        factory: A class or function that creates the object, or its location (`module:name` or `file.py:name`).
        model: The model to check against: an instance, a built-in name, or a location. Default: the object itself,
            run sequentially.
        threads: The number of concurrent threads or tasks.
        operations: The maximum number of operations of each.
        runs: The maximum number of runs. Each is one schedule of one program.
        seed: The random seed.
        calls: With a model, the method name for each action, if it cannot be inferred.
        invoke: With a model, a function `invoke(object, call) -> result` to use instead of methods, or its location.
        store: The folder in which to save a failure. If None, nothing is saved and there is no replay command.
        consistency: For transactions, the isolation levels that must hold. Default: strict serializability.
        definite: With a model, exceptions that mean the operation had no effect, such as an abort, or their locations.
        methods: Without a model, the methods to call. Default: the public ones.
        exclude: Without a model, the methods to leave out.
        arguments: Without a model, a Hypothesis strategy or a list of values for `parameter` or `method.parameter`.
        ignore_results: Without a model, the methods whose return values are not compared, or `all`.
        allow: Without a model, the side effects that calls may have: `network`, `processes`, `files` or `all`.
        cancel: Whether some tasks are cancelled in the middle of a call.
        cancel_safe: Without a model, the methods whose cancelled calls must have no effect, or `none`. Default: blocking
            methods with names such as `get` and `acquire`.
        preemptions: If given, run all schedules of each program with at most this many preemptions, and no others.
        accept: The names of unchecked methods that must not make the verdict undecided, or `all`.
        announce: Without a model, receives the names of the methods before any of them is called.

    Raises:
        UsageError: The object cannot be found, created or called, or it has a side effect that is not allowed.
    """
    for name, number in {"threads": threads, "operations": operations}.items():
        if number < 1:
            raise UsageError(f"{name} must be at least 1, got {number}")
    target = load(factory)
    template = partial(StressPlan, factory=source_of(factory), scheduler=2, all_clocks=True)
    if model is None:
        _reject({"call": calls, "invoke": invoke, "consistency": consistency, "definite": definite}, "needs --model")
        if id(target) in REPLACEMENTS_BY_ID:  # its calls would block in C
            reason = f"nothing was proven: {WRITTEN_IN_C.format(target.__name__)}"
            return StressResult(verdict=Undecided(reason, is_vacuous=True, checker="stress"), runs=0)
        preparation = prepare_without_model(
            template(
                model="",
                ignore_results=as_names(ignore_results),
                allow=as_names(allow),
                cancel_safe=as_names(cancel_safe),
            ),
            target,
            methods=None if methods is None else as_names(methods),
            exclude=as_names(exclude),
            arguments=arguments,
            seed=seed,
            announce=announce,
        )
    else:
        options = {
            "method": methods,
            "exclude": exclude,
            "argument": arguments,
            "ignore-result": ignore_results,
            "cancel-safe": cancel_safe,
        }
        _reject(options, "cannot be used with --model, which decides the calls; see --call and --invoke")
        resolved_model = resolve_model(model)
        plan = template(
            model=source_of(model) if isinstance(model, str) else model_name(model),
            calls=dict(calls or {}),
            invoke="" if invoke is None else source_of(invoke),
            consistency=levels_of(resolved_model, consistency),
            definite=tuple(filter(None, map(source_of, definite))),
        )
        preparation = prepare_with_model(plan, target, resolved_model, invoke, definite)
    with preparation as prepared:
        coverage = Coverage(prepared.testbed, prepared.programs, accept=as_names(accept))
        sampler = Sampler(
            draw=partial(_draw, prepared.programs, coverage),
            threads=threads,
            operations=operations,
            runs=runs,
            seed=seed,
            cancel=cancel,
            preemptions=preemptions,
            explored=coverage.explored,
        )
        return replace(search(prepared, sampler, coverage, store), calls=prepared.programs.calls)


def search(prepared: Prepared, sampler: Sampler, coverage: Coverage, store: Path | None) -> StressResult:
    """Make the sampler's runs until one fails."""
    testbed, checked = prepared.testbed, prepared.alone
    if isinstance(testbed.oracle, SelfCheck):
        count = SCHEDULES_PER_PROGRAM * min(DETERMINISM_PROGRAMS, sampler.runs)
        for trial in islice(sampler.random("determinism"), 0, count, SCHEDULES_PER_PROGRAM):
            if reason := testbed.oracle.why_nondeterministic(testbed.plan(trial.program), 1):
                return StressResult(verdict=coverage.attach(Undecided(reason, checker="stress")), runs=0)
    if checked is not None:
        coverage.note_errors(checked.run)
    trials = islice(sampler, sampler.runs)
    while checked is None or not isinstance(checked.verdict, Refuted):
        if coverage.undecided >= UNDECIDED_MAX or coverage.is_hopeless or (following := next(trials, None)) is None:
            verdict = coverage.verdict()
            if isinstance(testbed.oracle, SelfCheck) and (actions := testbed.oracle.effective_when_cancelled):
                verdict = replace(verdict, notes=(*verdict.notes, effect_note(actions)))
            return StressResult(verdict=verdict, runs=coverage.runs)
        checked = testbed.run(testbed.plan(following.program), following.script)
        coverage.add(checked, following.strategy)
    checked = confirm(testbed, minimize(testbed, checked, sampler))
    if isinstance(checked.verdict, Undecided):
        return StressResult(verdict=coverage.attach(checked.verdict), runs=coverage.runs)
    result = report_failure(checked, testbed, coverage.runs, store)
    return replace(result, verdict=coverage.attach(result.verdict))


def as_names(names: Collection[str]) -> tuple[str, ...]:
    """Return the names in a collection, or in a string that separates them with commas."""
    text = names if isinstance(names, str) else ",".join(names)
    return tuple(filter(None, map(str.strip, text.split(","))))


def _reject(options: Mapping[str, object], reason: str) -> None:
    for name, value in options.items():
        if value:
            raise UsageError(f"--{name} {reason}")


def _draw(programs: ProgramSource, coverage: Coverage, rng: Rng, threads: int, operations: int) -> Program:
    """Draw a program. Without a model, time may pass after its first operations."""
    program = programs.draw(rng, threads=threads, operations=operations)
    if coverage.testbed.model or not coverage.uses_clock or rng.below(3):
        return program
    at = sum(each.first for each in program)
    return (*program[:at], ThreadOperation(0, SLEEP, None, rng.choice(SLEEPS_S), first=True), *program[at:])
