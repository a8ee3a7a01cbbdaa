"""Makes the modules and files that a command names part of the user's code, so that they are in its digest."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterable, Iterator, Sequence
from importlib.machinery import PathFinder
from pathlib import Path
from typing import Final

from ....histories.errors import UsageError
from ....usercode.digests import find_user_code, imported_names, record_input, record_program
from ....usercode.ownership import display_path
from ....usercode.sources import IMPORTED_BY, record_imports
from ...commands.console_scripts import is_console_script
from ...commands.description import ClusterDescription, CommandLine
from .image import Image
from .layout import read_program

MODULE_NAME: Final = re.compile(r"([A-Za-z_][\w.]*)(:.+)?")
"""Matches `shop.main` or `shop.main:app`."""

DEFAULT_MODULES: Final = {"flask": ("app", "wsgi")}
"""The modules that a launcher tries if no word names one."""


def list_named_files(cluster: ClusterDescription, words: Iterable[str], image: Image | None) -> Iterator[Path]:
    for word in words:
        name = word.rpartition("=")[2]  # as in `--config={here}/node.json`
        mounted = image.locate(name) if image else None
        file = Path(mounted or os.path.normpath(cluster.here / name))
        if name not in cluster.files and os.path.isfile(file):  # noqa: PTH113  # accepts names of any length
            yield file


def record_inputs(cluster: ClusterDescription, words: Iterable[str], image: Image | None) -> None:
    for file in list_named_files(cluster, words, image):
        record_input(file, named_by=str(cluster.file))


def record_modules(command: CommandLine, cluster: ClusterDescription, image: Image | None) -> None:
    program = read_program(command)
    started_by = str(cluster.file)
    if image:
        entries = [".", *command.environment.get("PYTHONPATH", "").split(os.pathsep)]
        folders = [folder for entry in entries for folder in image.find_folders(image.absolute(entry))]
    else:
        folders = cluster.python_path(command)

    if is_console_script(program.target):
        # The script is installed, so only the version of its package counts.
        IMPORTED_BY[started_by] |= {
            each.partition(".")[0] for each in imported_names(Path(program.target).read_bytes())
        }
        _record_applications(command, Path(program.target).name, [*folders, str(cluster.here)], started_by)
        return

    if program.is_module:
        origin = program.target
        folders.insert(len(folders) if image else 0, str(cluster.here))
    else:
        mounted = image.locate(program.target) if image else None
        script = Path(mounted or cluster.here / program.target).resolve()
        if script.suffix != ".py" and script.is_file():  # no module has such a name
            record_input(script, named_by=started_by)
            return
        origin = str(script)
        folders.insert(0, str(script.parent))
    if not record_program(origin, folders, started_by=started_by):
        remedy = f"name it relative to the folder of {display_path(cluster.file)}"
        if image:
            remedy = f"install it here, or check that the service copies or mounts it into {image.workdir}"
        raise UsageError(f"the command runs {program.target}, which was not found; {remedy}")
    if program.is_module and not _is_module_in(origin, folders):  # as in `python -m uvicorn`
        _record_applications(command, origin, folders, started_by)


def _record_applications(command: CommandLine, launcher: str, folders: Sequence[str], started_by: str) -> None:
    """Record the user's modules that an installed launcher finds by name, as in `uvicorn main:app`."""
    sys.path += [each for each in folders if each not in sys.path]
    words = [*read_program(command).arguments, *command.environment.values(), *DEFAULT_MODULES.get(launcher, ())]
    for word in words:
        match = MODULE_NAME.fullmatch(word.rpartition("=")[2])
        if match and _is_module_in(match[1], folders):
            module = match[1].removesuffix(".py")
            IMPORTED_BY[started_by].add(module)
            record_imports(find_user_code([module]).sources)


def _is_module_in(name: str, folders: Sequence[str]) -> bool:
    return PathFinder.find_spec(name.partition(".")[0], folders) is not None
