"""Follows a Dockerfile to the image that it would build. Nothing is built, and no base image is pulled."""

from __future__ import annotations

import copy
import io
import json
import posixpath
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from ...histories.errors import UsageError
from ...usercode.ownership import display_path
from ..commands.console_scripts import DEFAULT_PATH
from ..commands.containers import Container, Mount, resolve_path
from .stock import CannotRun
from .wrappers import expand_variables

_HEREDOC: Final = re.compile(r"""(?m)^([^#\n]*<<-?["']?(\w+).*\n)(?:.*\n)*?\t*\2$""")
_EMPTY_LINE: Final = re.compile(r"(?m)^\s*\n")
_WITH_MODIFIER: Final = re.compile(r"(?<!\\)\$\{(\w+)(:?)([^\w:}])((?:[^{}]|\{\w+\})*)\}")
"""Matches the parts of `${NAME:-word}` and the like, if the word has only plain variables."""

_MKDIR: Final = re.compile(r"\bmkdir\s+(?:-m\s*\d+\s+|-\S+\s+)*([^;&|<>()]+)")
_EXEC_SHELL_BASE: Final = re.compile(r"alpine|busybox|wolfi|chainguard|fedora|centos|\bubi\d|(rocky|alma|amazon)linux")
"""Matches the images whose `/bin/sh` is ash or bash. That of Debian and Ubuntu, and so of most images, is dash."""

_GO_BUILD: Final = re.compile(r"\bgo (?:build|install)\b[^&;|]*?(?:(?<!-o)\s+(\.[\w./-]*|[\w./-]+\.go))?\s*(?:[&;|]|$)")
_FLAGS: Final = re.compile(r"(?:--\S+\s+)*")


@dataclass
class Image:
    """What is known of an image, or of a stage of a Dockerfile.

    Attributes:
        base: The published image from which it starts.
        copies: The files and folders that it has from the project.
        folders: Those that its build makes with `mkdir`.
        volumes: The paths in its VOLUME instructions.
        shell: The words before a command in the shell form.
        built: The paths that the build fills with something else, such as a compiled program.
        health_test: Its health check, in the form of compose's `test`.
        has_run: Whether the build runs commands.
        ignored: The other parts of the build that have no effect here.
        has_python: Whether it may have Python's console scripts.
        go_package: The folder or file of the project that its build compiles with Go, or "".
    """

    base: str
    workdir: str = ""
    environment: dict[str, str] = field(default_factory=lambda: {"PATH": DEFAULT_PATH})
    arguments: dict[str, str] = field(default_factory=dict)
    entrypoint: Sequence[str] = ()
    command: Sequence[str] = ()
    copies: list[Mount] = field(default_factory=list)
    folders: list[str] = field(default_factory=list)
    volumes: list[str] = field(default_factory=list)
    shell: Sequence[str] = ("/bin/sh", "-c")
    stop_signal: str = "SIGTERM"
    built: list[str] = field(default_factory=list)
    health_test: Sequence[str] = ()
    has_run: bool = False
    ignored: list[str] = field(default_factory=list)
    has_python: bool = False
    go_package: str = ""

    @property
    def local_shell(self) -> str:
        """The program that is closest to its `/bin/sh`. Unlike dash, bash and ash `exec` the last command of `-c`."""
        return "bash" if _EXEC_SHELL_BASE.search(self.base) else "sh"

    def locate(self, path: str) -> str | None:
        """Return the file or folder of the project that was copied to an absolute path, or None."""
        return Container(mounts=tuple(self.copies)).locate(path)


def repository_of(image: str) -> str:
    """Return the name of an image without its tag, its digest and the default registry."""
    name = re.sub(r":[^/]*$", "", image.partition("@")[0])
    return name.removeprefix("docker.io/").removeprefix("library/")


def read_image(build: Mapping[str, Any]) -> Image:
    """Return the image of compose's `build`, or raise `CannotRun`."""
    file = None if "dockerfile_inline" in build else Path(build["context"], build.get("dockerfile", "Dockerfile"))
    try:
        text = file.read_text(encoding="utf-8-sig", errors="replace") if file else build["dockerfile_inline"]
        image = _Build(build).follow(text)
    except (OSError, ValueError, IndexError) as error:
        name = display_path(file) if file else "its inline Dockerfile"
        problem = error.strerror if isinstance(error, OSError) else error
        raise CannotRun(f"cannot read {name}: {problem}; correct its `build`, or leave it out") from error
    if Path(build["context"], ".dockerignore").is_file():
        image.ignored.append(".dockerignore")
    image.has_python = bool(re.search(r"(?i)python|conda|\b(pip3?|uv|poetry)\b", text))
    return image


