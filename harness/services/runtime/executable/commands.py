"""Changes the commands that a server starts, where the simulator or a container needs another one."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Sequence
from typing import Final

from ....commands.interpreter import PYTHON_NAME
from ....compose.wrappers import PACKAGE_MANAGERS, find_wrapped
from ..core.errors import refuse
from ..core.link import LINK
from ..core.originals import pread
from ..core.paths import real_open
from ..linux.local_programs import ENV, find_local_program
from ..site.sitecustomize import FOLDER, HOSTS_VARIABLE

TRUE: Final = "/usr/bin/true"

NODE_SYMBOL: Final = re.compile(rb"\0libnode\.so|node_module_register\0")
SYMBOLS_BYTES: Final = 8 << 20
"""The names of an executable's libraries and dynamic symbols come first in its file."""

PROCESSORS: Final = 2
"""Launchers start workers for each processor, and each imports the application. A container may set its own."""


def choose_program(name: str, words: Sequence[str]) -> tuple[str, Sequence[str]]:
    """Return the path and the words of the local program for a path that a container executes."""
    local = find_local_program(name)
    if local == sys.executable:  # it finds its packages by the first word
        return local, [local, *words[1:]]
    if local != ENV:
        return local or name, words
    program = os.path.basename(name)
    if inner := find_wrapped([program, *words[1:]]):
        return ENV, ["env", *inner]
    if program not in PACKAGE_MANAGERS or "run" in words:
        refuse(f"`{' '.join(words)}`", "start the program itself, with `command` in `replace`")
    LINK.emit("approximated", f"in {LINK.name}, `{' '.join([program, *words[1:2]])}` had no effect, like RUN")
    return TRUE, ["true"]


def add_options(path: str, words: Sequence[str]) -> Sequence[str]:
    """Return the arguments for the executable at a real path."""
    if _is_node_js(path):  # V8 optimizes in another thread, which a long computation never lets run
        return [words[0], "--single-threaded", *words[1:]]
    return words


def _is_node_js(path: str) -> bool:
    if os.path.basename(path) != "node":  # users also give that name to their own servers
        return False
    file = real_open(path, os.O_RDONLY)
    try:
        return NODE_SYMBOL.search(pread(file, SYMBOLS_BYTES, 0)) is not None
    finally:
        os.close(file)


def is_local_python(words: Sequence[str]) -> bool:
    """Return whether these words start the interpreter that runs upheld."""
    folder, name = os.path.split(words[0])
    return folder == os.path.dirname(sys.executable) and PYTHON_NAME.fullmatch(name) is not None


def add_variables(words: Sequence[str], variables: Sequence[str]) -> Sequence[str]:
    """Return the variables of a program, with those by which a container's Python imports `sitecustomize`."""
    if not (LINK.image and is_local_python(words)):
        return variables
    paths = [each.partition("=")[2] for each in variables if each.startswith("PYTHONPATH=")]
    others = [each for each in variables if not each.startswith("PYTHONPATH=")]
    path = os.pathsep.join([FOLDER, *paths])
    return [
        *others,
        f"PYTHON_CPU_COUNT={PROCESSORS}",
        f"PYTHONPATH={path}",
        f"{HOSTS_VARIABLE}={' '.join(LINK.stand_in_hosts)}",
    ]
