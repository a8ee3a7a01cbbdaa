"""What every read of an eventually consistent counter must return, and what it proves about the final reads.

A read may miss any addition, so it returns the sum of some of those that were invoked before it completed. If the
acknowledged ones cannot produce that sum, indeterminate ones have taken effect, and the final reads must count them.

Cost: O(n log n) for the bounds on the sums. Finding which indeterminate additions took effect is a subset sum problem,
and is limited to `SEARCH_STEPS_MAX` steps for each counter. Reads that are not decided by then are unchecked.
"""

from __future__ import annotations

from bisect import bisect_left, insort
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import accumulate
from math import inf
from typing import Final, NamedTuple

from msgspec import structs

from ...histories.coverage import CoverageEntry
from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import identity
from ..grouping import by_key
from ..minimal import with_non_client_events
from ..subset_sums import SubsetSums
from ..verdict import Anomaly
from .anomalies import build_anomaly, format_place, format_share
from .counters import COUNTER_UPDATES, LISTED_MAX
from .quiescence import Quiescence
from .uncovered import account_for_reads

__all__ = ["CounterReads"]

SEARCH_STEPS_MAX: Final = 100_000
"""The limit on the operations that are replayed for the choices of indeterminate additions."""

CHOICES_MIN: Final = 16
"""The number of choices that are tried however long the history is."""

MISSED_MAX: Final = 10
"""If there are too many sums, a read is still explained if it misses only some of this many latest additions."""


class _Loss(NamedTuple):
    """A final read that does not count the additions that the `witnesses` had counted."""

    final: Operation
    witnesses: Sequence[Operation]


