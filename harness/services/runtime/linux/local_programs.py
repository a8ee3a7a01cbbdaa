"""Finds the program of this computer that stands for one which an image has among its own."""

from __future__ import annotations

import os
import sys
from typing import Final

from ....commands.console_scripts import LOCAL_PATH, SCRIPTS, is_console_script
from ....commands.interpreter import PYTHON_NAME
from ....compose.wrappers import INIT_PROGRAMS, PACKAGE_MANAGERS, USER_SWITCHES, choose_shell
from ..core.link import LINK

ENV: Final = "/usr/bin/env"
"""It stands for the programs that only start another command."""

WRAPPERS: Final = INIT_PROGRAMS | PACKAGE_MANAGERS | USER_SWITCHES
FOLDERS: Final = frozenset(LOCAL_PATH.split(":"))


def find_local_program(path: str) -> str:
    """Return the real path that a container gets in place of this one, or "" if there is none."""
    folder, name = os.path.split(path)
    is_in_virtual_environment = folder.endswith("venv/bin")  # RUN has made it, or it is for another interpreter
    if not LINK.image or not (folder in FOLDERS or is_in_virtual_environment):
        return ""
    if PYTHON_NAME.fullmatch(name):
        return sys.executable
    if name in WRAPPERS:
        return ENV
    if name in {"sh", "ash"}:
        return f"/bin/{choose_shell(name, LINK.shell)}"
    return script if is_console_script(script := f"{SCRIPTS}/{name}") else ""
