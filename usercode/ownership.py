"""Determines whether a source file belongs to the user, a library, the standard library or upheld."""

from __future__ import annotations

import os
import sys
import sysconfig
from itertools import pairwise
from pathlib import Path
from typing import Final, Literal, TypeAlias

Owner: TypeAlias = Literal["user", "library", "stdlib", "upheld"]

PACKAGE: Final = __name__.partition(".")[0]
TEST_RUNNERS: Final = frozenset({"_pytest", "hypothesis", "pytest", "pluggy", "execnet", "xdist"})
"""Packages that a search of the user's objects must skip, because every test and fixture is reachable from them."""

_STDLIB_FOLDERS: Final = (
    sysconfig.get_path("stdlib"),
    sysconfig.get_path("platstdlib"),
    Path(os.__file__).parent,  # `sysconfig` may name it through a symbolic link, as with Homebrew
    Path(sys.base_exec_prefix, "DLLs"),  # the extension modules on Windows
)
_STDLIB: Final = tuple(os.path.normcase(f"{folder}{os.sep}") for folder in _STDLIB_FOLDERS)
_ROOT: Final = os.path.normcase(f"{Path(__file__).parents[1]}{os.sep}")
_INSTALLED: Final = frozenset({"site-packages", "dist-packages"})


def owner(file: str) -> Owner:
    """Return the owner of a file, as `__file__` or a code object names it.

    Generated and interactive code, such as `<string>`, is the user's. So are the files in upheld's folder that are not
    its modules, such as the examples.
    """
    if file.startswith("<frozen "):
        return "stdlib"
    file = os.path.normcase(file)
    if file.startswith(_ROOT):
        file = file.removeprefix(_ROOT)
        module = file.removesuffix(".py").replace(os.sep, ".")
        if f"{PACKAGE}.{module}".removesuffix(".__init__") in sys.modules:
            return "upheld"
        return "library" if _is_installed(file) else "user"  # a virtual environment may be inside a checkout
    if _is_installed(file):
        return "library"
    return "stdlib" if file.startswith(_STDLIB) else "user"


def _is_installed(file: str) -> bool:
    return not _INSTALLED.isdisjoint(file.split(os.sep))  # noqa: PTH206  # this runs for each frame of a stack


def library_name(file: str) -> str:
    """Return the installed package that has a file, or ""."""
    return next((name for folder, name in pairwise(Path(file).parts) if folder in _INSTALLED), "")


def is_user_file(file: str) -> bool:
    """Return whether a file belongs to the user or to a third-party library."""
    return owner(file) in {"user", "library"}


def is_user_module(name: str) -> bool:
    """Apply `is_user_file` to a module. A module without a file is user code unless it is in the standard library."""
    file = getattr(sys.modules.get(name), "__file__", None)
    return is_user_file(file) if file else name.partition(".")[0] not in sys.stdlib_module_names


def display_path(path: Path | str) -> str:
    """Return `path` relative to the working directory if it is inside it, and unchanged otherwise."""
    cwd = Path.cwd()
    return str(Path(path).relative_to(cwd)) if Path(path).is_relative_to(cwd) else str(path)
