"""The versions of Python and of the libraries on which the runs of a service depend."""

from __future__ import annotations

import platform
from collections.abc import Iterator, Mapping
from importlib import metadata

from ...usercode.packages import package_versions


def versions_of(packages: frozenset[str]) -> dict[str, str]:
    """Return the versions of Python and of the distributions that provide these top-level packages."""
    return {"python": _version("python"), **package_versions(packages)}


def version_changes(saved: Mapping[str, str]) -> Iterator[str]:
    """Describe each saved version that differs from the installed one."""
    return (f"{name} {version} (now {now})" for name, version in saved.items() if (now := _version(name)) != version)


def _version(name: str) -> str:
    try:
        return platform.python_version() if name == "python" else metadata.version(name)
    except (metadata.PackageNotFoundError, ValueError):
        return "not installed"
