"""The threads world, which saves failures and replays them."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from hashlib import blake2b
from pathlib import Path
from typing import Final

import msgspec

from ...checkers.assess import assess
from ...checkers.verdict import Refuted, Verdict
from ...histories.errors import UsageError
from ...histories.formats.json import jsonl
from ...histories.history import History
from ..campaigns.store import Store, StoredRun
from ..locations import absolute_source, locate_source, relative_source
from ..transactions import with_levels
from ..world import ReplayOptions, World
from .control.choices import script_of
from .coverage import Coverage
from .interleaving import with_interleaving
from .methods import MethodCaller
from .modeled.subject import Subject
from .plan import StressPlan, read_stress_plan, write_stress_plan
from .preparation import prepare_replay
from .testbed import CheckedRun, Testbed

SYSTEM: Final = "stress"
PLAN_FILE: Final = "stress.json"
"""The plan file. It is not called plan.json, because it does not hold a `Plan`."""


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
        calls: A description of each action or method that the runs could call.
    """

    verdict: Verdict
    runs: int
    history: History | None = None
    plan: StressPlan | None = None
    folder: Path | None = None
    replay: str = ""
    calls: Mapping[str, str] = field(default_factory=dict)


Stressed = StressResult


@dataclass(frozen=True)
class ThreadsWorld(World[StressPlan, CheckedRun, StressResult]):
    """Runs one object under a given thread schedule. It injects no faults, and a replay is exact."""

    name = "threads"

    testbed: Testbed

    def run(self, plan: StressPlan, /) -> CheckedRun:
        return with_interleaving(self.testbed.run(plan, script_of(plan.switches), traces=True), self.testbed)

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
        options.announce(imports=() if plan.model else MethodCaller.imports(plan.operations))
        return replay(path)


def _with_sources(plan: StressPlan, convert: Callable[[str, Path], str], folder: Path) -> StressPlan:
    """Return the plan with each location of code converted for the `folder` of its run."""
    sources = {name: convert(getattr(plan, name), folder) for name in ("factory", "model", "invoke")}
    return msgspec.structs.replace(plan, **sources, definite=tuple(convert(each, folder) for each in plan.definite))


def _read_plan(path: Path) -> StressPlan:
    return _with_sources(read_stress_plan(path), absolute_source, path.parent)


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
    with prepare_replay(plan, plan.factory) as testbed:
        checked = ThreadsWorld(testbed).run(plan)
    coverage = Coverage(testbed)
    coverage.add(checked)
    options = {"--model": [plan.model], "--consistency": [plan.consistency or ""], "--definite": plan.definite}
    words = [word for option, values in options.items() for value in values if value for word in (option, value)]
    command = shlex.join(["upheld", "stress", plan.factory, *words])
    is_switched = any(switch.before for switch in plan.switches)
    more = f"Its code has changed since the plan was saved; search again: {command}" if is_switched else ""
    verdict = checked.verdict if isinstance(checked.verdict, Refuted) else coverage.verdict(more=more)
    history = testbed.oracle.history(checked.run)
    return StressResult(verdict=verdict, runs=1, history=history, plan=checked.plan, folder=path.parent)


def report_failure(checked: CheckedRun, testbed: Testbed, runs: int, store: Path | None) -> StressResult:
    """Return the result for a failing run, and save it if there is a store."""
    assert isinstance(checked.verdict, Refuted), "only failures are saved"
    plan, history = checked.plan, testbed.oracle.history(checked.run)
    verdict: Verdict = checked.verdict
    if verdict.checker == "isolation":  # a shrunk run says nothing about the levels that the object upholds
        assert isinstance(testbed.caller, Subject)
        assessment = assess(history, model=testbed.caller.model, consistency=plan.consistency, frontier=True)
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
            verdicts={plan.model or "linearizable": "refuted"},
            anomalies={plan.model or "linearizable": plan.anomaly},
        )
