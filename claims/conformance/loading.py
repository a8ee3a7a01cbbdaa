"""Building the system and the claims of a suite around the implementation in a user's module.

The origin `my_raft.py@raft`, or `my_raft.py:Name@raft`, stands for the result. Saved plans and worker processes use it.
For a program, it is a `ProgramOrigin`.
"""

from __future__ import annotations

import os
from collections.abc import Sequence
from functools import cache
from pathlib import Path
from types import ModuleType
from typing import Final

from ...harness.modules import ProgramOrigin, import_plugin, origin_of_file, program_of, split_origin
from ...harness.services.description.definition import Service
from ...harness.system import System
from ...harness.traits import SUITE_TRAITS, TRAITS_ATTRIBUTE
from ...histories.errors import UsageError
from ...platforms import shell
from ...usercode.loading import is_module, load_object, split_source
from ...usercode.locations import relative_word
from ...usercode.ownership import display_path
from .catalog import suite_named
from .description import build_described
from .exceptions import with_exception_claim
from .implementation import Implementation
from .suite import SERVICE_SUITES, Suite, SuiteClaim
lazy from ...harness.programs.bridge.connection import Connection
lazy from ...harness.programs.bridge.pool import connect, forget_programs
lazy from ...harness.programs.go.package import GoPackage
lazy from ...harness.programs.labs.build import is_lab
lazy from .programs import build_for_program
lazy from .services import build_for_service

PACKAGE: Final = __name__.partition(".")[0]


def suite_origin(suite: Suite, source: str, folder: Path = Path()) -> str:
    """Return the origin for a suite and a file or module, which may be followed by `:Name`."""
    origin = f"{source}@{suite.name}"
    return origin_of_file(origin, folder) or origin


def program_origin(
    suite: Suite, command: str | Sequence[str], folder: Path = Path(), *, lab_options: Sequence[str] = ()
) -> str:
    """Return the origin for a suite and a command that runs in `folder`. The program will be read from disk again.

    Raises:
        UsageError: The command is empty or cannot be split into words, or has `lab_options` but is not a lab.
    """
    home = folder.resolve()
    try:
        if isinstance(command, str):
            command = [command] if os.path.isfile(home / command) else shell.split(command)  # noqa: PTH113  # accepts names of any length
    except ValueError as error:
        raise UsageError(f"--bin {command}: {error}; quote it as in a shell") from error
    if not command:
        raise UsageError("the command is empty; pass the program, as in --bin ./node")
    if lab_options and not is_lab(GoPackage(home / command[0], (".",))):
        raise UsageError(
            f"--lab needs the folder of a Raft lab, but {command[0]} has no Go file with its function Make"
        )
    command = [*command, *lab_options]
    forget_programs()
    return str(ProgramOrigin(str(home), tuple(relative_word(word, home) for word in command), suite.name))


def skeleton_hint(suite: Suite) -> str:
    """Return where to find a file to start from."""
    stem = f"examples/suites/{(suite.skeleton or suite.name).replace('-', '_')}"
    hint = f"`upheld examples` writes a skeleton to {stem}.py"
    if suite.takes_log:
        hint += f". For a log without a key-value store, such as a library, start from {stem}_log.py"
    return hint


def suite_module(origin: str) -> ModuleType:
    """Return a module with the `SYSTEM` and the `CLAIMS` that an origin stands for.

    Raises:
        UsageError: The suite is unknown, or the module does not have exactly one implementation for it.
    """
    program = program_of(origin)
    return _program_module(suite_named(program.suite).name, connect(program)) if program else _python_module(origin)


@cache
def _program_module(suite_name: str, connection: Connection) -> ModuleType:
    name = f"{connection.executable.stem}-as-{suite_name}"
    return _as_module(name, *build_for_program(suite_named(suite_name), name, connection))


@cache
def _python_module(origin: str) -> ModuleType:
    source, suffix = split_origin(origin)
    attribute, _, suite_name = suffix.removeprefix(":").partition("@")
    suite = suite_named(suite_name)
    if not is_module(split_source(source)[0]):
        if os.path.exists(source):  # noqa: PTH110  # accepts names of any length
            raise UsageError(f"{source} is not Python; pass the command that runs it with --bin (docs/languages.md)")
        raise UsageError(f"no such file or module: {source}")
    variable = attribute or _only_implementation(suite, source)
    target = load_object(f"{source}:{variable}")
    stem = Path(source).stem if source.endswith(".py") else source.rpartition(".")[2]
    name = "reference" if f"{source}:{attribute}" == suite.reference else ".".join(filter(None, (stem, attribute)))
    name, implementation = f"{name}-as-{suite.name}", suite.prepare(target)
    if isinstance(implementation, Implementation) and isinstance(implementation.nodes, Service):
        reference = f"{source}:{variable}{'.nodes' if target is implementation else ''}"
        return _as_module(origin, *build_for_service(suite, name, implementation, reference))
    return _as_module(origin, *build_described(suite, name, implementation))


def _as_module(name: str, system: System, claims: Sequence[SuiteClaim]) -> ModuleType:
    module = ModuleType(name)
    vars(module).update(SYSTEM=system, CLAIMS=with_exception_claim(claims))
    setattr(module, TRAITS_ATTRIBUTE, SUITE_TRAITS)
    return module


def _only_implementation(suite: Suite, source: str) -> str:
    """Return the name of the module's `Implementation`, or else of its service, or of a class that it defines or imports."""
    module = import_plugin(source)
    found = {name: value for name, value in vars(module).items() if suite.is_implementation(value)}
    described = {name: value for name, value in found.items() if isinstance(value, Implementation)}
    defined = {name: value for name, value in found.items() if getattr(value, "__module__", "") == module.__name__}
    imported = {name: value for name, value in found.items() if value.__module__.partition(".")[0] != PACKAGE}
    services = {name: value for name, value in found.items() if isinstance(value, Service)}
    default = {name: value for name, value in services.items() if name == "SERVICE"}
    candidates = described or default or services or defined or imported
    file = display_path(source)
    if not candidates:
        hint = skeleton_hint(suite)
        if suite.name in SERVICE_SUITES:
            hint += ". A server with its own sockets needs no rewrite: describe it as a Service (docs/services.md)"
        raise UsageError(f"{file} defines no implementation; the suite {suite.name} takes {suite.takes}; {hint}")
    if len(set(map(id, candidates.values()))) > 1:
        raise UsageError(
            f"{file} defines several implementations: {', '.join(candidates)}; "
            f"name one, as in {file}:{next(iter(candidates))}"
        )
    return next(iter(candidates))
