"""Chooses the local program for a container's command.

An image's program is taken from this computer only if it is Python, a console script, a shell or the program of the
base image. Any other may be one that the Dockerfile builds, and a local program of that name may be something else.
"""

from __future__ import annotations

import os
import posixpath
import re
import shlex
import shutil
from collections.abc import Collection, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from ..commands.console_scripts import DEFAULT_PATH, SCRIPTS
from ..commands.containers import Container, resolve_path
from ..commands.description import CommandLine
from ..commands.interpreter import PYTHON_NAME, find_script_index, fits_python_runtime
from ..commands.placeholders import PLACEHOLDER, placeholder_pattern, split_command
from .dockerfiles import Image, repository_of
from .stock import CannotRun
from .wrappers import SHELLS, choose_shell

_SCRIPT_BYTES_MAX: Final = 65_536


class ProgramMissing(CannotRun):
    """An image's program is not on this computer. The caller adds the remedy."""


def escape(text: str, nodes: Collection[str] = ()) -> str:
    """Return a text that expands to `text`, even if that has words such as `{port}`."""
    return placeholder_pattern(nodes).sub(lambda match: f"{{{match[0]}}}", text)


def read_given_command(command: str, folder: Path) -> list[str]:
    """Return the words of a command in `images` or `replace`, with absolute paths for the files in `folder`."""
    words = split_command(command)
    if words[:2] == ["go", "run"] and "-C" not in words:  # its package is a folder
        words[2:2] = ["-C", "."]
    for index, word in enumerate(words):
        path = os.path.normpath(folder / word)
        is_file = bool({".", "/"} & set(word)) and os.path.isfile(path)  # noqa: PTH113  # accepts names of any length
        if is_file or (words[:3] == ["go", "run", "-C"] and index == 3):
            words[index] = escape(path)
    return words


def is_base_program(name: str, base: str) -> bool:
    """Return whether a base image is there to provide this program."""
    return ("node" if name in {"npm", "npx", "yarn"} else name) == repository_of(base)


def with_local_program(container: Container, image: Image, *, is_given: bool) -> Container:
    """Return the container with a command and a `PATH` for this computer, or raise `CannotRun`.

    `is_given` says that the user has chosen the program, so that it may be any local one.
    """
    program, *arguments = container.words
    environment = dict(container.environment)
    folders = environment.pop("PATH", DEFAULT_PATH).split(":")
    words = (*_find_program(program, container, folders, image, is_given=is_given), *arguments)
    container = replace(container, words=words, environment=environment)
    if CommandLine.parse(words).is_python:
        container = _prepare_python(container)
    elif not is_given:
        _refuse_built_programs(container, folders, image)
        container = container.with_substitution("local programs in its shell" if words[0] in SHELLS else "")
    if container.words[0] not in SHELLS and "/" not in words[0]:
        return container
    in_project = [each for each in folders if each not in DEFAULT_PATH.split(":") and container.locate(each)]
    path = ":".join([escape(SCRIPTS), *in_project, DEFAULT_PATH])
    return replace(container, environment={**container.environment, "PATH": path})


def _find_program(
    program: str, container: Container, folders: Sequence[str], image: Image, *, is_given: bool
) -> list[str]:
    """Return the words that start `program` on this computer."""
    name = posixpath.basename(program)
    if is_given and "/" in program and (PLACEHOLDER.search(program) or Path(program).is_absolute()):
        if os.path.isfile(program):  # noqa: PTH113  # accepts names of any length
            return _start_file(program, program, container.shell)
        if PLACEHOLDER.search(program):
            return [program]
    if PYTHON_NAME.fullmatch(name):
        return ["python"]
    if name in SHELLS:
        return [choose_shell(name, container.shell)]
    paths = [program] if "/" in program else [f"{folder}/{program}" for folder in folders]
    paths = [resolve_path(container.workdir, path) for path in paths]
    # The scripts of a virtual environment in the project may be for another interpreter.
    is_installable = "/" not in program or posixpath.dirname(program).endswith("/bin")
    is_console_script = is_installable and CommandLine.parse([name]).is_python
    for path in paths:
        file = container.locate(path)
        if file and Path(file).is_file() and not (is_console_script and "venv/" in path):
            return _start_file(file, path, container.shell)
    if is_given:
        if "/" not in program and (is_console_script or shutil.which(program)):
            return [program]
        raise CannotRun(f"{program} was not found; install or build it, and give a path relative to the compose file")
    if not set(paths).isdisjoint(image.built):
        raise ProgramMissing(f"its Dockerfile builds {program}")
    if is_console_script and image.has_python:
        return [name]
    if is_installable and is_base_program(name, image.base) and shutil.which(name):
        return [name]
    advice = "; install the Python package that has it, if any" if is_installable and image.has_python else ""
    raise ProgramMissing(f"its program {program} is not a file of the project{advice}")


def _start_file(file: str, path: str, shell: str) -> list[str]:
    """Return the words that start a file, which the program knows as `path`. `shell` is the image's."""
    first_line = _read_script(file).partition("\n")[0].split()
    interpreter, *options = [word for word in first_line if posixpath.basename(word) not in {"env", "-S"}] or [""]
    name = posixpath.basename(interpreter)
    if PYTHON_NAME.fullmatch(name):
        return ["python", *options, escape(path)]
    if name in SHELLS:
        return [choose_shell(name, shell), *options, escape(path)]
    return [escape(file)]


def _read_script(file: str) -> str:
    """Return the text of a file that begins with `#!`, or ""."""
    with suppress(OSError), Path(file).open("rb") as stream:
        if stream.read(2) == b"#!":
            return stream.read(_SCRIPT_BYTES_MAX).decode(errors="replace")
    return ""


def _prepare_python(container: Container) -> Container:
    """Return a Python container, with its command behind a shell if only a real interpreter can follow it."""
    words = list(container.words)
    if words[0] == "python" and (index := find_script_index(words)):
        _require_script(words[index], container)
        if not words[index].endswith(".py") and not PLACEHOLDER.match(words[index]):
            words[index] = resolve_path(container.workdir, words[index])  # only an absolute one needs no suffix
    if not fits_python_runtime(CommandLine.parse(words).words, container.environment):
        words = ["sh", "-c", 'exec "$@"', "sh", *words]
    return replace(container, words=tuple(words))


def _require_script(script: str, container: Container) -> None:
    path = resolve_path(container.workdir, script)
    if not (container.locate(path) or PLACEHOLDER.search(script) or (script == path and Path(script).is_file())):
        raise ProgramMissing(f"no COPY or bind mount puts a file of the project at {path}")


def _refuse_built_programs(container: Container, folders: Sequence[str], image: Image) -> None:
    """Raise `ProgramMissing` if a shell would look on the `PATH` for a program that the Dockerfile builds."""
    files = [container.locate(resolve_path(container.workdir, word)) or word for word in container.words]
    text = " ".join([shlex.join(container.words), *(_read_script(file) for file in files if file.startswith("/"))])
    used = re.findall(r"[\w./-]+", text)
    for path in image.built:
        folder, name = posixpath.split(path)
        if folder in folders and (name in used or path in used):
            raise ProgramMissing(f"its Dockerfile builds {path}")
