"""Resolves a compose project with `docker compose config`, and decides how each of its services runs."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Any

from ..commands.containers import Project


def read_project(
    files: Sequence[Path],
    *,
    images: Mapping[str, str],
    replace: Mapping[str, str | Mapping[str, Any] | None],
    stand_ins: Collection[str],
    jobs: Collection[str],
    as_executable: Collection[str] | bool,
) -> Project:
    """Return the project in these compose files. A stand-in is a container with `STAND_IN_COMMAND`.

    Raises:
        UsageError: Compose cannot read the files, or services cannot run. The message lists each with its remedy.
    """
    raise NotImplementedError
