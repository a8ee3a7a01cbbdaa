"""The connections of this process, one for each program."""

from __future__ import annotations

from typing import Final

from ...modules import ProgramOrigin
from .connection import Connection, Environment
from .executable import find_executable
from .goroutines import GoroutineConnection
lazy from ..go.build import forget_builds

_CONNECTIONS: Final[dict[tuple[ProgramOrigin, Environment], Connection]] = {}


def connect(origin: ProgramOrigin, environment: Environment = ()) -> Connection:
    """Return this process's connection to a program. Each `environment` gets its own child.

    Raises:
        UsageError: The program cannot be started, or does not speak the protocol.
    """
    if (origin, environment) not in _CONNECTIONS:
        kind = GoroutineConnection if find_executable(origin).has_goroutines else Connection
        _CONNECTIONS[origin, environment] = kind(origin, environment)
    return _CONNECTIONS[origin, environment]


def forget_programs() -> None:
    """End the processes of all programs, so that the next `connect` finds the code that is on disk then."""
    while _CONNECTIONS:
        _CONNECTIONS.popitem()[1].close()
    find_executable.cache_clear()
    forget_builds()
