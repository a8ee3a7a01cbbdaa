"""Benchmark model-based testing: the size and CPU time of the cover, and the shrinking of planted bugs.

    python benchmarks/model_based.py [--long]

The model is a job queue. Its implementation shares no code with it. Exits with 1 if the cover misses a transition, or
if a bug is missed or is shrunk to more steps than a search of the implementation's own states needs.
"""

from __future__ import annotations

import argparse
import sys
import time
from collections import Counter, deque
from collections.abc import Mapping
from copy import copy
from typing import Any, Final

from upheld.checkers.exploration import explore
from upheld.harness.model_based.drivers.implementation import StepFailed
from upheld.harness.model_based.engine.run import Options, run_behaviors
from upheld.harness.model_based.sources.python_source import PythonSource
from upheld.specs.protocols import Immutable, Rules, action, put, replace, rules_of

BUGS: Final = {
    "full-queue": "refuses the job that would fill the queue",
    "paused-burial": "omits to bury a job that fails while the queue is paused and another job is done",
    "busy-revival": "refuses to revive a job while all workers are busy",
    "tombstone": "omits to dispatch a job that was once canceled from the middle of the queue (hidden history)",
    "leaked-permit": "refuses a worker that has failed three times in all (hidden history)",
}


class State(Immutable):
    """The job of each worker, the waiting jobs, and the sets of the others."""

    running: tuple[int | None, ...]
    queue: tuple[int, ...] = ()
    retried: frozenset[int] = frozenset()
    done: frozenset[int] = frozenset()
    dead: frozenset[int] = frozenset()
    paused: bool = False


class JobQueue:
    """Workers take jobs in order. A job that fails is retried once, and is then buried until it is revived."""

    def __init__(self, jobs: int, workers: int) -> None:
        self.jobs, self.workers = range(jobs), range(workers)

    def initial(self) -> State:
        return State((None,) * len(self.workers))

    @action("jobs")
    def submit(self, state: State, job: int) -> State | None:
        is_known = job in (*state.queue, *state.running, *state.done, *state.dead)
        return None if is_known else replace(state, queue=(*state.queue, job))

    @action("jobs")
    def cancel(self, state: State, job: int) -> State | None:
        rest = tuple(each for each in state.queue if each != job)
        return replace(state, queue=rest, retried=state.retried - {job}) if job in state.queue else None

    @action("workers")
    def take(self, state: State, worker: int) -> State | None:
        if state.running[worker] is not None:
            return None
        if state.paused or not state.queue:
            return state
        return replace(state, queue=state.queue[1:], running=put(state.running, worker, state.queue[0]))

    @action("workers")
    def finish(self, state: State, worker: int) -> State | None:
        if (job := state.running[worker]) is None:
            return None
        running = put(state.running, worker, None)
        return replace(state, running=running, done=state.done | {job}, retried=state.retried - {job})

    @action("workers")
    def fail(self, state: State, worker: int) -> State | None:
        if (job := state.running[worker]) is None:
            return None
        after = replace(state, running=put(state.running, worker, None), retried=state.retried ^ {job})
        if job in state.retried:
            return replace(after, dead=state.dead | {job})
        return replace(after, queue=(*state.queue, job))

    @action("jobs")
    def revive(self, state: State, job: int) -> State | None:
        return replace(state, dead=state.dead - {job}, queue=(*state.queue, job)) if job in state.dead else None

    @action()
    def toggle(self, state: State) -> State:
        return replace(state, paused=not state.paused)


