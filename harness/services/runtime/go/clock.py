"""Gives `runtime.nanotime` the origin of the machine's monotonic clock.

The patched runtime starts that clock at 1 s in every process. A change to its code could change the digests of saved
runs, so the machine moves the clock in the server's memory. The variables are those of `programs/go/runtime.go`.
"""

from __future__ import annotations

from typing import Final

from ..link import LINK
from ..linux.process import PROCESS
from ..linux.system import monotonic_ns

STATE_LAYOUT: Final = "Qqqq"
"""The first fields of `upheld`: `seed`, `monoOffset`, `wallOffset` and `stepStart`."""


def set_monotonic_clock() -> None:
    """Move the monotonic clock, but not the wall clock, of a server that waits for the reply to `Request.BOOT`."""
    time_address, state_address = LINK.go_clock_addresses
    (time_ns,) = PROCESS.unpack("q", time_address)
    seed, offset_ns, wall_offset_ns, step_ns = PROCESS.unpack(STATE_LAYOUT, state_address)
    shift_ns = monotonic_ns() - step_ns
    PROCESS.pack("q", time_address, time_ns + shift_ns)
    PROCESS.pack(STATE_LAYOUT, state_address, seed, offset_ns + shift_ns, wall_offset_ns - shift_ns, step_ns + shift_ns)
