"""The versions of Python and of the libraries on which the runs of a service depend."""

from __future__ import annotations

import platform
from collections.abc import Iterator, Mapping
from functools import cache
from importlib import metadata


@cache
def versions_of(packages: frozenset[str]) -> dict[str, str]:
    """Return the versions of Python and of the distributions that provide these top-level packages."""
    names = {each.name for each in metadata.distributions() if packages & _packages_of(each)} if packages else set()
    return {name: _version(name) for name in ("python", *sorted(filter(None, names)))}


def version_changes(saved: Mapping[str, str]) -> Iterator[str]:
    """Describe each saved version that differs from the installed one."""
    return (f"{name} {version} (now {now})" for name, version in saved.items() if (now := _version(name)) != version)


def _packages_of(distribution: metadata.Distribution) -> set[str]:
    lines = (distribution.read_text("top_level.txt") or distribution.read_text("RECORD") or "").splitlines()
    return {line.partition("/")[0].partition(".")[0] for line in lines}


def _version(name: str) -> str:
    try:
        return platform.python_version() if name == "python" else metadata.version(name)
    except (metadata.PackageNotFoundError, ValueError):
        return "not installed"
