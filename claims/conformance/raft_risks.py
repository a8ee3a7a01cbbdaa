"""Antecedents, preconditions and liveness bounds for claims about a replicated log."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import Any, Final

from ...checkers.runs.timeline import Timeline
from ...harness.simulator.operators import RETRY_DELAY_NS
from ...histories.event import BALANCER, GIVEN_UP, Kind, Operation
from ...histories.evidence import Evidence
from ...histories.trace import Note
from ...histories.values import identity
from ..parameters import client_timeout_ns, setting
lazy from ...checkers.consensus.antecedents import WRITES

DISRUPTIVE_FAULTS: Final = frozenset({"loss", "delay", "partition", "crash"})
"""Transient faults during which a membership change counts as tested."""

MEMBERSHIP_CHANGES: Final = frozenset({"join", "leave", "wipe", "rollback"})

SAFEGUARDS: Final = {"pre_vote": "without-pre-vote", "check_quorum": "without-check-quorum"}
"""The settings that Raft needs during a partial partition, and the masks that have the effect of turning them off."""


# --- antecedents


def leader_changes(evidence: Evidence) -> int:
    """Count the elections won by a node other than the previous leader."""
    leaders = [note.node for note in evidence.trace.of_kind("leads")]
    return sum(before != after for before, after in pairwise(leaders))


def elections_after_commit(evidence: Evidence) -> int:
    """Count the successful elections after the first commit."""
    kinds = [note.kind for note in evidence.trace.of_kind("leads", "committed")]
    return kinds[kinds.index("committed") :].count("leads") if "committed" in kinds else 0


def leader_crashes(evidence: Evidence) -> int:
    """Count the crashes of the most recently elected leader."""
    return sum(note.kind == "crash" and note.node == leader for note, leader in _with_leader(evidence))


def crashes_after_acknowledgement(evidence: Evidence) -> int:
    """Count the crashes after the first acknowledgment."""
    kinds = [note.kind for note in evidence.trace.of_kind("crash", "acknowledged")]
    return kinds[kinds.index("acknowledged") :].count("crash") if "acknowledged" in kinds else 0


def writes_to_followers(evidence: Evidence) -> int:
    """Count the writes sent to a node other than the most recently elected leader."""
    sent = [
        (event.time, event.node)
        for event in evidence.history.client()
        if event.kind == "invoke" and event.action in WRITES and event.node is not None and event.time is not None
    ]
    elected = [(note.time, note.node) for note in evidence.trace.of_kind("leads")]
    return sum(node != next((leader for at, leader in reversed(elected) if at <= time), node) for time, node in sent)


def changes_under_faults(evidence: Evidence) -> int:
    """Count the membership changes that took effect during message loss, a delay, a partition or a crash."""
    first_seen_ns: dict[Any, int] = {}
    for note in evidence.trace.of_kind("configured"):
        if note.fact("index") != 0:
            first_seen_ns.setdefault(identity(note.facts), note.time)
    intervals = [fault.time for fault in Timeline(evidence).faults if fault.kind in DISRUPTIVE_FAULTS]
    return sum(any(interval.overlaps(at_ns, at_ns) for interval in intervals) for at_ns in first_seen_ns.values())


def installed_snapshots(evidence: Evidence) -> int:
    """Count the snapshots that a node installed from another node."""
    return len(evidence.trace.of_kind("installed"))


def loaded_snapshots(evidence: Evidence) -> int | None:
    """Count the snapshots that were installed or read from disk, or return None if the notes would not show any."""
    restored, installed = evidence.trace.of_kind("restored"), installed_snapshots(evidence)
    if not restored and not installed:
        return None
    return installed + sum(note.fact("snapshot_index") != 0 for note in restored)


def acknowledged_changes(evidence: Evidence) -> int:
    """Count the membership changes that the cluster acknowledged."""
    return sum(event.kind == "ok" for event in evidence.history.of("operator"))


def completed_transfers(evidence: Evidence) -> int:
    """Count the confirmed transfers of leadership. If the notes show elections, the target must have won one meanwhile."""
    elections = evidence.trace.of_kind("leads")
    count = 0
    since_ns = None  # the first attempt at the current transfer
    for event in evidence.history.of(BALANCER):
        at_ns = event.time or 0
        since_ns = at_ns if since_ns is None else since_ns
        if event.kind is Kind.OK:
            count += not elections or any(
                note.node == event.value and since_ns <= note.time <= at_ns for note in elections
            )
        if event.kind is Kind.OK or event.error == GIVEN_UP:
            since_ns = None
    return count


def requested_transfers(evidence: Evidence) -> int:
    """Count the attempts at a transfer of leadership."""
    return sum(event.kind == "invoke" for event in evidence.history.of(BALANCER))


def _with_leader(evidence: Evidence) -> Iterator[tuple[Note, str]]:
    """Yield each note with the most recently elected leader at that point."""
    leader = ""
    for note in evidence.trace:
        if note.kind == "leads":
            leader = note.node
        yield note, leader


# --- preconditions


def first_change_ns(evidence: Evidence) -> int | None:
    """Return when the first fault that changes the membership began, or None if there is none."""
    return next((event.time for event in evidence.history.nemesis() if event.action in MEMBERSHIP_CHANGES), None)


def has_safeguards(evidence: Evidence) -> bool:
    """Return whether no setting or mask of the run turns PreVote or CheckQuorum off."""
    extra: Any = evidence.history.header.extra
    settings, masks = extra["settings"], extra.get("mutants", ())
    return all(settings.get(name, True) and mask not in masks for name, mask in SAFEGUARDS.items())


def names_clients(evidence: Evidence) -> bool:
    """Return whether the `applied` notes say whose request took effect."""
    return any(note.fact("client") is not None for note in evidence.trace.of_kind("applied"))


def has_early_write(evidence: Evidence) -> bool:
    """Return whether a put was invoked after the heal, and succeeded before the final phase and half of the bound."""
    timeline = Timeline(evidence)
    heal_ns = timeline.heal_ns or 0
    limit_ns = min(timeline.begin_ns("final") or 0, heal_ns + twenty_elections_ns(evidence) // 2)
    puts = (each for each in evidence.history.operations if each.action == "put" and each.outcome is Kind.OK)
    return any(heal_ns <= (each.invoked_ns or 0) and (each.completed_ns or 0) <= limit_ns for each in puts)


# --- bounds


def is_write(operation: Operation) -> bool:
    """Return whether the operation is a write. Only writes need a decision."""
    return operation.action in WRITES


def must_succeed(operation: Operation, _evidence: Evidence) -> bool:
    """Return whether the operation must succeed. A "session expired" error counts as a valid response."""
    return operation.error != "session expired"


def is_not_rejected(operation: Operation, _evidence: Evidence) -> bool:
    """Return whether the operation succeeded or got no reply. A node that is not the leader may reply with an error."""
    return operation.outcome is Kind.OK or operation.completion is None or operation.error == "timeout"


def longest_election_ns(evidence: Evidence) -> int:
    """Return the run's maximum election timeout, which is the duration of one election attempt."""
    return setting(evidence, "election_max_ns")


def twenty_elections_ns(evidence: Evidence) -> int:
    """Return 20 maximum election timeouts."""
    return 20 * longest_election_ns(evidence)


def consensus_bound_ns(evidence: Evidence) -> int:
    """Return the liveness bound for consensus: 20 maximum election timeouts plus one client timeout."""
    return twenty_elections_ns(evidence) + client_timeout_ns(evidence)


def change_bound_ns(evidence: Evidence) -> int:
    """Return the time for 40 attempts at a membership change. Each may go to a dead node, and is followed by a pause."""
    return 40 * (client_timeout_ns(evidence) + RETRY_DELAY_NS)
