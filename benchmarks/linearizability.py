"""Measure the speed and scaling of the linearizability search: 8 clients, one cas-register with five values.

    python benchmarks/linearizability.py [--operations 1000 10000 100000] [--pending 0]

`search` is the Rust core alone, `check` is everything from a history in memory to a verdict with a witness, and
`python` is the Python fallback. `baseline` is the usual Wing-Gong-Lowe search (one bit per operation in each memoized
configuration), also in Python. Each figure is the best CPU time of three runs. The exponent is the growth since the row
above (1 is linear).
"""

from __future__ import annotations

import argparse
import gc
import math
import random
import time
from collections.abc import Callable, Sequence
from typing import Any

from upheld.checkers.linearizability import Linearizable
from upheld.checkers.linearizability.prepare import Prepared, prepare
from upheld.checkers.linearizability.search.backend import PythonBackend, select_backend
from upheld.checkers.linearizability.subhistory import NEVER, Subhistory
from upheld.checkers.linearizability.transitions import Transitions
from upheld.checkers.verdict import Upheld
from upheld.histories.event import MISSING, Kind, Missing
from upheld.histories.history import History, HistoryBuilder
from upheld.histories.values import Value
from upheld.specs.objects import CasRegister

CLIENTS, VALUES = 8, 5
PYTHON_OPERATIONS_MAX, BASELINE_OPERATIONS_MAX = 30_000, 30_000
REPEATS = 3


def linearizable_history(operations: int, *, pending: int, seed: int) -> History:
    """Return a history of an atomic register in which `pending` evenly spaced operations never complete."""
    rng, builder, state = random.Random(seed), HistoryBuilder(), None
    names, doing = list(range(CLIENTS)), dict[int, list[Any]]()
    crashes = {round((number + 1) * operations / (pending + 1)) for number in range(pending)}
    begun = 0
    while begun < operations or doing:
        client = rng.randrange(CLIENTS)
        if client not in doing:
            if begun < operations:
                action, argument = random_call(rng)
                builder.add(names[client], Kind.INVOKE, action, value=argument)
                doing[client] = [action, argument, MISSING, begun in crashes]
                begun += 1
            continue
        action, argument, result, crashes_now = doing[client]
        if result is MISSING:
            state, doing[client][2] = apply(state, action, argument)
            continue
        if crashes_now:
            builder.add(names[client], Kind.INFO, action)
            names[client] += CLIENTS
        else:
            builder.add(names[client], Kind.OK, action, value=result)
        del doing[client]
    return builder.build()


def random_call(rng: random.Random) -> tuple[str, Value | Missing]:
    """Return a random action and its argument."""
    action = rng.choice(("read", "write", "cas"))
    if action == "read":
        return action, MISSING
    return action, rng.randrange(VALUES) if action == "write" else (rng.randrange(VALUES), rng.randrange(VALUES))


def apply(state: Any, action: str, argument: Any) -> tuple[Any, Any]:
    """Return the register's next state and the result."""
    if action == "read":
        return state, state
    if action == "write":
        return argument, None
    return (argument[1], True) if state == argument[0] else (state, False)


def baseline_search(subhistory: Subhistory, step: Callable[[int, int], Sequence[int]]) -> bool:
    """Run Wing and Gong's search with Lowe's memoization, on a linked list of calls and returns."""
    ended, signature = subhistory.ended.tolist(), subhistory.signature.tolist()
    events = sorted(
        [(began, True, at) for at, began in enumerate(subhistory.began.tolist())]
        + [(end, False, at) for at, end in enumerate(ended)]
    )
    after = [*range(1, len(events) + 1), 0]
    before = [len(events), *range(len(events))]
    place = {(is_call, at): row for row, (_, is_call, at) in enumerate(events)}
    head = len(events)
    needed = sum(end != NEVER for end in ended)
    linearized, state, done, seen = 0, 0, 0, set[tuple[int, int]]()
    taken: list[tuple[int, int]] = []
    row = after[head]
    while done < needed:
        _, is_call, at = events[row]
        reached = step(state, signature[at]) if is_call else ()
        if reached and (linearized | 1 << at, reached[0]) not in seen:
            linearized |= 1 << at
            seen.add((linearized, reached[0]))
            taken.append((at, state))
            state = reached[0]
            done += ended[at] != NEVER
            for each in (row, place[False, at]):
                after[before[each]], before[after[each]] = after[each], before[each]
            row = after[head]
        elif is_call:
            row = after[row]
        else:
            if not taken:
                return False
            at, state = taken.pop()
            linearized &= ~(1 << at)
            done -= ended[at] != NEVER
            for each in (place[False, at], place[True, at]):
                after[before[each]] = before[after[each]] = each
            row = after[place[True, at]]
    return True


def seconds(work: Callable[[], object]) -> float:
    """Return the best CPU time of `REPEATS` runs."""
    best = math.inf
    for _ in range(REPEATS):
        gc.collect()
        started = time.process_time()
        work()
        best = min(best, time.process_time() - started)
    return best


def columns(case: Prepared, history: History) -> dict[str, Callable[[], object] | None]:
    """Return the function to measure for each column, or None if it would take too long."""
    operations = len(case.subhistories[0])
    return {
        "search": lambda: select_backend(case, None).search(case.subhistories),
        "check": lambda: upheld(history),
        "python": (lambda: PythonBackend(case.signatures).search(case.subhistories))
        if operations <= PYTHON_OPERATIONS_MAX
        else None,
        "baseline": (
            (lambda: baseline_search(case.subhistories[0], Transitions(case.signatures)))
            if operations <= BASELINE_OPERATIONS_MAX
            else None
        ),
    }


def upheld(history: History) -> None:
    """Check a fresh copy of the history, so that no cached data is reused."""
    fresh = History(history.columns, header=history.header)
    assert isinstance(Linearizable(CasRegister()).check(fresh), Upheld)


def main() -> None:
    """Measure, and print a table."""
    options = argparse.ArgumentParser(description=(__doc__ or "").split("\n", 1)[0])
    options.add_argument("--operations", type=int, nargs="+", default=[1_000, 4_000, 10_000, 30_000, 100_000])
    options.add_argument("--pending", type=int, default=0)
    chosen = options.parse_args()
    last: dict[str, tuple[int, float]] = {}
    print(f"{'operations':>10}  " + "  ".join(f"{name:>24}" for name in ("search", "check", "python", "baseline")))
    for operations in chosen.operations:
        history = linearizable_history(operations, pending=chosen.pending, seed=operations)
        cells = []
        for name, work in columns(prepare(history, CasRegister()), history).items():
            if work is None:
                cells.append(" " * 24)
                continue
            spent = seconds(work)
            growth = ""
            if name in last:
                fewer, then = last[name]
                growth = f" ^{math.log(spent / then) / math.log(operations / fewer):.2f}"
            last[name] = operations, spent
            cells.append(f"{operations / spent:>13,.0f}/s{growth:>9}")
        print(f"{operations:>10,}  " + "  ".join(cells))


if __name__ == "__main__":
    main()
