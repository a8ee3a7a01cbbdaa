"""Finding history files in a directory, including the store directories of Jepsen and Maelstrom."""

from __future__ import annotations

import io
import os
import re
from collections.abc import Callable, Collection, Iterator
from pathlib import Path
from typing import Any, Final

import msgspec

from ..errors import LimitExceeded, MalformedHistory, UsageError, input_error
from ..formats.line_based.fields import decode
from ..formats.registry import is_history
from ..formats.third_party import etcd
from ..io.encodings import MixedEncodings
from ..io.sources import DEFAULT_LIMITS, PIECE_BYTES, Limits, Source, open_source
from ..values import Map, to_json
lazy from ..formats.parsing.edn import EdnReader

# --- Jepsen's `store/<test>/<time>/`, which holds one history in several formats, and the test's results

RESULTS: Final = "results.edn"
_HISTORY_FILES: Final = ("history.edn", "history.json", "history.txt")
"""The files that hold the history, in order of preference."""
_SUFFIXES: Final = ("", ".gz", ".zst", ".xz", ".bz2")
_STORE_MARKERS: Final = frozenset({RESULTS, "jepsen.log", "test.jepsen", "test.fressian"})
_WORKLOAD: Final = "workload"

# --- upheld's `<store>/<system>/<run>/`, and its other files

_RUN_HISTORY: Final = "history.jsonl"
_RUN_MARKERS: Final = frozenset({"world.json", "verdicts.json", "stress.json", "live.json"})
_OWN_FILE: Final = re.compile(
    rb"""\s*(?: \{\s*"upheld"\s*:\s*\d+\s*,\s*(?:"campaign"\s*:\s*\{|"system"\s*:[^\n,]*,\s*\n)  # results; a plan
              | \{\s*"upheld_trace"
              | \[\s*\{\s*"claim"\s*:                                                          # verdicts
              | \[\s*\{\s*"system"\s*:[^\n]*\s*"variant"\s*:[^\n]*\s*"scope" )  # results of `exhaust`""",
    re.VERBOSE,
)
"""The start of a file that upheld writes and that is not a history."""

_ZEROED: Final = bytes(16)
"""The start of a file whose size reached the disk before a crash, but whose data did not."""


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
    return None if _STORE_MARKERS.isdisjoint(names) else next(iter(_history_files(names)), None)


def _history_files(names: Collection[str]) -> list[str]:
    """Return the names that Jepsen gives to a history, possibly compressed, in order of preference."""
    return [name + suffix for name in _HISTORY_FILES for suffix in _SUFFIXES if name + suffix in names]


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


def find_histories(
    directory: Path | str, limits: Limits = DEFAULT_LIMITS, *, on_skip: Callable[[Path], None] = lambda _: None
) -> list[Path]:
    """Return every file under `directory` that starts like a history, sorted by path. Hidden names are skipped.

    In a Jepsen store directory only the history of the whole test is returned, because the other files repeat it.
    The same holds for a run that upheld saved. Its plans, traces, verdicts and results files are never returned.

    An unrecognized file with the extension of a history is returned if it seems damaged, so that reading it reports
    the damage, and is otherwise passed to `on_skip`.

    Raises:
        UsageError: The directory does not exist or contains no history.
    """
    if not Path(directory).is_dir():
        raise input_error(directory, "no such directory")
    files = [*_files(Path(directory))]
    paths = {path for path in files if begins_like_a_history(path, limits)}
    suffixes = {_uncompressed(path).suffix for path in paths}
    for path in sorted(each for each in files if each not in paths and each.is_file()):
        plain = _uncompressed(path)
        is_similar = plain.name in {*_HISTORY_FILES, _RUN_HISTORY} or plain.suffix in suffixes
        is_readme = plain.stem.lower() == "readme"  # it may quote a history
        if is_similar and not is_readme and not _OWN_FILE.match((head := _read_head(path, limits)) or b""):
            if _is_damaged(path, head, limits):
                paths.add(path)
            else:
                on_skip(path)
    if not paths:
        raise input_error(
            directory,
            "no history in this directory. Histories are detected by their content; "
            "if one was missed, pass its path and --format",
        )
    return sorted(paths, key=lambda path: path.parts)  # Windows would ignore case


def is_saved_run(folder: Path) -> bool:
    """Return whether upheld saved a run in this folder, or was killed while it did."""
    markers = {"plan.json"} if folder.name.startswith("running-") else _RUN_MARKERS
    return any((folder / name).is_file() for name in markers)


def _files(directory: Path) -> Iterator[Path]:
    for folder, subfolders, names in os.walk(directory):
        if etcd.is_report(folder, subfolders):
            subfolders.clear()
            yield Path(folder)  # its files are one history
            continue
        has_copies = _has_copies(names)
        for name in _history_files(names)[:-1]:  # an empty file must not hide the history in another format
            if Path(folder, name).is_file() and not Path(folder, name).stat().st_size:
                names.remove(name)
        if stored := _RUN_HISTORY if _RUN_HISTORY in names and is_saved_run(Path(folder)) else stored_history(names):
            subfolders.clear()
            yield Path(folder, stored)  # the other files are derived from it
            continue
        subfolders[:] = [name for name in subfolders if not name.startswith(".")]
        repeats = _history_files(names)[1:] if has_copies else []
        yield from (Path(folder, name) for name in names if not name.startswith(".") and name not in repeats)


def _has_copies(names: Collection[str]) -> bool:
    """Return whether files repeat `history.edn`, as in a Jepsen store directory that has neither results nor a log."""
    files = _history_files(names)
    return all(any(name.startswith(stem) for name in files) for stem in ("history.edn", "history.txt"))


def begins_like_a_history(path: Path, limits: Limits) -> bool:
    if not path.is_file():
        return path.is_dir()  # an etcd report
    try:
        with open_source(path, limits) as source:
            return not _OWN_FILE.match(source.head()) and is_history(source)
    except LimitExceeded:
        return True  # reading it reports the limit; skipping it could hide a history
    except MixedEncodings:  # likewise, but many binary files hold some UTF-16 too
        return _is_history_without_nuls(path, limits)
    except MalformedHistory, UsageError:
        return False


def _uncompressed(path: Path) -> Path:
    return path.with_suffix("") if path.suffix in _SUFFIXES else path


def _is_damaged(path: Path, head: bytes | None, limits: Limits) -> bool:
    """Return whether an unrecognized file is unreadable, zeroed, named as by Jepsen, or continues like a history."""
    if head is None or head.startswith(_ZEROED) or (head.strip() and _uncompressed(path).name == _HISTORY_FILES[0]):
        return True
    return any(_is_history_text(head[start:].partition(b"\n")[2], path, limits) for start in (0, len(head) // 2))


def _read_head(path: Path, limits: Limits) -> bytes | None:
    """Return the start of a file, or None if it cannot be read."""
    try:
        with open_source(path, limits) as source:
            return source.head()
    except MixedEncodings:  # `begins_like_a_history` has looked past them
        return b""
    except MalformedHistory, UsageError:
        return None


def _is_history_without_nuls(path: Path, limits: Limits) -> bool:
    with path.open("rb") as file:
        text = file.read(PIECE_BYTES).lstrip(b"\xff\xfe").replace(b"\0", b"")
    return _is_history_text(text, path, limits)


def _is_history_text(text: bytes, path: Path, limits: Limits) -> bool:
    try:
        return is_history(Source(io.BytesIO(text), str(path), limits))
    except MalformedHistory, UsageError:
        return False
