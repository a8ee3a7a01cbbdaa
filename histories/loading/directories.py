"""Finding history files in a directory, including the store directories of Jepsen and Maelstrom."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import Any, Final

import msgspec

from ..errors import MalformedHistory, UsageError
from ..formats.line_based.fields import decode
from ..formats.parsing.edn import EdnReader
from ..formats.registry import is_history
from ..io.sources import DEFAULT_LIMITS, Limits, open_source
from ..values import Map, to_json

# --- Jepsen's `store/<test>/<time>/`, which holds one history in several formats, and the test's results

RESULTS: Final = "results.edn"
_HISTORY_FILES: Final = ("history.edn", "history.json", "history.txt")
"""The files that hold the history, in order of preference."""
_STORE_MARKERS: Final = frozenset({RESULTS, "jepsen.log", "test.jepsen", "test.fressian"})
_WORKLOAD: Final = "workload"


class JepsenResult(msgspec.Struct, frozen=True):
    """The result of Jepsen's own checker. It is shown next to upheld's verdict and never affects it.

    Attributes:
        path: The results file.
        entry: `workload`, or an empty string if only the whole test has a result.
        valid: `true`, `false` or `unknown`.
    """

    path: str
    entry: str
    valid: str


def stored_history(names: Collection[str]) -> str | None:
    """Return the history file among the `names` of a Jepsen store directory, or None for any other directory."""
    return None if _STORE_MARKERS.isdisjoint(names) else next((name for name in _HISTORY_FILES if name in names), None)


def jepsen_result(history: Path | str, limits: Limits = DEFAULT_LIMITS) -> JepsenResult | None:
    """Return the workload's result from the `results.edn` next to `history`, or None if there is no such file.

    Raises:
        MalformedHistory: The results are not valid EDN.
    """
    path = Path(history).parent / RESULTS
    if str(history) == "-" or not path.is_file():
        return None
    try:
        results = next((form for form in _forms(path, limits) if isinstance(form, Map)), Map())
    except MalformedHistory as problem:
        raise problem.located(path=str(path)) from problem
    workload = results.get(_WORKLOAD)
    entry, result = (_WORKLOAD, workload) if isinstance(workload, Map) and "valid?" in workload else ("", results)
    valid = result.get("valid?")
    return JepsenResult(str(path), entry, to_json(valid) if isinstance(valid, bool) else "unknown")


def _forms(path: Path, limits: Limits) -> Iterator[Any]:
    reader = EdnReader(depth_max=limits.depth_max)
    with open_source(path, limits) as source:
        for piece in source.pieces():
            yield from reader.feed(decode(piece))


def find_histories(directory: Path | str) -> list[Path]:
    """Return every file under `directory` that starts like a history, sorted by path. Hidden names are skipped.

    In a Jepsen store directory only the history of the whole test is returned, because the other files repeat it.

    Raises:
        UsageError: The directory does not exist or contains no history.
    """
    if not Path(directory).is_dir():
        raise UsageError(f"{directory}: no such directory")
    paths = sorted(path for path in _files(Path(directory)) if _begins_like_a_history(path))
    if not paths:
        raise UsageError(
            f"{directory}: no history in this directory. Histories are detected by their content; "
            "if one was missed, pass its path and --format"
        )
    return paths


def _files(directory: Path) -> Iterator[Path]:
    for folder, subfolders, names in os.walk(directory):
        if stored := stored_history(names):
            subfolders.clear()
            names = [stored]  # noqa: PLW2901  # the other files are derived from it
        subfolders[:] = [name for name in subfolders if not name.startswith(".")]
        yield from (Path(folder, name) for name in names if not name.startswith("."))


def _begins_like_a_history(path: Path) -> bool:
    if not path.is_file():
        return False
    try:
        with open_source(path) as source:
            return is_history(source)
    except (MalformedHistory, UsageError):
        return False
