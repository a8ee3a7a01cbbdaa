"""Stored results of `upheld exhaust`, each with a digest of the code that was searched. Stale results are ignored.

The results for the built-in scopes ship with the package. A user's results are in the store, next to the system's runs.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Final

import msgspec
from msgspec.structs import replace

from ...harness.campaigns.source import code_digest, load_user_code
from ...harness.campaigns.store import Store
from ...histories.io.sinks import write_atomically
from ..digests import file_digest, implementation_digest
from ..registry import BUILT_IN, Registry
from ..results import ClaimResult
from .builtin_scopes import SCOPES

SHIPPED: Final = Path(__file__).with_name("results.json")
FILE_NAME: Final = "exhausted.json"

STORED_MAX: Final = 100
"""Maximum number of results per system in a store; the oldest are dropped."""


class SearchedCode(msgspec.Struct, frozen=True):
    """Digests of the code that was searched.

    Attributes:
        code: For a system with built-in scopes, the `implementation_digest` of its variants. For any other system,
            digests of the installed upheld and of the module that defines the system.
        files: The syntax digest of each imported file of the user, by path.
    """

    code: str
    files: dict[str, str] = {}

    def with_later_imports(self, origin: str) -> SearchedCode:
        """Return a copy that includes the files that handlers imported during the search."""
        return SearchedCode(self.code, _user_files(origin) | self.files)


class StoredSearch(msgspec.Struct, frozen=True, kw_only=True):
    """The part of an `ExhaustResult` that `upheld verify` shows.

    Attributes:
        system: The name of the system.
        variant: The variant that was searched.
        scope: The name of the scope.
        bounds: The bounds in effect, by name.
        states: The number of states visited.
        sources: The digests of the code that was searched.
        verdicts: `upheld` or `refuted`, by claim.
        replay: The command that replays a refutation.
        command: The command that repeats the search, or "" if the system and the scope determine it.
    """

    system: str
    variant: str
    scope: str
    bounds: dict[str, int]
    states: int
    verdicts: dict[str, str]
    replay: str | None = None
    command: str = ""
    sources: SearchedCode


def sources_of(system: str, registry: Registry) -> SearchedCode:
    """Return the digests of the current code of a system."""
    return SearchedCode(search_digest(system, registry), _user_files(registry.origin_of(system)))


def search_digest(system: str, registry: Registry) -> str:
    """Return the current value of `SearchedCode.code` for a system."""
    origin = registry.origin_of(system)
    if origin not in BUILT_IN or system not in SCOPES:
        # Two files may define systems of the same name, and one may import the other.
        module = file_digest(Path(origin)) if origin.endswith(".py") else origin
        return " ".join((code_digest(()), module, *map("=".join, load_user_code([origin]).versions.items())))
    return implementation_digest(registry.system(system).variants.values())


def _user_files(origin: str) -> dict[str, str]:
    """Return the digests of the user's files that a system depends on."""
    if origin in BUILT_IN:
        return {}
    return {file: file_digest(Path(file)) for file in sorted(load_user_code([origin]).sources)}


def save_search(result: StoredSearch, store: Store) -> None:
    """Add a result to the store."""
    path = store.system_folder(result.system) / FILE_NAME
    path.parent.mkdir(parents=True, exist_ok=True)
    write_searches(path, [*(each for each in read_searches(path) if each != result), result][-STORED_MAX:])


def write_searches(path: Path, searches: Sequence[StoredSearch]) -> None:
    """Replace the results in a file."""
    write_atomically(path, msgspec.json.format(msgspec.json.encode(searches)) + b"\n")


def read_searches(path: Path) -> list[StoredSearch]:
    """Return the results in a file. An unreadable file counts as empty, since results can be recomputed."""
    try:
        return msgspec.json.decode(path.read_bytes(), type=list[StoredSearch])
    except OSError, msgspec.DecodeError:
        return []


def with_stored_searches(rows: Sequence[ClaimResult], registry: Registry, store: Store) -> list[ClaimResult]:
    """Return the rows, with `exhaustive` in the evidence of those that a stored search of the current code decided."""
    systems = [name for name in dict.fromkeys(row.system for row in rows) if name in registry.systems]
    current = [each for name in systems for each in _current_searches(name, registry, store)]
    return [_with_search(row, current) for row in rows]


def _current_searches(system: str, registry: Registry, store: Store) -> list[StoredSearch]:
    paths = (SHIPPED, store.system_folder(system) / FILE_NAME)
    stored = [each for path in paths for each in read_searches(path) if each.system == system]
    code = search_digest(system, registry) if stored else ""
    return [
        each
        for each in stored
        if each.sources == SearchedCode(code, {file: file_digest(Path(file)) for file in each.sources.files})
    ]


def _with_search(row: ClaimResult, searches: Iterable[StoredSearch]) -> ClaimResult:
    """Add the search that refutes the claim, or else the largest one."""
    matching = [
        each
        for each in searches
        if (each.system, each.variant) == (row.system, row.variant) and row.id in each.verdicts
    ]
    if not matching:
        return row
    best = max(matching, key=lambda each: (each.verdicts[row.id] == "refuted", each.states))
    evidence = {
        "verdict": best.verdicts[row.id],
        **{name: getattr(best, name) for name in ("scope", "bounds", "states", "replay")},
        "command": best.command or f"upheld exhaust {best.system} --scope {best.scope}",
    }
    return replace(row, evidence={**row.evidence, "exhaustive": evidence})
