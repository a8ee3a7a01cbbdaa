"""Loading of user modules by origin: a file path or dotted name that identifies the module in any process.

An origin may end in `@SUITE` or `:Name@SUITE`. It then stands for the system and the claims that a conformance suite
builds around the implementation in that module. One that ends in `:NAME` stands for those of the service with that name.
"""

from __future__ import annotations

import importlib
import importlib.util
import re
import sys
from hashlib import blake2b
from pathlib import Path
from types import ModuleType
from typing import Any, Final

from ..histories.errors import UsageError
from ..specs.model import Model
from ..specs.objects import model_named

SUITE_SUFFIX: Final = re.compile(r"(:[^\W\d][\w.]*)?@[a-z][a-z0-9-]*\Z")
SERVICE_SUFFIX: Final = re.compile(r"(?<=\w):[^\W\d]\w*\Z")
SERVICE_LOADER: Final = "..claims.services.loading"
SUITE_LOADER: Final = "..claims.conformance.loading"
"""The modules that build these systems. They are imported by name, because they are in a higher layer."""


def split_origin(origin: str) -> tuple[str, str]:
    """Return the file or module of an origin, and the suffix that names a conformance suite or a service, or ""."""
    suffix = SUITE_SUFFIX.search(origin) or SERVICE_SUFFIX.search(origin)
    return (origin[: suffix.start()], suffix[0]) if suffix else (origin, "")


def names_suite(origin: str) -> bool:
    return bool(SUITE_SUFFIX.search(origin))


def names_service(origin: str) -> bool:
    return bool(SERVICE_SUFFIX.search(origin))


def origin_of_file(name: str, folder: Path = Path()) -> str:
    """Return the origin with an absolute path if `name` is a Python file, relative to `folder`, and "" otherwise."""
    file, suffix = split_origin(name)
    return f"{(folder / file).resolve()}{suffix}" if file.endswith(".py") else ""


def import_origin(origin: str) -> ModuleType:
    """Import the module at `origin` once, and return it. Exceptions from the module propagate.

    Raises:
        UsageError: The file does not exist.
    """
    if names_service(origin):
        service: ModuleType = importlib.import_module(SERVICE_LOADER, __package__).service_module(origin)
        return service
    if names_suite(origin):
        module: ModuleType = importlib.import_module(SUITE_LOADER, __package__).suite_module(origin)
        return module
    if not origin.endswith(".py"):
        return importlib.import_module(origin)
    if not Path(origin).exists():
        raise UsageError(f"no such file: {display_path(origin)}")
    return _import_file(Path(origin))


def import_plugin(origin: str) -> ModuleType:
    """Import a module that the user named, and report any failure as a `UsageError`."""
    try:
        return import_origin(origin)
    except UsageError:
        raise
    except Exception as error:  # a module may raise anything
        raise _import_error(origin, error) from error


def _import_error(origin: str, error: Exception) -> UsageError:
    return UsageError(f"{display_path(origin)}: cannot be imported: {type(error).__name__}: {error}")


def load_object(source: str) -> Any:
    """Return the object that `source` names, as `file.py:Name` or `module:Name`.

    Raises:
        UsageError: `source` is malformed, or its module cannot be imported or does not define the name.
    """
    origin, colon, name = source.rpartition(":")
    if not (origin and colon and name):
        raise UsageError(f"{source!r} names no class or function; use file.py:Name or module:Name")
    origin = origin_of_file(origin) or origin
    if not is_module(origin):
        raise UsageError(f"{source}: no module named {origin}")
    target: Any = import_plugin(origin)
    for part in name.split("."):
        if not hasattr(target, part):
            defined = [
                each for each, value in vars(target).items() if getattr(value, "__module__", None) == target.__name__
            ]
            raise UsageError(
                f"{display_path(origin)} has no {name!r}; it defines {', '.join(defined) or 'no class or function'}"
            )
        target = getattr(target, part)
    return target


def load_exception_class(source: type[BaseException] | str) -> type[BaseException]:
    """Return an exception class of `--definite`, given itself or its location, or raise `UsageError`."""
    kind = load_object(source) if isinstance(source, str) else source
    if not (isinstance(kind, type) and issubclass(kind, BaseException)):
        raise UsageError(f"--definite: {source} is not an exception class; pass one such as builtins:KeyError")
    return kind


def resolve_model(model: Model[Any] | str) -> Model[Any]:
    """Return the model for a built-in model's name, for `file.py:Model`, or for a model instance.

    Raises:
        UsageError: The name is unknown or does not refer to a model.
    """
    if not isinstance(model, str):
        return model
    if ":" not in model:
        return model_named(model)
    target = load_object(model)
    try:
        instance: Model[Any] = target() if isinstance(target, type) else target
    except Exception as error:  # it may raise anything
        raise UsageError(f"{model} cannot be created without arguments: {type(error).__name__}: {error}") from error
    if missing := [name for name in ("actions", "initial", "step") if not hasattr(instance, name)]:
        raise UsageError(
            f"{model} is not a model: it has no `{missing[0]}`; a model needs `actions`, `initial` and `step`"
        )
    return instance


def display_path(path: Path | str) -> str:
    """Return `path` relative to the working directory if it is inside it, and unchanged otherwise."""
    cwd = Path.cwd()
    return str(Path(path).relative_to(cwd)) if Path(path).is_relative_to(cwd) else str(path)


def is_module(origin: str) -> bool:
    """Return whether `origin` is a Python file name or an importable module.

    If the module is found only in the working directory, that directory is added to `sys.path`.

    Raises:
        UsageError: A parent package exists, but cannot be imported.
    """
    origin, _ = split_origin(origin)
    if origin.endswith(".py"):
        return True
    if _has_spec(origin):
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
    try:
        return importlib.util.find_spec(origin) is not None
    except Exception as error:  # it imports the parent packages, which may raise anything
        if isinstance(error, ModuleNotFoundError) and f"{origin}.".startswith(f"{error.name}."):
            return False
        raise _import_error(origin, error) from error


def _import_file(path: Path) -> ModuleType:
    """Import a file once, under a name derived from its path, and make its sibling modules importable."""
    name = f"{path.stem}_{blake2b(str(path).encode(), digest_size=6).hexdigest()}"
    _add_to_import_path(path.parent)
    if name in sys.modules:
        return sys.modules[name]
    spec = importlib.util.spec_from_file_location(name, path)
    if spec is None or spec.loader is None:
        raise ImportError(f"{path} is not a Python module")
    module = sys.modules[name] = importlib.util.module_from_spec(spec)
    try:
        spec.loader.exec_module(module)
    except BaseException:
        del sys.modules[name]
        raise
    return module


def _add_to_import_path(folder: Path) -> None:
    if str(folder) not in sys.path:
        sys.path.append(str(folder))
