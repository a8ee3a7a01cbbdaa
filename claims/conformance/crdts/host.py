"""The environment in which a library runs: simulated clocks and random numbers, and no flood of panic messages."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from functools import partial
from types import SimpleNamespace
from typing import Final

from msgspec.structs import replace

from ....harness.guards import determinism_guards
from ....harness.guards.guarded import GUARDED
from ....harness.plan import Plan
from ....platforms.ancestry import parent_pid
from .library import LibraryError
from .program import ProgramAdapter
from .ties import SlowedClock, read_slowdown

STDERR: Final = 2
PACKAGE: Final = __name__.partition(".")[0]

PARENT: Final = "UPHELD_CRDT_PARENT"
"""The environment variable with the id of the process that loaded the suite, by which its workers recognize themselves."""


class LibraryHost:
    """A `Host` that runs every plan with the virtual determinism guards, since no library is written for a simulator."""

    def __init__(self, adapter: type) -> None:
        self._adapter = adapter
        # A worker cannot wait for its first panic, because each worker that the library aborts is replaced by a new one.
        self._is_worker = os.getenv(PARENT) == str(parent_pid())
        if not self._is_worker:
            os.environ[PARENT] = str(os.getpid())
        guarded = {id(function) for each in GUARDED if (function := each.find()[1]) is not None}
        # The guards patch names such as that of `from time import time` in the modules of the objects they are given.
        self._importers = [
            SimpleNamespace(__module__=name)
            for name, module in list(sys.modules.items())
            if (package := name.partition(".")[0]) != PACKAGE
            and package not in sys.stdlib_module_names
            and not guarded.isdisjoint(map(id, list(getattr(module, "__dict__", {}).values())))
        ]

    @contextmanager
    def running(self, plan: Plan, now: Callable[[], int]) -> Iterator[None]:  # noqa: ARG002  # part of the interface
        """Span one run."""
        slowed = partial(SlowedClock, slowdown=read_slowdown(plan.settings))
        guards = determinism_guards(
            replace(plan, fences="virtual"),
            [self._adapter, *self._importers],
            wrap_clock=slowed,
        )
        program = self._adapter.running(plan.seed) if issubclass(self._adapter, ProgramAdapter) else nullcontext()
        with _without_stderr() if self._is_worker or LibraryError.has_panicked else nullcontext(), program, guards:
            yield

    def crash(self, node: str) -> None:
        """Do nothing, because a replica has no process."""

    def pause(self, node: str, *, is_paused: bool) -> None:
        """Do nothing, because a replica has no process."""

    def wipe(self, node: str) -> None:
        """Do nothing, because a replica has no directory."""


@contextmanager
def _without_stderr() -> Iterator[None]:
    """Discard standard error. Rust prints each panic there, and shrinking repeats a panic hundreds of times."""
    original, sink = os.dup(STDERR), os.open(os.devnull, os.O_WRONLY)
    try:
        os.dup2(sink, STDERR)
        yield
    finally:
        os.dup2(original, STDERR)
        os.close(original)
        os.close(sink)
