"""The runtimes that digest and start the programs of a service's commands; see `startup.Runtime`."""

from __future__ import annotations

import os
from collections.abc import Mapping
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
from ...commands.interpreter import find_script_index
from ...platform_support import Feature, require_platform
from ...programs.go.package import GoPackage
from ...programs.go.servers import ServerBuild, build_server
from ..description.definition import Service, node_names, role_of
from ..description.executables import LINKER_VARIABLES, Executable, Executables
from ..description.fixed_layout import FixedLayout
from ..description.image import Image
from ..description.layout import Launch, Layout, read_program
from ..description.program_inputs import list_named_files, record_inputs, record_modules
from ..processes.executable_process import PYTHON_VARIABLES, ExecutableProcess, executable_command
from ..processes.go_process import GoMachineProcess, go_command
from ..processes.handles import MachineProcess
from ..runtime.core.link import Boot
from ..versions import BESIDE_DESCRIPTION
from .handover import HandedCommand, HandingNode
from .startup import CommandNode, CommandRun, NodeRecord, Runtime

HARMLESS_VARIABLES: Final = frozenset({"PYTHONPATH", "PYTHONUNBUFFERED", "PYTHONDONTWRITEBYTECODE"})

EXECUTABLE_VARIABLES: Final = frozenset({*PYTHON_VARIABLES, "PYTHONHASHSEED", "HOME", "TMPDIR", "PATH"})
SCRIPT_VARIABLES: Final = frozenset({"PWD", "OLDPWD", "SHLVL", "_"})
"""The variables that every executable gets, and those that a shell sets for itself."""


class Programs:
    """The programs of one service. Each is found or built once, so that all runs have the same code."""

    def __init__(self) -> None:
        self.executables = Executables()
        self._interpreters = Executables()  # found only if a run needs one, so they are in no description
        self._builds: dict[GoPackage, ServerBuild] = {}
        self._images: dict[str, Image] = {}

    def describe_nodes(self, service: Service, cluster: ClusterDescription, layout: Layout) -> dict[str, NodeRecord]:
        fixed = FixedLayout(cluster, service.addresses, list(layout.commands)).commands
        records = {}
        for node, command in layout.commands.items():
            runtime = self._runtime_of(node, command, cluster)
            alternative = None if service.invariant else self._alternative_to(runtime, node, cluster)
            records[node] = NodeRecord(command, fixed[node], runtime, role_of(service, node), alternative)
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
        if container and node not in self._images and node not in cluster.stand_ins:
            self._images[node] = Image(container)
        image = self._images.get(node)
        match cluster.runtime_of(node, command):
            case "python":
                return _PythonRuntime(image)
            case "go":
                return _GoRuntime(self._builds, image)
            case "executable":
                return _ExecutableRuntime(self.executables, image)

    def _alternative_to(self, runtime: Runtime, node: str, cluster: ClusterDescription) -> Runtime | None:
        container = cluster.container_of(node)
        if container is None or container.is_stock or node in cluster.stand_ins or cluster.is_named_executable(node):
            return None
        if isinstance(runtime, _PythonRuntime):
            return _ExecutableRuntime(self._interpreters, self._images[node])
        return _PythonRuntime(self._images[node]) if isinstance(runtime, _ExecutableRuntime) else None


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

    def __init__(self, image: Image | None) -> None:
        self._image = image

    def record(self, command: CommandLine, cluster: ClusterDescription) -> None:
        if names := LINKER_VARIABLES.intersection(command.environment):  # a forked process does not read them
            raise UsageError(f"the simulator cannot set {min(names)} for one node; remove it, or use `as_executable`")
        if self._image is None:
            _require_usual_interpreter(command)
        record_modules(command, cluster, self._image)
        record_inputs(cluster, [*read_program(command).arguments, *command.environment.values()], self._image)

    def start(self, record: NodeRecord, node: CommandNode, run: CommandRun, boot: Boot, /) -> MachineProcess:
        _provide_files(node, self._image, boot)
        if isinstance(node, HandingNode) and node.handed:
            launch = self._describe_handed(node.handed, record.command.environment, node, run)
        else:
            launch = run.layout.describe_launch(node.name, run.root, self._image)
        boot.launch = tuple(launch)
        boot.may_decline = record.alternative is not None
        return MachineProcess(run.server, boot)

    def _describe_handed(
        self, handed: HandedCommand, declared: Mapping[str, str], node: CommandNode, run: CommandRun
    ) -> Launch:
        """Return the launch of a script's command. `declared` has the variables with which the script has started."""
        variables, words = handed.line.environment, list(handed.line.words)
        if index := find_script_index(words):
            words[index] = os.path.normpath(os.path.join(handed.folder, words[index]))  # noqa: PTH118  # it keeps `..`
        environment = {name: value for name, value in variables.items() if name not in SCRIPT_VARIABLES}
        launch = run.layout.describe_launch(node.name, run.root, self._image, CommandLine(environment, words))
        exported = [name for name in environment if name not in declared and name not in EXECUTABLE_VARIABLES]
        for name, value in environment.items():
            if name not in EXECUTABLE_VARIABLES and str(run.root) in value:
                node.out.note("approximated", f"in {node.name}, Python got the node's own path in {name}")
        return launch._replace(folder=handed.folder, exported=exported)


class _GoRuntime:
    server_kind = "a Go server"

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
        _provide_files(node, self._image, boot)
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
        boot.hands_over = isinstance(record.alternative, _PythonRuntime)
        if node.debug and node.debug.stop and node.debug.stop.machine == node.name and not boot.hands_over:
            raise UsageError(f"pdb cannot stop in the executable of {node.name}; `upheld show` lists its output")
        node.folder.sees_all_syncs = True
        node.effects["calls"] = partial(node.diagnose, CALL_CHECKSUM)
        executable = self._executables.of(record.command, run.cluster.here)
        node.effects["loaded"] = partial(_note_loaded, node, executable, run.cluster.here, self._image)
        _provide_files(node, self._image, boot)
        folder = node.folder.path
        command = executable_command(record.fixed_command, executable, run.cluster, folder, run.plan, self._image)
        return ExecutableProcess(run.server, boot, executable, command, self._list_sources(run.cluster))

    def _list_sources(self, cluster: ClusterDescription) -> list[str]:
        """Return the user's folders and files that the server sees."""
        mounted = self._image.entries.values() if self._image else ()
        return [str(cluster.here), *filter(None, mounted)]


def _provide_files(node: CommandNode, image: Image | None, boot: Boot) -> None:
    if image:
        boot.image = image.entries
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
