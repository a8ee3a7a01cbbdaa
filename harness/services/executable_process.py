"""Starts the processes of a machine that runs an executable; see `runtime.native`."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from functools import cache
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from ...histories.errors import UsageError
from ..commands.description import ClusterDescription, CommandLine
from ..programs.go.servers import ServerBuild
from ..programs.go.virtual_time import ENVIRONMENT
from .go_process import RUNTIME_VARIABLES, GoMachineProcess, go_command
from .processes import ForkServer

SOURCE = Path(__file__).parent / "runtime/executable/stub.c"
FLAGS = "-O1 -fPIE -static -nostdlib -fno-stack-protector -Wl,-Ttext-segment=0x600000000000"


@cache
def _stub() -> ServerBuild:
    """A release would have the stub and the table of calls in its wheel."""
    stub = SOURCE.with_suffix("")
    if not stub.exists() or stub.stat().st_mtime < SOURCE.stat().st_mtime:
        subprocess.run(["cc", *FLAGS.split(), SOURCE, "-o", stub], check=True)
    table = Path("/usr/include/x86_64-linux-gnu/asm/unistd_64.h").read_text()
    return ServerBuild(stub, {}, (), {int(number): name for name, number in re.findall(r"__NR_(\w+) (\d+)", table)})


def find_executable(command: CommandLine, cluster: ClusterDescription) -> str:
    name = command.words[0]
    if path := shutil.which(cluster.here / name if "/" in name else name):
        with open(path, "rb") as file:
            if file.read(5) == b"\x7fELF\x02":
                return os.path.realpath(path)
    raise UsageError(f"{name} was not found, or is a script; name the executable, or use `upheld live`")


def start_native(
    server: ForkServer, boot: dict[str, Any], path: str, command: CommandLine, cluster: ClusterDescription, folder: Path
) -> GoMachineProcess:
    environment, words = go_command(command, SimpleNamespace(arguments=command.words[1:]), cluster, folder)
    common = {name: value for name, value in environment.items() if name not in {*RUNTIME_VARIABLES, *ENVIRONMENT}}
    variables = [f"{name}={value}" for name, value in {"TZ": "UTC", **common, **command.environment}.items()]
    boot = {**boot, "executable_command": (path, [command.words[0], *words[1:]], variables)}
    return GoMachineProcess(server, boot, _stub(), CommandLine({}, ["upheld-stub"]))
