"""The table of systems in `docs/verify.md` matches the registry. `pytest --rewrite` generates it."""

from __future__ import annotations

import fnmatch
import re
from collections.abc import Iterable, Iterator
from pathlib import Path

import pytest

from upheld.checkers.traces.refines import mappings_of
from upheld.claims.claim import Trials
from upheld.claims.conformance.catalog import all_suites
from upheld.claims.registry import open_registry
from upheld.specs.protocols.registry import PROTOCOL_MODULES, specification

PAGE = Path(__file__).resolve().parents[2] / "docs" / "verify.md"
TABLE = re.compile(r"(?<=test_systems_table\.py -->\n).*?(?=<!-- end -->)", re.DOTALL)
REGISTRY = open_registry()

SUITES = {
    "feed": "available-store",
    "bank": "linearizable-store",
    "raft-kv": "raft",
    "paxos": "paxos",
    "multipaxos": "multi-paxos",
    "catalog": "primary-backup",
    "profiles": "available-store",
    "quorum": "quorum-store",
    "orders": "sharded-store",
    "cache": "partitioning",
    "transactions": "transactions",
    "txn-rc": "transactions",
    "txn-si": "transactions",
    "directory": "sharded-store",
    "chat": "causal-broadcast",
    "crdts": "crdt-*",
}
"""The suite, or the pattern of the suites, for implementations of each system's kind."""


def specifications_of(system: str) -> Iterator[str]:
    names = {specification(name).protocol: name for name in PROTOCOL_MODULES}
    for claim in REGISTRY.claims_of(system):
        for mapping in mappings_of(claim.by.checker) if isinstance(claim.by, Trials) else ():
            yield names[type(mapping.protocol)]


def quoted(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in names) or "none"


def table() -> str:
    rows = ["| System | Specification | Claims | Mutants | Suite |", "|---|---|--:|--:|---|"]
    for name, system in REGISTRY.systems.items():
        claims, mutants = len(REGISTRY.claims_of(name)), len(system.variant("reference").mutants)
        suite = quoted([SUITES[name]] if fnmatch.filter(all_suites(), SUITES[name]) else [])
        rows.append(f"| `{name}` | {quoted(specifications_of(name))} | {claims} | {mutants} | {suite} |")
    return "\n" + "\n".join(rows) + "\n\n"


def test_the_table_of_systems_matches_the_registry(request: pytest.FixtureRequest) -> None:
    if request.config.getoption("--rewrite"):
        PAGE.write_text(TABLE.sub(table(), PAGE.read_text(encoding="utf-8")), encoding="utf-8", newline="\n")
    assert TABLE.findall(PAGE.read_text(encoding="utf-8")) == [table()]


def test_every_reference_but_the_cache_has_a_specification() -> None:
    assert [name for name in REGISTRY.systems if not any(specifications_of(name))] == ["cache"]
