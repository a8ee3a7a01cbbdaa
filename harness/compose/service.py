"""Turns one service of a compose project into a container that runs a local program."""

from __future__ import annotations

import os
import posixpath
import re
import shlex
import signal
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import Final

from msgspec.structs import replace

from ..commands.console_scripts import SCRIPTS
from ..commands.containers import Container, HealthCheck, Mount
from .config import ServiceConfig
from .dockerfiles import Image, repository_of
from .health import read_health_check
from .programs import ProgramMissing, escape, is_base_program, read_given_command, with_local_program
from .refusals import check_keys, describe_ignored
from .stock import CannotRun, as_stock, is_stock_image, with_variant_options
from .volumes import read_mounts
from .wrappers import SHELLS, choose_shell, unwrap

STOCK_BY_PROGRAM: Final = {"postgres": "postgres", "redis-server": "redis"}
STOCK_SERVERS: Final = frozenset({"postgres", "redis-server", "redis-sentinel"})
LOCAL_FOLDER: Final = re.compile(r"/(etc|home|opt|root|var)?$|/(usr(?!/src/)|s?bin|lib|tmp|proc|sys|dev)(/|$)")
"""Matches the folders that an image must not hide, since the local programs need them."""


@dataclass(frozen=True, kw_only=True)
class ServiceReader:
    """One service, and what the user says of it.

    Attributes:
        is_built: Whether a Dockerfile of the project describes `image`.
        folder: That of the first compose file.
        images: The local programs, by the repositories of the images.
        given_command: Its command in `replace`, or "".
        nodes: The names of all nodes, which placeholders may have.
        others: The other services that run.
    """

    name: str
    config: ServiceConfig
    hosts: tuple[str, ...]
    image: Image
    is_built: bool
    folder: Path
    images: Mapping[str, str]
    given_command: str
    is_job: bool
    nodes: Sequence[str]
    others: Sequence[ServiceConfig]

    def read(self) -> tuple[Container | None, list[str]]:
        """Return the container without its dependencies, or None if it has no program, and all its problems."""
        problems = list(check_keys(self.name, self.config))
        health = None
        try:
            health = self._read_health()
        except CannotRun as error:
            if not self.given_command:  # `replace` cannot also hold a dictionary that disables the check
                problems.append(str(error))
        try:
            container = self._read_container(health)
        except CannotRun as error:
            return None, [*problems, str(error)]
        return container.with_substitution(describe_ignored(self.config)), problems

    def _read_health(self) -> HealthCheck | None:
        check = self.config.get("healthcheck", {})
        is_for_other_program = self.given_command and not self.is_built
        if check.get("disable") or self.is_job or is_for_other_program:
            return None
        test = check.get("test") or self.image.health_test
        return read_health_check(self.name, test, self.hosts, self._read_environment())

    def _read_container(self, health: HealthCheck | None) -> Container:
        ports = read_ports(self.config)
        if health and health.port not in ports:
            ports += (health.port,)
        entrypoint, command = self._read_command()
        environment = {name: escape(value, self.nodes) for name, value in self._read_environment().items()}
        if self.given_command:
            words, shell = unwrap(read_given_command(self.given_command, self.folder), environment).words, ""
        else:
            words, shell = unwrap([escape(word, self.nodes) for word in (*entrypoint, *command)], environment)
        container = Container(
            words=tuple(words),
            environment=environment,
            shown=_format_command([*entrypoint, *command]) or self._image_name,
            workdir=self.config.get("working_dir") or self.image.workdir,
            mounts=self._read_mounts(),
            hosts=self.hosts,
            host_name=self._host_name,
            ports=ports,
            health=health,
            shell=self.image.local_shell,
            stop_signal=_read_signal(self.config.get("stop_signal") or self.image.stop_signal),
            is_job=self.is_job,
        )
        try:
            container = self._choose_program(container)
        except ProgramMissing as error:
            program = "PROGRAM"
            if self.image.go_package:
                program = f"go run ./{os.path.relpath(self.image.go_package, self.folder)}".removesuffix("/.")
            by_image = "" if self.given_command else f'images={{"{repository_of(self._image_name)}": "{program}"}} or '
            raise CannotRun(
                f'{error}; to run another program, give {by_image}replace={{"{self.name}": "COMMAND"}}'
            ) from error
        if shell and choose_shell(shell, container.shell) == "sh" and not (container.is_stock or container.is_job):
            return replace(container, stop_signal=0).with_substitution("no stop signal, which Debian's sh would keep")
        return container

    def _read_mounts(self) -> tuple[Mount, ...]:
        mounts = read_mounts(self.config, self.others, self.image.copies)
        bound = [each.target for each in mounts if each.is_bound]
        visible = [path for path in self.image.folders if not any(map(PurePosixPath(path).is_relative_to, bound))]
        # These come first, so that they hide nothing. A volume is only a folder, since all of a node's files survive.
        paths = dict.fromkeys([*visible, *self.image.volumes])
        folders = [Mount(path) for path in paths if not (LOCAL_FOLDER.match(path) or SCRIPTS.startswith(f"{path}/"))]
        return *folders, *self.image.copies, *mounts

    @property
    def _host_name(self) -> str:
        return str(self.config.get("hostname", self.name))

    @property
    def _image_name(self) -> str:
        return str(self.config.get("image", self.name))

    def _read_environment(self) -> dict[str, str]:
        """Return the variables. Compose has no value for one that it would pass on, but that the shell lacks."""
        merged = {"HOSTNAME": self._host_name, **self.image.environment, **self.config.get("environment", {})}
        return {name: value for name, value in merged.items() if value is not None}

    def _read_command(self) -> tuple[Sequence[str], Sequence[str]]:
        """Return the entrypoint and its arguments."""
        entrypoint = self.config.get("entrypoint")
        command = self.config.get("command")
        if entrypoint is not None:  # even an empty one discards the image's CMD
            return entrypoint, command or ()
        return self.image.entrypoint, self.image.command if command is None else command

    def _choose_program(self, container: Container) -> Container:
        base = self.image.base
        program = self.images.get(repository_of(self._image_name)) or self.images.get(repository_of(base), "")
        if self.given_command:
            replaced = f"`{container.shown}`" if self.is_built else self._image_name
            substitution = f"`{self.given_command}` in place of {replaced}"
            if container.health is None and (self.config.get("healthcheck") or self.image.health_test):
                substitution += ", without its health check"
            container = replace(container, shown=self.given_command, substitution=substitution)
            if is_stock_image(base) and container.words and container.words[0] in STOCK_SERVERS:
                return as_stock(base, replace(container, substitution=f"the command `{self.given_command}`"))
        elif program in STOCK_BY_PROGRAM:  # the image is a variant of the official one
            container = replace(container, shown=base, substitution=f"`{program}` in place of {base}")
            return as_stock(STOCK_BY_PROGRAM[program], with_variant_options(container))
        elif program:
            environment = dict(container.environment)
            words = unwrap(read_given_command(program, self.folder), environment).words
            container = replace(
                container,
                words=(*words, *self._find_arguments(words, container.words)),
                environment=environment,
                substitution=f"`{program}` in place of {'its image' if self.is_built else base}",
            )
        elif is_stock_image(base):
            return self._start_stock(container)
        elif not self.is_built and repository_of(base) != "python":
            raise ProgramMissing(f"its image {base} is not built from this project")
        if not container.words:
            raise ProgramMissing(f"its command is that of the image {base}")
        is_given = bool(self.given_command or program)
        container = with_local_program(container, self.image, is_given=is_given)
        container = container.with_substitution(self._compare_base(container, is_given=is_given))
        if self.image.has_run:
            container = container.with_substitution("local packages in place of its RUN steps")
        if self.image.ignored:
            container = container.with_substitution(f"no effect of {', '.join(dict.fromkeys(self.image.ignored))}")
        return container

    def _start_stock(self, container: Container) -> Container:
        base = self.image.base
        if self.image.has_run:
            raise ProgramMissing(f"its Dockerfile changes {base} with RUN")
        words = container.words
        if words and posixpath.basename(words[0]) == "docker-entrypoint.sh" and not container.locate(words[0]):
            words = words[1:]  # the image's own
        return as_stock(base, replace(container, words=words, shown=base))

    def _find_arguments(self, program: Sequence[str], words: Sequence[str]) -> Sequence[str]:
        """Return the words of the service's command without its program, which the one from `images` replaces."""
        if not words or not program:
            return ()
        folder, name = posixpath.split(words[0])
        entrypoint, _ = self._read_command()
        is_built = self.is_built and (entrypoint or folder or name in map(posixpath.basename, self.image.built))
        if name == posixpath.basename(program[0]) or (is_built and name not in SHELLS):
            return words[1:]
        if name in SHELLS or folder.endswith("bin") or entrypoint:
            raise CannotRun(
                f"it starts {words[0]}, and not the program in `images`; "
                f'give its whole command with replace={{"{self.name}": "COMMAND"}}'
            )
        return words  # they are for an entrypoint that only the image knows

    def _compare_base(self, container: Container, *, is_given: bool) -> str:
        """Return how the local interpreter differs from that of the base image, or ""."""
        base = self.image.base
        local = f"{sys.version_info.major}.{sys.version_info.minor}"
        if version := re.search(r"python:?(\d\.\d+)", base):
            return "" if version[1] == local else f"Python {local} in place of {version[1]}"
        if not is_given and is_base_program(container.words[0], base) and container.words[0] != "python":
            return f"the local {container.words[0]} in place of {base}"
        return ""


def read_ports(service: ServiceConfig) -> tuple[int, ...]:
    """Return the TCP ports inside the container that a service publishes or exposes."""
    ports = [int(each["target"]) for each in service.get("ports", ()) if each.get("protocol", "tcp") == "tcp"]
    for exposed in service.get("expose", ()):
        if match := re.fullmatch(r"(\d+)(?:-(\d+))?(?:/tcp)?", str(exposed)):
            ports += range(int(match[1]), int(match[2] or match[1]) + 1)
    return tuple(dict.fromkeys(ports))


def _read_signal(text: str) -> int:
    name = f"SIG{text.upper().removeprefix('SIG')}"
    for each in signal.Signals:
        if name == each.name or text == str(each.value):
            return each.value
    raise CannotRun(f"upheld does not know its stop signal {text}; set `stop_signal` to another one in `replace`")


def _format_command(words: Sequence[str]) -> str:
    if len(words) == 3 and list(words[:2]) == ["/bin/sh", "-c"]:  # a Dockerfile's shell form
        return words[2]
    return shlex.join(words)
