"""The clocks of `time` and `datetime`, which read the machine's virtual time."""

from __future__ import annotations

import time
from functools import partial
from typing import Final

from ....usercode.clocks import clock_functions, patch_methods
from .link import LINK
from .patching import patch
from .scheduler import step, wait

UPTIME_NS: Final = 1_000 * 10**9
"""The monotonic time at the start of a run. Programs often use 0 to mean "long ago"."""


class _MachineClock:
    def monotonic_ns(self) -> int:
        return step() + UPTIME_NS

    def wall_ns(self) -> int:
        return step() + LINK.wall_offset_ns


def _sleep(seconds: float) -> None:
    if not seconds >= 0:
        raise ValueError("sleep length must be non-negative")
    wait(bool, seconds)


def install() -> None:
    replacements = [(each, partial(each.virtual, _MachineClock())) for each in clock_functions()]
    patch(time, sleep=_sleep, **{each.name: other for each, other in replacements if each.owner is time})
    patch_methods(replacements)
