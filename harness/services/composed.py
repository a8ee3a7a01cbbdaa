"""Turns the arguments of `Service.from_compose` into those of a service."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Any

from ..commands.description import ClusterDescription


def describe_project(
    caller: Path,
    file: str | Path | Sequence[str | Path],
    *,
    images: Mapping[str, str],
    replace: Mapping[str, object],
    jobs: Collection[str],
    options: Mapping[str, Any],
) -> tuple[ClusterDescription, dict[str, Any]]:
    """Return the cluster of a compose project, and the keyword arguments of its `Service`."""
    raise NotImplementedError
