"""Keeps what a module of the user computes at its import from other files and from the shell: its compose projects.

Such data counts as part of the module. A process that imports the module on behalf of another one receives the data,
since it may have other variables or lack the tools.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Final, NamedTuple, TypeAlias


class Derived(NamedTuple):
    """The result of one computation.

    Attributes:
        content: The result, which does not depend on the location of the module.
        variables: The variables of the shell on which it depends, as `shell_variables.record_variables` returns them.
        files: The paths of the files that the result refers to, relative to the folder of the module.
    """

    content: bytes
    variables: Mapping[str, str | None]
    files: tuple[str, ...]


DerivedData: TypeAlias = Mapping[tuple[str, str], Derived]
"""Results by the real path of the module and a key for the arguments."""

DERIVED: Final[dict[tuple[str, str], Derived]] = {}
"""The results that this process has computed or received."""

RECEIVED: Final[set[tuple[str, str]]] = set()
"""The keys of those that it must not compute again."""


def receive_derived(data: DerivedData) -> None:
    """Use the results of another process from now on."""
    DERIVED.update(data)
    RECEIVED.update(data)


def find_derived(module_file: str) -> DerivedData:
    """Return the results that belong to a module."""
    return {key: each for key, each in DERIVED.items() if key[0] == os.path.realpath(module_file)}
