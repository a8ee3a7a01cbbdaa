"""Resolves the argument that names a saved run: `latest`, the run's name, or a path."""

from __future__ import annotations

import json
import os
from contextlib import suppress
from glob import escape
from pathlib import Path
from typing import Final

from ..histories.errors import UsageError, input_error
from ..platforms.links import follow_link_file
from .options import STORE
lazy from ..harness.campaigns.store import Store, classify_run
lazy from ..harness.world import find_plan

PYTEST_LATEST: Final = Path(".pytest_cache/v/upheld/latest")
"""The entry of the pytest cache in which the plugin records the run of the last failed test."""


def resolve_run(name: str, store: Path, *, file: str = "") -> str:
    """Return the path that an argument stands for. A file or folder of that name wins over a run in the store.

    Args:
        name: A path, `-`, `latest` or the name of a saved run.
        store: The root folder of the store.
        file: The file to return in place of a folder that has it, such as `history.jsonl`.

    Raises:
        UsageError: There is no such file or run.
    """
    if (followed := follow_link_file(Path(name), "latest")) != Path(name):
        name = str(followed)
    is_path = name == "-" or name.endswith((".json", ".jsonl")) or os.path.lexists(name)
    path = name if is_path else str(_find_in_store(name, store))
    path = str(_original_of_copied_link(Path(path)) or path)
    return str(Path(path, file)) if file and Path(path, file).is_file() else path


def _original_of_copied_link(path: Path) -> Path | None:
    """Return the same path in the run that `latest` pointed to, if copying the store turned that link into a folder.

    The copy is one folder higher than the run, so the relative paths in its plan would miss the user's code.
    """
    with suppress(OSError):
        copy = path if path.is_dir() else path.parent
        if copy.name == "latest" and not copy.is_symlink():
            plan = find_plan(copy).path
            for other in sorted(copy.parent.glob(f"*/*/{escape(plan.name)}")):
                if other.read_bytes() == plan.read_bytes():
                    return other.parent / path.relative_to(copy)
    return None


def _find_in_store(name: str, store: Path) -> Path:
    if name == "latest" and store == STORE and (folder := _newer_pytest_failure(store / name)):
        return folder
    try:
        return Store(store).find(name)
    except UsageError as error:
        if name == "latest":
            raise UsageError(
                f"{store} holds no run 'latest'; name a run or a file, or choose another runs folder with --store"
            ) from error
        raise input_error(name, f"no such file, and {error}") from error


def _newer_pytest_failure(latest: Path) -> Path | None:
    """Return the run of the last failed test, unless it was deleted or `latest` is newer and not a witness."""
    with suppress(OSError, ValueError, TypeError):
        folder = Path(json.loads(PYTEST_LATEST.read_bytes()))
        linked = follow_link_file(latest, "latest")
        has_run = linked.is_dir() and classify_run(linked) != "witness"
        is_newer = not has_run or PYTEST_LATEST.stat().st_mtime_ns >= latest.lstat().st_mtime_ns
        if is_newer and folder.is_dir():
            return folder
    return None
