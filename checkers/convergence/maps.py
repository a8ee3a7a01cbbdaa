"""Eventual visibility of maps with deletes, whose reads return a value, its siblings, or the whole map.

Only what last-writer-wins, multi-value, add-wins and remove-wins maps agree on is required (see `covering.py`):

- The final reads of a key return the same values. They need not if an update of the key was still running.
- No final read returns a value of which every put is covered by a delete.
- No final read finds a key absent if a put that was acknowledged or observed covers every delete of the key.
- If some read returns several siblings, no final read lacks a put that covers all of its values, unless a delete may
  have removed that put. Only a later put can replace it, and some later put would then be among the siblings.
- No read returns a value more often than it was put.

Otherwise, as for registers, the puts of a key may take effect in any order. O(n log n) for n operations and entries read.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from functools import cached_property
from itertools import product, starmap
from typing import Final

from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import Value, identities, identity, to_json
from ..grouping import by_key, element_of, group_by
from ..verdict import Anomaly, CheckResult
from .anomalies import build_anomaly, format_place, format_share
from .collection import format_count, replica_of
from .covering import covers, last_by_replica, prove_removal
from .map_reads import MapOperations, values_of
from .quiescence import Quiescence
from .replicas import FinalResults, why_unconfirmed, with_counterexample

__all__ = ["MapRecord"]

LISTED_MAX: Final = 8
"""The number of updates that an explanation lists."""


def _content(read: Operation) -> Hashable:
    return frozenset(identities(values_of(read)))


def _reads_of(history: History) -> Sequence[Operation]:
    return MapOperations(history).reads


class MapRecord:
    """The check of one map history.

    Attributes:
        operations: Its operations, each with one key.
        finals: The successful, informative final reads of each key.
    """

    def __init__(self, history: History, *, is_initial_known: bool) -> None:
        self._history, self._is_initial_known = history, is_initial_known
        self.operations, self.quiescence = MapOperations(history), Quiescence(history)
        self._reads = [each for each in self.operations.reads if each.outcome is Kind.OK]
        self._puts = group_by(self.operations.puts, element_of)
        self._puts_by_key, self._deletes = by_key(self.operations.puts), by_key(self.operations.deletes)
        self._late = by_key(self.quiescence.late_updates(self._reads, self.operations.updates))
        self.finals = self.quiescence.successful_finals(self._reads)

    @property
    def witness(self) -> FinalResults:
        """The values of each key that was not updated during the final reads."""
        settled = {key: _content(reads[0]) for key, reads in self.finals.items() if key not in self._late}
        return FinalResults(settled, _reads_of, _content)

    @property
    def has_effective_update(self) -> bool:
        """Whether a key that the final reads must agree on has a put that was acknowledged or observed."""
        puts = (each for each in self.operations.puts if each.outcome is Kind.OK or element_of(each) in self._sightings)
        return any((key := identity(each.key)) in self.finals and key not in self._late for each in puts)

    @property
    def unsettled(self) -> list[Operation]:
        """The updates that were still running when the first final read of their key began."""
        return [each for updates in self._late.values() for each in updates]

    @cached_property
    def _sightings(self) -> dict[tuple[Hashable, Hashable], dict[Hashable, Operation]]:
        """The first read of each replica that returned a value, by (key, value)."""
        first: dict[tuple[Hashable, Hashable], dict[Hashable, Operation]] = {}
        for read in self._reads:
            for value in identities(values_of(read)):
                first.setdefault((identity(read.key), value), {}).setdefault(replica_of(read), read)
        return first

    def find(self) -> CheckResult:
        """Return an anomaly, the reason why the verdict is undecided, or None."""
        reason = self.quiescence.why_not_quiescent(self.operations.updates)
        anomaly = None if reason else self._find_divergence() or self._find_loss()
        unreadable = (
            f"not applicable: {each} has a result of another form than the other reads"
            for each in self.operations.unreadable
        )
        return (
            anomaly
            or (self._find_phantom() if self._is_initial_known else None)
            or next(unreadable, "")
            or reason
            or why_unconfirmed(self.quiescence, self.operations.reads, self.operations.updates, _content)
            or None
        )

    # --- agreement

    def _find_divergence(self) -> Anomaly | None:
        pairs = []
        for key, finals in self.finals.items():
            late = {identity(each.argument) if each.action != "delete" else None for each in self._late.get(key, ())}
            reads = [each for each in finals if late.isdisjoint(identities(values_of(each)) or (None,))]
            if late and self.operations.has_siblings:  # a late update may remove any sibling
                continue
            pairs += [(reads[0], each) for each in reads if _content(each) != _content(reads[0])][:1]
        if not pairs:
            return None
        one, other = pairs[0]
        key = identity(one.key)
        disputed = [value for read in (one, other) for value in identities(values_of(read))]
        sources = [put for value in disputed for put in self._puts.get((key, value), ())[-1:]]
        deletes = [] if values_of(one) and values_of(other) else self._deletes.get(key, [])[-1:]
        return self._explain(
            "divergent-finals",
            f"The final reads{format_place(one)} and{format_place(other)} returned different values:",
            (one, other),
            [*sources, *deletes],
            f"{format_share(len(pairs), len(self.finals), 'key', 'has', 'have')} final reads that disagree.",
        )

    # --- lost updates

    def _find_loss(self) -> Anomaly | None:
        losses = [loss for key, reads in self.finals.items() if (loss := next(self._losses(key, reads), None))]
        if not losses:
            return None
        headline, read, proof = losses[0]
        extent = f"{format_share(len(losses), len(self.finals), 'key', 'has', 'have')} lost an update."
        return self._explain("missing-update", f"The final read{format_place(read)} {headline}:", [read], proof, extent)

    def _losses(self, key: Hashable, reads: Sequence[Operation]) -> Iterator[tuple[str, Operation, list[Operation]]]:
        """Yield what a final read of one key did wrong, with that read and the operations that prove it."""
        puts, deletes = self._puts_by_key.get(key, []), self._deletes.get(key, [])
        # Equal reads have the same losses, unless an update lies between them.
        for read in reads if key in self._late else {_content(each): each for each in reads}.values():
            removals = last_by_replica(each for each in deletes if each.result is not False and each.precedes(read))
            if not values_of(read) and (proof := self._prove_presence(read, puts, deletes)):
                why = "it was put after every delete of it" if deletes else "it was never deleted"
                yield f"found nothing, although {why}", read, proof
            for value in values_of(read):
                sources = self._puts.get((key, identity(value)), [])
                may_be_initial = self._may_be_initial(read, value)
                sightings = () if may_be_initial else self._sightings[key, identity(value)].values()
                proof = prove_removal(sources, removals, sightings)
                if proof:
                    yield f"returned {to_json(value)}, which was deleted", read, [*sources, *proof]
                updates = (each for each in (*puts, *removals.values()) if each.precedes(read))
                if may_be_initial and not sources and (update := next(updates, None)):
                    yield f"returned {to_json(value)}, the initial value, although it was updated", read, [update]
            if self._several is not None and (lost := self._find_lost_put(read)):
                put, proof = lost
                if key not in self._late and all(each.precedes(put) for each in deletes):
                    headline = f"lacks {to_json(put.argument)}, and has only values that this put came after"
                    yield headline, read, [*{each.invocation: each for each in (self._several, *proof)}.values()]

    @cached_property
    def _several(self) -> Operation | None:
        """A read that returned several siblings, which shows that the last writer does not simply win."""
        return next((each for each in self._reads if len({*identities(values_of(each))}) > 1), None)

    def _find_lost_put(self, read: Operation) -> tuple[Operation, list[Operation]] | None:
        """Return a put that `read` lacks although it covers every value that `read` returned, and the proof."""
        key, values = identity(read.key), {identity(each): each for each in values_of(read)}
        puts = (each for each in self._puts_by_key.get(key, ()) if values and each.precedes(read))
        for replica, put in last_by_replica(puts).items():
            proof: list[Operation] = []
            for name, value in values.items():
                sources, seen = self._puts.get((key, name), []), self._sightings[key, name].get(replica)
                is_put = seen is not None and not self._may_be_initial(read, value)
                steps = prove_removal(sources, {replica: put}, [seen] if seen and is_put else [])
                if not steps or name == identity(put.argument):
                    break
                proof += [*sources, *steps]
            else:
                return put, proof
        return None

    def _prove_presence(
        self, read: Operation, puts: Sequence[Operation], deletes: Sequence[Operation]
    ) -> list[Operation]:
        """Return the operations that show that the key of `read` cannot be absent, or []."""
        absent = identity(self._history.header.initial)
        if any(identity(each.argument) == absent for each in puts):
            return []
        deletes = [each for each in deletes if not read.precedes(each)]
        for put in last_by_replica(each for each in puts if each.precedes(read)).values():
            if all(covers(put, each) for each in deletes):
                return [*deletes, put]
        for pair, sources in group_by(puts, element_of).items():
            if deletes and self._may_be_initial(read, sources[0].argument):
                continue  # a read of the value does not show that a put took effect
            for seen in self._sightings.get(pair, {}).values():
                is_due = self.quiescence.binds(seen, read) or identity(read.key) not in self._late
                if is_due and not seen.precedes(sources[0]) and all(starmap(covers, product(sources, deletes))):
                    return [*deletes, sources[0], seen]
        return [read] if not deletes and self.operations.initial(read.key) is not None else []

    # --- every read

    def _is_initial(self, read: Operation, value: Value) -> bool:
        return bool(identity(value) == identity(self.operations.initial(read.key)))

    def _may_be_initial(self, read: Operation, value: Value) -> bool:
        return not self._is_initial_known or self._is_initial(read, value)

    def _find_phantom(self) -> Anomaly | None:
        wrong = [(read, *excess) for read in self._reads if (excess := self._find_excess(read))]
        if not wrong:
            return None
        read, value, count, puts = wrong[0]
        how = (
            f"{format_count(count)}, but it was put {format_count(len(puts))} by then"
            if puts
            else "and nothing had put it by then"
        )
        return self._explain(
            "duplicate" if puts else "phantom",
            f"A read{format_place(read)} returned {to_json(value)}{' ' if puts else ', '}{how}:",
            [read],
            puts,
            f"{format_share(len(wrong), len(self._reads), 'read', 'returns', 'return')} such a value.",
        )

    def _find_excess(self, read: Operation) -> tuple[Value, int, Sequence[Operation]] | None:
        """Return a value that `read` returned too often, how often it did, and the puts that had begun by then."""
        values = values_of(read)
        counts = Counter(identities(values))
        for value in values:
            puts, count = self._puts.get((identity(read.key), identity(value)), []), counts[identity(value)]
            begun = bisect_left(puts, True, key=read.precedes)
            if count > begun and count > begun + self._is_initial(read, value):
                return value, count, puts[:begun]
        return None

    def _explain(
        self, kind: str, headline: str, reads: Sequence[Operation], others: Sequence[Operation], extent: str
    ) -> Anomaly:
        recorded = {each.invocation: each for each in self._history.operations}
        listed, rest = (
            [recorded[each.invocation] for each in part]
            for part in ((*reads, *others[-LISTED_MAX:]), others[:-LISTED_MAX])
        )
        closing = [f"  and {len(rest):,} more operations"] * bool(rest) + [extent]
        return with_counterexample(
            build_anomaly(kind, headline, listed, self._history, closing=closing), self._history, rest
        )
