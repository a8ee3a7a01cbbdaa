"""Finds the nodes that have not started in a run without faults."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator
from itertools import groupby
from typing import Any, Final, NamedTuple

from ....histories.event import Kind
from ....histories.evidence import Evidence
from ....impl.node import SECOND
from ..diagnostics import (
    EXITED,
    FINISHED,
    HANDED_OVER,
    HEALTHY,
    HEARD_PEER,
    ISOLATED_EXIT,
    MISSING_CALL,
    PENDING,
    STARTED,
    UNREADY,
    Exit,
)
from ..left_out import find_stranded
from ..localhost import LISTENED

SETTLING_MAX_NS: Final = SECOND
"""A restarted node that has run for longer than this is up, however long its previous process ran."""

START_SPREAD_NS: Final = SECOND // 5
"""Nodes that wait for the same ones start within this time of each other."""

REPEATING_MIN_NS: Final = 4 * SECOND
"""A node that hears from no other machine may exit in the same way for this long after the others are ready."""

CONTAINER_EXITS: Final = 3
"""The exits of a container at one place after which it is stuck, if no other service is still starting."""


class _Process(NamedTuple):
    """A process that ended by itself. Its exit `is_isolated` if it had not used the network."""

    started_ns: int
    ended_ns: int
    exit: Exit
    is_isolated: bool
    missed_call: bool


def latest_time_ns(evidence: Evidence) -> int:
    """Return the time of the latest event or crash."""
    crashes_ns = [note.time for note in evidence.trace.of_kind("crash")]
    events_ns = [evidence.history[-1].time or 0] if evidence.history else []
    return max(crashes_ns + events_ns, default=0)


def have_others_tried(evidence: Evidence) -> bool:
    """Return whether the nodes that start together with the first one that raised have had time to fail too."""
    return latest_time_ns(evidence) >= evidence.raised[0][0] + START_SPREAD_NS


def have_workers_settled(evidence: Evidence, down: Collection[str] = ()) -> bool:
    """Return whether each container without a port has had the time to fail, since nothing else would notice that."""
    diagnostics = evidence.diagnostics
    if not any(note.kind == PENDING for note in diagnostics):
        return True
    others = {note.node for note in diagnostics if note.kind in {LISTENED, FINISHED}}
    workers = set(evidence.trace.nodes).difference(others, down)
    starts_ns = [note.time for note in diagnostics if note.kind in {STARTED, HANDED_OVER} and note.node in workers]
    return all(latest_time_ns(evidence) >= each + SETTLING_MAX_NS for each in starts_ns)


def find_down(evidence: Evidence) -> list[str]:
    """Return the nodes that have crashed, unless their new process has outlived the previous one."""
    now_ns = latest_time_ns(evidence)
    started_ns: dict[str, int] = {}
    lifetime_ns: dict[str, int] = {}
    for note in evidence.trace.of_kind("start", "restart", "crash"):
        if note.kind == "crash":
            lifetime_ns[note.node] = note.time - started_ns.pop(note.node, note.time)
        else:
            started_ns[note.node] = note.time

    def is_down(node: str) -> bool:
        uptime_ns = now_ns - started_ns.get(node, now_ns)
        return node in lifetime_ns and uptime_ns <= min(lifetime_ns[node], SETTLING_MAX_NS)

    return list(filter(is_down, evidence.trace.nodes))


def find_isolated_down(evidence: Evidence) -> list[str]:
    """Return the nodes that are down, and whose processes all ended before they had used the network."""
    crashes = Counter(note.node for note in evidence.trace.of_kind("crash"))
    isolated = Counter(note.node for note in evidence.diagnostics if note.kind == ISOLATED_EXIT)
    return [node for node in find_down(evidence) if isolated[node] == crashes[node]]


def find_stuck(evidence: Evidence, patience_ns: int) -> str:
    """Return a node that more restarts will not help, or "". The run must be a watched start without faults.

    Such a node has served nothing, and keeps exiting at once, at the same place and with the same files. It may only be
    waiting for a peer, so it must go on like that after the others are ready, unless no peer can be the cause.
    A node that talks to a peer is never stuck: a database may listen, and still refuse for as long as it recovers.
    `patience_ns` is the least time for which it must do so, in case it waits for a timeout.
    """
    served = {each.node for each in evidence.history.operations if each.outcome is Kind.OK}
    if any(note.kind == PENDING for note in evidence.diagnostics):
        return _find_stuck_container(evidence, served, patience_ns)
    dependent: dict[str, list[_Process]] = {}
    for node in find_down(evidence):
        repeated = _list_repeated_exits(evidence, node)
        if node in served or len(repeated) < 2:  # some servers exit once, after they have created their files
            continue
        if all(each.missed_call and not each.exit.has_heard for each in repeated):
            wait_ns = patience_ns
        elif all(each.is_isolated for each in repeated):
            wait_ns = max(patience_ns, REPEATING_MIN_NS)
        else:
            if not repeated[0].exit.has_heard:
                dependent[node] = repeated
            continue
        if repeated[-1].ended_ns - repeated[0].ended_ns >= wait_ns:
            return node

    # Several nodes may have the same mistake, so they do not wait for each other.
    ready_ns = _find_others_ready_ns(evidence, dependent) if dependent else None
    if ready_ns is None:
        return ""
    since_ns = max(ready_ns, *(repeated[0].ended_ns for repeated in dependent.values()))
    until_ns = min(repeated[-1].ended_ns for repeated in dependent.values())
    return next(iter(dependent)) if until_ns - since_ns >= max(patience_ns, REPEATING_MIN_NS) else ""


def _find_stuck_container(evidence: Evidence, served: Collection[str | None], patience_ns: int) -> str:
    """Return a node of a compose project that keeps exiting at one place although the others are ready, or "".

    A peer that has passed its health check no longer refuses, so talking to it is no reason to wait.
    """
    down = [node for node in find_down(evidence) if node not in served]
    ready_ns = _find_others_ready_ns(evidence, down) if down else None
    healthy = {note.facts[0] for note in evidence.diagnostics if note.kind == HEALTHY}
    for node in down:
        peers = {note.facts[0] for note in evidence.diagnostics if (note.node, note.kind) == (node, HEARD_PEER)}
        repeated = _list_exits_at_one_site(evidence, node)
        if all(each.is_isolated for each in repeated):
            wait_ns = patience_ns
        elif ready_ns is not None and (not repeated[-1].exit.has_heard or (peers and peers <= healthy)):
            repeated = [each for each in repeated if each.ended_ns >= ready_ns]
            # A worker counts as ready at once, but may still be migrating the database.
            wait_ns = patience_ns if have_workers_settled(evidence, down) else max(patience_ns, REPEATING_MIN_NS)
        else:
            continue
        if len(repeated) >= CONTAINER_EXITS and repeated[-1].ended_ns - repeated[0].ended_ns >= wait_ns:
            return node
    return ""


def _list_exits_at_one_site(evidence: Evidence, node: str) -> list[_Process]:
    """Return the node's latest processes that all ended at the same place."""
    groups = [list(group) for _, group in groupby(_list_exited(evidence, node), lambda each: each.exit.site)]
    return groups[-1] if groups else []


