"""Shrinking passes that reduce nodes, operations, clients, keys and time, and that try other seeds."""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable, Iterator, Sequence
from itertools import islice, pairwise
from operator import attrgetter
from typing import Final, TypeVar

from msgspec.structs import astuple, replace

from ...checkers.minimal import ddmin
from ...histories.session_names import client_of_session
from ...impl.node import MS
from ..plan import Phases, Plan
from ..plan_edits import UNITS_NS, map_times, truncate_at, with_faults, with_operations, without_nodes
from ..randomness import SeededRng
from .failure import Failure, Proposals, descend_greedily


def remove_nodes(failure: Failure) -> Proposals:
    """Keep only the first few nodes, or else remove nodes one at a time.

    A node that the user has named stays. It has a job of its own, so without it the run could fail for another reason.
    """
    plan = failure.plan
    for count in range(max(1, len(plan.names)), plan.nodes):
        if (yield without_nodes(plan, plan.node_ids[count:])):
            return
    for node in reversed(plan.node_ids[len(plan.names) : -1]):
        if node in failure.preconditions.infrastructure:  # it must keep its number
            return
        if plan.nodes > 1 and (yield (smaller := without_nodes(plan, (node,)))):
            plan = smaller


def remove_operations(failure: Failure) -> Proposals:
    """Remove operations by delta debugging."""
    yield from ddmin(failure.plan.operations, lambda operations: replace(failure.plan, operations=operations))


def use_observed_start_times(failure: Failure) -> Proposals:
    """Schedule each operation at its observed invocation time, so that none is needed only to delay a later one."""
    planned = sorted(failure.plan.operations, key=attrgetter("at_ns"))
    start_times: defaultdict[object, deque[int]] = defaultdict(deque)
    for operation in failure.run.evidence.history.operations:
        start_times[client_of_session(operation.session)].append(operation.invoked_ns or 0)
    final_ns = failure.plan.phases.final_ns
    for at, each in enumerate(planned):
        if start_times[each.client] and start_times[each.client][0] < final_ns:
            planned[at] = replace(each, at_ns=start_times[each.client].popleft())
        elif each.at_ns < final_ns:  # it was never invoked
            planned[at] = replace(each, at_ns=failure.plan.phases.end_ns)
    yield truncate_at(replace(failure.plan, operations=tuple(planned)), failure.plan.phases.end_ns)


def remove_clients(failure: Failure) -> Proposals:
    """Remove whole clients, then move the operations of the others to the first client."""
    plan = failure.plan
    remaining = yield from ddmin(_clients(plan), lambda clients: _keep_clients(plan, clients))
    plan = _keep_clients(plan, remaining)
    for client in remaining[1:]:
        merged = with_operations(plan, client=_client_substitution(client, remaining[0]))
        if (yield merged):
            plan = merged


def merge_keys(failure: Failure) -> Proposals:
    """Move all operations to one key."""
    keys = [operation.key for operation in failure.plan.operations if operation.key is not None]
    if keys:
        yield with_operations(failure.plan, key=lambda key: key if key is None else keys[0])


def renumber_clients(failure: Failure) -> Proposals:
    """Renumber the clients 0, 1, 2, ..."""
    numbers = {client: number for number, client in enumerate(_clients(failure.plan))}
    yield with_operations(failure.plan, client=numbers.__getitem__)


def _clients(plan: Plan) -> tuple[int, ...]:
    return tuple(dict.fromkeys(operation.client for operation in plan.operations))


def _keep_clients(plan: Plan, clients: Sequence[int]) -> Plan:
    return replace(plan, operations=tuple(op for op in plan.operations if op.client in clients))


def _client_substitution(old: int, new: int) -> Callable[[int], int]:
    return lambda client: new if client == old else client


# --- other seeds: random timing may have the same effect as a removed fault
#
# A candidate rarely fails with another seed, and almost never at the same time. Each one therefore gets twice the time,
# which is cut again if it fails. For each seed, the smaller candidates are tried first.

T = TypeVar("T")

SEEDS_MAX: Final = 40
"""The number of alternative seeds to try."""


def remove_and_reseed(failure: Failure) -> Proposals:
    """Remove a part of the plan and try other seeds."""
    smaller = list(_removal_candidates(_double_duration(failure.plan)))
    for seed in range(SEEDS_MAX):
        for candidate in smaller:
            yield replace(candidate, seed=seed)


def try_other_seeds(failure: Failure) -> Proposals:
    """Try other seeds."""
    longer = _double_duration(failure.plan)
    for seed in range(SEEDS_MAX):
        yield replace(longer, seed=seed)


