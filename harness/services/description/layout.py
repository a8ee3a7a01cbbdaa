"""The addresses and programs of simulated nodes that commands start. Every process computes the same ones.

As in `upheld live`, the nodes seem to share localhost, unless they all have the same `port` or are containers.
"""

from __future__ import annotations

import os
import re
import shlex
from collections import defaultdict
from collections.abc import Sequence
from functools import cached_property, partial
from itertools import count
from pathlib import Path
from typing import NamedTuple

from ....histories.errors import UsageError
from ...commands.addresses import ALL_PORTS, LOOPBACK, parse_addresses, ports_by_node
from ...commands.console_scripts import is_console_script
from ...commands.description import ClusterDescription, CommandLine
from ...commands.interpreter import skip_options
from ...commands.placeholders import FIRST_PORT, Placeholders
from ...commands.server import Server
from ..machine import OUTPUT_SUFFIX, address_of
from .image import Image


class PythonProgram(NamedTuple):
    """The path of a script or the name of a module, and its arguments."""

    target: str
    arguments: Sequence[str]
    is_module: bool


class Launch(NamedTuple):
    """All that a Python node needs to know of its description, as values that the channel can carry.

    Attributes:
        program: The fields of a `PythonProgram`.
        files: The texts of its initial files.
        owners: As in `Layout`.
        places: For a container, the result of `Image.list_places`.
        stand_ins: The nodes that are functions.
        folder: For a container, its real working folder.
        exported: For a command of a script, the variables that the script has set.
    """

    program: tuple[str, Sequence[str], bool]
    environment: dict[str, str]
    python_path: list[str]
    files: dict[str, str]
    owners: dict[tuple[str, int], str]
    here: str
    places: dict[str, str]
    stand_ins: list[str]
    folder: str = ""
    exported: Sequence[str] = ()


def read_program(command: CommandLine) -> PythonProgram:
    """Return the Python program that a command runs, or raise `UsageError` if the simulator cannot run it."""
    match skip_options(command.words):
        case ["-m", module, *arguments]:
            return PythonProgram(module, arguments, is_module=True)
        case [script, *arguments] if script.endswith(".py") or script.startswith("/"):
            return PythonProgram(script, arguments, is_module=False)
    raise UsageError(
        f"the simulator cannot run `{shlex.join(command.words)}`, only `python FILE.py` and `python -m MODULE`; "
        "use one of these, or test this service on real processes with `upheld live`"
    )


def _in_image(launch: Launch, image: Image, folder: str) -> Launch:
    """Return the launch of a container, with the places that the paths of its image have on the node."""
    target, arguments, is_module = launch.program
    if not is_module and not is_console_script(target):
        path = image.absolute(image.path_of(target))
        if image.locate(path):
            target = image.place(path, folder)
    entries = filter(None, launch.environment.get("PYTHONPATH", "").split(os.pathsep))
    return launch._replace(
        program=(target, [image.rewrite(each, folder) for each in arguments], is_module),
        environment={name: image.rewrite(value, folder) for name, value in launch.environment.items()},
        python_path=[_place_folder(image, each, folder) for each in entries],
        places=image.list_places(folder),
        folder=image.place(image.workdir, folder),
    )


def _place_folder(image: Image, entry: str, folder: str) -> str:
    path = image.absolute(entry)
    return image.place(path, folder) if path in image.entries or image.covers(path) else entry


