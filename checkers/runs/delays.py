"""The delays of a run's network and disks, which liveness bounds must allow for."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from ...histories.evidence import Evidence


class Delays(NamedTuple):
    """The delays that remain after the heal.

    Attributes:
        link_ns: The time that a slow message takes: the 99th percentile, or the maximum on a FIFO link, where a slow
            message holds up all later ones.
        sync_ns: The duration of a sync.
        lingering_ns: How long after the heal a fault can still hold up a message or a sync.
    """

    link_ns: int = 0
    sync_ns: int = 0
    lingering_ns: int = 0

    @property
    def round_trip_ns(self) -> int:
        """The time for a slow request and its slow reply, with a sync at each end."""
        return 2 * (self.link_ns + self.sync_ns)

    def allowance_ns(self, round_trips: int) -> int:
        """Return the time that the environment adds to a recovery that needs this many round trips in sequence."""
        return self.lingering_ns + round_trips * self.round_trip_ns


def delays_of(evidence: Evidence) -> Delays:
    """Return the delays that the header of a simulated history records. They are zero for any other history."""
    extra: Any = evidence.history.header.extra
    recorded = extra.get("delays") if extra else None
    if not isinstance(recorded, Mapping):
        return Delays()
    return Delays(*(int(recorded.get(name, 0)) for name in Delays._fields))
