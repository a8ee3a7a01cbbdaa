"""Delivers SIGTERM to a Go server.

A change to the patched runtime could change the digests of saved runs. So the machine queues the signal in the server's
memory, in the variable `sig` of Go's `runtime/sigqueue.go`, and wakes the goroutine of `os/signal` that reads it.
"""

from __future__ import annotations

from signal import SIGTERM
from typing import Final

from ..link import LINK
from ..linux.ending import crash
from ..linux.process import PROCESS

PENDING, WANTED, IGNORED, STATE = 8, 20, 32, 56
"""The offsets in `sig` of three sets of signals, and of the state of their receiver."""

IDLE, RECEIVING, SENDING = range(3)
BIT: Final = 1 << SIGTERM

GOROUTINE_WORDS: Final = 50
"""The words of a goroutine's record to search for its first function, whose offset depends on the release."""


def queue_sigterm() -> int:
    """Give the signal to an idle server, and return the goroutine to wake, or 0. Without a handler, end the machine."""
    queue = LINK.go_signal_addresses[0]
    if queue and _read(queue + IGNORED) & BIT:
        return 0
    if not queue or not _read(queue + WANTED) & BIT:
        crash("ProcessExit", "the process was ended by SIGTERM", "")
    PROCESS.pack("I", queue + PENDING, _read(queue + PENDING) | BIT)
    if _read(queue + STATE) != RECEIVING:
        PROCESS.pack("I", queue + STATE, SENDING)
        return 0
    PROCESS.pack("I", queue + STATE, IDLE)
    return _find_receiver()


def _read(address: int) -> int:
    return int(PROCESS.unpack("I", address)[0])


def _find_receiver() -> int:
    _, all_goroutines, loop = LINK.go_signal_addresses
    array, count = PROCESS.unpack("Pn", all_goroutines)
    goroutines: tuple[int, ...] = PROCESS.unpack(f"{count}P", array)
    return next(each for each in goroutines if loop in PROCESS.unpack(f"{GOROUTINE_WORDS}P", each))
