"""Finds the executables of a service and their libraries, and identifies them by their contents.

These files are too large to be treated like the user's sources, so they are only compared, and never sent to a worker.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from collections import defaultdict
from pathlib import Path
from typing import Final, NoReturn

from ....histories.errors import UsageError
from ....usercode.ownership import display_path
from ...commands.description import CommandLine
from ...compose.wrappers import SHELLS
from ...platform_support import Feature, require_platform
from ..versions import digest_file, identify_code, stamp_of
from . import stub
from .program_files import HEADER_BYTES, SCRIPTS_MAX, ElfFile, parse_shebang

LINKER_VARIABLES: Final = frozenset({"LD_LIBRARY_PATH", "LD_PRELOAD"})
LISTED_LIBRARY: Final = re.compile(r"^\s*(?:\S+ => )?(/.*) \(0x[0-9a-f]+\)$", re.MULTILINE)


class Executable:
    """The program of a command.

    Attributes:
        path: Where it was found. Links are not resolved, since a program may depend on its name.
        files: The digests of the program, of its interpreters if it is a script, and of the linked libraries.
        is_installed: Whether it belongs to the computer, and not to the user's project.
        is_shell: Whether it may be a shell, or a script for one.
    """

    def __init__(self, command: CommandLine, here: Path) -> None:
        _require_stub()
        self.path = _locate(command, here)
        name = command.words[0]
        is_elsewhere = Path(name).is_absolute() and not self.path.is_relative_to(here)
        self.is_installed = command.is_python or "/" not in name or is_elsewhere
        programs = _follow_scripts(self.path, name)
        self.is_shell = any(each.name in {*SHELLS, "env"} for each in programs)
        files = [*programs, *_list_libraries(programs[-1], command)]
        self._stamps = {file: stamp_of(file) for file in files}
        self.files = {file: digest_file(file) for file in files}
        self._real_files = {file.resolve() for file in files}
        self._loaded: dict[str, str] = {}

    def identify_loaded(self, real_path: Path, here: Path) -> tuple[str, str] | None:
        """Return the name and the digest of code that the program has loaded, or None if it is among `files`.

        Raises:
            UsageError: An earlier run has loaded other contents.
        """
        if real_path in self._real_files:
            return None
        name, digest = identify_code(real_path, here)
        if self._loaded.setdefault(name, digest) != digest:
            _refuse_change(real_path)
        return name, digest

    def require_unchanged(self) -> None:
        """Raise `UsageError` if a file has other contents by now, so that all runs have the same code."""
        for file, stamp in self._stamps.items():
            if stamp_of(file) != stamp and digest_file(file) != self.files[file]:
                _refuse_change(file)


def _refuse_change(file: Path) -> NoReturn:
    raise UsageError(f"{display_path(file)} has changed since the test began; start again")


class Executables:
    """The executables of one service."""

    def __init__(self) -> None:
        self._found: dict[tuple[str | None, ...], Executable] = {}
        self._inputs: dict[Path, str] = {}

    def of(self, command: CommandLine, here: Path) -> Executable:
        """Return the program of a command, or raise `UsageError` if the simulator cannot run it."""
        key = (command.words[0], *map(command.environment.get, ("PATH", *LINKER_VARIABLES)))
        if key not in self._found:
            self._found[key] = Executable(command, here)
        return self._found[key]

    def add_input(self, file: Path) -> None:
        """Record an installed file that a command names."""
        if file not in self._inputs:
            self._inputs[file] = digest_file(file)

    def digest_own(self) -> list[str]:
        """Return the digests of the programs that are not installed."""
        return sorted({each.files[each.path] for each in self._found.values() if not each.is_installed})

    def describe(self) -> dict[str, str]:
        """Return the digests of the files by their names. Folders are left out, since they differ between computers."""
        digests = defaultdict(set)
        for files in (*(each.files for each in self._found.values()), self._inputs):
            for file, digest in files.items():
                # One interpreter has several names, and `sys.executable` is the one by which it was started.
                name = "python" if file == Path(sys.executable) else file.name
                digests[name].add(digest)
        return {name: " and ".join(sorted(each)) for name, each in digests.items()}


def _require_stub() -> None:
    require_platform(Feature.SERVICES)
    if not stub.is_supported():
        raise UsageError("a simulated executable needs an x86-64 processor; use such a computer, or `upheld live`")
    if not stub.STUB.exists():
        raise UsageError(
            "upheld was installed without the stub that runs executables; install it again with a C compiler (cc) "
            "for C23 and the Linux headers, and without UPHELD_ENGINE=pure"
        )


def _locate(command: CommandLine, here: Path) -> Path:
    name = command.words[0]
    if command.is_python:
        return Path(sys.executable)
    if "/" in name:
        path = here / name
    elif found := shutil.which(name, path=command.environment.get("PATH")):
        path = Path(found).absolute()
    else:
        raise UsageError(f"the command runs {name}, which is not on the PATH; install it, or give a path like ./{name}")
    if not os.path.isfile(path):  # noqa: PTH113  # accepts names of any length
        # With this cause, a dask worker explains which files it receives.
        raise UsageError(
            f"the command runs {name}, which was not found; build it, and name it relative to the service's file"
        ) from FileNotFoundError(path)
    return path


def _follow_scripts(path: Path, name: str) -> list[Path]:
    """Return the program, followed by the interpreters to which its `#!` line leads."""
    programs = [path]
    for _ in range(SCRIPTS_MAX + 1):
        try:
            with programs[-1].open("rb") as file:
                words = parse_shebang(file.read(HEADER_BYTES))
        except OSError as error:
            raise UsageError(f"cannot load {name}: {error}; check that it runs on this computer") from error
        if not words:
            return programs
        if not words[0].startswith("/") or not os.path.isfile(words[0]):  # noqa: PTH113  # accepts any name
            raise UsageError(f"{name} needs the interpreter {words[0]!r}, which was not found; correct its #! line")
        programs.append(Path(words[0]))
    raise UsageError(f"the #! line of {name} leads through more than {SCRIPTS_MAX} scripts; name an executable there")


def _list_libraries(path: Path, command: CommandLine) -> list[Path]:
    """Ask the program's dynamic linker for its libraries, as `ldd` does. This does not start the program."""
    name = command.words[0]
    try:
        with path.open("rb") as file:
            linker = ElfFile(file.fileno(), path.stat().st_size).interpreter
        if not linker:
            return []
        listing = subprocess.run(  # noqa: S603  # the linker of the user's program
            [linker, "--list", path.resolve()],
            env={each: value for each, value in command.environment.items() if each in LINKER_VARIABLES},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            check=False,
        )
    except ValueError as error:
        raise UsageError(f"cannot load {name}: {error}") from error
    except OSError as error:
        raise UsageError(f"cannot load {name}: {error}; check that it runs on this computer") from error
    if listing.returncode:
        problem = listing.stderr.decode(errors="replace").strip().partition("\n")[0]
        raise UsageError(f"cannot load {name}: {problem}; if it needs LD_LIBRARY_PATH, set that in the command")
    return [Path(each) for each in LISTED_LIBRARY.findall(os.fsdecode(listing.stdout))]
