"""The runtimes that digest and start the programs of a service's commands; see `startup.Runtime`."""

from __future__ import annotations

import os
from functools import partial
from pathlib import Path
from typing import Final

from ....histories.errors import UsageError
from ....histories.trace import CALL_CHECKSUM, LOADED_CODE
from ....usercode.digests import record_input
from ....usercode.sources import record_imports
from ...commands.console_scripts import is_console_script
from ...commands.description import ClusterDescription, CommandLine
from ...commands.go_run import GoProgram, read_go_run
from ...platform_support import Feature, require_platform
from ...programs.go.package import GoPackage
from ...programs.go.servers import ServerBuild, build_server
from ..description.definition import Service, node_names, role_of
from ..description.executables import LINKER_VARIABLES, Executable, Executables
from ..description.fixed_layout import FixedLayout
from ..description.image import Image
from ..description.layout import Layout, read_program
from ..description.program_inputs import list_named_files, record_inputs, record_modules
from ..processes.executable_process import ExecutableProcess, executable_command
from ..processes.go_process import GoMachineProcess, go_command
from ..processes.handles import MachineProcess
from ..runtime.core.link import Boot
from ..versions import BESIDE_DESCRIPTION
from .startup import CommandNode, CommandRun, NodeRecord, Runtime

HARMLESS_VARIABLES: Final = frozenset({"PYTHONPATH", "PYTHONUNBUFFERED", "PYTHONDONTWRITEBYTECODE"})


class Programs:
    """The programs of one service. Each is found or built once, so that all runs have the same code."""

    def __init__(self) -> None:
        self.executables = Executables()
        self._builds: dict[GoPackage, ServerBuild] = {}
        self._images: dict[str, Image] = {}

    def describe_nodes(self, service: Service, cluster: ClusterDescription, layout: Layout) -> dict[str, NodeRecord]:
        fixed = FixedLayout(cluster, service.addresses, list(layout.commands)).commands
        records = {}
        for node, command in layout.commands.items():
            runtime = self._runtime_of(node, command, cluster)
            records[node] = NodeRecord(command, fixed[node], runtime, role_of(service, node))
        return records

    def record(self, service: Service, cluster: ClusterDescription) -> None:
        """Make the nodes' programs part of the user's code, or raise `UsageError` if the simulator cannot run one."""
        layout = Layout(cluster, service.addresses, node_names(service))
        for name, node in self.describe_nodes(service, cluster, layout).items():
            if service.invariant and (kind := node.runtime.server_kind):
                raise UsageError(
                    f"an `invariant` cannot see the state of {kind}; use `always` or a `model` in its place"
                )
            if name not in cluster.stand_ins:  # its function is in the describing file
                node.runtime.record(node.command, cluster)

    def _runtime_of(self, node: str, command: CommandLine, cluster: ClusterDescription) -> Runtime:
        container = cluster.container_of(node)
        image = self._images.setdefault(node, Image(container)) if container else None
        match cluster.runtime_of(node, command):
            case "python":
                return _PythonRuntime(image)
            case "go":
                return _GoRuntime(self._builds, image)
            case "executable":
                return _ExecutableRuntime(self.executables, image)


def list_rewritten_paths(service: Service, cluster: ClusterDescription) -> dict[str, list[str]]:
    """Return for each Python node the paths of its image that are replaced in its command."""
    rewritten = {}
    for node, command in Layout(cluster, service.addresses, node_names(service)).commands.items():
        container = cluster.container_of(node)
        if container is None or cluster.runtime_of(node, command) != "python":
            continue
        image = Image(container)
        texts = [*command.words[1:], *command.environment.values()]
        rewritten[node] = list(dict.fromkeys(path for text in texts for path in image.find_paths(text)))
    return rewritten


class _PythonRuntime:
    server_kind = ""
    is_prepared_gracefully = False

    def __init__(self, image: Image | None) -> None:
        self._image = image

    def record(self, command: CommandLine, cluster: ClusterDescription) -> None:
        if names := LINKER_VARIABLES.intersection(command.environment):  # a forked process does not read them
            raise UsageError(f"the simulator cannot set {min(names)} for one node; remove it, or use `as_executable`")
        if self._image is None:
            _require_usual_interpreter(command)
        record_modules(command, cluster, self._image)
        record_inputs(cluster, [*read_program(command).arguments, *command.environment.values()], self._image)

    def start(self, _: NodeRecord, node: CommandNode, run: CommandRun, boot: Boot, /) -> MachineProcess:
        _provide_files(node, self._image)
        boot.launch = tuple(run.layout.describe_launch(node.name, run.root, self._image))
        return MachineProcess(run.server, boot)


