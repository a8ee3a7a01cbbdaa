"""What a compose project says of its services, as data that can travel to other processes. No container runs."""

from __future__ import annotations

import os
import posixpath
from signal import SIGTERM
from typing import Literal

import msgspec


class Mount(msgspec.Struct, frozen=True):
    """A file or folder at the absolute path `target` of an image.

    `source` is the real path of a part of the project, or "" for a folder that starts empty. A node's changes stay on
    its own disk. A bind mount `is_bound`, and `is_shared` says that another service would see those changes.
    """

    target: str
    source: str = ""
    is_shared: bool = False
    is_bound: bool = False


class HealthCheck(msgspec.Struct, frozen=True):
    """How to ask a node whether it is ready. `path` is that of an HTTP request, whose status may not matter."""

    protocol: Literal["http", "postgres", "redis"]
    port: int
    path: str = ""
    accepts_errors: bool = False


class Container(msgspec.Struct, frozen=True, kw_only=True):
    """One service of a project.

    Attributes:
        words: The local program and its arguments, which have the image's paths and may have placeholders.
        environment: Its variables, likewise.
        shown: Its command or image, as the user wrote it.
        workdir: The image's working folder, or "" if it has none.
        mounts: What the Dockerfile copies, then the volumes. A later one covers an earlier one.
        hosts: Its host names, other than the name of the service.
        host_name: The name that it has for itself.
        hidden_hosts: The nodes and host names that are on none of its networks.
        ports: The ports that it declares. Clients contact the first.
        after: The services that must be ready before its first start. A job is ready when it has succeeded.
        after_started: Those of them whose health compose would not wait for.
        health: Its health check, or None if it is ready once it listens, or at once if it has no port.
        shell: The local program that behaves as the image's `/bin/sh`.
        stop_signal: What its program receives at a restart, or 0 if a shell would keep that from it.
        is_job: Whether it runs once, until it exits with status 0.
        is_stock: Whether it is a database that upheld starts as its image would. That is infrastructure by default.
        starts_slowly: Whether its first start is worth making only once for all runs.
        substitution: How it differs from what compose would run, as a phrase for the verdict, or "".
    """

    words: tuple[str, ...] = ()
    environment: dict[str, str] = {}
    shown: str = ""
    workdir: str = ""
    mounts: tuple[Mount, ...] = ()
    hosts: tuple[str, ...] = ()
    host_name: str = ""
    hidden_hosts: tuple[str, ...] = ()
    ports: tuple[int, ...] = ()
    after: tuple[str, ...] = ()
    after_started: tuple[str, ...] = ()
    health: HealthCheck | None = None
    shell: str = "sh"
    stop_signal: int = int(SIGTERM)
    is_job: bool = False
    is_stock: bool = False
    starts_slowly: bool = False
    substitution: str = ""

    @property
    def awaited_ports(self) -> tuple[int, ...]:
        """The ports of which it must open one before it can be ready."""
        return (self.health.port,) if self.health else self.ports

    def with_substitution(self, phrase: str) -> Container:
        """Return the container with one more difference from what compose would run, unless `phrase` is empty."""
        phrases = filter(None, [self.substitution, phrase])
        return msgspec.structs.replace(self, substitution=" and ".join(phrases))

    def locate(self, path: str) -> str | None:
        """Return the existing file or folder of the project at an absolute path of the image, or None."""
        path = posixpath.normpath(path)
        for mount in reversed(self.mounts):
            if not f"{path}/".startswith(f"{mount.target.rstrip('/')}/"):
                continue
            if not mount.source:
                return None
            real = os.path.normpath(f"{mount.source}/{path.removeprefix(mount.target)}")
            if os.path.exists(real):  # noqa: PTH110  # accepts names of any length
                return real
        return None


def resolve_path(workdir: str, path: str) -> str:
    """Return the absolute form of a path in an image."""
    return posixpath.normpath(posixpath.join("/", workdir, path))


class Project(msgspec.Struct, frozen=True, kw_only=True):
    """A resolved compose project.

    Attributes:
        containers: The services that run, by name, in the order of the nodes.
        left_out: For each host name of a service that the user left out, that service.
    """

    containers: dict[str, Container]
    left_out: dict[str, str] = {}
