"""Measure the states and CPU seconds that the reductions of `upheld exhaust` save."""

from __future__ import annotations

from time import process_time

from upheld.claims.exhaustive.scoping import resolve_scope, trials_of
from upheld.claims.registry import open_registry
from upheld.harness.exhaustive.schedule import ScheduledPlan
from upheld.harness.exhaustive.search import SearchOptions, search

CASES = (("transactions", "crossing", {}), ("raft-kv", "election", {"crashes": 0}))


def main() -> None:
    """Print a line for each case."""
    for system, scope, bounds in CASES:
        problem = resolve_scope(ScheduledPlan(system=system, schedule=()), open_registry(), scope, bounds)
        checkers = {claim.id: trials_of(claim).checker for claim in problem.claims}
        measured = []
        for reduces in (True, False):
            began = process_time()
            found = search(problem.plan, problem.system, problem.bounds, checkers, SearchOptions(reduces=reduces))
            assert not found.cut_short, found.cut_short
            measured.append((found.states, process_time() - began))
        (few, quick), (many, slow) = measured
        print(
            f"{system} {scope}: {few:,} states in {quick:.1f} s; unreduced {many / few:.1f} times as many, {slow / quick:.1f} times as long"
        )


if __name__ == "__main__":
    main()
