"""Finds what upheld cannot honor in a project, apart from its programs. Each problem comes with its remedy."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from ..commands.node_names import find_name_problem, node_for_service
from .config import ServiceConfig

HONORED_KEYS: Final = frozenset({
    "build", "command", "container_name", "depends_on", "deploy", "domainname", "entrypoint", "env_file", "environment",
    "expose", "extends", "healthcheck", "hostname", "image", "links", "networks", "ports", "profiles", "scale",
    "stop_signal", "volumes", "working_dir",
})  # fmt: skip

HARMLESS_KEYS: Final = frozenset({
    "annotations", "attach", "develop", "init", "label_file", "labels", "logging", "platform", "pull_policy", "restart",
    "stdin_open", "tty",
})  # fmt: skip
"""Settings for Docker's tools."""

IGNORED_KEYS: Final = frozenset({
    "cap_add", "cap_drop", "cpu_count", "cpu_shares", "cpus", "cpuset", "group_add", "mem_limit", "mem_reservation",
    "memswap_limit", "oom_score_adj", "pids_limit", "privileged", "read_only", "security_opt", "shm_size",
    "stop_grace_period", "sysctls", "ulimits", "user",
})  # fmt: skip
"""Limits and permissions. They can change what a program does, so the verdict names them."""


def describe_ignored(service: ServiceConfig) -> str:
    """Return a phrase for the keys of a service that matter in Docker and have no effect here, or ""."""
    keys = {key for key in IGNORED_KEYS if service.get(key)}
    if service.get("deploy", {}).get("resources"):
        keys.add("deploy")
    if service.get("restart") == "no":
        keys.add("restart")
    return "no effect of " + ", ".join(f"`{key}`" for key in sorted(keys)) if keys else ""


def check_keys(name: str, service: ServiceConfig) -> Iterator[str]:
    """Yield the problems with the keys of a service."""
    known = HONORED_KEYS | HARMLESS_KEYS | IGNORED_KEYS
    unknown = sorted(key for key in service.keys() - known if not key.startswith("x-"))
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


def check_host_names(hosts: Mapping[str, Sequence[str]]) -> Iterator[tuple[str, str]]:
    """Yield the services and the problem of each name that a node cannot have, or that leads to several nodes."""
    owners = defaultdict(list)
    nodes = [node_for_service(name) for name in hosts]
    for name, aliases in hosts.items():
        if problem := find_name_problem(node_for_service(name), nodes):
            yield name, f"a node cannot have this name, since {problem}; rename the service"
        for host in (name, *aliases):
            owners[host.lower()].append(name)
    for host, names in owners.items():
        if len(set(names)) > 1:
            yield ", ".join(names), f"they share the host name {host}, but a name leads to one node; keep it for one"
