"""An interrupt or a time limit waits for the end of an `uninterrupted` block."""

from __future__ import annotations

import signal

import pytest

from upheld.usercode.interrupts import uninterrupted
from upheld.usercode.time_limits import Stop


@pytest.mark.parametrize(
    ("errors", "deferred", "expected"),
    [
        pytest.param([KeyboardInterrupt], 1, KeyboardInterrupt, id="interrupt"),
        pytest.param([Stop, Stop], 2, Stop, id="repeated time limit"),
        pytest.param([Stop, KeyboardInterrupt, Stop], 3, KeyboardInterrupt, id="interrupt outranks time limit"),
        pytest.param([KeyboardInterrupt, KeyboardInterrupt], 1, KeyboardInterrupt, id="second interrupt"),
    ],
)
def test_signals_in_a_block(errors: list[type[BaseException]], deferred: int, expected: type[BaseException]) -> None:
    survived = 0

    def handle(*_: object) -> None:
        raise errors[survived]

    @uninterrupted()
    def send_signals() -> None:
        nonlocal survived
        for _ in errors:
            signal.raise_signal(signal.SIGINT)
            survived += 1

    previous = signal.signal(signal.SIGINT, handle)
    try:
        with pytest.raises(expected):
            send_signals()
    finally:
        restored = signal.signal(signal.SIGINT, previous)
    assert survived == deferred
    assert restored is handle
