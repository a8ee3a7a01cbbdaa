"""Finds the request that a node was serving when it sent one of its own."""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Sequence

from ..sites import Site
from .pairing import Exchange


def link_causes(exchanges: Sequence[Exchange], sites: Iterable[Site]) -> None:
    """Set the `cause` of each exchange that has one.

    For a Python node, it is the request that the thread or task goes on to answer, or else the last one on the
    connection that it has read. An executable has no sites, so it is the request in progress, if there is only one.
    """
    incoming: dict[tuple[str, int], list[Exchange]] = defaultdict(list)
    for each in exchanges:
        if each.arrived is not None:
            incoming[each.receiver, each.connection].append(each)

    def find_request(machine: str, connection: int, position: int) -> Exchange | None:
        requests = incoming.get((machine, connection), [])
        index = bisect_left(requests, position, key=lambda each: each.arrived or 0)
        return requests[index - 1] if index else None

    responders = {
        find_request(site.machine, site.connection, site.position): site.strand
        for site in sites
        if site.kind == "respond"
    }
    in_progress: dict[str, list[Exchange]] = defaultdict(list)
    for each in exchanges:
        requests = in_progress[each.sender]
        requests[:] = [request for request in requests if (request.replied or request.ended or 0) > each.sent]
        candidates = [request for request in requests if (request.arrived or 0) < each.sent]
        if site := each.site:
            answered = (request for request in candidates if responders.get(request) == site.strand)
            each.cause = next(answered, None) or find_request(each.sender, site.served, each.sent)
        elif len(candidates) == 1:
            each.cause = candidates[0]
        if each.arrived is not None and each.receiver:
            in_progress[each.receiver].append(each)
