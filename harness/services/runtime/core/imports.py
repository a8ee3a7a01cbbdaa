"""Finds the modules that the fork server can import once for all machines.

These are the standard library and installed packages. A package is left out if its import depends on the machine (it
draws a random number, for example), or if it imports such a package or the user's own code.
"""

from __future__ import annotations

import builtins
import os
import sys
from collections import defaultdict
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Any, Final

from ....commands.console_scripts import SCRIPTS
from ..site.sitecustomize.import_hooks import HIDDEN_FRAME
from .link import LINK

UPHELD: Final = __name__.partition(".")[0]
RUNTIME: Final = __name__.rpartition(".core.")[0]
ALWAYS_SHARED: Final = frozenset({"rich"})
"""It draws only the IDs of terminal links. It is installed with upheld, and many libraries import it if it is there."""

GRPC_ADAPTER: Final = f"{RUNTIME}.grpcio"
"""It is imported with `grpc`, and never by itself, because that would share `grpc` even if it cannot be shared."""

READS_ARGUMENTS: Final = "reads the command's arguments"

_importing: Final[list[str]] = []
_unshared: Final[dict[str, str]] = {}
"""The reason for each package that cannot be shared."""
_importers: Final[dict[str, set[str]]] = defaultdict(set)


def is_standard(module: str) -> bool:
    """Return whether a module belongs to the standard library or to upheld."""
    package = module.partition(".")[0]
    return package in sys.stdlib_module_names or package == UPHELD


@cache
def library_folders() -> tuple[str, ...]:
    return tuple(f"{each}/" for each in sys.path if any(Path(each).glob("*.dist-info")))


def is_library_file(file: str) -> bool:
    """Return whether a file belongs to an installed package, as its console scripts do."""
    return file.startswith(library_folders()) or file.rpartition("/")[0] == SCRIPTS


def current_import() -> str:
    """Return the innermost module that is being imported, or "" if there is none or imports are not reported."""
    return _importing[-1] if _importing else ""


def note_machine_dependence(reason: str) -> None:
    """Record that the import in progress, if any, has used something that differs between machines."""
    if _importing:
        _unshare(current_import().partition(".")[0], reason)


def machine_dependent(function: Callable[..., Any], reason: str) -> Callable[..., Any]:
    """Return a wrapper that calls `note_machine_dependence` before `function`."""

    def wrapper(*arguments: Any, **keywords: Any) -> Any:
        note_machine_dependence(reason)
        return function(*arguments, **keywords)

    return wrapper


def _unshare(package: str, reason: str) -> None:
    if package not in _unshared and package not in ALWAYS_SHARED and not is_standard(package):
        _unshared[package] = reason
        for importer in sorted(_importers[package]):
            _unshare(importer, f"imports {package}")


def _note_import(package: str) -> None:
    if _importing:
        _importers[package].add(current_import().partition(".")[0])
    if package in _unshared:
        note_machine_dependence(f"imports {package}")


class _Arguments(list[str]):
    """A `sys.argv` that notes each use, except that of the program's name."""

    __iter__ = machine_dependent(list.__iter__, READS_ARGUMENTS)
    __len__ = machine_dependent(list.__len__, READS_ARGUMENTS)
    __contains__ = machine_dependent(list.__contains__, READS_ARGUMENTS)
    copy = machine_dependent(list.copy, READS_ARGUMENTS)
    index = machine_dependent(list.index, READS_ARGUMENTS)

    def __bool__(self) -> bool:
        return super().__len__() > 0

    def __getitem__(self, index: Any) -> Any:
        if index != 0:
            note_machine_dependence(READS_ARGUMENTS)
        return super().__getitem__(index)


def report_imports(note_changes: Callable[[], None]) -> None:
    """From now on, tell the simulator about each module that can be shared, and why others cannot.

    `note_changes` is called whenever an import begins or ends, to find dependence that no replaced function sees.
    """
    bootstrap: Any = sys.modules["_frozen_importlib"]
    environ: Any = type(os.environ)
    load, import_statement, get_variable = bootstrap._find_and_load, builtins.__import__, environ.__getitem__
    variables = dict(os.environ)
    names: list[str] = []

    def find_and_load(name: str, importer: Any) -> Any:
        package = name.partition(".")[0]
        _note_import(package)
        note_changes()
        _importing.append(name)
        if not name.startswith(GRPC_ADAPTER):
            names.append(name)
        try:
            with HIDDEN_FRAME:
                module = load(name, importer)
            if (file := getattr(module, "__file__", None)) and not is_library_file(file):
                _unshare(package, "has modules that are not installed")
            elif name == package and not is_standard(package):
                LINK.emit("uses", package)
            return module
        finally:
            note_changes()
            _importing.pop()
            if not _importing:
                shared = [each for each in names if each in sys.modules and each.partition(".")[0] not in _unshared]
                LINK.emit("imported", shared, dict(_unshared))
                names.clear()

    def noting_import(name: str, *arguments: Any, **keywords: Any) -> Any:
        if not any(arguments[3:]):  # the level of a relative import
            _note_import(name.partition(".")[0])
        with HIDDEN_FRAME:
            return import_statement(name, *arguments, **keywords)

    def noting_variable(self: Any, key: Any) -> Any:
        if os.fsdecode(key) in LINK.command_variables:  # even if this machine does not have it
            note_machine_dependence(f"reads the variable {os.fsdecode(key)}")
        value = get_variable(self, key)
        if variables.get(os.fsdecode(key)) != os.fsdecode(value):
            note_machine_dependence(f"reads the variable {os.fsdecode(key)}")
        return value

    bootstrap._find_and_load, environ.__getitem__ = find_and_load, noting_variable
    vars(builtins)["__import__"] = noting_import
    if LINK.command_variables:
        environ.__iter__ = machine_dependent(environ.__iter__, "reads all variables")
    if LINK.commands_have_arguments:
        sys.argv = _Arguments(sys.argv)
    for package in LINK.shadowed_modules:
        _unshare(package, "is also on the PYTHONPATH of a command")
