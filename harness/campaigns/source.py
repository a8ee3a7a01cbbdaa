"""A byte-level digest of the source code that determines a run: upheld's and that of the system under test."""

from __future__ import annotations

import importlib.util
import sys
from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from hashlib import blake2b
from pathlib import Path
from types import ModuleType
from typing import Final

from ..modules import import_origin, split_origin

RUNTIME_PACKAGES: Final = ("impl", "histories", "usercode", "specs", "checkers", "harness", "claims")
"""The packages of upheld that take part in running and checking."""

INSTALLED: Final = "site-packages"
"""The folder name of installed packages. They are not part of a system, even if they are inside its folder."""


def code_digest(origins: Iterable[str]) -> str:
    """Return a hexadecimal BLAKE2b digest of the source of upheld and of these modules."""
    digest = _runtime_digest().copy()
    for name, path in _sources(sorted({split_origin(origin)[0] for origin in origins})):
        digest.update(_entry(name, path))
    return digest.hexdigest()


@cache
def _runtime_digest() -> blake2b:
    """Return the hash state after upheld's own files. A process reads them once, as it imports them once."""
    digest, package = blake2b(digest_size=16), Path(__file__).parents[2]
    for subpackage in RUNTIME_PACKAGES:
        for path in sorted((package / subpackage).rglob("*.py")):
            digest.update(_entry(path.relative_to(package).as_posix(), path))
    return digest


def _entry(name: str, path: Path) -> bytes:
    content = path.read_bytes()
    return f"{name} {len(content)} ".encode() + content


def _sources(origins: Sequence[str]) -> Iterator[tuple[str, Path]]:
    """Yield each source file of these modules, with a name that does not depend on its location."""
    for origin in origins:
        if origin.endswith(".py"):
            yield from ((path.name, path) for path in _local_imports(Path(origin)))
        elif (spec := importlib.util.find_spec(origin)) is not None and spec.origin is not None:
            yield origin, Path(spec.origin)


def _local_imports(file: Path) -> list[Path]:
    """Return a file and the files in its folder that it imports from, transitively."""
    files, pending = {file}, [import_origin(str(file))]
    while pending:
        for value in list(vars(pending.pop()).values()):
            module = (
                value if isinstance(value, ModuleType) else sys.modules.get(str(getattr(value, "__module__", None)))
            )
            path = Path(getattr(module, "__file__", None) or "/")
            is_local = path.is_relative_to(file.parent) and INSTALLED not in path.parts
            if module is not None and is_local and path not in files:
                files.add(path)
                pending.append(module)
    return sorted(files)
