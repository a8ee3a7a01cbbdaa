"""The threads world: runs an object under many random schedules, then shrinks and saves the first failure."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from hashlib import blake2b
from pathlib import Path
from typing import Any, Final

import msgspec

from ...checkers.assess import assess
from ...checkers.verdict import Refuted, Verdict
from ...histories.errors import UsageError
from ...histories.formats.json import jsonl
from ...histories.history import History
from ...impl.node import Rng
from ...specs.model import Model
from ..campaigns.store import Store, StoredRun
from ..locations import absolute_source, locate_source, relative_source
from ..randomness import SeededRng, stream
from ..transactions import with_levels
from ..world import ReplayOptions, World
from .coverage import Coverage
from .modeled.programs import draw
from .modeled.subject import Invoke
from .modeled.verdicts import history_of
from .plan import Script, StressPlan, read_stress_plan, script_of, write_stress_plan
from .preparation import prepare_testbed
from .testbed import CheckedRun, Testbed, with_note

SYSTEM: Final = "stress"
PLAN_FILE: Final = "stress.json"
"""The plan file. It is not called plan.json, because it does not hold a `Plan`."""

RATES: Final = (0.5, 0.2, 0.1, 0.05, 0.02)
"""Probabilities of a thread switch at each switch point. Each run uses one of them."""

GIL_RUNS_MAX: Final = 100
"""The number of extra runs that look for a failure possible under the GIL, after finding one that is not."""

HANGING_MAX: Final = 3
"""The number of hanging runs after which testing stops, because each takes seconds."""

FREE_THREADED_NOTE: Final = "CPython does not switch threads there while it has the GIL; free-threaded builds do, and the language guarantees neither"
LONGER_SCHEDULE_NOTE: Final = (
    "CPython does not switch threads there while it has the GIL, but a longer schedule also fails under the GIL"
)
"""Notes for a schedule that cannot occur under the GIL."""


@dataclass(frozen=True, kw_only=True)
class StressResult:
    """The result of `stress`.

    Attributes:
        verdict: Refuted if a run failed, with the thread schedule at the end of the explanation. Otherwise upheld, or
            undecided if the runs prove nothing.
        runs: The number of runs made.
        history: The history of the shrunk failure, or None if no run failed.
        plan: The plan that reproduces the failure, or None if no run failed.
        folder: The folder in which the plan and history are saved, or None if they are not.
        replay: The command that replays the failure, or "" if there is none.
    """

    verdict: Verdict
    runs: int
    history: History | None = None
    plan: StressPlan | None = None
    folder: Path | None = None
    replay: str = ""


Stressed = StressResult


@dataclass(frozen=True)
class ThreadsWorld(World[StressPlan, CheckedRun, StressResult]):
    """Runs one object under a given thread schedule. It injects no faults, and a replay is exact."""

    name = "threads"

    testbed: Testbed

    def run(self, plan: StressPlan, /) -> CheckedRun:
        return self.testbed.explain(self.testbed.run(plan.operations, script_of(plan.switches)))

    @classmethod
    def save(cls, checked: StressResult, store: Path, name: str, /) -> Path:
        assert checked.plan is not None, "only failures are saved"
        assert checked.history is not None
        plan = _with_sources(checked.plan, relative_source, store / SYSTEM / name)
        files = {PLAN_FILE: write_stress_plan(plan), "history.jsonl": b"".join(jsonl.write(checked.history))}
        return Store(store).write(SYSTEM, name, files, world=cls.name, plan_file=PLAN_FILE)

    @classmethod
    def replay(cls, path: Path, options: ReplayOptions, /) -> StressResult:
        """Run the plan against the current code. The new run is not saved."""
        plan = _read_plan(path)
        sources = (plan.factory, plan.model, plan.invoke, *plan.definite)
        options.announce(imports=[locate_source(each, path.parent) for each in sources])
        return replay(path)


def _with_sources(plan: StressPlan, convert: Callable[[str, Path], str], folder: Path) -> StressPlan:
    """Return the plan with each location of code converted for the `folder` of its run."""
    sources = {name: convert(getattr(plan, name), folder) for name in ("factory", "model", "invoke")}
    return msgspec.structs.replace(plan, **sources, definite=tuple(convert(each, folder) for each in plan.definite))


def _read_plan(path: Path) -> StressPlan:
    return _with_sources(read_stress_plan(path), absolute_source, path.parent)


def stress(
    factory: Callable[[], Any] | str,
    model: Model[Any] | str,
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
) -> StressResult:
    """Test an object for thread safety: call it from several threads until a history is not linearizable.

    Args:
        factory: A class or function that creates the object, or its location (`module:name` or `file.py:name`).
        model: The model to check against: an instance, a built-in name, or a location.
        threads: The number of concurrent threads.
        operations: The maximum number of operations per thread.
        runs: The maximum number of runs. Each has its own operations and schedule.
        seed: The random seed.
        calls: The method name for each action, if it cannot be inferred.
        invoke: A function `invoke(object, call) -> result` to use instead of methods, or its location.
        store: The folder in which to save a failure. If None, nothing is saved and there is no replay command.
        consistency: For transactions, the isolation levels that must hold. Default: strict serializability.
        definite: Exceptions that mean the operation had no effect, such as an abort, or their locations.

    Raises:
        UsageError: The object cannot be found or created, or has no methods for the model.
    """
    with prepare_testbed(factory, model, calls or {}, invoke, consistency=consistency, definite=definite) as testbed:

        def run_random(number: int, *, gil_points_only: bool = False) -> CheckedRun:
            rng = SeededRng(stream(seed, "stress", str(number)))
            program = draw(testbed.subject, rng, threads=threads, operations=operations)
            return testbed.run(program, _random_script(rng), gil_points_only=gil_points_only)

        coverage = Coverage(testbed.subject, testbed.template.consistency)
        checked, number = testbed.run_sequentially(), 0
        coverage.error = checked.execution.first_expected_error
        while number < runs and not isinstance(checked.verdict, Refuted):
            checked, number = run_random(number), number + 1
            coverage.add(checked)
            if not testbed.subject.working or coverage.hanging >= HANGING_MAX:
                break
        if isinstance(checked.verdict, Refuted):
            shrunk = testbed.shrink(checked)
            if not testbed.is_possible_with_gil(shrunk):
                others = (run_random(number + extra, gil_points_only=True) for extra in range(GIL_RUNS_MAX))
                under_gil = next(
                    (testbed.shrink(other) for other in others if isinstance(other.verdict, Refuted)), None
                )
                shrunk = _choose_failure(shrunk, under_gil)
            return _report_failure(testbed.explain(shrunk), testbed, number, store)
    return StressResult(verdict=coverage.verdict(threads=threads), runs=number)


def replay(path: Path) -> StressResult:
    """Run a saved plan again and check it.

    Raises:
        UsageError: The plan cannot be read, or its object cannot be found.
    """
    plan = _read_plan(path)
    if not plan.factory:
        raise UsageError(
            f"{path}: cannot replay an object whose factory is local to a function; define it at module level"
        )
    with prepare_testbed(
        plan.factory, plan.model, plan.calls, plan.invoke or None, consistency=plan.consistency, definite=plan.definite
    ) as testbed:
        testbed.run_sequentially()
        checked = ThreadsWorld(testbed).run(plan)
    coverage = Coverage(testbed.subject, plan.consistency)
    threads = len({operation.thread for operation in plan.operations})
    coverage.add(checked)
    options = ["--consistency", plan.consistency] if plan.consistency else []
    options += [word for source in plan.definite for word in ("--definite", source)]
    command = shlex.join(["upheld", "stress", plan.factory, "--model", plan.model, *options])
    is_switched = any(switch.before for switch in plan.switches)
    more = f"Its code has changed since the plan was saved; search again: {command}" if is_switched else ""
    history = history_of(checked.execution, testbed.subject.model)
    return StressResult(
        verdict=checked.verdict
        if isinstance(checked.verdict, Refuted)
        else coverage.verdict(threads=threads, more=more),
        runs=1,
        history=history,
        plan=checked.plan,
        folder=path.parent,
    )


def _random_script(rng: Rng) -> Script:
    rate = rng.choice(RATES)
    return lambda _operation, _step, threads: rng.choice(tuple(threads)) if rng.random() < rate else None


def _choose_failure(checked: CheckedRun, under_gil: CheckedRun | None) -> CheckedRun:
    """Choose the failure to report. Prefer the one that can occur under the GIL, unless it is clearly longer."""
    if under_gil is None:
        return with_note(checked, FREE_THREADED_NOTE)
    size, under_gil_size = (len(each.plan.operations) + len(each.plan.switches) for each in (checked, under_gil))
    return under_gil if under_gil_size <= size + 1 else with_note(checked, LONGER_SCHEDULE_NOTE)


def _report_failure(checked: CheckedRun, testbed: Testbed, runs: int, store: Path | None) -> StressResult:
    """Return the result for a failing run, and save it if there is a store."""
    assert isinstance(checked.verdict, Refuted), "only failures are saved"
    plan, history = checked.plan, history_of(checked.execution, testbed.subject.model)
    verdict: Verdict = checked.verdict
    if verdict.checker == "isolation":  # a shrunk run says nothing about the levels that the object upholds
        assessment = assess(history, model=testbed.subject.model, consistency=plan.consistency, frontier=True)
        verdict = with_levels(verdict, {"refuted": assessment.models.frontier().refuted, "upheld": (), "undecided": ()})
    result = StressResult(verdict=verdict, runs=runs, history=history, plan=plan)
    if store is None:
        return result
    digest = blake2b(write_stress_plan(plan), digest_size=4).hexdigest()
    folder = ThreadsWorld.save(result, store, f"{plan.factory.rpartition(':')[2] or 'object'}-{digest}")
    command = f"upheld stress --replay {shlex.quote(str(folder / PLAN_FILE))}" if plan.factory else ""
    return replace(result, folder=folder, replay=command)


def list_saved_failures(store: Store) -> Iterator[StoredRun]:
    """Yield the saved thread failures, sorted by name.

    Raises:
        UsageError: A plan cannot be read.
    """
    for path in sorted(store.root.absolute().glob(f"{SYSTEM}/*/{PLAN_FILE}")):
        plan = _read_plan(path)
        yield StoredRun(
            system=SYSTEM,
            run=path.parent.name,
            folder=path.parent,
            variant=plan.factory,
            operations=len(plan.operations),
            verdicts={plan.model: "refuted"},
            anomalies={plan.model: plan.anomaly},
        )
