"""Turns the arguments of `Service.from_compose` into those of a service."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

import msgspec

from ...commands.containers import Project
from ...commands.description import ClusterDescription, read_names, require_option
from ...commands.node_names import node_for_service
lazy from .projects import resolve_project

CLUSTER_OPTIONS: Final = ("ready", "setup", "leader", "as_executable", "prepare_once")
"""The options of `from_command` that a compose file does not replace."""


def describe_project(
    caller: Path,
    file: str | Path | Sequence[str | Path],
    *,
    booted: bytes | None,
    images: Mapping[str, str],
    replace: Mapping[str, Any],
    jobs: Collection[str],
    options: Mapping[str, Any],
) -> tuple[ClusterDescription, dict[str, Any]]:
    """Return the cluster of a compose project, and the keyword arguments of its `Service`.

    `booted` is as in `BootedProject`.

    Raises:
        UsageError: An argument is invalid, or a service cannot run.
    """
    files = [file] if isinstance(file, str | Path) else file
    _check_arguments(files, images, replace)
    stand_ins = {name: each for name, each in replace.items() if callable(each)}
    if booted is not None:
        # A machine has no compose and other variables. It uses only the service under test, whatever else the file has.
        project = msgspec.json.decode(booted, type=Project) if booted else Project(containers={})
    else:
        arguments = {
            "images": dict(images),
            "replace": {name: each for name, each in replace.items() if name not in stand_ins},
            "stand_ins": list(stand_ins),
            "jobs": sorted(read_names("jobs", "a list of names", jobs)),
        }
        project = resolve_project(caller, [caller.parent / each for each in files], arguments)
    containers = project.containers
    is_slow = any(each.is_job or each.starts_slowly for each in containers.values())
    cluster = ClusterDescription(
        commands={name: _command_of(name, project) for name in containers},
        file=caller,
        files={},
        port=None,
        in_order=False,
        ready=options.get("ready"),
        setup=options.get("setup"),
        leader=options.get("leader"),
        as_executable=options.get("as_executable", False),
        prepare_once=options.get("prepare_once", is_slow),
        project=project,
        stand_ins={node_for_service(name): each for name, each in stand_ins.items()},
    )
    stock = [name for name, each in containers.items() if each.is_stock]
    if set(containers) == {*stock, *cluster.jobs, *cluster.stand_ins}:  # the databases are what the user tests
        stock = []
    infrastructure = read_names("infrastructure", "a list of names", options.get("infrastructure", stock))
    service_options = {name: value for name, value in options.items() if name not in CLUSTER_OPTIONS}
    service_options["nodes"] = len(containers)
    service_options["infrastructure"] = [*infrastructure, *cluster.jobs, *stand_ins]
    return cluster, service_options


def _command_of(name: str, project: Project) -> list[str]:
    container = project.containers[name]
    return [*(f"{variable}={value}" for variable, value in container.environment.items()), *container.words]


def _check_arguments(files: object, images: object, replace: object) -> None:
    are_paths = isinstance(files, Sequence) and files and all(isinstance(each, str | Path) for each in files)
    require_option("file", "the path of a compose file, or a list of them", files, are_paths)
    are_texts = isinstance(images, Mapping) and all(isinstance(each, str) for each in (*images, *images.values()))
    require_option("images", "a dictionary from images to commands", images, are_texts)
    is_by_name = isinstance(replace, Mapping) and all(isinstance(name, str) for name in replace)
    require_option("replace", "a dictionary keyed by the names of services", replace, is_by_name)
    assert isinstance(replace, Mapping)
    for name, each in replace.items():
        is_valid = callable(each) or isinstance(each, str | Mapping | None)
        require_option(f"replace[{name!r}]", "a command, a dictionary, a function or None", each, is_valid)