class Layout(Placeholders):
    """The placeholders of a simulated cluster whose machines have their folders in `root`.

    Attributes:
        owners: The owner of each declared address, and of each port on localhost that a placeholder names.
        servers, commands: Those of each node.

    Raises:
        UsageError: The description does not fit these nodes, or has an unknown placeholder.
    """

    def __init__(
        self, cluster: ClusterDescription, addresses: object, nodes: Sequence[str], root: Path = Path()
    ) -> None:
        super().__init__(nodes, cluster.here)
        self.owners = parse_addresses(addresses, nodes)
        self._cluster, self._addresses, self._root = cluster, addresses, root
        self._nodes = nodes
        self._shares_localhost = cluster.project is None and (not isinstance(cluster.port, int) or len(nodes) == 1)
        self._ports: dict[tuple[str, str], int] = {}
        self._public_nodes: set[str] = set()
        self._declare_containers()
        if cluster.port is not None:
            for node, port in ports_by_node(cluster.port, nodes).items():
                self._assign(node, "", port)
        self.servers = {node: self._server(node) for node in nodes}
        # Ports are assigned on first use, so every machine expands all texts, in the same order.
        self.commands = {node: cluster.command_line(self.servers[node]) for node in nodes}
        for node in nodes:
            for text in cluster.files.values():
                self.fill(node, text)
        if public_nodes := self._find_public_nodes():
            self._public_nodes = public_nodes
            self.servers = {node: self._server(node) for node in nodes}
            self.commands = {node: cluster.command_line(self.servers[node]) for node in nodes}

    def describe_launch(self, node: str, root: Path, image: Image | None, command: CommandLine | None = None) -> Launch:
        """Return how a node starts its own Python command or another, if the machines have their folders in `root`."""
        cluster = self._cluster
        layout = Layout(cluster, self._addresses, list(self.servers), root)
        command = command or layout.commands[node]
        target, arguments, is_module = read_program(command)
        launch = Launch(
            program=(target, arguments, is_module),
            environment=dict(command.environment),
            python_path=cluster.python_path(command),
            files=cluster.files_of(layout.servers[node]),
            owners=layout.owners,
            here=str(cluster.here),
            places={},
            stand_ins=list(cluster.stand_ins),
        )
        return _in_image(launch, image, layout.folder(node)) if image else launch

    @cached_property
    def awaited_ports(self) -> dict[str, set[int]]:
        """The ports that each node must open before the cluster is formed. `ALL_PORTS` stands for any one port.

        A node's `{port}` is enough. If its program cannot know that number, they are the ports of its `addresses`.
        """
        declared: defaultdict[str, set[int]] = defaultdict(set)
        for (_, port), node in parse_addresses(self._addresses, self.servers).items():
            if not self.knows_port(node):
                declared[node].add(port)
        return {node: declared[node] or {self.port(node)} for node in self.servers}

    def host(self, node: str, /) -> str:
        is_local = self._shares_localhost and node not in self._public_nodes
        return LOOPBACK if is_local else address_of(node, self._nodes)

    def port(self, node: str, label: str = "", /) -> int:
        if (node, label) not in self._ports:
            taken = {*self._ports.values(), *(port for _, port in self.owners)}
            port = next(each for each in count(FIRST_PORT + 1) if each not in taken)
            for each in [node] if self._shares_localhost else self._names:
                if (each, label) not in self._ports:
                    self._assign(each, label, port)
        return self._ports[node, label]

    def advertised_port(self, node: str, label: str, _: str, /) -> int:
        return self.port(node, label)

    def folder(self, node: str, /) -> str:
        return str(self._root / node / node)

    def _declare_containers(self) -> None:
        for node in self._nodes:
            if container := self._cluster.container_of(node):
                for host in container.hosts:
                    self.owners.setdefault((host.lower(), ALL_PORTS), node)
                if container.ports:
                    self._assign(node, "", container.ports[0])

    def _find_public_nodes(self) -> set[str]:
        """Return the nodes that use `{host}`, and have a declared address that would not lead to localhost."""
        if not self._shares_localhost:
            return set()
        public = set()
        for (_, port), node in self.owners.items():
            is_local = self.owners.get((LOOPBACK, port)) == node or (port == ALL_PORTS and self.knows_port(node))
            texts = [self._cluster.format_command(node), *self._cluster.files.values()]
            if not is_local and any("{host}" in text for text in texts):
                public.add(node)
        return public

    def knows_port(self, node: str) -> bool:
        """Return whether the program of a node can know its `{port}`."""
        command = self.commands[node]
        texts = [*command.words, *command.environment.values(), *self._cluster.files_of(self.servers[node]).values()]
        return self._cluster.port is not None or str(self.port(node)) in re.findall(r"\d+", " ".join(texts))

    def _assign(self, node: str, label: str, port: int) -> None:
        self._ports[node, label] = port
        if self._shares_localhost and self.owners.setdefault((LOOPBACK, port), node) != node:
            raise UsageError(f"`port` gives {port} to {node}, but `addresses` gives it to another node; change one")

    def _server(self, node: str) -> Server:
        return Server(
            name=node,
            host=node if self._cluster.container_of(node) else self.host(node),
            port=self.port(node),
            folder=Path(self.folder(node)),
            log=Path(self.folder(node) + OUTPUT_SUFFIX),
            fill=partial(self.fill, node),
        )
