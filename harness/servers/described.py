"""Starts the cluster of a `Service.from_command` on real processes."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any

from ...histories.coverage import CoverageEntry
from ...histories.errors import UsageError
from ...usercode.loading import load_object
from ..commands.description import ClusterDescription, CommandLine, write_texts
from ..commands.go_run import UnsupportedGoRun, read_go_run
from ..commands.placeholders import with_here
from ..commands.server import Server
from ..programs.go.build import build_ordinary
from ..programs.go.package import GoPackage
from ..services.description.definition import Service, cluster_of
from ..services.description.properties import refuse_properties


def load_described(source: str) -> tuple[Service, ClusterDescription]:
    """Return the service at `file.py:NAME` and its commands, or raise `UsageError` if it cannot run on real servers."""
    service = load_object(source)
    cluster = cluster_of(service) if isinstance(service, Service) else None
    if cluster is None:
        raise UsageError(f"{source} has no command line; describe it with Service.from_command (docs/services.md)")
    if cluster.project or cluster.stand_ins:
        subject = "a compose project" if cluster.project else f"the stand-in {min(cluster.stand_ins)}"
        raise UsageError(f"{source}: only the simulator runs {subject}; use `upheld run`, or give each node a command")
    refuse_properties(service, f"{source}: a test of real servers")
    for option in ("targets", "never_crash", "infrastructure", "workload"):
        if getattr(service, option):
            raise UsageError(f"{source}: only the simulator supports `{option}`; remove it to test real servers")
    if service.model is None:
        raise UsageError(f"{source}: only the simulator can check an invariant; give the service a `model`")
    return service, cluster


def unchecked_entries(service: Service) -> list[CoverageEntry]:
    """Return an entry for each requirement of the service that a real run cannot check. It withholds the pass."""
    reason = "only the simulator checks this option of the service"
    return [
        CoverageEntry(kind="run", name=option, treatment="unchecked", reason=reason, remedy="use `upheld run`")
        for option in ("invariant", "must_finish", "must_recover")
        if getattr(service, option)
    ]


def cluster_arguments(service: Service, cluster: ClusterDescription, nodes: int) -> dict[str, Any]:
    """Return the arguments of `upheld.cluster` that the description decides."""
    arguments = {
        "command": partial(_prepare, cluster),
        "nodes": nodes,
        "names": cluster.names,
        "ready": cluster.ready,
        "setup": cluster.setup,
        "leader": cluster.leader,
        "port": cluster.port,
        "in_order": cluster.in_order,
        "addresses": service.addresses,
    }
    if isinstance(cluster.port, int):
        arguments |= {"port": [cluster.port]} if nodes == 1 else {"network": "namespaces"}
    return arguments


def _prepare(cluster: ClusterDescription, server: Server) -> CommandLine:
    """Write the server's files, and return a command that runs what the simulator would."""
    fill = server.fill
    server = replace(server, fill=lambda text: fill(with_here(text, cluster.here)))
    write_texts(server.folder, cluster.files_of(server))
    command = cluster.command_line(server)
    words, environment = cluster.resolve_paths(command.words, server), dict(command.environment)
    if command.is_go:
        with suppress(UnsupportedGoRun):  # it runs as it was typed
            program = read_go_run(command.words, cluster.here)
            executable = build_ordinary(GoPackage(program.folder, program.targets, program.tags))
            words = [str(executable), *cluster.resolve_paths(program.arguments, server)]
    elif command.is_python:
        words[0] = sys.executable
        environment.setdefault("PYTHONSAFEPATH", "")  # a script imports from its own folder, as in the simulator
        path = [*cluster.python_path(command), str(cluster.here), os.environ.get("PYTHONPATH", "")]
        if "-m" in words:  # a module is first sought beside the description
            path.insert(0, str(cluster.here))
        environment["PYTHONPATH"] = os.pathsep.join(filter(None, path))
    return CommandLine(environment, words)