class CounterReads:
    """The check of all reads of the counters in a history.

    Args:
        history: The checked history.
        reads: Its reads, whatever their outcome. A result is an integer, or null for the initial value.
        updates: Its updates, whatever their outcome.
        signs: The sign of each action that changes a counter.
    """

    def __init__(
        self,
        history: History,
        reads: Sequence[Operation],
        updates: Sequence[Operation],
        signs: Mapping[str, int] = COUNTER_UPDATES,
    ) -> None:
        self._history, self._all_reads, self._all_updates, self._signs = history, reads, updates, signs
        self._start = history.header.initial if type(history.header.initial) is int else 0
        is_null_informative = history.header.nil_read == "absent"
        successful = (
            each for each in reads if each.outcome is Kind.OK and (each.result is not None or is_null_informative)
        )
        self._reads = by_key(sorted(successful, key=lambda each: each.ended or 0))
        self._updates = by_key(each for each in updates if each.outcome is not Kind.FAIL)
        self._bounded: dict[int, Operation] = {}

    @property
    def has_effective_update(self) -> bool:
        """Whether some update was acknowledged, or changed the result of a read."""
        return any(each.outcome is Kind.OK for each in self._all_updates) or any(
            self._total(read) for reads in self._reads.values() for read in reads
        )

    def find_violation(self) -> Anomaly | None:
        """Return the anomaly of an impossible read, or of a final read that lacks what another read had counted."""
        return self._find_impossible() or self._find_lost()

    def entries(self) -> list[CoverageEntry]:
        """Return an entry for the reads that `find_violation` could not examine in full."""
        reason = "compared only with the smallest and the largest sums, because too many are possible"
        entries = account_for_reads("bounded-reads", [*self._bounded.values()], reason, self._history)
        return [structs.replace(each, treatment="unchecked", remedy="add smaller amounts") for each in entries]

    def _amount(self, update: Operation) -> int:
        return self._signs[update.action] * (update.argument if isinstance(update.argument, int) else 1)

    def _total(self, read: Operation) -> int:
        """Return the sum of the additions that a read has counted."""
        return read.result - self._start if isinstance(read.result, int) else 0

    def _sums(
        self, reads: Sequence[Operation], updates: Sequence[Operation]
    ) -> Iterator[tuple[Operation, SubsetSums, bool | None]]:
        """Yield each read, the sums that it may count, and whether it returned one, or None if that is unknown.

        Reads are in completion order, updates in invocation order.
        """
        sums, applied = SubsetSums(), 0
        latest: list[tuple[float, int]] = []
        for read in reads:
            while applied < len(updates) and not read.precedes(updates[applied]):
                update = updates[applied]
                sums = sums.with_optional([self._amount(update)])
                insort(latest, (inf if update.ended is None else update.ended, self._amount(update)))
                del latest[:-MISSED_MAX]
                applied += 1
            is_possible = sums.allows(self._total(read))
            missed = sums.minimum + sums.maximum - self._total(read)  # the bounds add up to the sum of all additions
            if is_possible is None and _is_subset_sum(missed, [amount for _, amount in reversed(latest)]):
                is_possible = True
            yield read, sums, is_possible

    def _find_impossible(self) -> Anomaly | None:
        wrong = []
        for key, reads in self._reads.items():
            for read, sums, is_possible in self._sums(reads, self._updates.get(key, ())):
                if is_possible is False:
                    wrong.append((read, sums.minimum + self._start, sums.maximum + self._start))
                elif is_possible is None:
                    self._bounded[read.invocation] = read
        if not wrong:
            return None
        read, low, high = wrong[0]
        headline = (
            f"A read{format_place(read)} returned {self._total(read) + self._start:,}, which the additions invoked by "
            f"then cannot produce; their sums range from {low:,} to {high:,}:"
        )
        share = format_share(len(wrong), sum(map(len, self._reads.values())), "read", "returns", "return")
        updates = [each for each in self._updates.get(identity(read.key), ()) if not read.precedes(each)]
        return self._explain("impossible-sum", headline, updates, [read], f"{share} an impossible sum.")

    def _find_lost(self) -> Anomaly | None:
        quiescence = Quiescence(self._history)
        if quiescence.why_not_quiescent(self._all_updates):
            return None
        finals = quiescence.successful_finals(self._all_reads)
        late = by_key(quiescence.late_updates(self._all_reads, self._all_updates))
        witnesses_of = {  # final reads may differ in late updates
            key: [each for each in reads if key not in late or not quiescence.is_final(each)]
            for key, reads in self._reads.items()
        }
        found = (
            self._check_counter(witnesses_of[key], reads, self._updates.get(key, []), late.get(key, []))
            for key, reads in finals.items()
        )
        losses = [each for each in found if each is not None]
        if not losses:
            return None
        final, witnesses = losses[0]
        seen = f"the read that returned {witnesses[0].result}" if len(witnesses) == 1 else "other reads"
        headline = (
            f"The final read{format_place(final)} returned {self._total(final) + self._start:,}, "
            f"so it lacks an addition that {seen} had counted:"
        )
        updates = sorted(self._updates[identity(final.key)], key=lambda each: each.is_pending)  # the last are listed
        extent = (
            f"{format_share(len(losses), len(finals), 'counter', 'has', 'have')} lost an addition that a read counted."
        )
        return self._explain("missing-update", headline, updates, [*witnesses, final], extent)

    def _check_counter(
        self,
        reads: Sequence[Operation],
        finals: Sequence[Operation],
        updates: Sequence[Operation],
        late: Sequence[Operation],
    ) -> _Loss | None:
        """Return the loss of one counter, if any. With `late` updates, a read binds only the final reads after it."""
        skipped = {each.invocation for each in late}
        certain = [each for each in updates if each.outcome is Kind.OK and each.invocation not in skipped]
        optional = [each for each in updates if each.outcome is not Kind.OK or each.invocation in skipped]
        telling = [
            (read, (sums.minimum, sums.maximum))
            for read, sums, is_possible in self._sums(reads if optional else (), certain)
            if not is_possible
        ]
        if not telling:
            return None
        witnesses, base = [read for read, _ in telling], sum(map(self._amount, certain))
        ends = [each.ended or 0 for each in witnesses]
        counts = [bisect_left(ends, each.began) if late else len(ends) for each in finals]
        for sign in (1, -1):
            # Optional additions of this sign explain a read's excess. Those of the other sign may all offset them.
            offset = sum(min(sign * self._amount(each), 0) for each in optional)
            excesses = (
                (sign * self._total(read) - max(sign * low, sign * high), at)
                for at, (read, (low, high)) in enumerate(telling)
            )
            largest = [*accumulate(excesses, max)]
            for final, count in zip(finals, counts, strict=True):
                if count and 0 < largest[count - 1][0] > sign * (self._total(final) - base) - offset:
                    return _Loss(final, [witnesses[largest[count - 1][1]]])
        # Of final reads that are otherwise alike, the one that ends first may count the fewest additions.
        latest_first = sorted(zip(finals, counts, strict=True), key=lambda each: each[0].ended or 0, reverse=True)
        cases = {
            (self._total(final), count, sum(each.precedes(final) for each in late)): final
            for final, count in latest_first
            if count
        }
        for (total, count, _), final in cases.items():
            due = [each for each in late if each.precedes(final)]
            undue = [each for each in optional if not each.precedes(final) and not final.precedes(each)]
            rest = total - base - sum(map(self._amount, due))
            search = partial(self._search, [*certain, *due], undue, rest, SEARCH_STEPS_MAX // len(cases))
            is_explained = search(witnesses[:count])
            if is_explained is None:
                self._bounded |= {each.invocation: each for each in witnesses[:count]}
            elif not is_explained:
                alone = ([each] for each in witnesses[:count][-LISTED_MAX:] if search([each]) is False)
                return _Loss(final, next(alone, witnesses[:count]))
        return None

    def _search(
        self,
        certain: Sequence[Operation],
        optional: Sequence[Operation],
        total: int,
        steps_max: int,
        reads: Sequence[Operation],
    ) -> bool | None:
        """Return whether some optional additions that sum to `total` explain the reads, or None if that is too slow.

        Among additions of the same amount, the earliest explain the most. So a choice is the first omitted addition of
        each amount. The search is depth-first, and omits additions as late as it can.
        """
        optional = sorted(filter(self._amount, optional), key=lambda each: each.began)
        amounts = [*map(self._amount, optional)]
        later = [*accumulate(amounts[::-1], lambda sums, each: sums.with_optional([each]), initial=SubsetSums())][::-1]
        replay_steps = len(certain) + len(optional)
        steps = max(steps_max, CHOICES_MIN * replay_steps)
        stack: list[tuple[int, int, dict[int, int]]] = [(0, total, {})]
        is_exact = True
        while stack and steps > 0:
            at, rest, omitted = stack.pop()
            steps -= 1
            if later[at].allows(rest) is False:
                continue
            if at < len(amounts):
                is_open = amounts[at] not in omitted
                stack.append((at + 1, rest, omitted | {amounts[at]: at} if is_open else omitted))
                if is_open:
                    stack.append((at + 1, rest - amounts[at], omitted))
                continue
            steps -= replay_steps
            chosen = (each for index, each in enumerate(optional) if index < omitted.get(amounts[index], at))
            updates = sorted((*certain, *chosen), key=lambda each: each.began)
            answers = {is_possible for _, _, is_possible in self._sums(reads, updates)}
            if answers == {True}:
                return True
            is_exact &= False in answers
        return False if is_exact and not stack else None

    def _explain(
        self, kind: str, headline: str, updates: Sequence[Operation], reads: Sequence[Operation], extent: str
    ) -> Anomaly:
        listed, operations = (*updates[-LISTED_MAX:], *reads[-LISTED_MAX:]), (*updates, *reads)
        omitted = [f"  and {len(operations) - len(listed):,} more operations"] if len(listed) < len(operations) else []
        anomaly = build_anomaly(kind, headline, listed, self._history, closing=(*omitted, extent))
        return replace(anomaly, operations=operations, history=with_non_client_events(self._history, operations))


def _is_subset_sum(total: int, amounts: Sequence[int]) -> bool:
    """Return whether some of these few amounts add up to `total`. It is quickest if they come first."""
    sums = {0}
    for amount in amounts:
        if total in sums:
            break
        sums |= {each + amount for each in sums}
    return total in sums