class Broker:
    """The implementation, with one of `BUGS` or none."""

    def __init__(self, jobs: int, workers: int, bug: str = "") -> None:
        self.capacity, self.workers, self.bug = jobs, workers, bug
        self.start({})

    def start(self, _arguments: Mapping[str, Any], /) -> dict[str, Any]:
        self.waiting: list[int] = []
        self.leases: dict[int, int] = {}
        self.status: dict[int, str] = {}
        self.tombstones: set[int] = set()
        self.failures: Counter[int] = Counter()
        self.paused = False
        return self.report()

    def step(self, name: str, arguments: Mapping[str, Any], /) -> dict[str, Any]:
        getattr(self, name)(**arguments)
        return self.report()

    def close(self) -> None:
        pass

    def report(self) -> dict[str, Any]:
        jobs: dict[str, set[int]] = {"retried": set(), "done": set(), "dead": set()}
        for job, status in self.status.items():
            jobs[status].add(job)
        running = tuple(map(self.leases.get, range(self.workers)))
        return {"running": running, "queue": tuple(self.waiting), **jobs, "paused": self.paused}

    def refuse_if(self, bug: str, condition: object) -> None:
        if condition and self.bug == bug:
            raise StepFailed("refused", BUGS[bug])

    def submit(self, job: int) -> None:
        self.refuse_if("full-queue", len(self.waiting) + 1 == self.capacity)
        self.waiting.append(job)

    def cancel(self, job: int) -> None:
        if self.bug == "tombstone" and job != self.waiting[0]:
            self.tombstones.add(job)
        self.waiting.remove(job)
        self.status.pop(job, None)

    def take(self, worker: int) -> None:
        if self.waiting and not self.paused and self.waiting[0] not in self.tombstones:
            self.refuse_if("leaked-permit", self.failures[worker] >= 3)
            self.leases[worker] = self.waiting.pop(0)

    def finish(self, worker: int) -> None:
        self.status[self.leases.pop(worker)] = "done"

    def fail(self, worker: int) -> None:
        job = self.leases.pop(worker)
        if self.bug == "leaked-permit":
            self.failures[worker] += 1
        if job not in self.status:
            self.status[job] = "retried"
            self.waiting.append(job)
        elif not (self.bug == "paused-burial" and self.paused and "done" in self.status.values()):
            self.status[job] = "dead"

    def revive(self, job: int) -> None:
        self.refuse_if("busy-revival", len(self.leases) == self.workers)
        del self.status[job]
        self.waiting.append(job)

    def toggle(self) -> None:
        self.paused = not self.paused


def shortest_failure(rules: Rules, broker: Broker) -> int | None:
    """Return the length of a shortest failing run, by a search of the pairs of states that sees the hidden ones too."""
    waiting, seen = deque([(rules.initial, broker, 0)]), set()
    while waiting:
        state, before, depth = waiting.popleft()
        for step, expected in rules.steps(state):
            after = copy(before)
            vars(after).update({name: copy(value) for name, value in vars(before).items()})
            try:
                getattr(after, step.action)(*step.chosen)
            except StepFailed:
                return depth + 1
            if any(getattr(expected, name) != value for name, value in after.report().items()):
                return depth + 1
            key = (expected, frozenset(after.tombstones), frozenset(after.failures.items()))
            if key not in seen:
                seen.add(key)
                waiting.append((expected, after, depth + 1))
    return None


def is_covered(jobs: int, workers: int) -> bool:
    """Print the size and the cost of the cover of one model, and return whether it is complete."""
    rules = rules_of(JobQueue(jobs, workers))
    begun = time.process_time()
    explore(rules)
    explored = time.process_time()
    counts = run_behaviors(PythonSource(rules), Broker(jobs, workers)).verdict.evidence
    seconds = time.process_time() - explored
    print(
        f"{jobs:>4}{workers:>8}{counts['states_total']:>9,}{counts['transitions_total']:>12,}{counts['behaviors']:>9,}"
        f"{counts['steps']:>11,}{counts['steps'] / counts['transitions_total']:>11.2f}{seconds:>8.2f}"
        f"{seconds / max(explored - begun, 0.001):>10.1f}",
        flush=True,
    )
    return bool(counts["transitions"] == counts["transitions_total"])


def is_shrunk(jobs: int, workers: int, bug: str) -> bool:
    """Print how one bug is found and shrunk, and return whether the result is a shortest run."""
    rules = rules_of(JobQueue(jobs, workers))
    begun = time.process_time()
    options = Options(shrink_timeout_s=600)
    counts = run_behaviors(PythonSource(rules), Broker(jobs, workers, bug), options).verdict.evidence
    seconds = time.process_time() - begun
    shortest = shortest_failure(rules, Broker(jobs, workers, bug))
    print(
        f"{bug:<15}{counts['steps']:>13,}{counts.get('found_steps', '-'):>7}{counts.get('shrunk_steps', '-'):>8}"
        f"{shortest or '-':>10}{'yes' if counts.get('is_shortest') else 'no':>8}{seconds:>8.2f}",
        flush=True,
    )
    return shortest is not None and counts.get("shrunk_steps") == shortest


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--long", action="store_true", help="include a model with a million transitions")
    sizes = [(3, 2), (4, 2), (4, 3), *([(5, 2)] if parser.parse_args().long else [])]
    print("jobs workers   states transitions    paths      steps per trans.   CPU s x explore")
    results = [is_covered(*size) for size in sizes]
    print("\nbug (4 jobs, 2 workers): steps played, length as found, shrunk and shortest, proved, CPU s")
    results += [is_shrunk(4, 2, bug) for bug in BUGS]
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
