"""Resolves a compose project once, and makes it part of the user's code (`usercode.derived`)."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final

import msgspec
from msgspec.structs import replace

from ....histories.secret_values import note_command, note_env_file, note_names, note_variable
from ....usercode.derived import DERIVED, RECEIVED, Derived
from ....usercode.shell_variables import record_variables
from ...commands.console_scripts import SCRIPTS
from ...commands.containers import Project
from ...compose.config import read_inputs
from ..versions import digest_file
from .project_files import list_project_files
lazy from ...compose.reading import read_project

REFERENCE: Final = re.compile(
    r"""(?m)\$\$|\$\{?([A-Za-z_]\w*)|(?:^|[-\[{,])[ "']*([A-Z_][A-Z0-9_]*)["':]* *(?=$|[,\]}])"""
)
"""Matches an escaped dollar, `$NAME`, or a name without a value, which compose passes on from the shell."""

LOCAL_VARIABLES: Final = frozenset({"HOME", "PATH", "PWD"})
"""They describe the computer, so a replay uses the current ones."""

ROOT: Final = "\0root\0"
SCRIPTS_MARK: Final = "\0scripts\0"
"""They stand for the folders of the project and of the interpreter. No argument or variable can have a null."""


class _Portable(msgspec.Struct):
    """A project with `ROOT` and `SCRIPTS_MARK` in place of those folders.

    Attributes:
        root: The path from the test's folder to the smallest one that also has the project's files.
        digests: The digests of the files that the containers see.
    """

    project: Project
    root: str
    digests: dict[str, str]


def resolve_project(caller: Path, files: Sequence[Path], arguments: Mapping[str, Any]) -> Project:
    """Return the result of `read_project` with these arguments, or the one that another process has sent."""
    here = caller.parent
    request = json.dumps([[os.path.relpath(each, here) for each in files], arguments], default=str)
    key = str(caller), _with_marks(request, here)
    if key in RECEIVED:
        return _noting_secrets(_restore(DERIVED[key], here))

    note_names([str(caller)])
    try:
        project = _noting_secrets(read_project(files, **arguments))  # first, so that no secret of the shell is recorded
    finally:
        # Compose may put a variable of an env file anywhere, also in a refusal.
        for text in read_inputs([file for file in files if file.is_file()]):
            note_env_file(text)
    DERIVED[key] = _derive(project, here, files[0].parent, _find_variables(files, request))
    return project


def _derive(project: Project, here: Path, folder: Path, variables: Iterable[str]) -> Derived:
    sources = _keep_nearby((mount.source for each in project.containers.values() for mount in each.mounts), here)
    root = Path(os.path.commonpath([here, *sources, *_keep_nearby([str(folder.resolve())], here)]))
    paths = {file for source in dict.fromkeys(sources) for file in list_project_files(source, here)}
    files = {os.path.relpath(file, here): file for file in sorted(paths)}
    # Beside the test and above it, commands leave logs and reports, which must not count as a change of the code.
    code = {name: file for name, file in files.items() if file.suffix == ".py" or not here.is_relative_to(file.parent)}
    portable = _Portable(
        project=_convert_paths(project, partial(_with_marks, root=root)),
        root=os.path.relpath(root, here),
        digests={name: digest_file(file) for name, file in code.items()},
    )
    return Derived(msgspec.json.encode(portable), record_variables(variables), tuple(files))


def _restore(derived: Derived, here: Path) -> Project:
    portable = msgspec.json.decode(derived.content, type=_Portable)
    root = os.path.normpath(here / portable.root)
    return _convert_paths(portable.project, lambda text: text.replace(ROOT, root).replace(SCRIPTS_MARK, SCRIPTS))


def _keep_nearby(paths: Iterable[str], here: Path) -> list[str]:
    """Return the paths without those in another tree, such as /etc, which do not move with the project."""
    return [path for path in paths if path and os.path.commonpath([path, here]) != here.anchor]


def _with_marks(text: str, root: Path) -> str:
    for folder, mark in ((SCRIPTS, SCRIPTS_MARK), (root, ROOT)):  # the first may be inside the second
        text = re.sub(rf"(?<![\w.-]){re.escape(str(folder))}(?![\w.-])", mark, text)
    return text


def _convert_paths(project: Project, convert: Callable[[str], str]) -> Project:
    """Return the project with `convert` applied to each text that may have paths of this computer."""
    containers = {
        name: replace(
            container,
            words=tuple(map(convert, container.words)),
            environment={variable: convert(value) for variable, value in container.environment.items()},
            shown=convert(container.shown),
            mounts=tuple(replace(mount, source=convert(mount.source)) for mount in container.mounts),
            substitution=convert(container.substitution),
        )
        for name, container in project.containers.items()
    }
    return replace(project, containers=containers)


def _noting_secrets(project: Project) -> Project:
    note_names(project.containers)
    for container in project.containers.values():
        note_command(container.words)
        for name, value in container.environment.items():
            note_variable(name, value)
    return project


def _find_variables(files: Sequence[Path], request: str) -> set[str]:
    """Return the names of the shell's variables that compose may have read."""
    texts = [request, *read_inputs(files)]
    names = {named or passed for text in texts for named, passed in REFERENCE.findall(text)}
    return (names | {"COMPOSE_PROFILES"}) - LOCAL_VARIABLES - {""}
