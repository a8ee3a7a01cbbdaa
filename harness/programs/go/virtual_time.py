"""Cooperative time for a Go program whose patched runtime, not its own code, reports when it is idle."""

from __future__ import annotations

import dataclasses
from typing import Final

from ..child import Launch
from ..time_control import CooperativeTime

ENVIRONMENT: Final = {"GOMAXPROCS": "1", "GODEBUG": "asyncpreemptoff=1", "TZ": "UTC"}
"""The whole environment. Go copies it to the heap, so inherited variables would shift each garbage collection."""


class GoTime(CooperativeTime):
    """Drives an executable from `build_virtual`."""

    idle_signal = "block, as when a goroutine loops without sleeping or waiting,"

    def start(self, launch: Launch) -> None:
        super().start(dataclasses.replace(launch, environment=ENVIRONMENT))

    def alarm(self, node: str) -> bytes:  # noqa: ARG002
        """Return a line with only the clocks, which the program does not see."""
        return f'{{"monotonic_ns":{self._clock.monotonic_ns()},"wall_ns":{self._clock.wall_ns()}}}\n'.encode()
