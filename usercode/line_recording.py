"""Records which lines of the user's functions a call executes.

It uses `sys.monitoring`, because a trace function would double the time of a simulated run, and displace a debugger or
coverage.py.
"""

from __future__ import annotations

import gc
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from functools import cache
from os.path import realpath
from types import CodeType, FunctionType
from typing import Final, TypeVar

from .digests import source_digest
from .local_functions import codes

T = TypeVar("T")

TOOL: Final = 3
"""The `sys.monitoring` tool ID. It differs from that of `stress` and from those reserved for debuggers and coverage."""


class LineRecorder:
    """Records the executed lines of the functions in some files, whose contents `sources` holds by path."""

    def __init__(self, sources: Mapping[str, bytes]) -> None:
        self._sources = sources
        self._by_digest = {source_digest(source): set[int]() for source in sources.values()}
        self._lines = {file: self._by_digest[source_digest(source)] for file, source in sources.items()}
        self._functions: dict[str, list[FunctionType]] = {}
        self._modules = 0

    def record(self, call: Callable[[], T]) -> tuple[T, dict[str, frozenset[int]] | None]:
        """Return the result of `call` and its lines by the digest of each file, which is the same on every machine.

        Files with equal contents share their lines. If the call imports one of the files, it is made again. The lines
        are None if another tool has taken the ID `TOOL`.
        """
        if sys.monitoring.get_tool(TOOL) is not None:
            return call(), None
        self._find_functions()
        while True:
            for lines in self._lines.values():
                lines.clear()
            with self._monitoring():
                result = call()
            if not self._find_functions():
                return result, {digest: frozenset(lines) for digest, lines in self._by_digest.items()}

    def _find_functions(self) -> bool:
        """Find the functions of the files again if a module was imported. Return whether a further file has any."""
        if self._modules == len(sys.modules):
            return False
        files, known = {realpath(file): file for file in self._sources}, self._functions.keys()
        self._modules, self._functions, resolve = len(sys.modules), {}, cache(realpath)
        for function in _all_functions():
            if file := files.get(resolve(function.__code__.co_filename)):
                self._functions.setdefault(file, []).append(function)
        return not self._functions.keys() <= known

    @contextmanager
    def _monitoring(self) -> Iterator[None]:
        monitoring = sys.monitoring
        outermost = [(each.__code__, file) for file, functions in self._functions.items() for each in functions]
        lines_by_name = {code.co_filename: self._lines[file] for code, file in outermost}

        def on_line(code: CodeType, line: int) -> object:
            lines_by_name[code.co_filename].add(line)
            return monitoring.DISABLE

        def set_events(events: int) -> None:
            for code, _ in outermost:
                for each in codes([code]):
                    monitoring.set_local_events(TOOL, each, events)

        monitoring.use_tool_id(TOOL, "upheld")
        try:
            monitoring.register_callback(TOOL, monitoring.events.LINE, on_line)
            set_events(monitoring.events.LINE)  # this also enables the lines that an earlier call disabled
            yield
        finally:
            set_events(0)
            monitoring.register_callback(TOOL, monitoring.events.LINE, None)
            monitoring.free_tool_id(TOOL)


def _all_functions() -> list[FunctionType]:
    """Return the Python functions of this process. `gc.get_objects` omits the objects that `gc.freeze` has moved."""
    was_frozen = gc.get_freeze_count()
    gc.unfreeze()
    functions = [each for each in gc.get_objects() if type(each) is FunctionType]
    if was_frozen:
        gc.freeze()
    return functions
