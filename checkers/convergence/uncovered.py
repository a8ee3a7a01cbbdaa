"""Coverage entries for what the final reads of a history do not cover: keys, replicas and later writes."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from ...histories.coverage import Coverage, CoverageEntry, Treatment
from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.history import History
from ...histories.values import identities, identity, to_json
from ..grouping import by_key
from ..runs.timeline import Timeline
from ..verdict import Anomaly, CheckResult
from .collection import replica_of
from .faults import Faults, position_of
from .final_reads import FinalReads

__all__ = [
    "UNKNOWN_START",
    "account_for_duplicates",
    "account_for_faults",
    "account_for_final_reads",
    "account_for_reads",
    "cover_final_reads",
]

NAMES_MAX: Final = 3
"""The number of keys or replicas that an entry names."""

UNKNOWN_START: Final = "not examined for values that were never written, because the initial state is unknown"

_REFUTED_AT_ANY_TIME: Final = frozenset({"phantom", "duplicate", "lost-initial", "impossible-sum"})


def cover_final_reads(
    history: History, reads: Sequence[Operation], updates: Sequence[Operation], result: CheckResult
) -> Coverage:
    """Return the coverage of a check that the final reads of every key at every replica have converged."""
    entries, final_reads = account_for_final_reads(history, reads, updates, needs_all=True), FinalReads(history)
    if isinstance(result, Anomaly) and result.kind not in _REFUTED_AT_ANY_TIME and not final_reads.has_phase:
        entries += account_for_faults(history, result, [each for each in reads if each in final_reads])
    return Coverage(tuple(entries))


def account_for_final_reads(
    history: History, reads: Sequence[Operation], updates: Sequence[Operation], *, needs_all: bool
) -> list[CoverageEntry]:
    """Return entries for the marker fields, and for the writes and replicas that the final reads do not cover.

    Uncovered writes are `unchecked` in a run that upheld drove, and only counted in a recorded file.

    Args:
        history: The checked history.
        reads: Its reads, whatever their outcome.
        updates: Its updates, whatever their outcome.
        needs_all: Whether the property is about every key at every replica, so that any unread one is `unchecked`.
    """
    final_reads = FinalReads(history)
    attempts = [each for each in reads if each in final_reads]
    successful = [each for each in attempts if each.outcome is Kind.OK]
    finals = by_key(successful)
    acknowledged = [each for each in updates if each.outcome is Kind.OK]
    checked = finals if attempts else by_key(each for each in reads if each.outcome is Kind.OK)
    is_driven = final_reads.has_phase and bool(attempts)

    def entry(kind: str, name: str, operations: Sequence[Operation], reason: str, *, matters: bool) -> CoverageEntry:
        treatment: Treatment = "unchecked" if matters else "ignored"
        line = history.where(operations[0].invocation)["line"]
        remedy = "read every key at every node after the last write" if matters else ""
        return CoverageEntry(
            kind=kind, name=name, treatment=treatment, reason=reason, count=len(operations), line=line, remedy=remedy
        )

    def entries() -> Iterator[CoverageEntry]:
        read_name = "final read" if attempts else "read"
        if unread := [each for each in acknowledged if identity(each.key) not in checked]:
            reason = (
                f"acknowledged writes to {_list([_key_name(each) for each in unread])} have no successful {read_name}"
            )
            yield entry("operation", "unread-keys", unread, reason, matters=is_driven or (needs_all and bool(attempts)))
        last = {key: each[-1] for key, each in checked.items()}
        if late := [
            each for each in acknowledged if (read := last.get(identity(each.key))) and not each.precedes(read)
        ]:
            reason = f"acknowledged after the last {read_name} began, so no read has to reflect them"
            yield entry("operation", "unread-writes", late, reason, matters=is_driven)
        if attempts and (silent := _unread_replicas(history, (*attempts, *updates, *reads), attempts, successful)):
            names = _list([each.node or f"process {each.process}" for each in silent])
            yield entry("node", "unread-nodes", silent, f"no final read succeeded at {names}", matters=needs_all)

    nulls = (
        [each for each in reads if each.outcome is Kind.OK and each.result is None]
        if history.header.nil_read != "absent"
        else []
    )
    null_entries = account_for_reads("null-reads", nulls, "not examined, because a null result says nothing", history)
    return [*final_reads.entries(), *entries(), *null_entries]


def account_for_reads(name: str, reads: Sequence[Operation], reason: str, history: History) -> list[CoverageEntry]:
    """Return an entry for successful reads that were not examined in full, or none if there are no such reads."""
    if not reads:
        return []
    line = history.where(reads[0].invocation)["line"]
    return [CoverageEntry(kind="operation", name=name, treatment="ignored", reason=reason, count=len(reads), line=line)]


def account_for_duplicates(reads: Sequence[Operation], history: History) -> list[CoverageEntry]:
    """Return an entry for the reads that return an element more than once, for a check that allows this."""
    repeating = [
        each for each in reads if isinstance(each.result, tuple) and len({*identities(each.result)}) < len(each.result)
    ]
    return account_for_reads(
        "duplicates", repeating, "an element that a read returns several times counts once", history
    )


def _unread_replicas(
    history: History, operations: Sequence[Operation], attempts: Sequence[Operation], successful: Sequence[Operation]
) -> list[Operation]:
    """Return an operation at each replica that no final read reached, or whose final read of some key never succeeded."""
    read = {(replica_of(each), identity(each.key)) for each in successful}
    exempt = {each.node for each in successful} | Timeline(Evidence(history)).permanently_crashed
    failed = (each for each in attempts if (replica_of(each), identity(each.key)) not in read)
    unread = (each for each in operations if each.node is not None and each.node not in exempt)
    first: dict[object, Operation] = {}
    for each in (*failed, *unread):
        first.setdefault(replica_of(each), each)
    return list(first.values())


def account_for_faults(history: History, anomaly: Anomaly, reads: Sequence[Operation]) -> list[CoverageEntry]:
    """Return an `unchecked` entry if a read that the anomaly takes as final began while replicas were kept apart."""
    faults, involved = Faults(history), {each.invocation for each in anomaly.operations}
    for read in (each for each in reads if each.invocation in involved):
        if (fault := faults.separating_at(position_of(history, read.invocation, read.invoked_ns))) is not None:
            entry = CoverageEntry(
                kind="fault",
                name=fault.action,
                treatment="unchecked",
                reason="not healed when the read began, so the replicas may not have been able to converge",
                line=history.where(fault.index)["line"],
                remedy="heal it before the final reads",
                ambiguous_events=(read.invocation,),
            )
            return [entry]
    return []


def _key_name(update: Operation) -> str:
    return "the object" if update.key is None else to_json(update.key)


def _list(names: Sequence[str]) -> str:
    distinct = list(dict.fromkeys(names))
    more = f" and {len(distinct) - NAMES_MAX:,} more" if len(distinct) > NAMES_MAX else ""
    return ", ".join(distinct[:NAMES_MAX]) + more
