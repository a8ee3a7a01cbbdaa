"""The versions of Python and of the libraries on which the runs of a service depend."""

from __future__ import annotations

import hashlib
import platform
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from importlib import metadata
from pathlib import Path
from typing import Final

from ...usercode.packages import package_versions
from ..plan import PREPARED_FOLDERS

DIGEST_DIGITS: Final = 12


def versions_of(packages: frozenset[str], libraries: Iterable[Path] = ()) -> dict[str, str]:
    """Return the versions of Python and of the distributions of these top-level packages, and the libraries' digests."""
    digests = {str(file): digest_file(file) for file in libraries}
    return {"python": _version("python"), **package_versions(packages), **digests}


def digest_file(file: Path) -> str:
    """Return the start of a file's SHA-256 digest, or "missing"."""
    with suppress(OSError):
        if file.is_file():
            with file.open("rb") as contents:
                return hashlib.file_digest(contents, "sha256").hexdigest()[:DIGEST_DIGITS]
    return "missing"


def version_changes(saved: Mapping[str, str], folders_digest: str = "") -> Iterator[str]:
    """Describe each saved version that differs from the installed one, or from the digest of the prepared folders."""
    for name, version in saved.items():
        now = (folders_digest or "none") if name == PREPARED_FOLDERS else _version(name)
        if now != version:
            yield f"{name} {version} (now {now})"


def _version(name: str) -> str:
    if name.startswith("/"):
        return digest_file(Path(name))
    try:
        return platform.python_version() if name == "python" else metadata.version(name)
    except (metadata.PackageNotFoundError, ValueError):
        return "not installed"
