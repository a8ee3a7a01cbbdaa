"""Results of searches, kept with a digest of the code that they are about; for any other code they say nothing.

Those of our own scopes come with the package. Those of a user lie in the store, beside the runs of their system.
"""

from __future__ import annotations

import sys
import sysconfig
from collections.abc import Iterable, Sequence
from hashlib import blake2b
from pathlib import Path
from typing import Final

import msgspec
from msgspec.structs import replace

from ...harness.campaigns.source import INSTALLED, code_digest
from ...harness.campaigns.store import Store, write_atomically
from ..registry import BUILT_IN, Registry
from ..results import ClaimResult

SHIPPED: Final = Path(__file__).with_name("results.json")
NAME: Final = "exhausted.json"

KEPT_MAX: Final = 100
"""So many results of one system stay in a store, the newest."""


class SearchedCode(msgspec.Struct, frozen=True):
    """The code that was searched.

    Attributes:
        code: the digest of upheld and of the system's module.
        files: that of each file of the user's that was imported, by its path.
    """

    code: str
    files: dict[str, str] = {}

    def and_since(self, origin: str) -> SearchedCode:
        """The same with the files that handlers have imported since."""
        return SearchedCode(self.code, sources_of(origin).files | self.files)


class KeptSearch(msgspec.Struct, frozen=True, kw_only=True):
    """What `verify` tells of a search; the fields are those of `exhaust.Exhausted`.

    Attributes:
        verdicts: by claim, `upheld` or `refuted`.
        replay: the command that replays a refutation.
    """

    system: str
    variant: str
    scope: str
    bounds: dict[str, int]
    states: int
    verdicts: dict[str, str]
    replay: str | None = None
    sources: SearchedCode


def sources_of(origin: str) -> SearchedCode:
    """The code of the system in this module, as it is now."""
    return SearchedCode(
        code_digest([origin]), {} if origin in BUILT_IN else {file: _digest(file) for file in _imported(origin)}
    )


def _imported(origin: str) -> list[str]:
    """The files of all modules but Python's, ours, and those of other installed packages."""
    library, found = sysconfig.get_paths()["stdlib"], []
    for name, module in list(sys.modules.items()):
        package, file = name.partition(".")[0], getattr(module, "__dict__", {}).get("__file__")
        if file and package not in {"__main__", "__mp_main__", __name__.partition(".")[0]}:
            is_installed = file.startswith(library) or INSTALLED in Path(file).parts
            found += [file] if package == origin.partition(".")[0] or not is_installed else []
    return sorted(found)


def _digest(file: str) -> str:
    try:
        return blake2b(Path(file).read_bytes(), digest_size=16).hexdigest()
    except OSError:
        return ""


def keep(search: KeptSearch, store: Store) -> None:
    """Add a result to those in the store."""
    path = store.root / search.system / NAME
    path.parent.mkdir(parents=True, exist_ok=True)
    write_kept(path, [*(each for each in read_kept(path) if each != search), search][-KEPT_MAX:])


def write_kept(path: Path, searches: Sequence[KeptSearch]) -> None:
    """Let a file have these results and no others."""
    write_atomically(path, msgspec.json.format(msgspec.json.encode(searches)) + b"\n")


def read_kept(path: Path) -> list[KeptSearch]:
    """The results in a file; none where it cannot be read, since they can be had again."""
    try:
        return msgspec.json.decode(path.read_bytes(), type=list[KeptSearch])
    except (OSError, msgspec.DecodeError):
        return []


def with_kept(rows: Sequence[ClaimResult], registry: Registry, store: Store) -> list[ClaimResult]:
    """The rows, with `exhaustive` in the evidence of those that a search of the present code has decided."""
    systems = [name for name in dict.fromkeys(row.system for row in rows) if name in registry.systems]
    current = [each for name in systems for each in _current(name, registry.origin_of(name), store)]
    return [_with(row, current) for row in rows]


def _current(system: str, origin: str, store: Store) -> list[KeptSearch]:
    kept = [each for path in (SHIPPED, store.root / system / NAME) for each in read_kept(path) if each.system == system]
    code = code_digest([origin]) if kept else ""
    return [
        each
        for each in kept
        if each.sources == SearchedCode(code, {file: _digest(file) for file in each.sources.files})
    ]


def _with(row: ClaimResult, searches: Iterable[KeptSearch]) -> ClaimResult:
    """Of several searches one that refutes counts, or else the largest."""
    about = [
        each
        for each in searches
        if (each.system, each.variant) == (row.system, row.variant) and row.id in each.verdicts
    ]
    if not about:
        return row
    best = max(about, key=lambda each: (each.verdicts[row.id] == "refuted", each.states))
    told = {name: getattr(best, name) for name in ("scope", "bounds", "states", "replay")}
    return replace(row, evidence={**row.evidence, "exhaustive": {"verdict": best.verdicts[row.id], **told}})
