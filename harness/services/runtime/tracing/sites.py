"""In a run with a full trace, reports which thread or task uses a connection or SQLite, and at which lines.

The program must not notice. So this takes no simulated step, keeps no frame, and gives no object a hash number.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable
from contextlib import suppress
from contextvars import ContextVar
from itertools import count, takewhile
from traceback import walk_stack
from types import FrameType
from typing import Any, Final

from ...source_lines import SourceLine, only_carries, trim_stack
from ..core.hashing import unnumbered
from ..core.imports import is_library_file, is_standard
from ..core.link import LINK
from ..core.patching import patch
from ..core.scheduler import SCHEDULER, get_real_ident

CONNECTS: Final = re.compile(r"_*(?:on_)?connect(?:_check_health)?")
"""The names of the functions in which libraries open and prepare a connection."""

_served: Final = ContextVar("served", default=0)
"""The accepted connection that was last read. Tasks inherit it, and so do the thread pools of web frameworks."""

_opened: Final[set[int]] = set()
_thread_names: Final[dict[int, str]] = {}
_task_numbers: Final = count(1)
_creators: Final[dict[str, tuple[str, list[SourceLine]]]] = {}
"""By the name of a task, the strand that created it and its stack."""


def is_recording() -> bool:
    return LINK.is_traced and not LINK.server_runtime and LINK.name in LINK.nodes


def note(kind: str, connection: int = 0, text: str = "") -> None:
    """Report that the running thread or task does something. `sites.Site` lists the kinds."""
    if not is_recording():
        return
    if kind == "connect":
        _opened.add(connection)
    if connection and connection not in _opened:
        if kind == "write":
            LINK.emit("site", "respond", _name_strand(), connection, 0, "", [])
        else:
            _served.set(connection)
    elif kind in {"read", "result", "error", "rows"}:
        LINK.emit("site", kind, _name_strand(), connection, 0, text, [])
    else:
        strand, stack = _locate()
        called = takewhile(lambda line: line.is_library, stack)
        if kind == "write" and any(CONNECTS.fullmatch(line.function) for line in called):
            kind = "handshake"
        LINK.emit("site", kind, strand, connection, _served.get(), text, export_stack(stack))


def name_thread(real_ident: int) -> str:
    """Return the name under which a thread was reported, or "" if it never was."""
    return _thread_names.get(real_ident, "")


def name_task(task: Any) -> str:
    """Return the name under which a task is reported. Its own name may change, or be that of other tasks too."""
    if not hasattr(task, "upheld_number"):
        task.upheld_number = next(_task_numbers)
    return f"task {task.upheld_number}"


def read_stack(frames: Iterable[tuple[FrameType, int]]) -> list[SourceLine]:
    """Return the lines of the user and of libraries. The stack of a task or a callback ends at the event loop."""
    stack = []
    for frame, number in frames:
        module, code = str(frame.f_globals.get("__name__")), frame.f_code
        if module == "asyncio.events":
            break
        if not (is_standard(module) or code.co_filename.startswith("<")):
            stack.append(SourceLine(code.co_filename, number or 0, code.co_name, is_library_file(code.co_filename)))
    return stack


def export_stack(stack: list[SourceLine]) -> list[tuple[str, int, str, bool, bool]]:
    """Return the lines to record as plain values. The last one of each is whether its file is in a package."""
    return [
        (line.file, line.number, line.function, line.is_library, line.file.rpartition("/")[0] not in sys.path)
        for line in trim_stack(stack)
    ]


def _name_strand() -> str:
    """Return the name of the running task, or else of the thread."""
    asyncio = sys.modules["asyncio"]  # it is imported only after sockets are replaced
    if loop := asyncio._get_running_loop():
        with unnumbered():
            if task := asyncio.current_task(loop):
                return name_task(task)
    name = _thread_names[get_real_ident()] = f"thread {SCHEDULER.current.ident}"
    return name


def _locate() -> tuple[str, list[SourceLine]]:
    """Return the running strand and its stack. A task that only carries a request, as in `wait_for`, acts for its creator."""
    strand, stack = _name_strand(), read_stack(walk_stack(sys._getframe()))
    if strand in _creators and only_carries(stack):
        strand, outer = _creators[strand]
        stack += outer
    return strand, stack


def _note_creators() -> None:
    if not is_recording():
        return
    loop_class = sys.modules["asyncio"].BaseEventLoop
    create_task = loop_class.create_task

    def create_and_note(*arguments: Any, **keywords: Any) -> Any:
        # asyncio gives each accepted connection a copy of the server's context, and not of the one that accepted it.
        if (context := keywords.get("context")) is not None and _served.get():
            with suppress(RuntimeError):  # it is the current one
                context.run(_served.set, _served.get())
        task = create_task(*arguments, **keywords)
        strand, stack = _locate()
        if not only_carries(stack):
            _creators[name_task(task)] = strand, stack
        return task

    patch(loop_class, create_task=create_and_note)


def install() -> None:
    LINK.at_boot.append(_note_creators)
