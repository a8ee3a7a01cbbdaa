"""The histories in a folder, whatever they are called; and the folders that Jepsen and Maelstrom leave."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import Any, Final

import msgspec

from .errors import MalformedHistory, UsageError
from .formats.edn import EdnReader
from .formats.fields import decode
from .formats.registry import is_history
from .sources import DEFAULT_LIMITS, Limits, open_source
from .values import Map, to_json

# --- `store/<test>/<time>/`, with one history in several forms, and their results

RESULTS: Final = "results.edn"
_HISTORIES: Final = ("history.edn", "history.json", "history.txt")
"""The same history, best told first."""
_MARKS: Final = frozenset({RESULTS, "jepsen.log", "test.jepsen", "test.fressian"})
_WORKLOAD: Final = "workload"


class JepsenResult(msgspec.Struct, frozen=True):
    """What Jepsen's own checker said. It is shown beside a verdict, and no verdict rests on it.

    Attributes:
        path: of the results.
        entry: whose word it is: `workload`, or an empty text where only the test as a whole has one.
        valid: `true`, `false` or `unknown`.
    """

    path: str
    entry: str
    valid: str


def stored_history(names: Collection[str]) -> str | None:
    """Of the files in a folder that Jepsen left, the one to read the history from; None for any other folder."""
    return None if _MARKS.isdisjoint(names) else next((name for name in _HISTORIES if name in names), None)


def jepsen_result(history: Path | str, limits: Limits = DEFAULT_LIMITS) -> JepsenResult | None:
    """What the results beside this history say about its workload; None where there are none.

    Raises:
        MalformedHistory: they are no EDN.
    """
    path = Path(history).parent / RESULTS
    if str(history) == "-" or not path.is_file():
        return None
    try:
        told = next((form for form in _forms(path, limits) if isinstance(form, Map)), Map())
    except MalformedHistory as problem:
        raise problem.located(path=str(path)) from problem
    workload = told.get(_WORKLOAD)
    entry, said = (_WORKLOAD, workload) if isinstance(workload, Map) and "valid?" in workload else ("", told)
    valid = said.get("valid?")
    return JepsenResult(str(path), entry, to_json(valid) if isinstance(valid, bool) else "unknown")


def _forms(path: Path, limits: Limits) -> Iterator[Any]:
    reader = EdnReader(depth_max=limits.depth_max)
    with open_source(path, limits) as source:
        for piece in source.pieces():
            yield from reader.feed(decode(piece))


def find_histories(directory: Path | str) -> list[Path]:
    """Every file below this directory that begins like a history, sorted by path; names with a leading dot are skipped.

    Of a folder that Jepsen left, only the history of the whole test counts: the other files tell it again.

    Raises:
        UsageError: there is no such directory, or no history in it.
    """
    if not Path(directory).is_dir():
        raise UsageError(f"{directory}: no such directory")
    found = sorted(path for path in _files(Path(directory)) if _begins_like_a_history(path))
    if not found:
        raise UsageError(
            f"{directory}: no history in this directory. Histories are recognised by their content; "
            "name a file, and --format, if one was overlooked"
        )
    return found


def _files(directory: Path) -> Iterator[Path]:
    for folder, inner, names in os.walk(directory):
        if stored := stored_history(names):
            inner.clear()
            names = [stored]  # noqa: PLW2901  # the others are parts and pictures of it
        inner[:] = [name for name in inner if not name.startswith(".")]
        yield from (Path(folder, name) for name in names if not name.startswith("."))


def _begins_like_a_history(path: Path) -> bool:
    if not path.is_file():
        return False
    try:
        with open_source(path) as source:
            return is_history(source)
    except (MalformedHistory, UsageError):
        return False
