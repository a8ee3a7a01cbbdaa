"""Records the source from which each of the user's modules is compiled, so that a digest describes the code that runs."""

from __future__ import annotations

import importlib.util
import sys
import warnings
from collections import defaultdict
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cached_property, wraps
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import MAGIC_NUMBER
from pathlib import Path
from traceback import walk_stack
from types import CodeType, ModuleType
from typing import Any, Final

from .local_functions import codes
from .ownership import PACKAGE, owner

CHECKED_HASH: Final = MAGIC_NUMBER + b"\x03\0\0\0"
"""The start of a .pyc file that Python validates by a hash of its source (PEP 552)."""

IMPORTED: Final[dict[str, bytes]] = {}
"""The source of each of the user's files whose import this process has recorded."""

IMPORTED_BY: Final[defaultdict[str, set[str]]] = defaultdict(set)
"""The user's modules that each file was the first to import while it was being imported, by name or by path."""

_SPEC_FROM_FILE: Final = importlib.util.spec_from_file_location
_PINNED: Final[dict[str, bytes]] = {}
_READ: Final[set[str]] = set()


def read_source(file: str) -> bytes:
    """Return the source that this process has imported from a file, or else the one that it would import."""
    _READ.add(file)
    source = IMPORTED.get(file, _PINNED.get(file))
    return Path(file).read_bytes() if source is None else source


def sources_on_disk() -> dict[str, bytes]:
    """Return the current contents of the user's files that this process has imported or read, if they still exist."""
    sources = {}
    for file in _READ.union(IMPORTED):
        with suppress(OSError):
            sources[file] = Path(file).read_bytes()
    return sources


def has_changed(file: str, running: Sequence[CodeType]) -> bool:
    """Return whether a file has changed since it was imported, given some of the code that was compiled from it.

    If the import was not recorded, as in a notebook, or a class has outlived a reload, only a change to that code
    is found.
    """
    if file in IMPORTED and sources_on_disk().get(file) != IMPORTED[file]:
        return True
    path = Path(file)
    if not (running and path.suffix == ".py" and path.is_file()):
        return False
    try:
        with warnings.catch_warnings(action="ignore"):  # the import has shown them
            on_disk = set(codes([compile(path.read_bytes(), file, "exec", dont_inherit=True)]))
    except SyntaxError, ValueError:
        on_disk = set()
    if all(code in on_disk or _is_rewritten_by_pytest(code) for code in running):
        return False
    import psutil  # noqa: PLC0415  # slow to import, and an import hook must not resolve lazy names

    # In an older file, the difference comes from a decorator or an import hook that rewrites code.
    return bool(path.stat().st_mtime > psutil.Process().create_time())


def _is_rewritten_by_pytest(code: CodeType) -> bool:
    return any("@pytest_ar" in each.co_names for each in codes([code]))


def sources_in_use() -> dict[str, bytes]:
    """Return the sources that this process has imported or pinned, so that another one can run the same code."""
    return {**_PINNED, **IMPORTED}


def record_imports(pinned: Mapping[str, bytes] | None = None) -> None:
    """Import the user's modules with `RecordingLoader` from now on. `pinned` overrides the contents of files."""
    _PINNED.update(pinned or {})
    if RecordingLoader not in sys.meta_path:
        sys.meta_path.insert(sys.meta_path.index(PathFinder), RecordingLoader)
        importlib.util.spec_from_file_location = _recording_spec_from_file


@wraps(importlib.util.spec_from_file_location)
def _recording_spec_from_file(*arguments: Any, **keywords: Any) -> ModuleSpec | None:
    """Record a file that the user's code loads by its path, which no finder sees."""
    spec = _SPEC_FROM_FILE(*arguments, **keywords)
    if spec and type(spec.loader) is SourceFileLoader and owner(spec.loader.path) == "user":
        spec.loader = RecordingLoader(spec.name, str(Path(spec.loader.path).resolve()))
        IMPORTED_BY[_importing_file()].add(spec.loader.path)
    return spec


def _importing_file() -> str:
    files = (frame.f_code.co_filename for frame, _ in walk_stack(sys._getframe()) if frame.f_code.co_name == "<module>")  # noqa: SLF001  # no public equivalent
    return next(files, "")


class RecordingLoader(SourceFileLoader):
    """Finds and loads a module of the user. It reads the source once, and records it."""

    @classmethod
    def find_spec(cls, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        if name.partition(".")[0] == PACKAGE:
            return None
        finders = [each for each in sys.meta_path[sys.meta_path.index(cls) + 1 :] if hasattr(each, "find_spec")]
        spec = next(filter(None, (finder.find_spec(name, path, target) for finder in finders)), None)
        if spec and type(spec.loader) is SourceFileLoader and owner(spec.loader.path) == "user":
            spec.loader = cls(name, spec.loader.path)
        return spec

    @cached_property
    def _source(self) -> bytes:
        return _PINNED[self.path] if self.path in _PINNED else super().get_data(self.path)

    def exec_module(self, module: ModuleType) -> None:
        IMPORTED[self.path] = self._source
        has_plain_name = self.name.rpartition(".")[2] in {Path(self.path).stem, Path(self.path).parent.name}
        IMPORTED_BY[_importing_file()].add(self.name if has_plain_name else self.path)
        super().exec_module(module)

    def get_data(self, path: str) -> bytes:
        """Read a file. A .pyc file that is validated by time and size may be stale, so Python is made to replace it."""
        if not path.endswith(".pyc"):
            return self._source if path == self.path else super().get_data(path)
        with suppress(OSError):
            if (cached := super().get_data(path)).startswith(CHECKED_HASH):
                return cached
        return CHECKED_HASH + bytes(8)
