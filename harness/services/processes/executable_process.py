"""Starts the processes of a machine that runs an executable; see `runtime.executable`."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Final

from ....usercode.search_path import user_search_path
from ...campaigns.toolchain import traps_cpuid
from ...commands.console_scripts import LOCAL_PATH
from ...commands.description import ClusterDescription, CommandLine
from ...commands.interpreter import PYTHON_NAME
from ...plan import Plan
from ..description import stub
from ..description.executables import Executable
from ..description.fixed_layout import HERE, NESTED_HERE, fixed_folder, without_fixed_parents
from ..description.image import Image
from ..runtime.core.link import Boot
from .handles import ENVIRONMENT, ForkServer
from .server_process import ServerProcess, login_variables, with_fixed_paths

NAMED_TEMPORARY: Final = re.compile(r"(?<![\w.])/tmp/[^\s:,;'\"]+")
PYTHON_VARIABLES: Final = {**ENVIRONMENT, "PYTHONDONTWRITEBYTECODE": "1", "PYTHONUNBUFFERED": "1"}
"""A Python server gets the settings of the Python runtime, and must not write beside its modules."""


def executable_command(
    command: CommandLine,
    executable: Executable,
    cluster: ClusterDescription,
    folder: Path,
    plan: Plan,
    image: Image | None = None,
) -> CommandLine:
    """Return the arguments and the whole environment of a server, given its command in a `FixedLayout`."""
    name, *arguments = command.words if image else with_fixed_paths(command.words, cluster, folder)
    if executable.is_shell:  # `cd "$(dirname "$0")/.."` would otherwise lead to the root
        name, *arguments[:1] = (_nest(each) for each in (name, *arguments[:1]))
    if "/" not in command.words[0]:
        name = str(executable.path)  # the server has another PATH, and may look for its own files
    elif image:
        name = image.path_of(name)
    hash_seed = plan.python.hash_seed if plan.python else 0  # any program may start Python
    environment = {**PYTHON_VARIABLES, "PYTHONHASHSEED": str(hash_seed), "TZ": "UTC"}
    environment |= login_variables(fixed_folder(folder.name, plan.node_ids))
    if image:
        environment["PATH"] = LOCAL_PATH
        del environment["USER"]  # Docker does not set it
    environment |= command.environment
    if PYTHON_NAME.fullmatch(Path(command.words[0]).name):
        entries = command.environment.get("PYTHONPATH", "").split(os.pathsep)
        if image:
            folders = [image.absolute(each) for each in (*entries, ".") if each]
        else:
            folders = [_to_visible(Path(HERE, without_fixed_parents(each)), cluster.here) for each in entries if each]
        # As in the Python runtime, the user's own path applies. It may select another release of a library.
        inherited = [each for each in user_search_path() if Path(each) != cluster.here]
        environment["PYTHONPATH"] = os.pathsep.join([*folders, HERE, *inherited])
    return CommandLine(environment, [name, *arguments])


def _nest(word: str) -> str:
    return NESTED_HERE + word.removeprefix(HERE) if word.startswith(f"{HERE}/") else word


def _to_visible(path: Path, here: Path) -> str:
    """Return a real path in place of one that leads out of `/here`, whose parent is the root."""
    if ".." in path.parts and path.is_relative_to(HERE):
        real = Path(os.path.normpath(here / path.relative_to(HERE)))
        if not real.is_relative_to(here):
            return str(real)
    return str(path)


def _list_real_temporaries(paths: Iterable[str | Path], texts: Iterable[str]) -> list[str]:
    """Return the existing names in /tmp that these paths, or those in the texts, lead through."""
    named = [Path(each) for each in (*paths, *NAMED_TEMPORARY.findall(" ".join(texts)))]
    names = set()
    for path in (*named, *(Path(os.path.realpath(each)) for each in named)):
        match path.parts:
            case ("/", "tmp", name, *_) if os.path.lexists(Path(*path.parts[:3])):
                names.add(name)
    return sorted(names)


class ExecutableProcess(ServerProcess):
    """The processes of a machine and of the stub into which it loads an executable."""

    subject = "the stub for executables"
    start_advice = "install upheld on a file system from which programs may run"

    def __init__(
        self,
        server: ForkServer,
        boot: Boot,
        executable: Executable,
        command: CommandLine,
        sources: Iterable[str | Path],
    ) -> None:
        """Start the processes. `sources` are the real paths of the user's files that the server needs."""
        executable.require_unchanged()
        variables = [f"{name}={value}" for name, value in command.environment.items()]
        needed = [*sources, server.folder, *executable.files]
        if executable.path == Path(sys.executable):
            needed += map(Path, sys.path)
        boot.server_runtime = "executable"
        boot.executable_command = str(executable.path.resolve()), command.words, variables
        boot.real_temporaries = _list_real_temporaries(needed, [*command.words, *variables])
        boot.sums_calls = boot.is_traced
        boot.traps_cpuid = traps_cpuid()
        super().__init__(server, boot, stub.STUB, CommandLine({}, ["upheld-stub"]))
