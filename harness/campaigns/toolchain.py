"""The Go toolchain, the executables and the processor on which a run depends, besides its plan and its code.

The compiler and the runtime decide the order of goroutines, and the runtime chooses its hash function by the processor.
An executable and its libraries may also choose their code by the processor.
"""

from __future__ import annotations

import os
import platform
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Final

from ...histories.text import escape
from ..modules import ProgramOrigin, program_of, split_origin
from ..plan import Program
from ..programs.go.package import GoPackage, find_package
from .source import describe_executables, user_sources
lazy from ..programs.go.build import read_go_variables

GO_VARIABLES: Final = ("GOVERSION", "GOARCH", "GOAMD64", "GOEXPERIMENT")


def find_external_program(origin: str) -> ProgramOrigin | GoPackage | None:
    """Return the program of an origin that has been loaded, or else the place of the Go code that its service runs."""
    if program := program_of(origin):
        return program
    files = map(Path, user_sources(origin)) if split_origin(origin)[1] else ()
    folders = [file.parent for file in files if file.suffix == ".go" or file.name == "go.mod"]
    return GoPackage(min(folders), (".",)) if folders else None


def describe_toolchain(program: Program | ProgramOrigin | GoPackage | None) -> dict[str, str]:
    """Return the settings of the toolchain and the name of the processor, or {} unless the program is a Go package."""
    if isinstance(program, GoPackage):
        return dict(_describe_package(program))
    package = find_package(Program(program.command, "real", program.home)) if program else None
    return {} if package is None else dict(_describe_package(package))


def find_toolchain_changes(saved: Mapping[str, str], program: Program | ProgramOrigin | GoPackage | None) -> list[str]:
    """Return a phrase such as `GOVERSION go1.24.4 (now go1.25.0)` for each saved setting that has changed."""
    return _list_changes(saved, describe_toolchain(program)) if saved else []


def describe_origin_toolchain(origin: str) -> dict[str, str]:
    """Return `describe_toolchain` for the program of an origin, with the digests of its service's executables."""
    toolchain = describe_toolchain(find_external_program(origin))
    if executables := describe_executables(origin):
        toolchain |= {**executables, "processor": _name_processor()}
        # Processors of one name differ in this, and so do the digests of their runs.
        is_trapped = traps_cpuid() and "cpuid_fault" in _read_processor("flags").split()
        toolchain["cpuid"] = "trapped" if is_trapped else "not trapped"
    return toolchain


def find_origin_changes(saved: Mapping[str, str], origin: str) -> list[str]:
    """Return a phrase for each saved entry of `describe_origin_toolchain` that has changed."""
    return _list_changes(saved, describe_origin_toolchain(origin)) if saved else []


def has_platform_changed(saved: Mapping[str, str], origin: str) -> bool:
    """Return whether an entry of `describe_origin_toolchain` other than the digest of a file has changed."""
    names = (*GO_VARIABLES, "processor", "cpuid")
    return bool(find_origin_changes({name: saved[name] for name in names if name in saved}, origin))


def _list_changes(saved: Mapping[str, str], current: Mapping[str, str]) -> list[str]:
    return [
        f"{name} {saved[name] or 'unset'} (now {value or 'unset'})"
        for name, value in current.items()
        if saved.get(name, value) != value
    ]


def explain_toolchain_changes(changes: Sequence[str], *, is_different: bool) -> str:
    """Return the warning for a replay after these changes."""
    outcome = "which may be why the replay differs" if is_different else "but the replay is the same"
    return escape(f"the run was saved with {', '.join(changes)}, {outcome}")


@cache
def _describe_package(package: GoPackage) -> Mapping[str, str]:
    return {**read_go_variables(package, GO_VARIABLES), "processor": _name_processor()}


def traps_cpuid() -> bool:
    """Return False if the user wants the runs of a processor that cannot trap `cpuid`."""
    return os.environ.get("UPHELD_TRAP_CPUID") != "0"


def _read_processor(field: str) -> str:
    with suppress(OSError):  # Only Linux has this file.
        text = Path("/proc/cpuinfo").read_text(encoding="utf-8", errors="replace")
        if found := re.search(rf"(?m)^{field}\s*: (.+)", text):
            return found[1]
    return ""


def _name_processor() -> str:
    return _read_processor("model name") or platform.processor() or platform.machine()
