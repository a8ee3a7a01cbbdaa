"""The first phase of a run on real servers, in which the clients take turns and there are no faults."""

from __future__ import annotations

from collections.abc import Sequence
from concurrent.futures import Future, wait
from typing import Any, Final, NamedTuple

from ...impl.node import SECOND
from ...specs.workloads import Attempt, Workload
from ..clients.call_thread import in_background
from ..clients.client_run import BLOCKED_AFTER_S
from .clients import LiveClient

OPENING_MAX_NS: Final = 10 * SECOND
"""The time after which the rest of the opening is skipped."""


class OpeningResult(NamedTuple):
    """The calls of the opening, and whether it skipped some for lack of time."""

    attempts: Sequence[Attempt]
    is_cut_off: bool


def run_opening(workload: Workload, clients: Sequence[LiveClient]) -> OpeningResult:
    """Run the workload's turns with clients that have made no call yet."""
    for client in clients:
        client.skips_after_ns = OPENING_MAX_NS + round(workload.long_hold_s * SECOND)
    latest: dict[LiveClient, Future[Any]] = {}
    for turn in workload.opening(len(clients)):
        client = clients[turn.client % len(clients)]
        if client in latest:
            latest[client].result()
        latest[client] = in_background(turn.act, client)
        wait([latest[client]], BLOCKED_AFTER_S if turn.may_block else None)
    for future in latest.values():
        future.result()
    for client in clients:
        client.skips_after_ns = None
    attempts = [attempt for client in clients for attempt in client.attempts]
    return OpeningResult(attempts, any(client.has_skipped for client in clients))
