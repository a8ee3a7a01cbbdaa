"""Tells the parent where a worker is stuck: at which line of the user's code, and in the run of which plan.

The two share a file, which outlives a killed worker:

    position of the seed (see `worker`) | two flags | size of the plan | progress | plan | stacks, appended

The worker copies each plan there before it runs. A thread in the worker keeps the progress up to date. It also polls
a flag, and appends the stacks when the parent sets it. If native code holds the GIL, that thread cannot run, so it
keeps postponing a timer of `faulthandler`, which then appends the stacks instead. The thread also appends them while
memory grows, because a `MemoryError` may lack the traceback entries for which there was no room.

A run cannot notice any of this. `faulthandler` takes no reference to a frame, so no object lives longer. The thread
starts before the first run, and the determinism guards apply only to the thread of a run.
"""

from __future__ import annotations

import faulthandler
import os
import re
import sys
from collections.abc import Iterator
from mmap import mmap
from struct import Struct
from threading import Thread
from time import monotonic, sleep
from typing import IO, Final

from ....usercode.blame import choose_line, list_lines
from ...plan import Plan, write_plan
from ...plan_listeners import Progress, read_progress

REQUEST: Final = 8
OVER_MEMORY: Final = 9
PLAN_SIZE: Final = slice(12, 16)
PROGRESS: Final = slice(16, 3040)
PROGRESS_FORMAT: Final = Struct("3d2000s1000s")
"""The fields of `Progress`. The numbers are floats, since the times of a plan have no upper bound."""
PLAN_START: Final = 3040
MAPPED_BYTES: Final = 4 << 20
"""The offset of the stacks. A plan that does not fit before it is not recorded."""

POLL_S: Final = 0.1
STARVED_S: Final = 1.0
"""The time for which the thread must be unable to run before `faulthandler` takes over."""
ANSWER_S: Final = 1.5
NEW_BLOCKS_MAX: Final = 20_000
"""Each time that Python's allocator has so many more blocks than ever before, the stacks are appended unasked."""

STACK_HEADER: Final = "(most recent call first):\n"
FRAME: Final = re.compile(r'^  File "(.*)", line (\d+) in ', re.MULTILINE)
ESCAPE: Final = re.compile(r"\\(x[0-9a-f]{2}|u[0-9a-f]{4}|U[0-9a-f]{8})")


class _SharedFile:
    def __init__(self, descriptor: int) -> None:
        self._memory = mmap(descriptor, MAPPED_BYTES)

    def read_plan(self) -> bytes:
        """Return the JSON of the plan that the current seed ran last, or nothing."""
        size = int.from_bytes(self._memory[PLAN_SIZE])
        return self._memory[PLAN_START : PLAN_START + size]


class Watchdog(_SharedFile):
    """The worker's side. `descriptor` is the shared file, opened for appending."""

    def __init__(self, descriptor: int) -> None:
        super().__init__(descriptor)
        self._descriptor = descriptor
        Thread(target=self._watch, name="upheld-watchdog", daemon=True).start()

    @property
    def is_over_memory(self) -> bool:
        return bool(self._memory[OVER_MEMORY])

    def record_plan(self, plan: Plan | None) -> None:
        """Record the plan that is about to run, or forget the last one."""
        self._record_progress()
        self._memory[PLAN_SIZE] = bytes(4)
        if plan is None:
            return
        encoded = write_plan(plan)
        end = PLAN_START + len(encoded)
        if end <= MAPPED_BYTES:
            self._memory[PLAN_START:end] = encoded
            self._memory[PLAN_SIZE] = len(encoded).to_bytes(4)

    def record_error(self, error: BaseException) -> None:
        """Append the traceback of an error, in the format of `faulthandler`."""
        lines = list(list_lines(error))
        if not choose_line(lines):  # the last stack says more
            return
        frames = "".join(f'  File "{file}", line {line} in ?\n' for file, line in lines)
        os.write(self._descriptor, (STACK_HEADER + frames).encode("ascii", "backslashreplace"))

    def _record_progress(self) -> None:
        *numbers, obstacle, folder = read_progress()
        texts = str(obstacle).encode(errors="replace"), os.fsencode(str(folder))
        self._memory[PROGRESS] = PROGRESS_FORMAT.pack(*numbers, *texts)

    def _watch(self) -> None:
        blocks_max = sys.getallocatedblocks()
        while True:
            try:
                faulthandler.dump_traceback_later(STARVED_S, file=self._descriptor)
                self._record_progress()
                blocks = sys.getallocatedblocks()
                if self._memory[REQUEST]:
                    faulthandler.dump_traceback(self._descriptor)
                    self._memory[REQUEST] = 0
                elif blocks > blocks_max + NEW_BLOCKS_MAX:
                    blocks_max = blocks
                    faulthandler.dump_traceback(self._descriptor)
            except MemoryError, RuntimeError:
                pass  # The run has used up the memory, so even `suppress` could fail.
            sleep(POLL_S)


class WorkerMonitor(_SharedFile):
    """The parent's side."""

    def __init__(self, shared: IO[bytes]) -> None:
        shared.truncate(MAPPED_BYTES)
        self._file = os.fdopen(os.dup(shared.fileno()), "rb", buffering=0)
        super().__init__(shared.fileno())

    def read_progress(self) -> Progress:
        """Return how far the current seed has got."""
        runs, now_ns, end_ns, *texts = PROGRESS_FORMAT.unpack(self._memory[PROGRESS])
        obstacle, folder = (each.rstrip(b"\0").decode(errors="ignore") for each in texts)
        return Progress(int(runs), int(now_ns), int(end_ns), obstacle, folder)

    def mark_over_memory(self) -> None:
        """Keep the worker from replying, in case its run finishes before it is killed."""
        self._memory[OVER_MEMORY] = 1

    def sample_line(self) -> str:
        """Return the user's line that the worker is running, as `path:line`, or "" if there is none."""
        self._memory[REQUEST] = 1
        deadline = monotonic() + ANSWER_S
        while self._memory[REQUEST] and monotonic() < deadline:
            sleep(POLL_S / 10)
        return self.read_line()

    def read_line(self) -> str:
        """Return the user's line in the last stack. `faulthandler` lists the main thread last."""
        self._file.seek(MAPPED_BYTES)
        text = self._file.read().decode(errors="replace").replace("\r\n", "\n")
        return choose_line(_parse_frames(text.rpartition(STACK_HEADER)[2]))

    def close(self) -> None:
        self._memory.close()
        self._file.close()


def _parse_frames(stack: str) -> Iterator[tuple[str, int]]:
    for file, line in FRAME.findall(stack):
        # A Windows path may only look as if it had an escape.
        is_literal = os.path.exists(file)  # noqa: PTH110  # accepts names of any length
        path = file if is_literal else ESCAPE.sub(lambda match: chr(int(match[1][1:], 16)), file)
        yield path, int(line)
