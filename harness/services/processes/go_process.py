"""Starts the processes of a machine that runs a Go server; see `runtime.go`."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from ...commands.description import ClusterDescription, CommandLine
from ...commands.go_run import GoProgram
from ...plan import Plan
from ...programs.go.servers import ServerBuild
from ...programs.go.virtual_time import ENVIRONMENT
from ..description.fixed_layout import EXECUTABLE, fixed_folder
from ..runtime.core.link import Boot
from .handles import ForkServer
from .server_process import ServerProcess, login_variables, with_fixed_paths

RUNTIME_VARIABLES: Final = {"GOGC": "off", "GOMEMLIMIT": "2GiB", "GOTRACEBACK": "single", "GOMAXPROCS": "1"}
"""A command cannot change these. The runtime collects garbage only between steps, unless the heap reaches the limit."""


def go_command(
    command: CommandLine, program: GoProgram, cluster: ClusterDescription, folder: Path, plan: Plan
) -> CommandLine:
    """Return the arguments and the whole environment of a server, given its command in a `FixedLayout`."""
    words = command.words[len(command.words) - len(program.arguments) :]
    debugging = [command.environment.get("GODEBUG"), ENVIRONMENT["GODEBUG"]]
    environment = {
        **ENVIRONMENT,
        **login_variables(fixed_folder(folder.name, plan.node_ids)),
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
        super().__init__(server, boot, build.executable, CommandLine(environment, command.words))