class _Build:
    """The stages of one Dockerfile, as far as it has been read."""

    def __init__(self, build: Mapping[str, Any]) -> None:
        try:
            import dockerfile_parse.util  # noqa: PLC0415  # an extra
        except ImportError as error:
            raise UsageError(
                "reading a Dockerfile needs dockerfile-parse; run `pip install 'upheld[compose]'`"
            ) from error
        self._library = dockerfile_parse
        self._context = Path(build["context"])
        self._target = build.get("target", "").lower()
        self._given = {name: value for name, value in build.get("args", {}).items() if value is not None}
        self._stages: dict[str, Image] = {}  # by number and by name
        self._stage_count = 0
        self._preamble = Image("")  # holds the arguments before the first stage
        self._image = self._preamble
        self._has_own_command = False

    def follow(self, text: str) -> Image:
        # The library would take the lines of a here-document for instructions, and end one at an empty line.
        source = io.BytesIO(_EMPTY_LINE.sub("", _HEREDOC.sub(r"\1", text)).encode())
        for line in self._library.DockerfileParser(fileobj=source).structure:
            self._apply(line["instruction"], line["value"].strip())
        if not self._stages:
            raise ValueError("it has no FROM")
        if self._target and self._target not in self._stages:
            raise ValueError(f"it has no stage {self._target}")
        return self._stages.get(self._target, self._image)

    def _apply(self, instruction: str, text: str) -> None:
        image = self._image
        match instruction:
            case "FROM":
                self._begin_stage(_FLAGS.sub("", text, count=1))
            case "ARG":
                for word in self._split(text):
                    name, has_default, default = word.partition("=")
                    if not has_default:
                        default = image.arguments.get(name) or self._preamble.arguments.get(name, "")
                    image.arguments[name] = self._given.get(name, default)
            case "ENV":
                text = self._apply_modifiers(text)
                image.environment.update(self._library.util.extract_key_values(True, {}, self._variables(), text))
            case "WORKDIR":
                image.workdir = resolve_path(image.workdir, " ".join(self._split(text)))
            case "CMD":
                image.command = _read_command(text, image.shell)
                self._has_own_command = True
            case "ENTRYPOINT":
                image.entrypoint = _read_command(text, image.shell)
                if not self._has_own_command:  # it resets an inherited CMD
                    image.command = ()
            case "HEALTHCHECK":
                command = _FLAGS.sub("", text, count=1).split(maxsplit=1)[1:]  # what follows CMD; NONE has nothing
                image.health_test = ["CMD", *_read_command(command[0], image.shell)] if command else ()
            case "SHELL":
                image.shell = _read_command(text, ())
            case "STOPSIGNAL":
                image.stop_signal = " ".join(self._split(text))
            case "VOLUME":
                image.volumes += [resolve_path("/", each) for each in self._split_paths(text)]
            case "COPY" | "ADD":
                self._copy(text, unpacks=instruction == "ADD")
            case "RUN":
                image.has_run = True
                image.built += [resolve_path(image.workdir, each) for each in re.findall(r"\s-o\s+([\w./-]+)", text)]
                for paths in _MKDIR.findall(text):
                    image.folders += [resolve_path(image.workdir, each) for each in self._split_plain(paths)]
                if match := _GO_BUILD.search(text):
                    package = resolve_path(image.workdir, match[1] or ".")
                    image.go_package = image.locate(package) or ""
            case "COMMENT" | "EXPOSE" | "LABEL" | "MAINTAINER":
                pass
            case "USER" | "ONBUILD":
                image.ignored.append(instruction)
            case _:
                raise ValueError(f"upheld does not know the instruction {instruction}")

    def _begin_stage(self, text: str) -> None:
        self._image = self._preamble  # FROM sees only its arguments
        base, *naming = self._split(text)
        self._image = copy.deepcopy(self._stages.get(base.lower(), Image(base)))
        self._has_own_command = False
        self._stages[str(self._stage_count)] = self._image
        self._stage_count += 1
        if naming:
            self._stages[naming[-1].lower()] = self._image

    def _copy(self, text: str, *, unpacks: bool) -> None:
        paths = _FLAGS.sub("", text, count=1)
        flags = self._split(text.removesuffix(paths))
        origin = next((each.removeprefix("--from=") for each in flags if each.startswith("--from=")), "")
        if any(each.startswith("--exclude") for each in flags):
            self._image.ignored.append("--exclude")
        *patterns, destination = self._split_paths(paths)
        target = resolve_path(self._image.workdir, destination)
        is_folder = destination.endswith(("/", ".")) or target == self._image.workdir or self._is_folder(target)
        for pattern in patterns:
            file_target = resolve_path(target, posixpath.basename(pattern)) if is_folder else target
            if origin:
                mounts = self._find_in_stage(origin, resolve_path("/", pattern), target, file_target)
            elif pattern.startswith("<<") or (unpacks and re.search(r"://|\.(tar(\.\w+)?|tgz)$", pattern)):
                mounts = []
                self._image.ignored.append(f"the {'ADD' if unpacks else 'COPY'} to {file_target}")
            else:
                mounts = self._find_in_context(pattern, target, is_folder=is_folder, keeps_parents="--parents" in flags)
            self._image.copies += mounts
            if not mounts:
                self._image.built.append(file_target)

    def _find_in_context(self, pattern: str, target: str, *, is_folder: bool, keeps_parents: bool) -> list[Mount]:
        pattern = resolve_path("/", pattern).lstrip("/")
        mounts = []
        for source in sorted(self._context.glob(pattern)) if pattern else [self._context]:
            if keeps_parents:
                inner = source.relative_to(self._context).as_posix()
            else:
                inner = source.name if is_folder and not source.is_dir() else ""
            mounts.append(Mount(resolve_path(target, inner), str(source.resolve())))
        return mounts

    def _find_in_stage(self, origin: str, path: str, target: str, file_target: str) -> list[Mount]:
        """Return the parts of the project that an earlier stage has at `path` and below it."""
        stage = self._stages.get(origin.lower(), Image(origin))
        self._image.go_package = self._image.go_package or stage.go_package
        mounts = []
        if source := stage.locate(path):
            mounts.append(Mount(target if Path(source).is_dir() else file_target, source))
        prefix = path.rstrip("/") + "/"
        for mount in stage.copies:
            if mount.target.startswith(prefix):
                inner = mount.target.removeprefix(prefix)
                mounts.append(Mount(resolve_path(target, inner), mount.source))
        return mounts

    def _is_folder(self, path: str) -> bool:
        known = [*DEFAULT_PATH.split(":"), "/etc", "/opt", "/srv", "/docker-entrypoint-initdb.d"]
        made = [*self._image.folders, *self._image.volumes]
        if path in known or path in made:
            return True
        if any(each.startswith(f"{path}/") for each in (*made, *(mount.target for mount in self._image.copies))):
            return True
        source = self._image.locate(path)
        return source is not None and Path(source).is_dir()

    def _variables(self) -> dict[str, str]:
        return {**self._image.arguments, **self._image.environment}

    def _split(self, text: str) -> list[str]:
        return list(self._library.util.WordSplitter(self._apply_modifiers(text), envs=self._variables()).split())

    def _split_paths(self, text: str) -> list[str]:
        """Return the paths in a JSON list, or the words of any other text."""
        if text.startswith("["):
            text = " ".join(f'"{each}"' for each in json.loads(text))
        return self._split(text)

    def _split_plain(self, text: str) -> list[str]:
        """Return those words of a shell's command that need only the image's variables."""
        words = [expand_variables(word.strip("\"'"), self._variables()) for word in text.split()]
        return [word for word in words if re.fullmatch(r"[\w./][\w./-]*", word)]

    def _apply_modifiers(self, text: str) -> str:
        """Return `text` without `${NAME:-default}` and `${NAME:+other}`, which the library does not know."""

        def choose(match: re.Match[str]) -> str:
            name, colon, modifier, word = match.groups()
            value = self._variables().get(name)
            is_set = bool(value) if colon else value is not None
            if modifier == "+":
                return word if is_set else ""
            if modifier == "-" or (modifier == "?" and is_set):
                return f"${{{name}}}" if is_set else word
            raise ValueError(f"upheld cannot expand {match[0]}")

        while _WITH_MODIFIER.search(text):  # the innermost come first
            text = _WITH_MODIFIER.sub(choose, text)
        return text


def _read_command(text: str, shell: Sequence[str]) -> list[str]:
    """Return the words of a command. As in Docker, any text that is not a JSON list is one for the shell."""
    try:
        words = json.loads(text)
    except ValueError:
        words = None
    return [str(word) for word in words] if isinstance(words, list) else [*shell, text]
