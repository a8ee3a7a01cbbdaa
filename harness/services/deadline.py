"""The time that a service has to recover after its faults have ended."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from ...histories.errors import UsageError

QUIET_SCALES: Final = 2
"""The time from the end of the faults to the quiet phase, in time scales."""

DEADLINE_FACTOR: Final = 5
"""The time from the heal to the recovery deadline, in multiples of the recovery phase, which follows the time scale."""

RECOVERY_BOUND: Final = "recovery_bound_ns"
"""The setting that holds the time from the heal to the recovery deadline, if the phases of the plan give too little."""

GRACE: Final = "grace_ns"
"""The setting that holds the time which a plan has added to its recovery phase, for a node that is shutting down."""


def compute_recovery(phase_ns: int, settings: Mapping[str, Any]) -> tuple[int, int]:
    """Return the recovery period and the time from the heal to the deadline, for a recovery phase of this length.

    Raises:
        UsageError: One of the plan's settings is invalid.
    """
    for name in (RECOVERY_BOUND, GRACE):
        if not isinstance(value := settings.get(name, 0), int):
            raise UsageError(f"the setting {name} must be a whole number of nanoseconds, got {value!r:.60}")
    grace_ns: int = settings.get(GRACE, 0)
    if grace_ns >= phase_ns:  # shrinking has cut the phase, so the failure does not depend on it
        grace_ns = 0
    period_ns = phase_ns - grace_ns
    return period_ns, grace_ns + max(DEADLINE_FACTOR * period_ns, settings.get(RECOVERY_BOUND, 0))
