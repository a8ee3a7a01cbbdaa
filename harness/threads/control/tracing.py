"""Notifies controlled threads before each instruction that is a switch point, and when an assertion fails.

It uses `sys.monitoring`, and also notes the executed lines.
"""

from __future__ import annotations

import _thread
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from types import CodeType
from typing import Any, Final

from ....histories.errors import UsageError
from .locks import WAITERS
from .points import Point, Points

TOOL: Final = 4
"""The `sys.monitoring` tool ID. It differs from those reserved for debuggers, coverage, profilers and optimizers."""


@contextmanager
def monitor_threads(points: Points) -> Iterator[None]:
    """Trace all controlled threads during the block.

    Raises:
        UsageError: Another tool has taken the ID `TOOL`.
    """
    monitoring = sys.monitoring
    if (other := monitoring.get_tool(TOOL)) is not None:
        raise UsageError(
            f"cannot control threads while {other!r} uses tool ID {TOOL} of sys.monitoring; run without it"
        )
    events, instrumented = monitoring.events, []
    known: dict[int, Point] = {}  # with the keys of `LoopSampler`

    def on_start(code: CodeType, _offset: int) -> Any:
        if (code_points := points.of(code)) is not None:
            known.update((id(code) + offset, point) for offset, point in code_points.items())
            monitoring.set_local_events(TOOL, code, events.INSTRUCTION)
            instrumented.append(code)
        return monitoring.DISABLE

    def on_instruction(code: CodeType, offset: int) -> Any:
        key = id(code) + offset
        point = known.get(key)
        if point is None:  # every statement has such an instruction
            if lines := points.lines.get(id(code)):
                lines.pending.discard(lines.by_offset.get(offset, 0))
            return monitoring.DISABLE
        thread = WAITERS.get(_thread.get_ident())
        if thread is not None:
            weight = next(thread.loops[key]) if thread.loops is not None and thread.is_watched else 1
            if weight:
                thread.at((code, offset), point, weight)
        return None

    def on_raise(_code: CodeType, _offset: int, error: BaseException) -> None:
        if isinstance(error, AssertionError) and (thread := WAITERS.get(_thread.get_ident())):
            thread.note_assertion(error)

    monitoring.use_tool_id(TOOL, "upheld stress")
    monitoring.register_callback(TOOL, events.PY_START, on_start)
    monitoring.register_callback(TOOL, events.INSTRUCTION, on_instruction)
    monitoring.register_callback(TOOL, events.RAISE, on_raise)
    monitoring.set_events(TOOL, events.PY_START | events.RAISE)
    monitoring.restart_events()
    try:
        yield
    finally:
        monitoring.set_events(TOOL, events.NO_EVENTS)
        for code in instrumented:
            monitoring.set_local_events(TOOL, code, events.NO_EVENTS)
        monitoring.register_callback(TOOL, events.INSTRUCTION, None)
        monitoring.free_tool_id(TOOL)
