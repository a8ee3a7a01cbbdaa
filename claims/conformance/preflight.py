"""Short runs before the campaign of a suite, which find mistakes that would make its verdict meaningless."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Final

from ...harness.campaigns.executors import Job
from ...harness.campaigns.options import Options
from ...harness.campaigns.run_group import RunGroup
from ...harness.simulator.run import run_plan
from .timers import check_timers

TRACED_SEEDS: Final = range(2)
TRACED_EVENTS_MAX: Final = 5_000


def run_preflight(groups: Sequence[RunGroup], options: Options) -> None:
    """Check the timers and the messages of the nodes in a worker. The campaign reports runs that kill their worker.

    Raises:
        UsageError: The timers contradict the settings, or a message holds a mutable collection.
    """
    groups = [group for group in groups if group.system.variant(group.variant).checks_message_values]
    if not groups:
        return
    options.engine.submit(Job(f"trying {groups[0].name}", partial(_try_nodes, tuple(groups)), (0,)))
    for _ in options.engine.completed():
        pass


def _try_nodes(groups: Sequence[RunGroup], _seed: int) -> None:
    check_timers(groups[0])
    for group in groups:
        for seed in TRACED_SEEDS:  # the simulator checks the values of messages only with a full trace
            run_plan(group.plan(seed), group.system, trace="full", events_max=TRACED_EVENTS_MAX)