def draw_shorter_plan(failure: Failure, rng: SeededRng) -> Plan:
    """Return the plan with a random seed, and possibly with fewer nodes or a shorter idle interval."""
    plan, preconditions = replace(failure.plan, seed=rng.between(0, 9_999)), failure.preconditions
    sizes = [size for size in sorted(preconditions.sizes) if size < plan.nodes]
    if sizes and rng.happens(1, 2):
        size = rng.choice(sizes)
        while plan.nodes > size:
            plan = without_nodes(plan, [rng.choice(plan.node_ids)])
        if not preconditions.allows(plan):  # those that crash permanently may no longer be a minority
            plan = replace(plan, forsaken=())
        return _double_duration(plan) if rng.happens(1, 2) else plan
    return rng.choice([plan, *islice(filter(preconditions.allows, _shorten_gaps(plan)), GAP_CANDIDATES_MAX)])


def _double_duration(plan: Plan) -> Plan:
    """Double the length of the run, adding all of the time before the heal."""
    by_ns = plan.phases.end_ns
    return replace(plan, phases=Phases(*(at + by_ns for at in astuple(plan.phases))))


def _removal_candidates(plan: Plan) -> Iterator[Plan]:
    """Yield plans without all, half, a quarter, ... of the faults, then of the operations, then without a node."""
    for faults in _remove_chunks(plan.faults):
        yield with_faults(plan, faults)
    for operations in _remove_chunks(plan.operations):
        yield replace(plan, operations=operations)
    if plan.nodes > 1:
        yield without_nodes(plan, plan.node_ids[-1:])


def _remove_chunks(items: tuple[T, ...]) -> Iterator[tuple[T, ...]]:
    chunk_size = len(items)
    while chunk_size:
        for at in range(0, len(items), chunk_size):
            yield items[:at] + items[at + chunk_size :]
        chunk_size //= 2


# --- shorter runs, less waiting, rounder times

GAP_CANDIDATES_MAX: Final = 8
"""The maximum number of candidates in each round of `shorten_idle_time`."""


def truncate_run(failure: Failure) -> Proposals:
    """End the run just after the failure, or else at the final phase, or else at 1/2 or 3/4 of its length."""
    end_ns, last_ns = failure.plan.phases.end_ns, max(failure.at_ns, failure.plan.phases.final_ns)
    for at_ns in map(_round_up_to(MS), (failure.at_ns + 1, last_ns + 1, end_ns // 2, end_ns * 3 // 4)):
        if at_ns < end_ns and (yield truncate_at(failure.plan, at_ns)):
            return


def shorten_idle_time(failure: Failure) -> Proposals:
    """Remove or halve idle intervals, longest first."""
    yield from descend_greedily(
        failure.plan, lambda plan: islice(filter(failure.preconditions.allows, _shorten_gaps(plan)), GAP_CANDIDATES_MAX)
    )


def shorten_long_gaps(failure: Failure) -> Proposals:
    """Shorten idle intervals only where that saves more than a quarter of the run, which takes few replays."""

    def shorten(plan: Plan) -> Iterator[Plan]:
        return _shorten_gaps(plan, max(MS, plan.phases.end_ns // 4))

    yield from descend_greedily(failure.plan, shorten)


def round_times(failure: Failure) -> Proposals:
    """Round start times up to 1 s, 100 ms, 10 ms or 1 ms, without changing the phases."""
    for unit_ns in UNITS_NS:
        if (yield replace(map_times(failure.plan, _round_up_to(unit_ns)), phases=failure.plan.phases)):
            return


def _gaps(plan: Plan) -> Iterator[tuple[int, int]]:
    """Yield the intervals between consecutive times at which something starts or ends.

    Nothing is idle after the end of the run. Shortening an interval there would only undo `round_times`, over and over.
    """
    phases = plan.phases
    times = {0, phases.heal_ns, phases.quiet_ns, phases.final_ns, phases.end_ns}
    times.update(operation.at_ns for operation in plan.operations)
    for fault in plan.faults:
        if fault.at_ns is not None:
            times.update((fault.at_ns, fault.at_ns + (fault.undo_after_ns or 0)))
    yield from pairwise(sorted(at for at in times if at <= phases.end_ns))


def _shorten_gaps(plan: Plan, by_min_ns: int = MS) -> Iterator[Plan]:
    """Yield plans with one gap removed or halved, longest gap first."""
    for after_ns, before_ns in sorted(_gaps(plan), key=lambda gap: gap[0] - gap[1]):
        for by_ns in (before_ns - after_ns, (before_ns - after_ns) // 2):
            if by_ns >= by_min_ns:
                yield map_times(plan, _shift_earlier(after_ns, by_ns))


def _round_up_to(unit_ns: int) -> Callable[[int], int]:
    return lambda at: -(-at // unit_ns) * unit_ns


def _shift_earlier(after_ns: int, by_ns: int) -> Callable[[int], int]:
    """Return a function that moves times after `after_ns` earlier by `by_ns`, but not before `after_ns`."""
    return lambda at: at if at <= after_ns else max(after_ns, at - by_ns)
