"""The clocks of `time` and `datetime`, which read the machine's virtual time."""

from __future__ import annotations

import time
from functools import partial

from .....usercode.clocks import clock_functions, patch_methods
from ..core.link import LINK
from ..core.patching import patch
from ..core.scheduler import step, wait


class _MachineClock:
    def monotonic_ns(self) -> int:
        return step() + LINK.uptime_ns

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
