"""The time scale of a store's runs, which follows from the timeouts in its settings.

Liveness needs partial synchrony: while no fault is active, a message must take much less than a timeout. Plans
therefore limit the delays of links and disks, and leave longer delays to the faults. The phase with faults lasts 7 to 13
times the longest timeout.

See docs/reference/conform.md.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from msgspec.structs import replace

from ....harness.plan import Plan
from ....harness.timing import plan_delays, scale_schedule
from ....histories.evidence import Evidence
from ....impl.node import MS

LONGEST_TIMEOUT_MIN_NS: Final = 300 * MS
RECOVERY_TIMEOUTS: Final = 20
CLIENT_TIMEOUTS: Final = 3
"""The default recovery bound and the default client timeout, in multiples of the longest timeout."""

DELAY_MIN_NS: Final = MS // 2
"""The least delay of a message. Consecutive operations therefore get different timestamps, even in milliseconds."""
DELAY_MAX_NS: Final = 10 * MS
DELAYS_PER_TIMEOUT: Final = 5
SYNCS_PER_DELAY: Final = 5

SUITE_SETTINGS: Final = frozenset({"client_timeout_ns", "recovery_ns"})
"""The durations that configure the suite, not the nodes."""


def timeouts_ns(settings: Mapping[str, Any]) -> list[int]:
    return [
        int(value)
        for name, value in settings.items()
        if name.endswith("_ns") and name not in SUITE_SETTINGS and isinstance(value, int | float) and value > 0
    ]


def longest_timeout_ns(settings: Mapping[str, Any]) -> int:
    """Return the longest duration in the settings, but at least `LONGEST_TIMEOUT_MIN_NS`."""
    return max([LONGEST_TIMEOUT_MIN_NS, *timeouts_ns(settings)])


def settings_of(evidence: Evidence) -> Mapping[str, Any]:
    """Return the settings of a run."""
    extra: Any = evidence.history.header.extra
    settings: Mapping[str, Any] = extra["settings"]
    return settings


def recovery_ns(settings: Mapping[str, Any]) -> int:
    """Return the time that a store gets to recover. In a generated plan, it includes the delays that outlast faults."""
    return int(settings.get("recovery_ns") or RECOVERY_TIMEOUTS * longest_timeout_ns(settings))


def fit_to_timeouts(plan: Plan) -> Plan:
    """Return the plan with its schedule, delays, client timeouts and `recovery_ns` fitted to the nodes' timeouts."""
    settings = plan.settings
    longest_ns = longest_timeout_ns(settings)
    plan = scale_schedule(plan, longest_ns / LONGEST_TIMEOUT_MIN_NS)
    limits_ns = [DELAY_MAX_NS, *(timeout_ns // DELAYS_PER_TIMEOUT for timeout_ns in timeouts_ns(settings))]
    limit_ns = max(2 * DELAY_MIN_NS, min(limits_ns))
    link, disk = plan.links["*"], plan.disks["*"]
    max_ns = max(2 * DELAY_MIN_NS, min(link.delay.max_ns, limit_ns))
    min_ns, mean_ns = (each * max_ns // link.delay.max_ns for each in (link.delay.min_ns, link.delay.mean_ns))
    mean_ns = mean_ns and max(mean_ns, max_ns // 4)
    delay = replace(link.delay, min_ns=max(DELAY_MIN_NS, min_ns), max_ns=max_ns, mean_ns=mean_ns)
    bound_ns = recovery_ns(settings) + plan_delays(plan)["lingering_ns"]
    return replace(
        plan,
        links={"*": replace(link, delay=delay)},
        disks={"*": replace(disk, sync_ns=min(disk.sync_ns, limit_ns // SYNCS_PER_DELAY))},
        client_timeout_ns=int(settings.get("client_timeout_ns") or CLIENT_TIMEOUTS * longest_ns),
        settings={"retry_ns": longest_ns, **settings, "recovery_ns": bound_ns},
    )
