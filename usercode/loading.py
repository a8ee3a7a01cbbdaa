"""Imports the user's code, which is named as `file.py:Name` or `module:Name`.

Such a name is a *source*, and its file or module is the *origin*. A file is one module, whether it is named by its path
or imported, and in whichever order. Otherwise its classes would exist twice, and `except` and `isinstance` would not
recognize them.
"""

from __future__ import annotations

import importlib
import importlib.util
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from hashlib import blake2b
from importlib.abc import Loader
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path
from types import ModuleType
from typing import Any, Final

from ..histories.errors import UsageError
from .blame import format_exception, is_stop, user_location
from .local_functions import LOCALS, rebuild_local_function
from .ownership import display_path
from .sources import RecordingLoader, record_imports


def resolve_origin(name: str, folder: Path = Path()) -> str:
    """Return the absolute path of a Python file relative to `folder`. A module name is returned unchanged."""
    return str((folder / name).resolve()) if name.endswith(".py") else name


def import_code(origin: str) -> ModuleType:
    """Import the module with this name or absolute path. Exceptions from the module propagate.

    Raises:
        UsageError: The file does not exist.
    """
    record_imports()
    if not origin.endswith(".py"):
        return importlib.import_module(origin)
    if not Path(origin).exists():
        raise UsageError(f"no such file: {display_path(origin)}")
    return _import_file(Path(origin))


@contextmanager
def reporting_import_errors(origin: str) -> Iterator[None]:
    """Report an exception in the block as a `UsageError` that says why `origin` cannot be imported."""
    try:
        yield
    except BaseException as error:
        if is_stop(error) or (isinstance(error, UsageError) and not user_location(error)):
            raise
        if isinstance(error, UsageError):  # the file has called upheld, which says what is wrong
            raise UsageError(f"{user_location(error)}: {error}") from error
        location = f" (at {user_location(error)})" if user_location(error) else ""
        raise UsageError(f"{display_path(origin)}: cannot be imported: {format_exception(error)}{location}") from error


def load_module(name: str, folder: Path = Path()) -> ModuleType:
    """Import a module, or a file relative to `folder`.

    Raises:
        UsageError: It does not exist, or raises an exception.
    """
    origin = resolve_origin(name, folder)
    if not is_module(origin):
        raise UsageError(f"no module named {name}; name an importable module or a .py file")
    with reporting_import_errors(origin):
        return import_code(origin)


def load_object(source: str, folder: Path = Path(), *, default: str = "") -> Any:
    """Return the object that `source` names. `default` is its name if the source is only a file or module.

    Raises:
        UsageError: `source` is malformed, or its module cannot be imported or does not define the name.
    """
    origin, name = split_source(source)
    if not (origin and (name := name or default)):
        raise UsageError(f"{source!r} names no class or function; use file.py:Name or module:Name")
    module = load_module(origin, folder)
    target: Any = module
    for part in name.partition(LOCALS)[0].split("."):
        if not hasattr(target, part):
            defined = ", ".join(definitions_of(module)) or "no class or function"
            raise UsageError(f"{display_path(resolve_origin(origin, folder))} has no {name!r}; it defines {defined}")
        target = getattr(target, part)
    if LOCALS in name and (target := rebuild_local_function(target, name)) is None:
        raise UsageError(f"{source} is gone, is ambiguous or uses local variables; name a function at module level")
    return target


def split_source(source: str) -> tuple[str, str]:
    """Return the origin of a source, and the name after the colon or "". A Windows drive is part of the origin."""
    origin, colon, name = source.rpartition(":")
    return (origin, name) if colon and not {"/", "\\"} & set(name) else (source, "")


def definitions_of(module: ModuleType) -> dict[str, Any]:
    """Return the classes and functions that a module defines, by name."""
    return {name: each for name, each in vars(module).items() if getattr(each, "__module__", "") == module.__name__}


def load_exception_class(source: type[BaseException] | str) -> type[BaseException]:
    """Return an exception class of `--definite`, given itself or its source, or raise `UsageError`."""
    kind = load_object(source) if isinstance(source, str) else source
    if not (isinstance(kind, type) and issubclass(kind, BaseException)):
        raise UsageError(f"--definite: {source} is not an exception class; pass one such as builtins:KeyError")
    return kind


