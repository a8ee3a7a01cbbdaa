"""Recompute the results that ship with upheld, and compare them with the stored files.

    python benchmarks/stored.py [--write] [--jobs N] [--only exhaustive|kills] [SYSTEM ...]

The results are those of model checking the built-in scopes (claims/exhaustive/results.json) and those of mutation
testing (claims/kills/). Exits with 1 if a result differs from the stored one, if a scope is not upheld, or if a claim
fails to kill a mutant that it must kill. A stale digest alone is reported, but is not a difference.

With --write, the new results and digests are stored, and differences are not errors.
"""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final

import msgspec

from upheld.claims.exhaustive.builtin_scopes import SCOPES
from upheld.claims.exhaustive.stored import SHIPPED, StoredSearch, read_searches, write_searches
from upheld.claims.registry import BUILT_IN, Registry, load
from upheld.claims.stored_kills import KILLS, Kills, read_kills
from upheld.harness.campaigns.executors import Job, Local
from upheld.histories.errors import UsageError

sys.path.append(str(Path(__file__).resolve().parent / "lib"))
from stored_results.matrix import collect_kills, kill_jobs, store_kills, weaknesses, with_provenance
from stored_results.mutant_search import run_jobs
from stored_results.recompute import search_scope

CLAIMS: Final = Path(__file__).parents[1] / "claims"
"""Results are written to the repository, even if another copy of upheld is installed."""

JOB_TIMEOUT_S: Final = 3_600.0


def differences(old: Any, new: Any, path: str) -> Iterator[str]:
    """Yield a line for each value that differs between two JSON values."""
    if isinstance(old, Mapping) and isinstance(new, Mapping):
        for key in {**old, **new}:
            yield from differences(old.get(key), new.get(key), f"{path}: {key}")
    elif old != new:
        yield f"{path}: stored {old}, recomputed {new}"


def compare(name: str, old: msgspec.Struct | None, new: msgspec.Struct, digest_field: str) -> bool:
    """Print how a recomputed result compares with the stored one, and return whether they differ."""
    stored, recomputed = msgspec.to_builtins(old) or {}, msgspec.to_builtins(new)
    is_stale = stored.pop(digest_field, None) != recomputed.pop(digest_field)
    lines = list(differences(stored, recomputed, name))
    print("\n".join(lines) or f"{name}: same{', but the stored digest is stale' if is_stale else ''}")
    return bool(lines)


def check_searches(searches: Sequence[tuple[str, StoredSearch]], *, write: bool) -> bool:
    """Compare or store model checking results, and return whether there is an error."""
    stored = {(each.system, each.scope): each for each in read_searches(CLAIMS / "exhaustive" / SHIPPED.name)}
    failed = False
    for verdict, result in searches:
        name = f"{result.system} scope {result.scope}"
        failed |= compare(name, stored.get((result.system, result.scope)), result, "sources") and not write
        if verdict == "upheld":
            stored[result.system, result.scope] = result
        else:
            print(f"{name}: {verdict}; see `upheld exhaust {result.system} --scope {result.scope}`")
            failed = True
    if write and searches:
        scopes = [(system, scope.name) for system in SCOPES for scope in SCOPES[system]]
        write_searches(CLAIMS / "exhaustive" / SHIPPED.name, [stored[key] for key in scopes if key in stored])
    return failed


def check_kills(registry: Registry, measured: Mapping[str, Kills], *, write: bool) -> bool:
    """Compare or store mutation testing results, and return whether there is an error."""
    failed = False
    for system, kills in measured.items():
        result = with_provenance(kills, system, registry)
        failed |= compare(f"{system} kills", read_kills(system), result, "code") and not write
        for problem in weaknesses(registry, system, kills):
            print(f"{system}: {problem}")
            failed = True
        if write:
            store_kills(result, CLAIMS / KILLS.name / f"{system}.json")
    return failed


def main() -> int:
    """Run the command line, and return the exit status."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("systems", nargs="*", metavar="SYSTEM", help="built-in systems (default: all)")
    parser.add_argument(
        "--jobs", type=int, default=os.cpu_count() or 1, help="worker processes (default: one per core)"
    )
    parser.add_argument("--only", choices=("exhaustive", "kills"), help="recompute only one kind of result")
    parser.add_argument("--write", action="store_true", help="store the new results and digests")
    options = parser.parse_args()
    if options.jobs < 1:
        parser.error(f"--jobs must be at least 1, got {options.jobs}")
    registry = Registry(tuple(map(load, BUILT_IN)))
    try:
        systems = list(dict.fromkeys(registry.system(name).name for name in options.systems or registry.systems))
    except UsageError as error:
        parser.error(str(error))
    searches = [
        Job(f"{system} scope {scope.name}", partial(search_scope, system, scope.name), (0,))
        for system in (systems if options.only != "kills" else ())
        for scope in SCOPES.get(system, ())
    ]
    mutated = systems if options.only != "exhaustive" else []
    if not searches and not mutated:
        parser.error(f"only {' and '.join(SCOPES)} have stored model checking results")
    executor = Local(options.jobs, hang_s=JOB_TIMEOUT_S)
    try:  # The searches are the longest jobs, so they start first.
        results = run_jobs(executor, [*searches, *kill_jobs(registry, mutated)], partial(print, file=sys.stderr))
    finally:
        executor.cancel()
    failed = check_searches([results.pop(job.key)[0] for job in searches], write=options.write)
    failed |= check_kills(registry, collect_kills(registry, mutated, results), write=options.write)
    if options.write:
        print(f"stored in {CLAIMS}")
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
