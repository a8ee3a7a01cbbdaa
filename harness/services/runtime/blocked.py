"""Finds the lines at which the threads and tasks of a machine wait."""

from __future__ import annotations

import asyncio
import gc
from collections.abc import Iterator
from traceback import walk_stack
from types import FrameType
from typing import Any

from ....usercode.stacks import current_frames
from .errors import STANDARD_LIBRARY, locate_frames
from .link import LINK


def _awaiting_frames(coroutine: Any) -> Iterator[tuple[FrameType, int]]:
    """Yield the frames of a suspended coroutine and of those that it awaits, the outermost first."""
    while frame := getattr(coroutine, "cr_frame", None):
        yield frame, frame.f_lineno
        coroutine = coroutine.cr_await


def _list_waiting_lines() -> list[str]:
    """Return a location for each thread and task. A thread in a selector is an idle server loop, and is omitted."""
    threads = [list(walk_stack(top)) for top in current_frames().values()]
    stacks = [each for each in threads if all(frame.f_globals.get("__name__") != "selectors" for frame, _ in each)]
    tasks = (each for each in gc.get_objects() if issubclass(type(each), asyncio.Task))
    stacks += [list(_awaiting_frames(task.get_coro()))[::-1] for task in tasks]
    return sorted(", through ".join(found) for found in map(locate_frames, stacks) if found != [STANDARD_LIBRARY])


def install() -> None:
    LINK.on_query = _list_waiting_lines
