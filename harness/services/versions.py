"""The versions of Python and of the libraries on which the runs of a service depend."""

from __future__ import annotations

import hashlib
import platform
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import cache
from importlib import metadata
from pathlib import Path
from typing import Final

from ...usercode.packages import package_versions
from ..plan import PREPARED_FOLDERS

DIGEST_DIGITS: Final = 12
BESIDE_DESCRIPTION: Final = "{here}/"


def versions_of(packages: frozenset[str]) -> dict[str, str]:
    """Return the versions of Python and of the distributions of these top-level packages."""
    return {"python": _version("python"), **package_versions(packages)}


def identify_code(file: Path, here: Path) -> tuple[str, str]:
    """Return the name and the version of a file. Below `here`, the name is relative, so that the project can move."""
    folder = here.resolve()
    name = f"{BESIDE_DESCRIPTION}{file.relative_to(folder)}" if file.is_relative_to(folder) else str(file)
    return name, _digest_code(file)


def _digest_code(file: Path) -> str:
    return _digest_once(file, stamp_of(file))


@cache
def _digest_once(file: Path, _stamp: object) -> str:
    return digest_file(file)


def stamp_of(file: Path) -> tuple[int, ...] | None:
    """Return a value that changes whenever the file does, or None if it is missing."""
    try:
        status = file.stat()
    except OSError:
        return None
    return status.st_ino, status.st_size, status.st_ctime_ns


def digest_file(file: Path) -> str:
    """Return the start of a file's SHA-256 digest, or "missing"."""
    with suppress(OSError):
        if file.is_file():
            with file.open("rb") as contents:
                return hashlib.file_digest(contents, "sha256").hexdigest()[:DIGEST_DIGITS]
    return "missing"


def version_changes(saved: Mapping[str, str], here: Path, folders_digest: str = "") -> Iterator[str]:
    """Describe each saved version that differs from the installed one.

    `here` is the folder of the description, and `folders_digest` that of the folders which a preparation gives now.
    """
    for name, version in saved.items():
        if name == PREPARED_FOLDERS:
            now = folders_digest or "none"
        elif name.startswith(BESIDE_DESCRIPTION):
            now = _digest_code(here / name.removeprefix(BESIDE_DESCRIPTION))
        else:
            now = _version(name)
        if now != version:
            yield f"{name} {version} (now {now})"


def _version(name: str) -> str:
    if name.startswith("/"):
        return _digest_code(Path(name))
    try:
        return platform.python_version() if name == "python" else metadata.version(name)
    except metadata.PackageNotFoundError, ValueError:
        return "not installed"