def is_module(origin: str) -> bool:
    """Return whether `origin` is a Python file name or an importable module.

    If the module is found only in the working directory, that directory is added to `sys.path`.

    Raises:
        UsageError: A parent package exists, but cannot be imported.
    """
    record_imports()
    if origin.endswith(".py") or _has_spec(origin):
        return True
    original_path = list(sys.path)
    _add_to_import_path(Path.cwd())
    if _has_spec(origin):
        return True
    sys.path[:] = original_path  # a misspelled name must not change the import path
    return False


def _has_spec(origin: str) -> bool:
    if not all(origin.split(".")):
        return False
    if origin in sys.modules:
        return getattr(sys.modules[origin], "__spec__", None) is not None
    with reporting_import_errors(origin):  # `find_spec` imports the parent packages
        try:
            return importlib.util.find_spec(origin) is not None
        except ModuleNotFoundError as error:
            if f"{origin}.".startswith(f"{error.name}."):
                return False
            raise


def _import_file(path: Path) -> ModuleType:
    """Import a file unless it is already imported, and make its sibling modules importable.

    The module is always registered under a name derived from its path, which is the same in every process. That is also
    its own name if another file owns the plain one.
    """
    _add_to_import_path(path.parent)
    hashed_name = _hashed_name(path)
    if hashed_name in sys.modules:
        return sys.modules[hashed_name]
    _FINDER.watch(path)
    if (module := _find_imported(path)) is not None:
        return sys.modules.setdefault(hashed_name, module)
    name = path.stem if _owns_plain_name(path) else hashed_name
    loader: Any = RecordingLoader(name, str(path))  # the stubs ask for `load_module`, which Python 3.15 removed
    spec = importlib.util.spec_from_file_location(name, path, loader=loader)
    assert spec is not None
    assert spec.loader is not None
    module = sys.modules[name] = sys.modules[hashed_name] = importlib.util.module_from_spec(spec)
    try:
        spec.loader.exec_module(module)
    except BaseException:
        for each in [each for each, value in sys.modules.items() if value is module]:
            del sys.modules[each]
        raise
    return module


def _hashed_name(path: Path) -> str:
    return f"{path.stem}_{blake2b(str(path).encode(), digest_size=6).hexdigest()}"


def _find_imported(path: Path) -> ModuleType | None:
    return next((each for each in list(sys.modules.values()) if _is_file(file_of(each), path)), None)


def _owns_plain_name(path: Path) -> bool:
    if not path.stem.isidentifier() or path.stem in sys.modules:
        return False
    return _is_file(getattr(importlib.util.find_spec(path.stem), "origin", None) or "", path)


def _is_file(file: str, path: Path) -> bool:
    return file.endswith(path.name) and Path(file).resolve() == path


def file_of(module: object) -> str:
    """Return the file of an entry in `sys.modules`, or "". A lazy module is not loaded by this."""
    file = object.__getattribute__(module, "__dict__").get("__file__") if issubclass(type(module), ModuleType) else ""
    return file if isinstance(file, str) else ""


def _add_to_import_path(folder: Path) -> None:
    if str(folder) not in sys.path:
        sys.path.append(str(folder))


class _LoadedFileFinder(Loader):
    """Gives an `import` the existing module of a file that was loaded by path, under any name such as `package.file`."""

    def __init__(self) -> None:
        self._names: set[str] = set()

    def watch(self, path: Path) -> None:
        self._names.add(path.parent.name if path.stem == "__init__" else path.stem)
        if self not in sys.meta_path:
            sys.meta_path.insert(sys.meta_path.index(PathFinder), self)

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        is_watched = name.rpartition(".")[2] in self._names and target is None  # a reload has a target
        spec = PathFinder.find_spec(name, path) if is_watched else None
        if spec is None or spec.origin is None:
            return None
        if (module := sys.modules.get(_hashed_name(Path(spec.origin).resolve()))) is not None:
            spec.loader, spec.loader_state = self, module
        return spec

    def exec_module(self, module: ModuleType) -> None:
        assert module.__spec__ is not None
        sys.modules[module.__name__] = module.__spec__.loader_state  # an import returns this entry


_FINDER: Final = _LoadedFileFinder()