def _list_repeated_exits(evidence: Evidence, node: str) -> list[_Process]:
    """Return the node's latest processes that all ended in the same way soon after their start."""
    repeated: list[_Process] = []
    for process in _list_exited(evidence, node):
        if repeated and process.exit != repeated[-1].exit:
            repeated.clear()
        repeated.append(process)
        if process.ended_ns - process.started_ns > SETTLING_MAX_NS:
            repeated.clear()
    return repeated


def _list_exited(evidence: Evidence, node: str) -> Iterator[_Process]:
    starts_ns = (note.time for note in evidence.trace.of_kind("start", "restart") if note.node == node)
    kinds = set()
    for note in evidence.diagnostics:
        if note.node != node:
            continue
        kinds.add(note.kind)
        if note.kind == EXITED:
            facts: Any = note.facts
            yield _Process(next(starts_ns), note.time, Exit(*facts), ISOLATED_EXIT in kinds, MISSING_CALL in kinds)
            kinds.clear()


def _find_others_ready_ns(evidence: Evidence, exiting: Collection[str]) -> int | None:
    """Return the time since which all nodes but the `exiting` ones are ready, or None if one is not.

    A node is ready once its process listens or has heard from a peer, unless `setup` or `ready` waits for it. In a compose
    project, the admin knows which nodes are ready, and those that have not started wait for one that is not.
    """
    unready, reason = find_unready(evidence)
    if reason and unready not in exiting:
        return None
    changes = {note.node: note.time for note in evidence.trace.of_kind("start", "restart", "crash")}
    others = set(evidence.trace.nodes).difference(exiting)
    signs = [
        note
        for note in evidence.diagnostics
        if note.kind in {LISTENED, HEARD_PEER} and note.node in others and note.time >= changes[note.node]
    ]
    if pending := [note for note in evidence.diagnostics if note.kind == PENDING]:
        are_ready = others.isdisjoint(pending[-1].facts)
    else:
        are_ready = {note.node for note in signs} == others
    if not are_ready or others.intersection(find_down(evidence)):
        return None
    readiness = [note for note in evidence.diagnostics if note.kind in {UNREADY, PENDING}]
    return max((note.time for note in (*signs, *readiness)), default=0)


def find_unready(evidence: Evidence) -> tuple[str, str]:
    """Return the node for which the cluster is still waiting, if that is known, and the reason. Each may be ""."""
    notes = [note for note in evidence.diagnostics if note.kind == UNREADY]
    node, reason = notes[-1].facts if notes else ("", "")
    if not reason and (stranded := find_stranded(evidence.diagnostics)):
        return stranded, f"{stranded} has not got past its attempt to reach a service that `replace` left out"
    return str(node), str(reason)
