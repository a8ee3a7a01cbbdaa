"""Turns the commands and the client of `Service.from_command` into the functions that a machine calls."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple, NoReturn

from .....histories.values import Value, freeze
from ....commands.description import ClusterDescription
from ....commands.node_names import ByNode
from ....commands.server import Answer, Server, takes_server
from ...description.definition import Service, is_async
from ...description.fixed_layout import FixedLayout
from ...description.image import Image
from ...description.layout import Layout
from ...left_out import vacant_addresses
from ...machine import ADMIN, Machine, ServiceCall
from ..core.errors import refusing
from ..core.link import LINK
from ..core.paths import enter_image
from ..network.declared import NAMES
from .admin import administer
from .launch import declare_cluster, sync_initial_files, write_initial_files


class _CallFields(NamedTuple):
    """The fields of `upheld.Call`, whose module is too slow for a machine to import."""

    action: str
    key: Value
    argument: Value
    process: int


class Call(_CallFields):
    """The argument of a client function. `shared` is as in `ServiceCall`."""

    shared: Any = None


def with_functions(
    service: Service, cluster: ClusterDescription, machine: Machine, process: Callable[[], int]
) -> tuple[Service, Mapping[str, Server]]:
    """Declare the cluster's addresses. Return the service with a `start` and a `perform`, and the servers by name."""
    layout = Layout(cluster, service.addresses, machine.nodes, machine.folder.parents[1])
    declare_cluster(layout.owners)
    run = refusing("server.run()", "send the server a request, or use `upheld live`")
    servers = ByNode({name: replace(server, run=run) for name, server in layout.servers.items()})

    def adapt(ask: Callable[..., Any] | None) -> Callable[[Machine, ServiceCall], Any] | None:
        if ask is None:
            return None
        client = _Client(ask, servers, process)
        return client.perform_async if is_async(service) else client.perform

    service = replace(service, perform=adapt(service.perform), shared=adapt(service.shared))
    if machine.name == ADMIN:
        return replace(service, start=lambda _: administer(cluster, servers.values()), invariant=None), servers
    return replace(service, start=partial(_start, cluster, service.addresses)), servers


def _start(cluster: ClusterDescription, addresses: object, machine: Machine) -> NoReturn:
    """Start a Go server or an executable. `launch` starts a Python program."""
    files = cluster.files_of(FixedLayout(cluster, addresses, machine.nodes).servers[machine.name])
    write_initial_files(files)
    sync_initial_files(files)
    if cluster.project:
        NAMES.update(vacant_addresses(cluster.project.left_out))
    if container := cluster.container_of(machine.name):
        from ..linux.paths import mount_image  # noqa: PLC0415  # Python programs must not pay for it

        image = Image(container, LINK.image)
        enter_image(image.list_places(LINK.folder))
        mount_image(image)
        os.chdir(image.place(image.workdir, LINK.folder))
    _serve_system_calls(cluster.here)


def _serve_system_calls(here: Path) -> NoReturn:
    """Serve a Go server or an executable. It is another process, so any exception in this one is upheld's own."""
    try:
        if LINK.server_runtime == "go":
            from ..go.server import run_server  # noqa: PLC0415  # Python programs must not pay for it
        else:
            from ..executable.server import run_server  # noqa: PLC0415
        run_server(here)
    except Exception as error:  # noqa: BLE001
        LINK.fail(error)


class _Client:
    """Calls `ask` with the arguments that `upheld live` gives it."""

    def __init__(self, ask: Callable[..., Any], servers: Mapping[str, Server], process: Callable[[], int]) -> None:
        self._ask, self._servers = ask, servers
        self._takes_server = takes_server(ask)
        self._process = process

    def perform(self, _: Machine, call: ServiceCall) -> Any:
        request = Call(call.action, freeze(call.key), freeze(call.argument), self._process())
        request.shared = call.shared
        arguments = (request, self._servers[call.node]) if self._takes_server else (request,)
        return _result_of(self._ask(*arguments))

    async def perform_async(self, machine: Machine, call: ServiceCall) -> Any:
        return _result_of(await self.perform(machine, call))


def _result_of(answer: Any) -> Any:
    return answer.result if isinstance(answer, Answer) else answer
