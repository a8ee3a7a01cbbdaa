"""Passes a module search path to upheld's own child interpreters, and keeps the user's `PYTHONPATH` apart from it."""

from __future__ import annotations

import os
from collections.abc import Iterable
from pathlib import Path
from typing import Final

USER_PATH: Final = "UPHELD_USER_PYTHONPATH"


def user_search_path() -> list[str]:
    """Return the absolute folders in the `PYTHONPATH` with which the user started upheld."""
    text = os.environ.get(USER_PATH, os.environ.get("PYTHONPATH", ""))
    return [str(Path(each).absolute()) for each in text.split(os.pathsep) if each]


def search_path_variables(folders: Iterable[str]) -> dict[str, str]:
    """Return the variables for a child interpreter that searches `folders`, and has the same `user_search_path`."""
    # An empty value would remove the variable on Windows.
    return {"PYTHONPATH": os.pathsep.join(folders), USER_PATH: os.pathsep.join(user_search_path()) or os.pathsep}
