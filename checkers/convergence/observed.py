"""Elements that a collection must keep although no add of them was acknowledged.

An element that any read returned has taken effect, whatever became of its add. An initial element is at every replica
from the start, so not even a stale read may lack it.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from typing import Final

from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import Value, identity, to_json
from ..grouping import group_by
from ..verdict import Anomaly
from .anomalies import build_anomaly, format_place, format_share
from .collection import CollectionRead
from .losses import RequiredUpdate

__all__ = ["LOST_INITIAL", "NOTHING_ADDED", "NOTHING_UPDATED", "find_lost_initial", "first_sightings", "observed_adds"]

LOST_INITIAL: Final = "lost-initial"

NOTHING_ADDED: Final = (
    "nothing was proven: every read is empty, and no add to what they read was acknowledged; "
    "the errors in the history may say why"
)
NOTHING_UPDATED: Final = (
    "nothing was proven: no update was acknowledged or observed; the errors in the history may say why"
)


def first_sightings(reads: Sequence[CollectionRead]) -> dict[Hashable, Operation]:
    """Return for each element the first read to complete that returned it."""
    first: dict[Hashable, Operation] = {}
    for read in sorted(reads, key=lambda read: read.operation.ended or 0):
        first |= dict.fromkeys(read.shown.difference(first), read.operation)
    return first


def observed_adds(
    adds: Sequence[Operation], sightings: Mapping[Hashable, Operation], late: Iterable[Operation] | None
) -> Iterator[RequiredUpdate]:
    """Yield an add of each element of one collection that a read returned, unless an acknowledgement says as much.

    Args:
        adds: The adds that did not fail, of the elements that nothing may have removed.
        sightings: The first read that returned each element.
        late: The adds that had not ended when the first final read began, or None if there are no final reads.
    """
    late_elements = {identity(each.argument) for each in late or ()}
    for element, attempts in group_by(adds, lambda add: identity(add.argument)).items():
        seen = sightings.get(element)
        if seen is None or seen.precedes(attempts[0]):  # the latter is a phantom
            continue
        is_settled = late is not None and element not in late_elements
        if not any(
            each.outcome is Kind.OK and (is_settled or (each.ended or 0) < (seen.ended or 0)) for each in attempts
        ):
            yield RequiredUpdate(attempts[0], observed_by=seen, is_settled=is_settled)


def find_lost_initial(
    reads: Sequence[CollectionRead],
    history: History,
    *,
    removed: Collection[tuple[Hashable, Hashable]] = (),
    closing: Sequence[str] = (),
) -> Anomaly | None:
    """Return the anomaly of the last read that lacks an initial element, if any does.

    Args:
        reads: The successful reads that carry information.
        history: The checked history, whose header has the initial elements.
        removed: The (collection, element) pairs that may have been removed.
        closing: The lines that precede the extent.
    """
    initial = history.header.initial
    values: dict[Hashable, Value] = {identity(each): each for each in initial} if isinstance(initial, tuple) else {}
    gaps = (
        (read, [value for name, value in values.items() if name not in read.shown and (read.key, name) not in removed])
        for read in reads
        if not read.shown.issuperset(values)
    )
    incomplete = [(read.operation, lost[0]) for read, lost in gaps if lost]
    if not incomplete:
        return None
    read, value = incomplete[-1]
    return build_anomaly(
        LOST_INITIAL,
        f"{to_json(value)} is an initial element and was never removed, but a read{format_place(read)} lacks it:",
        (read,),
        history,
        closing=(*closing, f"{format_share(len(incomplete), len(reads), 'read', 'lacks', 'lack')} an initial element."),
        remarks={read.invocation: f"lacks {to_json(value)}"},
        element=value,
    )
