"""Starts the Python program of a command, in two steps: before and after the describing file is imported.

That file may import the program's modules, so the command's files, variables and arguments must be in place by then.
They can change what the file describes, so a node takes all of them from the simulator's `Launch`.
A container does without that file, unless it has an `invariant` to check.
"""

from __future__ import annotations

import os
import sys
import tempfile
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
from ...disks.tree import HOME, ROOT_DESCRIPTOR, TEMPORARY
from ...machine import ADMIN
from ..core import originals
from ..core.errors import OR_AS_EXECUTABLE, describe, refuse
from ..core.link import LINK
from ..core.patching import patch
from ..core.paths import enter_image, find_own_place, real_open, with_fixed_root
from ..core.shell_variables import SHARED_READS
from ..launchers import substitute_workers
from ..network.declared import declare
from ..network.names import hosts
from ..network.stand_in_hosts import reach_stand_ins
from ..site.sitecustomize.import_hooks import adapt_modules
from ..site.sitecustomize.reloaders import list_reloader_adapters
from . import image_imports
from .main_program import program_folder, run_main, set_arguments

FILES_WRITTEN: Final = ".upheld-files"
"""A file in a node's home folder. It says that the initial files are durable, so that a restart leaves them alone."""


def load_python_node(load: Callable[[], Service]) -> Service:
    """Apply the node's command, import the service with `load`, and return it with a `start` for this node."""
    launch = _read_launch()
    service = _load_under_command(launch, load)
    declare_cluster(launch.owners)
    return replace(service, start=lambda _: _run_program(launch))


def run_container() -> NoReturn:
    """Run the Python command of a container."""
    launch = _read_launch()
    _apply_command(launch)
    declare_cluster(launch.owners)
    reach_stand_ins(launch.stand_ins)
    for name in launch.exported:
        if SHARED_READS.get(name, launch.environment[name]) != launch.environment[name]:
            advice = "installed packages are imported before its script sets that, so set it in the compose file"
            refuse(f"the variable {name}", advice + OR_AS_EXECUTABLE)
    substitute_workers()
    _run_program(launch)


def declare_cluster(owners: Mapping[tuple[str, int], str]) -> None:
    declare(owners)
    LINK.clients += (ADMIN,)
    hosts.cache_clear()


def _read_launch() -> Launch:
    launch = Launch(*LINK.launch)
    if not launch.places:
        return launch
    target, arguments, is_module = launch.program
    environment = {name: os.environ[name] for name in ("HOME", "TMPDIR")} | launch.environment
    return launch._replace(
        program=(with_fixed_root(target), [*map(with_fixed_root, arguments)], is_module),
        environment={name: with_fixed_root(value) for name, value in environment.items()},
        python_path=[*map(with_fixed_root, launch.python_path)],
    )


def _apply_command(launch: Launch) -> None:
    write_initial_files(launch.files)
    os.environ.update(launch.environment)
    if "TZ" in launch.environment:  # `time` has read it in the fork server
        time.tzset()
    program, here = _program(launch), Path(launch.here)
    if launch.places:
        _prepare_container(launch)
    if launch.places or is_console_script(program.target):
        image_imports.install()
    set_arguments(program, here)


def _prepare_container(launch: Launch) -> None:
    enter_image(launch.places)
    root = real_open(Path(LINK.folder).parents[1], os.O_PATH)
    originals.dup2(root, ROOT_DESCRIPTOR)
    os.close(root)
    getcwd = os.getcwd
    patch(os, getcwd=lambda: with_fixed_root(getcwd()))
    tempfile.tempdir = with_fixed_root(LINK.folder + TEMPORARY)
    os.chdir(find_own_place(launch.folder) or launch.folder)
    os.environ["PWD"] = os.getcwd()
    adapt_modules(list_reloader_adapters(lambda name: LINK.emit("approximated", f"{LINK.name} ran without its {name}")))


def _load_under_command(launch: Launch, load: Callable[[], Service]) -> Service:
    _apply_command(launch)
    program, here = _program(launch), Path(launch.here)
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
    if launch.places:  # a container sees none of the files beside the description
        return program
    return program._replace(arguments=with_absolute_paths(program.arguments, Path(launch.here), Path(LINK.folder)))
