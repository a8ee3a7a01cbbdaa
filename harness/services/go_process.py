"""Starts the processes of a machine that runs a Go server; see `runtime.go`."""

from __future__ import annotations

import struct
from functools import cache
from mmap import ACCESS_READ, mmap
from pathlib import Path
from typing import Final

from ..commands.description import ClusterDescription, CommandLine
from ..commands.go_run import GoProgram
from ..programs.go.servers import ServerBuild
from ..programs.go.virtual_time import ENVIRONMENT
from .fixed_layout import EXECUTABLE
from .processes import ForkServer
from .runtime.link import Boot
from .server_process import ServerProcess, login_variables, with_fixed_paths

RUNTIME_VARIABLES: Final = {"GOGC": "off", "GOMEMLIMIT": "2GiB", "GOTRACEBACK": "single", "GOMAXPROCS": "1"}
"""A command cannot change these. The runtime collects garbage only between steps, unless the heap reaches the limit."""

CLOCK_SYMBOLS: Final = (b"runtime.faketime", b"runtime.upheld")
SIGNAL_SYMBOLS: Final = (b"runtime.sig", b"runtime.allgs", b"os/signal.loop")
SHT_SYMTAB: Final = 2


@cache
def _find_addresses(executable: Path, symbols: tuple[bytes, ...]) -> tuple[int, ...]:
    """Return the address of each symbol, or 0, in a server's build, a 64-bit ELF file with fixed addresses."""
    with executable.open("rb") as file, mmap(file.fileno(), 0, access=ACCESS_READ) as elf:
        table, entry_bytes, entries = struct.unpack_from("=40xQ10xHH", elf)
        sections = [struct.unpack_from("=4xI16xQQI", elf, table + index * entry_bytes) for index in range(entries)]
        _, start, size, names_index = next(each for each in sections if each[0] == SHT_SYMTAB)
        _, names_start, names_size, _ = sections[names_index]
        names = elf[names_start : names_start + names_size]
        address_by_name_offset = dict(struct.iter_unpack("=I4xQ8x", elf[start : start + size]))
    offsets = [names.find(b"\0%b\0" % name) for name in symbols]
    return tuple(0 if offset < 0 else address_by_name_offset[offset + 1] for offset in offsets)


def go_command(command: CommandLine, program: GoProgram, cluster: ClusterDescription, folder: Path) -> CommandLine:
    """Return the arguments and the whole environment of a server, given its command in a `FixedLayout`."""
    words = command.words[len(command.words) - len(program.arguments) :]
    debugging = [command.environment.get("GODEBUG"), ENVIRONMENT["GODEBUG"]]
    environment = {
        **ENVIRONMENT,
        **login_variables(folder.name),
        **command.environment,
        **RUNTIME_VARIABLES,
        "GODEBUG": ",".join(filter(None, debugging)),
    }
    return CommandLine(environment, [EXECUTABLE, *with_fixed_paths(words, cluster, folder)])


class GoMachineProcess(ServerProcess):
    """The processes of a machine and of its Go server."""

    subject = "the Go server"
    start_advice = "check its command, GOOS and GOARCH"

    def __init__(self, server: ForkServer, boot: Boot, build: ServerBuild, command: CommandLine) -> None:
        environment = {**command.environment, "UPHELD_SEED": str(boot.seed)}
        boot.server_runtime = "go"
        boot.go_modules = build.modules
        boot.go_system_calls = build.system_calls
        boot.go_clock_addresses = _find_addresses(build.executable, CLOCK_SYMBOLS)
        boot.go_signal_addresses = _find_addresses(build.executable, SIGNAL_SYMBOLS)
        super().__init__(server, boot, build.executable, CommandLine(environment, command.words))
