"""Loading of systems by origin: a file path or dotted name that identifies a module in any process.

An origin may end in `@SUITE` or `:Name@SUITE`. It then stands for the system and the claims that a conformance suite
builds around the implementation in that module. One that ends in `:NAME` stands for those of the service with that name.
In place of the module, a suite may have a program: `bin(FOLDER COMMAND...)@SUITE`, quoted as for a POSIX shell.
"""

from __future__ import annotations

import importlib
import re
import shlex
from pathlib import Path
from types import ModuleType
from typing import Any, Final, NamedTuple

from ..histories.errors import UsageError
from ..platforms.paths import relative_path
from ..specs.model import Model
from ..specs.objects import MODELS, model_named
from ..usercode.loading import import_code, is_module, load_object, reporting_import_errors, resolve_origin
from ..usercode.locations import relative_file
lazy from ..checkers.inference.named_checkers import reject_checker

SUITE_SUFFIX: Final = re.compile(r"(:[^\W\d][\w.]*)?@[a-z][a-z0-9-]*\Z")
SERVICE_SUFFIX: Final = re.compile(r"(?<=\w):[^\W\d]\w*\Z")
PROGRAM_ORIGIN: Final = re.compile(r"bin\((?P<words>.*)\)@(?P<suite>[a-z][a-z0-9-]*)", re.DOTALL)
SERVICE_LOADER: Final = "..claims.services.loading"
SUITE_LOADER: Final = "..claims.conformance.loading"
"""The modules that build these systems. They are imported by name, because they are in a higher layer."""


def split_origin(origin: str) -> tuple[str, str]:
    """Return the file or module of an origin, and the suffix that names a conformance suite or a service, or ""."""
    suffix = SUITE_SUFFIX.search(origin) or SERVICE_SUFFIX.search(origin)
    return (origin[: suffix.start()], suffix[0]) if suffix else (origin, "")


class ProgramOrigin(NamedTuple):
    """A program that implements a suite. `home` is the working directory of its command."""

    home: str
    command: tuple[str, ...]
    suite: str

    def __str__(self) -> str:
        return f"bin({shlex.join((self.home, *self.command))})@{self.suite}"


def program_of(origin: str) -> ProgramOrigin | None:
    """Return the program that an origin names, or None if it names a module.

    Raises:
        UsageError: The command is malformed.
    """
    if not (match := PROGRAM_ORIGIN.fullmatch(origin)):
        return None
    try:
        home, executable, *arguments = shlex.split(match["words"])
    except ValueError as error:
        raise UsageError(f"{origin!r} names no program; use bin(FOLDER COMMAND)@SUITE") from error
    return ProgramOrigin(home, (executable, *arguments), match["suite"])


def with_saved_suffix(name: str, saved: str) -> str:
    """Return the new location `name` of a saved origin, with the saved object and suite unless it names its own."""
    (source, suffix), saved_suffix = split_origin(name), split_origin(saved)[1]
    if suffix and not names_suite(name) and names_suite(saved):
        return name + saved_suffix[saved_suffix.index("@") :]
    return source + (suffix or saved_suffix)


def names_suite(origin: str) -> bool:
    return bool(SUITE_SUFFIX.search(origin))


def names_service(origin: str) -> bool:
    return bool(SERVICE_SUFFIX.search(origin))


def names_built_in(origin: str) -> bool:
    """Return whether an origin is a module of upheld itself, without a suite or a service."""
    return origin.partition(".")[0] == __name__.partition(".")[0] and not split_origin(origin)[1]


def names_module(origin: str) -> bool:
    """Return whether an origin names a program, or a file or module that `is_module` accepts."""
    return bool(program_of(origin)) or is_module(split_origin(origin)[0])


def origin_of_file(name: str, folder: Path = Path()) -> str:
    """Return the origin with an absolute path if `name` is a Python file or a program, relative to `folder`, or else ""."""
    if program := program_of(name):
        return str(program._replace(home=str((folder / program.home).resolve())))
    file, suffix = split_origin(name)
    return resolve_origin(file, folder) + suffix if file.endswith(".py") else ""


def relative_origin(origin: str, folder: Path) -> str:
    """Return the origin with its file, if it names one, relative to the `folder` of a run."""
    if program := program_of(origin):
        return str(program._replace(home=relative_path(program.home, folder)))
    file, suffix = split_origin(origin)
    return relative_file(file, folder) + suffix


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
    return import_code(origin)


def import_plugin(origin: str) -> ModuleType:
    """Import a module that the user named, and report any failure as a `UsageError`."""
    with reporting_import_errors(origin):
        return import_origin(origin)


def builtin_model(name: str) -> Model[Any]:
    """Return the built-in model for a test that makes its own calls, or raise `UsageError`."""
    if name not in MODELS:
        reject_checker(name)
    return model_named(name)


def resolve_model(model: Model[Any] | str) -> Model[Any]:
    """Return the model for a built-in model's name, for `file.py:Model`, or for a model instance.

    Raises:
        UsageError: The name is unknown or does not refer to a model.
    """
    if not isinstance(model, str):
        return model
    if ":" not in model:
        return builtin_model(model)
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
