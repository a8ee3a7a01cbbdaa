"""Resolves a compose project once, and makes it part of the user's code (`usercode.derived`)."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import msgspec
from msgspec.structs import replace

from ...histories.secret_values import note_variable
from ...usercode.derived import DERIVED, RECEIVED, Derived
from ...usercode.shell_variables import record_variables
from ..commands.containers import Project
from .versions import digest_file, stamp_of

REFERENCE: Final = re.compile(
    r"""(?m)\$\$|\$\{?([A-Za-z_]\w*)|(?:^|[-\[{,])[ "']*([A-Z_][A-Z0-9_]*)["':]* *(?=$|[,\]}])"""
)
"""Matches an escaped dollar, `$NAME`, or a name without a value, which compose passes on from the shell."""

LOCAL_VARIABLES: Final = frozenset({"HOME", "PATH", "PWD"})
"""They describe the computer, so a replay uses the current ones."""

SKIPPED_FOLDERS: Final = frozenset({"__pycache__", "node_modules"})
GENERATED_FOLDER_MARKS: Final = frozenset({"pyvenv.cfg", "CACHEDIR.TAG", "plan.json", "world.json"})
"""The files by which a virtual environment, a cache and a saved run are recognized."""

FILE_BYTES_MAX: Final = 4 << 20
"""Larger files of a project are neither digested nor sent to other computers."""

_STATES: Final[dict[tuple[str, str], object]] = {}
"""For each project that this process has read, the result of `_observe` at that time."""


class _Resolved(msgspec.Struct):
    """A project whose paths are relative to the test's folder, and the digests of its files."""

    project: Project
    digests: dict[str, str] = {}


def resolve_project(caller: Path, files: Sequence[Path], arguments: Mapping[str, Any]) -> Project:
    """Return the result of `read_project` with these arguments, or the one that the process above has sent."""
    here = caller.parent
    request = json.dumps([[os.path.relpath(each, here) for each in files], arguments], default=str)
    key = str(caller), request.replace(str(here), "{here}")
    if key in RECEIVED or (key in DERIVED and _STATES[key] == _observe(DERIVED[key], here)):
        project = _with_paths(_decode(DERIVED[key]), lambda path: os.path.normpath(here / path))
        _note_variables(project)
        return project

    from ..compose.reading import read_project  # noqa: PLC0415  # workers must not pay for it

    project = read_project(files, **arguments)
    _note_variables(project)
    paths = {_relative_path(str(file), here): file for file in _list_files(project)}
    # Beside the test and above it, commands leave logs and reports, which must not count as a change of the code.
    digests = {path: digest_file(file) for path, file in paths.items() if not here.is_relative_to(file.parent)}
    portable = _with_paths(project, lambda path: _relative_path(path, here))
    content = msgspec.json.encode(_Resolved(portable, digests))
    DERIVED[key] = Derived(content, record_variables(_find_variables(project, request)), tuple(paths))
    _STATES[key] = _observe(DERIVED[key], here)
    return project


def _decode(derived: Derived) -> Project:
    return msgspec.json.decode(derived.content, type=_Resolved).project


def _observe(derived: Derived, here: Path) -> object:
    """Return a value that changes if the project must be read again."""
    stamps = [stamp_of(here / path) for path in (*_decode(derived).inputs, *derived.files)]
    return stamps, [os.environ.get(name) for name in derived.variables]


def _note_variables(project: Project) -> None:
    for container in project.containers.values():
        for name, value in container.environment.items():
            note_variable(name, value)


def _with_paths(project: Project, convert: Callable[[str], str]) -> Project:
    containers = {}
    for name, container in project.containers.items():
        mounts = tuple(replace(each, source=convert(each.source)) if each.source else each for each in container.mounts)
        containers[name] = replace(container, mounts=mounts)
    return replace(project, containers=containers, inputs=tuple(map(convert, project.inputs)))


def _relative_path(path: str, here: Path) -> str:
    """Return the path from `here`, unless it is in another tree, such as /etc, which does not move with the project."""
    return path if os.path.commonpath([path, here]) == here.anchor else os.path.relpath(path, here)


def _find_variables(project: Project, request: str) -> set[str]:
    """Return the names of the shell's variables that compose may have read."""
    texts = [request]
    for file in map(Path, project.inputs):
        if "dockerfile" not in file.name.lower():  # it does not see the shell
            with suppress(OSError):
                texts.append(file.read_text(encoding="utf-8", errors="replace"))
    names = {named or passed for text in texts for named, passed in REFERENCE.findall(text)}
    return (names | {"COMPOSE_PROFILES"}) - LOCAL_VARIABLES - {""}


def _list_files(project: Project) -> list[Path]:
    """Return the files that the containers see, without very large ones and those in hidden or generated folders."""
    sources = {Path(mount.source) for each in project.containers.values() for mount in each.mounts if mount.source}
    files = {file for source in sources for file in (source, *_walk(source)) if file.is_file()}
    return sorted(file for file in files if file.stat().st_size <= FILE_BYTES_MAX)


def _walk(root: Path) -> Iterator[Path]:
    for folder, folders, names in os.walk(root):
        if GENERATED_FOLDER_MARKS.intersection(names) and folder != str(root):
            folders.clear()
            continue
        folders[:] = [each for each in folders if not each.startswith(".") and each not in SKIPPED_FOLDERS]
        yield from (Path(folder, name) for name in names)
