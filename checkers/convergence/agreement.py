"""Checkers for final reads: they agree (`Convergent`) and reflect every acknowledged update (`Lossless`).

Both apply only if the history has final reads, and any declared phases hold.

For an element that was both added and removed, only what all replicated set semantics (add-wins, remove-wins,
last-writer-wins) agree on is required (see `covering.py`). An element must be present if an acknowledged add covers
every remove of it, and absent if every add of it is covered by an acknowledged remove. All other elements are
*contested*: replicas only have to agree on them.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterator, Sequence

from ...histories.event import Kind, Operation
from ...histories.values import identity, to_json
from ..grouping import by_key, element_of, group_by
from ..verdict import Anomaly, CheckResult
from .anomalies import build_anomaly, explain_loss, format_extent, format_place, format_share
from .base import CollectionChecker
from .collection import CollectionHistory, CollectionRead, format_count, replica_of
from .covering import covers, last_by_replica, prove_removal
from .final_reads import NO_FINAL_READ
from .last_reads import LastReads
from .losses import Extent, RequiredUpdate, Requirements
from .observed import first_sightings, observed_adds


class Convergent(CollectionChecker):
    """Checks that all final reads of a collection return the same multiset. O(total size of the reads)."""

    name = "convergent"
    preserved_operations = 2
    needs_quiescence = True

    def find_violation(self, record: CollectionHistory) -> CheckResult:
        reason = record.why_not_quiescent()
        if reason:
            return reason
        for first, *others in record.finals.values():
            for other in others:
                if not first.has_same_elements(other) and (disputed := _disputed(record, (first, other))):
                    return self._explain_difference(record, first, other, disputed[0])
        is_compared = record.quiescence.is_marked or any(len(reads) > 1 for reads in record.finals.values())
        if reason := record.why_final_state_unknown() or ("" if record.finals else NO_FINAL_READ):
            return reason
        return None if is_compared else "no collection has two final reads to compare"

    def measure(self, record: CollectionHistory) -> dict[str, int]:
        """Return the number of elements on which the final reads disagree."""
        return {"divergent": sum(len(_disputed(record, reads)) for reads in record.finals.values())}

    def _explain_difference(
        self, record: CollectionHistory, one: CollectionRead, other: CollectionRead, element: Hashable
    ) -> Anomaly:
        value = (one if element in one.shown else other).value_of(element)
        text, key = to_json(value), one.key
        remarks = {
            read.operation.invocation: f"contains {text} {format_count(count)}" if count else f"lacks {text}"
            for read in (one, other)
            for count in (read.counts[element],)
        }
        total = len({(read.key, each) for read in record.final_reads for each in read.shown})
        share = format_share(self.measure(record)["divergent"], total, "element", "differs", "differ")
        return build_anomaly(
            "divergent-finals",
            f"The final reads{format_place(one.operation)} and{format_place(other.operation)} disagree about {text}:",
            (one.operation, other.operation),
            record.history,
            closing=[f"{share} between the {len(record.final_reads):,} final reads."],
            remarks=remarks,
            element=value,
            beside=(*record.additions.get((key, element), ())[-1:], *record.removals.get((key, element), ())[-1:]),
        )


def _disputed(record: CollectionHistory, reads: Sequence[CollectionRead]) -> list[Hashable]:
    """Return the settled elements that these reads of one collection do not all return equally often."""
    votes = Counter(pair for read in reads for pair in read.counts.items())
    elements = dict.fromkeys(element for (element, _), count in votes.items() if count < len(reads))
    return [element for element in elements if (reads[0].key, element) not in record.unsettled]


class Lossless(CollectionChecker):
    """Checks that every final read reflects every update acknowledged before it. O(updates + total size of the reads)."""

    name = "lossless"
    needs_quiescence = True

    def find_violation(self, record: CollectionHistory) -> CheckResult:
        reason = record.why_not_quiescent()
        if reason:
            return reason
        if not record.final_reads:
            return NO_FINAL_READ
        required = self._required_by_key(record)
        extent = _measure_losses(record, required)
        if extent.losses:
            loss = min(extent.losses, key=lambda each: (not each.required.is_add, each.required.update.began))
            finals, element, is_add = record.finals[loss.read.key], loss.required.element, loss.required.is_add
            other = next((read.operation for read in finals if (element in read.shown) is is_add), None)
            closing = [format_extent(extent, "final read")]
            return explain_loss("missing-update", loss, "final read", record.history, closing=closing, other=other)
        if record.quiescence.is_marked:
            return _why_unconfirmed(record, required) or None
        uncovered = next((updates[0].update for key, updates in required.items() if key not in record.finals), None)
        if uncovered is not None:
            return f"no final read covers the collection of {uncovered}"
        return record.why_final_state_unknown() or None

    def measure(self, record: CollectionHistory) -> dict[str, int]:
        """Return the numbers of lost updates and incomplete reads."""
        return _measure_losses(record, self._required_by_key(record)).evidence()

    def _required_by_key(self, record: CollectionHistory) -> dict[Hashable, list[RequiredUpdate]]:
        return group_by(required_updates(record), lambda each: identity(each.update.key))


class KeepsObserved(Lossless):
    """Checks that every final read contains each added element that another read returned and no remove can undo."""

    name = "keeps-observed"

    def _required_by_key(self, record: CollectionHistory) -> dict[Hashable, list[RequiredUpdate]]:
        adds = by_key(add for pair, each in record.additions.items() if _must_stay(record, pair) for add in each)
        late = by_key(record.quiescence.late_updates(record.read_operations, record.adds))
        # Final reads may differ in a late add. `Convergent` compares them in the others.
        earlier = (read for read in record.reads if not record.quiescence.is_final(read.operation))
        return {
            key: [*observed_adds(adds.get(key, ()), first_sightings(reads), late.get(key, ()))]
            for key, reads in group_by(earlier, lambda read: read.key).items()
            if key in record.finals
        }


def _must_stay(record: CollectionHistory, pair: tuple[Hashable, Hashable]) -> bool:
    """Return whether no remove can undo what made a read return this (collection, element)."""
    removes = record.removals.get(pair, ())
    if removes and record.may_be_initial(pair[1]):
        return False
    return all(covers(add, remove) for remove in removes for add in record.additions[pair])


def _measure_losses(record: CollectionHistory, required: dict[Hashable, list[RequiredUpdate]]) -> Extent:
    collections = ((Requirements(required.get(key, ())), reads) for key, reads in record.finals.items())
    return Extent.measure(record.updates, collections)


def _why_unconfirmed(record: CollectionHistory, required: dict[Hashable, list[RequiredUpdate]]) -> str:
    """Return why marked reads that miss nothing do not show that every replica has every update, or "" if they do."""
    operations, reads = by_key(record.history.operations), group_by(record.reads, lambda read: read.key)
    for key in record.finals:
        last_reads = LastReads(reads[key], operations[key], record.read, record.quiescence.final_reads)
        if reason := last_reads.why_unconfirmed(Requirements(required.get(key, ()))):
            return reason
    return ""


def required_updates(record: CollectionHistory) -> Iterator[RequiredUpdate]:
    """Yield the acknowledged updates that every final read of their collection must reflect."""
    for add in record.adds:
        removals = record.removals.get(element_of(add), [])
        if add.outcome is Kind.OK and all(covers(add, remove) for remove in removals):
            yield RequiredUpdate(add, True, tuple(removals))
    first_reads = _first_reads(record) if record.removes else {}
    removed = set()
    for remove in record.removes:
        key, element = element_of(remove)
        adds = record.additions.get((key, element), [])
        if remove.outcome is not Kind.OK or not (adds or record.may_be_initial(element)):
            continue
        observing_read = first_reads.get((key, element), {}).get(replica_of(remove))
        if all(covers(remove, add) for add in adds):
            yield RequiredUpdate(remove, False, tuple(adds))
        elif len(adds) == 1 and observing_read is not None and observing_read.precedes(remove):
            yield RequiredUpdate(remove, False, (adds[0], observing_read))
        else:
            continue
        removed.add((key, element))
    for pair, removes in record.removals.items():  # several removes may cover the adds together
        adds, sightings = record.additions.get(pair, []), first_reads.get(pair, {}).values()
        first_final = record.finals.get(pair[0], [])[:1]
        settled = [each for each in removes if all(each.precedes(read.operation) for read in first_final)]
        proofs = (prove_removal(adds, last_by_replica(each), sightings) for each in (settled, removes))
        if pair not in removed and (proof := next(filter(None, proofs), None)):
            last = max(proof, key=lambda each: each.ended or 0)
            yield RequiredUpdate(last, False, (*adds, *(each for each in proof if each is not last)))


def _first_reads(record: CollectionHistory) -> dict[tuple[Hashable, Hashable], dict[Hashable, Operation]]:
    """Return the first read to complete that returned each removed element, by (collection, element) and replica.

    An element that may be initial is left out, because a read of it does not show that its replica had seen an add.
    """
    removed: dict[Hashable, set[Hashable]] = {}
    for key, element in record.removals:
        if not record.may_be_initial(element):
            removed.setdefault(key, set()).add(element)
    first_reads: dict[tuple[Hashable, Hashable], dict[Hashable, Operation]] = {}
    for key, replica, reads in record.by_replica():
        for read in reads:
            for element in removed.get(key, set()) & read.shown:
                first_reads.setdefault((key, element), {}).setdefault(replica, read.operation)
    return first_reads


def count_contested(record: CollectionHistory) -> int:
    """Count the added and removed elements that replicas may keep or drop, as long as they agree."""
    required = {element_of(each.update) for each in required_updates(record)}
    return sum(element in record.removals and element not in required for element in record.additions)
