"""Selects the goroutines that most likely explain a deadlock, so that a shortened list still shows them.

Go does not record which goroutine holds a mutex. Many pile up behind it, while the holder often waits on a channel.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, TypeVar

Place = TypeVar("Place")

LOCK_STATE: Final = "Mutex."
CHANNEL_STATES: Final = ("chan send", "chan receive", "select")
"""Sends come first, because a healthy goroutine that is idle also waits to receive."""
CHANNEL_WAITS_MAX: Final = 2


def select_suspects(states: Mapping[Place, str]) -> list[Place]:
    """Return the first wait for a lock and the first waits on a channel, or nothing if no goroutine waits for a lock.

    Args:
        states: Go's name for the state at each place where one node waits, the most relevant place first.
    """
    locks = [place for place, state in states.items() if LOCK_STATE in state]
    if not locks:
        return []
    channels = [place for kind in CHANNEL_STATES for place, state in states.items() if state.startswith(kind)]
    return [locks[0], *channels[:CHANNEL_WAITS_MAX]]
