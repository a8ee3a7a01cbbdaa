"""Modules of users, by their origin: the path of a Python file, or a dotted name. An origin finds its module in any process."""

from __future__ import annotations

import importlib
import importlib.util
import sys
from hashlib import blake2b
from pathlib import Path
from types import ModuleType
from typing import Any

from ..histories.errors import UsageError
from ..specs.model import Model
from ..specs.objects import model_named


def origin_of_file(name: str) -> str:
    """The absolute path, where the name is that of a Python file; otherwise ""."""
    return str(Path(name).resolve()) if name.endswith(".py") else ""


def import_origin(origin: str) -> ModuleType:
    """The module at that origin, imported once; whatever it raises comes through.

    Raises:
        UsageError: there is no such file.
    """
    if not origin.endswith(".py"):
        return importlib.import_module(origin)
    if not Path(origin).exists():
        raise UsageError(f"there is no file {as_typed(origin)}")
    return _import_file(Path(origin))


def import_plugin(origin: str) -> ModuleType:
    """`import_origin` of what a user has named: whatever goes wrong is a `UsageError`."""
    try:
        return import_origin(origin)
    except UsageError:
        raise
    except Exception as error:  # a module may raise anything
        raise UsageError(f"{as_typed(origin)}: cannot be imported: {type(error).__name__}: {error}") from error


def fetch(source: str) -> Any:
    """What a source names.

    Raises:
        UsageError: it is no source, its module cannot be imported, or has nothing of that name.
    """
    origin, colon, name = source.rpartition(":")
    if not (origin and colon and name):
        raise UsageError(f"{source!r} names no class or function; say which, as in file.py:Name or module:Name")
    origin = origin_of_file(origin) or origin
    if not is_module(origin):
        raise UsageError(f"{source}: there is no module {origin}")
    found: Any = import_plugin(origin)
    for part in name.split("."):
        if not hasattr(found, part):
            own = [each for each, value in vars(found).items() if getattr(value, "__module__", None) == found.__name__]
            raise UsageError(f"{as_typed(origin)} has no {name!r}; it has {', '.join(own) or 'nothing of its own'}")
        found = getattr(found, part)
    return found


def model_of(model: Model[Any] | str) -> Model[Any]:
    """The model itself, the shipped one of that name, or that of `file.py:Model`.

    Raises:
        UsageError: there is none of that name, or what has it is no model.
    """
    if not isinstance(model, str):
        return model
    if ":" not in model:
        return model_named(model)
    found = fetch(model)
    try:
        made: Model[Any] = found() if isinstance(found, type) else found
    except Exception as error:  # it may raise anything
        raise UsageError(f"{model} cannot be made without arguments: {type(error).__name__}: {error}") from error
    if lacking := [name for name in ("actions", "initial", "step") if not hasattr(made, name)]:
        raise UsageError(
            f"{model} is no model, since it has no `{lacking[0]}`; a model has `actions`, `initial` and `step`"
        )
    return made


def as_typed(path: Path | str) -> str:
    """A path as somebody would type it in this folder."""
    here = Path.cwd()
    return str(Path(path).relative_to(here)) if Path(path).is_relative_to(here) else str(path)


def is_module(origin: str) -> bool:
    """Whether there may be a module: a file, or what is found from here, too."""
    if origin.endswith(".py"):
        return True
    if _is_found(origin):
        return True
    before = list(sys.path)
    _reach(Path.cwd())
    if _is_found(origin):
        return True
    sys.path[:] = before  # a misspelt name opens no folder to imports
    return False


def _is_found(origin: str) -> bool:
    try:
        return importlib.util.find_spec(origin) is not None
    except (ImportError, ValueError):  # a parent is missing, or the name is none
        return False


def _import_file(path: Path) -> ModuleType:
    """Import a file under a name that its path decides, so that it is imported once; its neighbours can be imported."""
    name = f"{path.stem}_{blake2b(str(path).encode(), digest_size=6).hexdigest()}"
    if name in sys.modules:
        return sys.modules[name]
    spec = importlib.util.spec_from_file_location(name, path)
    if spec is None or spec.loader is None:
        raise ImportError(f"{path} is no Python module")
    _reach(path.parent)
    module = sys.modules[name] = importlib.util.module_from_spec(spec)
    try:
        spec.loader.exec_module(module)
    except BaseException:
        del sys.modules[name]
        raise
    return module


def _reach(folder: Path) -> None:
    """Let modules in that folder be imported, after all others."""
    if str(folder) not in sys.path:
        sys.path.append(str(folder))
