"""Finds what upheld cannot honor in a project, apart from its programs. Each problem comes with its remedy."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from ...usercode.ownership import display_path
from ..commands.node_names import find_name_problem
from .config import ServiceConfig
from .volumes import has_files, is_only_read

HONORED_KEYS: Final = frozenset({
    "build", "command", "container_name", "depends_on", "deploy", "domainname", "entrypoint", "env_file", "environment",
    "expose", "extends", "healthcheck", "hostname", "image", "links", "networks", "ports", "profiles", "scale",
    "volumes", "working_dir",
})  # fmt: skip

HARMLESS_KEYS: Final = frozenset({
    "annotations", "attach", "cap_add", "cap_drop", "cpu_count", "cpu_shares", "cpus", "cpuset", "develop", "group_add",
    "init", "label_file", "labels", "logging", "mem_limit", "mem_reservation", "memswap_limit", "oom_score_adj",
    "pids_limit", "platform", "privileged", "pull_policy", "read_only", "restart", "security_opt", "shm_size",
    "stdin_open", "stop_grace_period", "sysctls", "tty", "ulimits", "user",
})  # fmt: skip
"""Limits, permissions and settings for Docker's tools. Of `deploy`, only `replicas` matters."""


def check_keys(name: str, service: ServiceConfig) -> Iterator[str]:
    """Yield the problems with the keys of a service."""
    unknown = sorted(key for key in service.keys() - HONORED_KEYS - HARMLESS_KEYS if not key.startswith("x-"))
    if unknown:
        keys = ", ".join(f"`{key}`" for key in unknown)
        removal = ", ".join(f'"{key}": None' for key in unknown)
        yield f'upheld does not support {keys}; if the service works without, give replace={{"{name}": {{{removal}}}}}'
    for volume in service.get("volumes", ()):
        if volume["type"] == "tmpfs":
            remedy = f'replace={{"{name}": {{"volumes": ["{volume["target"]}"]}}}}'
            yield f"a crash would empty its tmpfs, which upheld does not simulate; if it may stay, give {remedy}"
    for key, count in (("scale", service.get("scale", 1)), ("deploy", service.get("deploy", {}).get("replicas", 1))):
        if count != 1:
            remedy = f'replace={{"{name}": {{"{key}": None}}}}'
            yield f"it has {count} replicas; write a service for each, or run one with {remedy}"


def check_old_data(name: str, service: ServiceConfig) -> Iterator[str]:
    """Yield a problem for each folder that may hold either the service's input or what an earlier start wrote."""
    for volume in service.get("volumes", ()):
        if has_files(volume) and not is_only_read(volume):
            yield (
                f"it may write to {display_path(Path(volume['source']))}, which is neither empty nor source code; "
                f'add `:ro` if it only reads there, or give replace={{"{name}": {{"volumes": ["{volume["target"]}"]}}}}'
            )


def check_shared_volumes(services: Mapping[str, ServiceConfig]) -> Iterator[tuple[str, str]]:
    """Yield the services and the problem of each volume through which files could pass between machines."""
    users: defaultdict[tuple[str, str], dict[str, Mapping[str, Any]]] = defaultdict(dict)
    for name, service in services.items():
        for volume in service.get("volumes", ()):
            if volume.get("source") and not is_only_read(volume):
                users[volume["source"], volume.get("volume", {}).get("subpath", "")][name] = volume
    for (source, _), volumes in users.items():
        if len(volumes) == 1 or all(volume.get("read_only") for volume in volumes.values()):
            continue
        name, volume = list(volumes.items())[-1]
        shared = f"folder {display_path(Path(source))}" if volume["type"] == "bind" else f"volume {source}"
        problem = (
            f"they share the {shared}, but machines share no files; if no file passes between them, "
            f'give each its own, as in replace={{"{name}": {{"volumes": ["{volume["target"]}"]}}}}'
        )
        yield ", ".join(volumes), problem


def check_host_names(hosts: Mapping[str, Sequence[str]]) -> Iterator[tuple[str, str]]:
    """Yield the services and the problem of each name that a node cannot have, or that leads to several nodes."""
    owners = defaultdict(list)
    for name, aliases in hosts.items():
        if problem := find_name_problem(name, list(hosts)):
            yield name, f"a node cannot have this name, since {problem}; rename the service"
        for host in (name, *aliases):
            owners[host.lower()].append(name)
    for host, names in owners.items():
        if len(set(names)) > 1:
            yield ", ".join(names), f"they share the host name {host}, but a name leads to one node; keep it for one"
