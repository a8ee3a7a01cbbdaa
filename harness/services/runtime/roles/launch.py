"""Starts the Python program of a command, in two steps: before and after the describing file is imported.

That file may import the program's modules, so the command's files, variables and arguments must be in place by then.
They can change what the file describes, so a node takes all of them from the simulator's `Launch`.
"""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from traceback import walk_tb
from typing import Final, NoReturn

from ....commands.console_scripts import is_console_script
from ....commands.description import write_texts
from ....commands.placeholders import with_absolute_paths
from ...description.definition import Service
from ...description.layout import Launch, PythonProgram
from ...disks.tree import HOME
from ...machine import ADMIN
from ..core.errors import describe
from ..core.link import LINK
from ..core.paths import IMAGE_PLACES, IMAGE_SHARING
from ..network.declared import declare
from ..network.names import hosts
from . import image_imports
from .main_program import program_folder, run_main, set_arguments

FILES_WRITTEN: Final = ".upheld-files"
"""A file in a node's home folder. It says that the initial files are durable, so that a restart leaves them alone."""


def load_python_node(load: Callable[[], Service]) -> Service:
    """Apply the node's command, import the service with `load`, and return it with a `start` for this node."""
    launch = Launch(*LINK.launch)
    service = _load_under_command(launch, load)
    declare_cluster(launch.owners)
    return replace(service, start=lambda _: _run_program(launch))


def declare_cluster(owners: Mapping[tuple[str, int], str]) -> None:
    declare(owners)
    LINK.clients += (ADMIN,)
    hosts.cache_clear()


def _load_under_command(launch: Launch, load: Callable[[], Service]) -> Service:
    write_initial_files(launch.files)
    os.environ.update(launch.environment)
    if "TZ" in launch.environment:  # `time` has read it in the fork server
        time.tzset()
    program, here = _program(launch), Path(launch.here)
    IMAGE_PLACES.update(launch.places)
    IMAGE_SHARING.update(launch.sharing)
    if launch.places or is_console_script(program.target):
        image_imports.install()
    set_arguments(program, here)
    if launch.python_path:
        sys.path[:0] = [program_folder(program, here), *launch.python_path]
    try:
        return load()
    except (Exception, SystemExit) as error:
        importing = [frame for frame, _ in walk_tb(error.__traceback__) if frame.f_code.co_name == "<module>"]
        if LINK.reports_imports and launch.environment and len(importing) == 1:  # no fault can have caused it
            kind, message, location = describe(error)
            LINK.end(
                "refused",
                f"{location}: the describing file raised {kind}: {message}; a node imports it with the arguments and "
                f"the variables of its command ({', '.join(launch.environment)}), so it must accept their values",
            )
        raise


def _run_program(launch: Launch) -> NoReturn:
    sync_initial_files(launch.files)
    os.environ.update(launch.environment)  # the describing file may have changed these and the path
    sys.path[:0] = launch.python_path
    run_main(_program(launch), Path(launch.here))


def write_initial_files(files: dict[str, str]) -> None:
    if files and not _marker().exists():
        write_texts(Path(LINK.folder), files)


def sync_initial_files(files: dict[str, str]) -> None:
    if files and not _marker().exists():
        os.sync()
        _marker().touch()
        os.sync()


def _marker() -> Path:
    return Path(LINK.folder + HOME, FILES_WRITTEN)


def _program(launch: Launch) -> PythonProgram:
    program = PythonProgram(*launch.program)
    return program._replace(arguments=with_absolute_paths(program.arguments, Path(launch.here), Path(LINK.folder)))
