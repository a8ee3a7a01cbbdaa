"""Finds the lines at which the threads and tasks of a machine wait."""

from __future__ import annotations

import asyncio
import gc
import sys
from collections.abc import Iterator
from traceback import walk_stack
from types import FrameType
from typing import Any

from ...source_lines import only_carries
from ..core.errors import STANDARD_LIBRARY, locate_frames
from ..core.link import LINK
from . import sites


def _awaiting_frames(coroutine: Any) -> Iterator[tuple[FrameType, int]]:
    """Yield the frames of a suspended coroutine and of those that it awaits, the outermost first."""
    while frame := getattr(coroutine, "cr_frame", None):
        yield frame, frame.f_lineno
        coroutine = coroutine.cr_await


def _find_stacks() -> Iterator[tuple[str, list[tuple[FrameType, int]]]]:
    """Yield the name and stack of each thread and task. A thread in a selector is an idle server loop, and is omitted."""
    for ident, top in sys._current_frames().items():
        # Keeping a frame of this module would make a cycle, which keeps the program's variables alive.
        stack = [(frame, line) for frame, line in walk_stack(top) if frame.f_globals is not globals()]
        if all(frame.f_globals.get("__name__") != "selectors" for frame, _ in stack):
            yield sites.name_thread(ident), stack
    del top, stack
    for each in gc.get_objects():
        if issubclass(type(each), asyncio.Task):
            yield sites.name_task(each), list(_awaiting_frames(each.get_coro()))[::-1]


def _list_waiting_lines() -> list[str]:
    locations = (locate_frames(stack) for _, stack in _find_stacks())
    return sorted(", through ".join(found) for found in locations if found != [STANDARD_LIBRARY])


def _list_stacks() -> list[tuple[str, list[Any]]]:
    if not sites.is_recording():
        return []
    stacks = ((name, sites.read_stack(stack)) for name, stack in _find_stacks())
    return sorted((name, sites.export_stack(stack)) for name, stack in stacks if not only_carries(stack))


def install() -> None:
    LINK.on_query = _list_waiting_lines
    LINK.on_stacks = _list_stacks
