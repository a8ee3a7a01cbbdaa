"""Runs a script or a module as the interpreter would, from its arguments to its exit."""

from __future__ import annotations

import atexit
import gc
import io
import os
import runpy
import sys
import threading
from contextlib import suppress
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import ModuleType
from typing import NoReturn

from ....commands.console_scripts import is_console_script
from ...description.layout import PythonProgram
from ..core.errors import crash, print_traceback, report
from ..core.link import LINK
from ..core.paths import IMAGE_PLACES, resolve


def run_main(program: PythonProgram, here: Path) -> NoReturn:
    """Run the program as `__main__`. Its process ends with the last thread that is not a daemon."""
    try:
        _execute(program, here)
    except BaseException as error:  # noqa: BLE001  # the interpreter shuts down in the same way after any
        if _running_threads() and not isinstance(error, SystemExit):
            print_traceback(error)
            report(error, "in its main thread")
        _shut_down()
        crash(error, "in its main thread", is_serving=True)
    end_program(Path(program.target).name)


def end_program(location: str) -> NoReturn:
    """End the process as the interpreter does when the main program has returned."""
    _shut_down()
    LINK.emit("exit_status", 0)
    LINK.end("crashed", "ProcessExit", "the program ended", location)


def set_arguments(program: PythonProgram, here: Path) -> None:
    name = "-m" if program.is_module else str((here / program.target).resolve())
    sys.argv[:] = [name, *program.arguments]


def program_folder(program: PythonProgram, here: Path) -> str:
    """Return the folder that the interpreter searches for modules before those of `PYTHONPATH`."""
    # An image may have installed the project, so its console scripts look in the working folder too.
    if IMAGE_PLACES and (program.is_module or is_console_script(program.target)):
        return os.getcwd()
    return str(here if program.is_module else (here / program.target).resolve().parent)


def _execute(program: PythonProgram, here: Path) -> None:
    main = sys.modules["__main__"] = ModuleType("__main__")
    set_arguments(program, here)
    sys.path.insert(0, program_folder(program, here))
    if program.is_module:
        # An import that searches the machine's folder cannot be shared with other machines, which is much slower.
        if not IMAGE_PLACES and any(Path(LINK.folder).rglob("*.py")):
            sys.path.insert(0, LINK.folder)
        vars(runpy)["_run_module_as_main"](program.target)  # unlike `run_module`, it leaves the module in place
        return
    script = sys.argv[0]
    loader = SourceFileLoader("__main__", resolve(script) if IMAGE_PLACES else script)
    vars(main).update(__file__=script, __loader__=loader)
    loader.exec_module(main)


def _running_threads() -> list[threading.Thread]:
    return [each for each in threading.enumerate() if not each.daemon and each is not threading.main_thread()]


def _shut_down() -> None:
    for stop_pool in reversed(vars(threading)["_threading_atexits"]):
        stop_pool()
    while threads := _running_threads():
        threads[0].join()
    finalize()


def finalize() -> None:
    """Do what the interpreter does last: call the exit handlers, and flush the open files."""
    atexit._run_exitfuncs()
    for each in gc.get_objects():
        if issubclass(type(each), io.TextIOWrapper | io.BufferedWriter | io.BufferedRandom):
            with suppress(OSError, ValueError):  # it is closed
                each.flush()
    LINK.emit("close_all")