class _GoRuntime:
    server_kind = "a Go server"
    is_prepared_gracefully = False

    def __init__(self, builds: dict[GoPackage, ServerBuild], image: Image | None) -> None:
        self._builds = builds
        self._image = image

    def record(self, command: CommandLine, cluster: ClusterDescription) -> None:
        program = read_go_run(command.words, cluster.here)
        sources = self._build(program).sources
        record_imports(sources)  # workers then find this build, even if a file is saved during the test
        for file in sources:
            record_input(Path(file), named_by=str(cluster.file))
        record_inputs(cluster, [*program.arguments, *command.environment.values()], self._image)

    def start(self, record: NodeRecord, node: CommandNode, run: CommandRun, boot: Boot, /) -> MachineProcess:
        node.folder.sees_all_syncs = True
        _provide_files(node, self._image)
        program = read_go_run(record.command.words, run.cluster.here)
        command = go_command(record.fixed_command, program, run.cluster, node.folder.path, run.plan)
        return GoMachineProcess(run.server, boot, self._build(program), command)

    def _build(self, program: GoProgram) -> ServerBuild:
        package = GoPackage(program.folder, program.targets, program.tags)
        if package not in self._builds:
            require_platform(Feature.SERVICES)
            self._builds[package] = build_server(package)
        return self._builds[package]


class _ExecutableRuntime:
    server_kind = "an executable"
    is_prepared_gracefully = True

    def __init__(self, executables: Executables, image: Image | None) -> None:
        self._executables = executables
        self._image = image

    def record(self, command: CommandLine, cluster: ClusterDescription) -> None:
        self._executables.of(command, cluster.here)
        if command.is_python:
            if self._image is None:
                _require_usual_interpreter(command)
            record_modules(command, cluster, self._image)
        texts = [*command.words[1:], *command.environment.values()]
        words = os.pathsep.join(texts).split(os.pathsep)  # also in `a.jar:b.jar`
        for file in list_named_files(cluster, words, self._image):
            if is_console_script(str(file)):  # its `#!` line differs between computers
                continue
            if any(file.is_relative_to(each) for each in self._list_sources(cluster)):
                record_input(file, named_by=str(cluster.file))
            else:
                self._executables.add_input(file)

    def start(self, record: NodeRecord, node: CommandNode, run: CommandRun, boot: Boot, /) -> MachineProcess:
        if node.debug and node.debug.stop and node.debug.stop.machine == node.name:
            raise UsageError(f"pdb cannot stop in the executable of {node.name}; `upheld show` lists its output")
        node.folder.sees_all_syncs = True
        node.effects["calls"] = partial(node.diagnose, CALL_CHECKSUM)
        executable = self._executables.of(record.command, run.cluster.here)
        node.effects["loaded"] = partial(_note_loaded, node, executable, run.cluster.here, self._image)
        _provide_files(node, self._image)
        folder = node.folder.path
        command = executable_command(record.fixed_command, executable, run.cluster, folder, run.plan, self._image)
        return ExecutableProcess(run.server, boot, executable, command, self._list_sources(run.cluster))

    def _list_sources(self, cluster: ClusterDescription) -> list[str]:
        """Return the user's folders and files that the server sees."""
        mounted = self._image.entries.values() if self._image else ()
        return [str(cluster.here), *filter(None, mounted)]


def _provide_files(node: CommandNode, image: Image | None) -> None:
    if image:
        folder = str(node.folder.path)
        node.folder.provide({image.place(path, folder): source for path, source in image.entries.items()})


def _note_loaded(node: CommandNode, executable: Executable, here: Path, image: Image | None, path: str) -> None:
    if code := executable.identify_loaded(Path(path), here):
        name, digest = code
        if image and image.path_of(path) != path:  # it moves with the project, even if it is not below `here`
            name = BESIDE_DESCRIPTION + os.path.relpath(path, here)
        node.diagnose(LOADED_CODE, name, digest)


def _require_usual_interpreter(command: CommandLine) -> None:
    """Raise `UsageError` if a variable configures the interpreter. `compose.programs` decides that for containers."""
    for name in command.environment:
        if name.startswith("PYTHON") and name not in HARMLESS_VARIABLES:
            raise UsageError(f"the simulator cannot set {name} for one node; remove it, or use `upheld live`")
