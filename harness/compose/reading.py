"""Resolves a compose project with `docker compose config`, and decides how each of its services runs."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Any

import msgspec

from ...histories.errors import UsageError, advise
from ...histories.secret_values import note_command, note_variable
from ...usercode.ownership import display_path
from ..commands.containers import Container, Project
from ..commands.description import STAND_IN_COMMAND
from ..commands.node_names import node_for_service
from .config import ServiceConfig, ask_compose, parse_internal_networks, parse_services
from .dockerfiles import Image, read_image, repository_of
from .networks import list_hidden_hosts, list_hosts
from .refusals import check_host_names
from .service import ServiceReader, read_ports
from .stock import CannotRun
from .volumes import check_shared_volumes


def read_project(
    files: Sequence[Path],
    *,
    images: Mapping[str, str],
    replace: Mapping[str, str | Mapping[str, Any] | None],
    stand_ins: Collection[str],
    jobs: Collection[str],
) -> Project:
    """Return the project in these compose files. A stand-in is a container with `STAND_IN_COMMAND`.

    Raises:
        UsageError: Compose cannot read the files, or services cannot run. The message lists each with its remedy.
    """
    overrides = {name: keys for name, keys in replace.items() if isinstance(keys, Mapping) and keys}
    config = ask_compose(files, overrides)
    services = parse_services(config)
    _require_services(files[0], services, {"replace": replace.keys() - set(stand_ins), "jobs": jobs})
    for key, command in (*images.items(), *replace.items()):
        if isinstance(command, str) and not command.strip():
            raise UsageError(f"the command for {key} is empty; name a program, or leave a service out with None")
    left_out = [name for name in services if name in replace and replace[name] is None and name not in stand_ins]
    running = {name: service for name, service in services.items() if name not in left_out and name not in stand_ins}
    hosts = {name: list_hosts(name, services) for name in (*services, *sorted(stand_ins)) if name not in left_out}
    all_jobs = {*jobs, *_list_awaited_jobs(services)}

    containers = {name: _describe_stand_in(name, services, hosts[name]) for name in stand_ins}
    problems: list[tuple[str, str]] = []
    for name, service in running.items():
        build = _find_build(service, services)
        replacement = replace.get(name)
        try:
            image = read_image(build) if build else Image(service["image"], has_python="python" in service["image"])
        except CannotRun as error:
            problems.append((name, str(error)))
            continue
        container, own_problems = ServiceReader(
            name=name,
            config=service,
            hosts=hosts[name],
            image=image,
            is_built=build is not None,
            folder=files[0].parent,
            images={repository_of(key): program for key, program in images.items()},
            given_command=replacement if isinstance(replacement, str) else "",
            is_job=name in all_jobs,
            nodes=list(hosts),
            others=[each for other, each in running.items() if other != name],
        ).read()
        problems += [(name, problem) for problem in own_problems]
        if container is None:
            continue
        if isinstance(replacement, Mapping) and replacement:
            container = container.with_substitution(f"changes to {', '.join(f'`{key}`' for key in replacement)}")
        after = _list_dependencies(name, services, left_out)
        conditions = {other: each.get("condition") for other, each in service.get("depends_on", {}).items()}
        containers[name] = msgspec.structs.replace(
            container,
            hidden_hosts=list_hidden_hosts(name, hosts, services, parse_internal_networks(config)),
            after=tuple(map(node_for_service, after)),
            after_started=tuple(node_for_service(each) for each in after if conditions.get(each) == "service_started"),
        )

    problems += [*check_shared_volumes(running), *check_host_names(hosts)]
    if problems:
        _note_secrets(services)
        lines = [f"  {names}: {problem}" for names, problem in problems]
        advice = 'To leave a service out, give replace={"NAME": None}. A function in place of None stands in for it.'
        raise UsageError("\n".join([f"{display_path(files[0])} has services that cannot run:", *lines, advice]))
    if not running:
        raise UsageError(f"`replace` leaves no service of {display_path(files[0])} to run; keep one")
    taken = {host for name, aliases in hosts.items() for host in (name, *aliases)}
    return Project(
        containers={node_for_service(name): containers[name] for name in hosts},
        left_out={host: name for name in left_out for host in (name, *list_hosts(name, services)) if host not in taken},
    )


def _note_secrets(services: Mapping[str, ServiceConfig]) -> None:
    """Note the secrets that a refusal may quote."""
    for service in services.values():
        for name, value in service.get("environment", {}).items():
            note_variable(name, value or "")
        for command in (service.get("entrypoint"), service.get("command"), service.get("healthcheck", {}).get("test")):
            note_command(command or ())


def _require_services(file: Path, services: Collection[str], options: Mapping[str, Collection[str]]) -> None:
    """Raise `UsageError` if there are no services, or if an option names another one."""
    if not services:
        raise UsageError(f"{display_path(file)} has no active service; if they have profiles, set COMPOSE_PROFILES")
    for option, names in options.items():
        if unknown := sorted(name for name in names if name not in services):
            raise UsageError(
                f"`{option}` names {unknown[0]!r}, which is not an active service of {display_path(file)}; "
                f"{advise(unknown[0], services)}"
            )


def _find_build(service: ServiceConfig, services: Mapping[str, ServiceConfig]) -> Mapping[str, Any] | None:
    """Return the `build` of a service's image, which may be that of another service."""
    image = service.get("image", "").removesuffix(":latest")
    builders = [each for each in services.values() if image and each.get("image", "").removesuffix(":latest") == image]
    return next((each["build"] for each in (service, *builders) if each.get("build")), None)


def _list_awaited_jobs(services: Mapping[str, ServiceConfig]) -> list[str]:
    return [
        name
        for service in services.values()
        for name, dependency in service.get("depends_on", {}).items()
        if dependency.get("condition") == "service_completed_successfully"
    ]


def _list_dependencies(name: str, services: Mapping[str, ServiceConfig], left_out: Collection[str]) -> tuple[str, ...]:
    """Return the services that start before `name`. Compose has refused cycles."""
    found: set[str] = set()
    for other in services[name].get("depends_on", ()):
        if other in left_out:
            found.update(_list_dependencies(other, services, left_out))
        elif other in services:  # an optional one may have an inactive profile
            found.add(other)
    return tuple(sorted(found))


def _describe_stand_in(name: str, services: Mapping[str, ServiceConfig], hosts: tuple[str, ...]) -> Container:
    service = services.get(name, {})
    replaced = service.get("image", "the service") if service else "the outside service"
    return Container(
        words=STAND_IN_COMMAND,
        shown="a stand-in",
        hosts=hosts,
        ports=tuple(dict.fromkeys([80, 443, *read_ports(service)])),
        substitution=f"a function in place of {replaced}",
    )
