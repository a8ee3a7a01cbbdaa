"""Shares the time of `--search-for` among campaigns, which take turns on all workers.

Campaigns that lack the evidence for a pass go first. Among equals, the turn goes to the system that has had the least
time, and then to its campaign that has had the least. A turn is never cancelled, because its slowest run may be the one
that hangs. Instead, its number of seeds follows from the speed of the previous turn and the remaining time.

The clock only decides how far each campaign gets. The run of a seed does not depend on it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from time import perf_counter
from typing import Final

from .campaign import Campaign

TURN_MIN_S: Final = 1.0
TURN_MAX_S: Final = 20.0
"""Bounds on the intended length of a turn. Workers idle at the end of each, so a long search takes long turns."""

TURN_SEEDS_MAX: Final = 10_000
"""The maximum number of seeds in a turn, whose results may all have to wait for the first one."""

GROWTH_MAX: Final = 4
"""The factor by which a turn may exceed the previous one, since a few seeds say little about the speed."""


def take_turns(campaigns: Sequence[Campaign], duration_s: float) -> Iterator[Campaign]:
    """Yield the campaign whose round the caller must run next, until the time is spent or all campaigns are over."""
    deadline_s = perf_counter() + duration_s
    by_system, by_campaign = defaultdict[str, float](float), defaultdict[Campaign, float](float)
    previous: dict[Campaign, tuple[int, float]] = {}
    while active := [each for each in campaigns if not each.is_over]:
        started_s = perf_counter()
        if (remaining_s := deadline_s - started_s) <= 0:
            return
        waiting = [each for each in active if each.lacks_evidence] or active
        campaign = min(waiting, key=lambda each: (by_system[each.group.system.name], by_campaign[each]))
        if campaign in previous:
            seeds, took_s = previous[campaign]
            turn_s = min(max(remaining_s / len(active) / 2, TURN_MIN_S), TURN_MAX_S, remaining_s)
            growth = turn_s / max(took_s, turn_s / GROWTH_MAX)
            campaign.turn_size = min(max(round(seeds * growth), 1), TURN_SEEDS_MAX)
        taken = campaign.totals.taken
        yield campaign
        campaign.totals.compact()
        took_s = perf_counter() - started_s
        previous[campaign] = campaign.totals.taken - taken, took_s
        by_system[campaign.group.system.name] += took_s
        by_campaign[campaign] += took_s
