"""Many runs of an object under threads; the first that fails is made small and kept."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from hashlib import blake2b
from pathlib import Path
from typing import Any, Final

from ...checkers.verdict import Refuted, Verdict
from ...histories.errors import UsageError
from ...histories.formats import jsonl
from ...histories.history import History
from ...impl.node import Rng
from ...specs.model import Model
from ..campaigns.store import Store, StoredRun
from ..randomness import SeededRng, stream
from .coverage import Coverage
from .plan import Script, StressPlan, draw, read_stress_plan, script_of, write_stress_plan
from .preparation import prepared
from .subject import Invoke
from .testbed import JudgedRun, Testbed, noted
from .verdicts import history_of

SYSTEM: Final = "stress"
PLAN: Final = "stress.json"
"""A plan.json would be one of a world."""

RATES: Final = (0.5, 0.2, 0.1, 0.05, 0.02)
"""How likely a switch is at a point; each run has one of them."""

LIKELIER: Final = 100
"""So many more runs look for a failure that this interpreter comes to by itself, when one was found that it does not."""

HANGING_MAX: Final = 3
"""After so many runs in which threads seem to hang there are no more, since each takes seconds."""

UNUSUAL: Final = (
    "CPython with its global lock switches no threads there; without one it does, and the language promises neither"
)
LONGER: Final = (
    "CPython with its global lock switches no threads there, but breaks the object by a longer schedule, too"
)
"""Said of a schedule that this interpreter does not come to by itself."""


@dataclass(frozen=True, kw_only=True)
class Stressed:
    """What came of stressing an object.

    Attributes:
        verdict: Refuted with an anomaly whose story ends with who ran when; Upheld when no run failed.
        runs: how many runs were made until then.
        history: what the threads saw in the run that failed, made small; None where none did.
        plan: what shows it again; None likewise.
        folder: where both are kept, if they are.
        replay: the command that shows it again; "" where there is none.
    """

    verdict: Verdict
    runs: int
    history: History | None = None
    plan: StressPlan | None = None
    folder: Path | None = None
    replay: str = ""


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
) -> Stressed:
    """Let threads use one object together, again and again, until what they see does not fit the model.

    Args:
        factory: makes a new object: a class or a function, or where it is found (`module:name`, `file.py:name`).
        model: what the object should be: a model, the name of a shipped one, or where one is found.
        threads: how many use it at the same time.
        operations: how many each of them performs, at most.
        runs: how many runs at most; each has operations and switches of its own.
        seed: the luck of them all.
        calls: by action of the model, the method that performs it, where it has another name than one would guess.
        invoke: performs an operation in place of a method: `invoke(object, call) -> result`, or where it is found.
        store: a folder of runs, in which a failure is kept; None keeps nothing, and there is no command to replay it.

    Raises:
        UsageError: the object cannot be made or found, or has no methods for the model.
    """
    with prepared(factory, model, calls or {}, invoke) as testbed:

        def made(number: int, *, is_usual: bool = False) -> JudgedRun:
            rng = SeededRng(stream(seed, "stress", str(number)))
            program = draw(testbed.subject, rng, threads=threads, operations=operations)
            return testbed.run(program, _luck(rng), is_usual=is_usual)

        coverage = Coverage(testbed.subject)
        seen, number = testbed.rehearse(), 0
        coverage.error = seen.execution.refused
        while number < runs and not isinstance(seen.verdict, Refuted):
            seen, number = made(number), number + 1
            coverage.add(seen)
            if not testbed.subject.working or coverage.hanging >= HANGING_MAX:
                break
        if isinstance(seen.verdict, Refuted):
            small = testbed.shrink(seen)
            if not testbed.is_usual(small):
                others = (made(number + more, is_usual=True) for more in range(LIKELIER))
                usual = next((testbed.shrink(other) for other in others if isinstance(other.verdict, Refuted)), None)
                small = _simpler(small, usual)
            return _failed(testbed.told(small), testbed, number, store)
    return Stressed(verdict=coverage.verdict(threads=threads), runs=number)


def replay(path: Path) -> Stressed:
    """Run a plan that was kept again, and judge it.

    Raises:
        UsageError: there is no plan, or its object cannot be found.
    """
    plan = read_stress_plan(path)
    if not plan.factory:
        raise UsageError(f"{path}: its object was made inside of a function, and only the code there can make it again")
    with prepared(plan.factory, plan.model, plan.calls, plan.invoke or None) as testbed:
        testbed.rehearse()
        seen = testbed.told(testbed.run(plan.operations, script_of(plan.switches)))
    coverage, threads = Coverage(testbed.subject), len({asked.thread for asked in plan.operations})
    coverage.add(seen)
    again = shlex.join(["upheld", "stress", plan.factory, "--model", plan.model])
    is_switched = any(switch.before for switch in plan.switches)
    more = f"Its code is no longer that of the plan; look for another failure: {again}" if is_switched else ""
    history = history_of(seen.execution, testbed.subject.model)
    return Stressed(
        verdict=seen.verdict if isinstance(seen.verdict, Refuted) else coverage.verdict(threads=threads, more=more),
        runs=1,
        history=history,
        plan=seen.plan,
        folder=path.parent,
    )


def _luck(rng: Rng) -> Script:
    rate = rng.choice(RATES)
    return lambda _operation, _step, threads: rng.choice(tuple(threads)) if rng.random() < rate else None


def _simpler(seen: JudgedRun, usual: JudgedRun | None) -> JudgedRun:
    """Of two failures the one that is easier to follow, where only the second is one that this interpreter comes to."""
    if usual is None:
        return noted(seen, UNUSUAL)
    size, usual_size = (len(each.plan.operations) + len(each.plan.switches) for each in (seen, usual))
    return usual if usual_size <= size + 1 else noted(seen, LONGER)


def _failed(seen: JudgedRun, testbed: Testbed, runs: int, store: Path | None) -> Stressed:
    """The failure, kept if there is a store."""
    assert isinstance(seen.verdict, Refuted), "only a failure is kept"
    history = history_of(seen.execution, testbed.subject.model)
    found = Stressed(verdict=seen.verdict, runs=runs, history=history, plan=seen.plan)
    if store is None:
        return found
    folder = keep(Store(store), seen.plan, history)
    command = f"upheld stress --replay {shlex.quote(str(folder / PLAN))}" if seen.plan.factory else ""
    return Stressed(verdict=found.verdict, runs=runs, history=history, plan=seen.plan, folder=folder, replay=command)


def keep(store: Store, plan: StressPlan, history: History) -> Path:
    """Keep a failure; answers its folder."""
    written = write_stress_plan(plan)
    name = plan.factory.rpartition(":")[2] or "object"
    files = {PLAN: written, "history.jsonl": b"".join(jsonl.write(history))}
    return store.write(SYSTEM, f"{name}-{blake2b(written, digest_size=4).hexdigest()}", files)


def kept(store: Store) -> Iterator[StoredRun]:
    """Every failure in the store, by name.

    Raises:
        UsageError: a plan in it cannot be read.
    """
    for path in sorted(store.root.absolute().glob(f"{SYSTEM}/*/{PLAN}")):
        plan = read_stress_plan(path)
        yield StoredRun(
            system=SYSTEM,
            run=path.parent.name,
            folder=path.parent,
            variant=plan.factory,
            operations=len(plan.operations),
            verdicts={plan.model: "refuted"},
            anomalies={plan.model: plan.anomaly},
        )
