"""Decides from its options and variables whether a container's Python command can run in the Python runtime."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from itertools import dropwhile
from typing import Final

PYTHON_NAME: Final = re.compile(r"python[\d.]*t?")

IGNORED_OPTIONS: Final = frozenset({"-u", "-B"})
"""The interpreter's options that do not change what a program does."""

DECISIVE_SETTING: Final = re.compile(
    r"PYTHON(HOME|OPTIMIZE|SAFEPATH|PLATLIBDIR|INTMAXSTRDIGITS|TZPATH|_GIL|_CPU_COUNT)=(?!0?$)"
    r"|PYTHONUTF8=0|PYTHONIOENCODING=(?!(?i:utf[-_]?8)|$)|PYTHONWARNINGS=.*error|LD_LIBRARY_PATH=|LD_PRELOAD="
)
"""The settings that change what a Python program does. Images set many others out of habit."""


def skip_options(words: Sequence[str]) -> list[str]:
    """Return the words of a Python command after the interpreter and its `IGNORED_OPTIONS`."""
    return list(dropwhile(IGNORED_OPTIONS.__contains__, words[1:]))


def find_script_index(words: Sequence[str]) -> int:
    """Return the position of the script in a Python command, or 0 if another option precedes it or it has none."""
    rest = skip_options(words)
    return len(words) - len(rest) if rest and not rest[0].startswith("-") else 0


def fits_python_runtime(words: Sequence[str], environment: Mapping[str, str]) -> bool:
    """Return whether a Python command runs a script or a module with the usual settings of the interpreter."""
    has_program = bool(find_script_index(words)) or skip_options(words)[:1] == ["-m"]
    return has_program and not any(DECISIVE_SETTING.match(f"{name}={value}") for name, value in environment.items())
