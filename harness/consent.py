"""Decides which code of a saved run came from elsewhere, so that a replay needs the user's consent.

A run's folder proves nothing about who wrote it. The digests of the runs that this user has saved are therefore kept in
the user's own folder.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterable, Iterator
from contextlib import suppress
from hashlib import sha256
from pathlib import Path
from typing import Final

lazy import click

from ..histories.errors import UsageError
from ..histories.text import escape
from ..usercode.ownership import display_path

CLUSTER_FILE: Final = "live.json"
"""The file beside a plan with the configuration of real servers and, as `here`, the relative working directory."""


class ConsentError(UsageError):
    """A replay would run code that came with a run from elsewhere. `problem` names that code."""

    def __init__(self, problem: str) -> None:
        super().__init__(f"{problem}; if you trust that code, pass --trust")
        self.problem = problem


def record_as_own(plan: Path) -> None:
    """Record that this user has saved a plan. If that is impossible, its replay merely asks."""
    with suppress(OSError):
        _record_file().parent.mkdir(parents=True, exist_ok=True)
        with _record_file().open("ab") as file:
            file.write(_digest(plan) + b"\n")


def require_own_code(plan: Path, origins: Iterable[str], command: str) -> None:
    """Raise `ConsentError` for the command of a plan that this user did not save, or for code in the plan's folder.

    The path of the plan is absolute, since a world may change the directory. `origins` are the files, modules and
    folders that the replay imports.
    """
    if command and not _is_own(plan):
        raise ConsentError(escape(f"{display_path(plan)} is not a run that you saved, and runs {command}"))
    folder = plan.parent.resolve()
    if folder == Path.cwd().resolve():
        return
    for origin in filter(None, origins):
        for path in _find_paths(origin):
            if path.resolve().is_relative_to(folder):
                raise ConsentError(escape(f"{display_path(plan)} imports {display_path(path)}, which came with it"))


def _find_paths(origin: str) -> Iterator[Path]:
    """Yield the existing paths that a file, a folder or the name of a module may stand for."""
    candidates = [Path(origin)]
    if all(part.isidentifier() for part in origin.split(".")):
        packages = [Path(entry, *origin.split(".")) for entry in sys.path]
        candidates += [*packages, *(each.with_suffix(".py") for each in packages)]
    return filter(os.path.exists, candidates)


def _is_own(plan: Path) -> bool:
    try:
        return _digest(plan) in _record_file().read_bytes()
    except OSError:
        return False


def _digest(plan: Path) -> bytes:
    files = [each for each in (plan, plan.with_name(CLUSTER_FILE)) if each.is_file()]
    return sha256(b"\0".join(each.read_bytes() for each in files)).hexdigest().encode()


def _record_file() -> Path:
    return Path(click.get_app_dir("upheld", roaming=False), "saved-runs")
