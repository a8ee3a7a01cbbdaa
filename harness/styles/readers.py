"""The clients that a style adds in order to read from a node that may be stale."""

from __future__ import annotations

from collections import Counter
from typing import Final

from msgspec.structs import replace

from ..plan import PlannedOperation
from .draft import Draft

READERS: Final = 6
"""The number of clients that share a series of reads. Each may have to wait for a reply."""


def add_readers(draft: Draft, node: str, times_ns: range) -> None:
    """Add clients that repeat the final reads at the node, unless clients never contact it.

    A user's final read may be valid only after recovery or only at some nodes, so the fault phase must have one like it.
    """
    operations, reads = draft.plan.operations, _find_final_reads(draft)
    if draft.has_user_workload:
        actions = {each.action for each in operations if each.node == node and each.at_ns < draft.heal_ns}
        reads = [each for each in reads if each.action in actions]
    if not reads or not any(each.node in {node, ""} for each in operations):
        return
    reads = _prefer_written_keys(draft, reads)
    first = 1 + max(each.client for each in draft.operations)
    draft.operations += [
        replace(draft.rng.choice(reads), client=first + number % READERS, at_ns=at_ns, node=node, timeout_ns=0)
        for number, at_ns in enumerate(times_ns)
    ]


def _find_final_reads(draft: Draft) -> list[PlannedOperation]:
    """Return the final operations that any client may repeat.

    Unless the variant says which are reads, these are the ones that have no argument and that the plan repeats too.
    """
    final = [each for each in draft.operations if each.at_ns >= draft.plan.phases.final_ns and not each.probe]
    if draft.is_read:
        return list(filter(draft.is_read, final))
    if any(each.undoes for each in draft.operations):
        return []
    final = [each for each in final if each.argument is None]
    counts = Counter((each.action, repr(each.key)) for each in final)
    return [each for each in final if counts[each.action, repr(each.key)] > 1]


def _prefer_written_keys(draft: Draft, reads: list[PlannedOperation]) -> list[PlannedOperation]:
    """Omit the reads of keys that get no value before the heal, which cannot be stale.

    If no read would remain, all are kept, because a write may change other keys than its own.
    """
    writes = [each for each in draft.operations if each.at_ns < draft.heal_ns and each.argument is not None]
    keys = {repr(each.key) for each in writes}
    return [each for each in reads if each.key is None or repr(each.key) in keys] or reads
