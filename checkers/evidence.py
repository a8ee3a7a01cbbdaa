"""The rule for evidence in a history: a pass needs a result that could have reflected an acknowledged update.

docs/reference/verdicts.md states the rule. `effects.py` says which operations update and which observe.

Cost: O(n log n) for n operations. A long history is examined in growing samples, and usually the first one suffices.
A sample can only confirm a pass; an undecided verdict comes from a count of the whole history. That count stops
once so many updates could have been seen that the remaining operations cannot change the verdict or its notes.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from operator import attrgetter
from typing import Final, NamedTuple

import numpy as np

from ..histories.columnar.columns import ABSENT, CODES
from ..histories.columnar.matching import READS, Rows
from ..histories.columnar.pairing import operations
from ..histories.event import Kind, Operation, Process
from ..histories.history import History
from ..histories.values import identity
from .effects import REGISTER_EFFECTS, Effect, Effects
from .verdict import Undecided, Upheld, Verdict, finding_fields, is_vacuous

FEW_SEEN_SHARE: Final = 0.25
"""A pass gets a note if less than this share of the acknowledged updates could have been seen."""

SAMPLE_BLOCKS: Final = 8
"""A sample consists of this many evenly spaced blocks of consecutive operations."""

SAMPLE_SEEN_MIN: Final = 16
"""The number of updates that could have been seen in a sample that confirms a pass."""

STOP_CHECKS: Final = 10
"""About how often a count of the whole history tests whether it can stop."""

_REMEDY: Final = "read each key after updating it"


class EvidenceResult(NamedTuple):
    """The evidence in a history.

    Attributes:
        updates: The number of acknowledged updates. A transaction has one for each write.
        seen: The number of those that a result could have reflected. It is a lower bound unless it is small.
        has_results: Whether any operation observed the state.
        is_sample: Whether the numbers are those of a sample.
    """

    updates: int
    seen: int
    has_results: bool
    is_sample: bool = False

    @property
    def has_few_seen(self) -> bool:
        return self.seen < self.updates * FEW_SEEN_SHARE

    def apply(self, upheld: Upheld, history: History | None = None) -> Verdict:
        """Return the verdict, which is undecided if there is no evidence and has a note if there is little."""
        if self.has_few_seen and not self.is_sample:
            upheld = replace(upheld, evidence={**upheld.evidence, "updates": self.updates, "updates_seen": self.seen})
        if history is not None and not self.has_results:
            return vacuous(upheld, vacuity_reason(history.operations))
        if not self.has_few_seen:
            return upheld
        if self.seen:
            where = " in a sample" if self.is_sample else ""
            note = f"only {self.seen:,} of {self.updates:,} acknowledged updates{where} could have been seen; {_REMEDY}"
            return replace(upheld, notes=tuple(dict.fromkeys((note, *upheld.notes))))
        what = "the acknowledged update" if self.updates == 1 else f"any of the {self.updates:,} acknowledged updates"
        return vacuous(upheld, f"nothing was proven: no result could have reflected {what}; {_REMEDY}")


class EvidenceCount:
    """A running count of the acknowledged updates, and of those that a result could have reflected.

    Attributes:
        updates: The number of acknowledged updates.
        unseen: By key, the numbers of updates that no result overlaps or follows, under the labels given to `add`.
    """

    def __init__(self) -> None:
        self.updates = 0
        self.unseen: defaultdict[Hashable, Counter[int]] = defaultdict(Counter)
        self._observed_at: dict[Hashable, int] = {}
        self._last_observed_at = -1

    def add(self, effect: Effect, began: int, ended: int, label: int = 0) -> None:
        """Count an ok operation. Operations must be added in completion order."""
        for key in effect.observed:
            if key is None:
                self.unseen.clear()
            self.unseen.pop(key, None)
            self.unseen.pop(None, None)
        for key in effect.updated:
            self.updates += 1
            observed_at = max(self._observed_at.get(key, -1), self._observed_at.get(None, -1))
            if (self._last_observed_at if key is None else observed_at) < began:
                self.unseen[key][label] += 1
        for key in effect.observed:  # last, because the state that an operation finds lacks its own update
            self._observed_at[key] = self._last_observed_at = ended

    def result(self) -> EvidenceResult:
        unseen = sum(each.total() for each in self.unseen.values())
        return EvidenceResult(self.updates, self.updates - unseen, has_results=bool(self._observed_at))


def require_evidence(verdict: Verdict, history: History, effects: Effects | None = REGISTER_EFFECTS) -> Verdict:
    """Apply the rule to an upheld verdict. `effects` is None for a check that is not about updates."""
    if not isinstance(verdict, Upheld) or effects is None:
        return verdict
    return count_evidence(history, effects).apply(verdict, history)


def waive_evidence(verdict: Verdict) -> Verdict:
    """Return Upheld if the verdict is undecided only because no update could have been seen, or else the verdict."""
    is_withheld = is_vacuous(verdict) and verdict.evidence.get("updates_seen") == 0
    return Upheld(**finding_fields(verdict)) if is_withheld else verdict


def count_evidence(history: History, effects: Effects) -> EvidenceResult:
    """Return the evidence in the history, or in a sample of it that has enough."""
    is_read_only = READS.issuperset(history.columns.actions)
    for rows in _samples(len(history.pairing)):
        sample = _completed_at(history, rows)
        result = _count_by_time(sample, effects).result()
        is_ample = result.seen >= max(SAMPLE_SEEN_MIN, 2 * FEW_SEEN_SHARE * result.updates)  # a margin for chance
        if is_ample or (is_read_only and result.has_results):
            return result._replace(is_sample=True)
        if history.header.has_real_time and all(_stays_on_key(each, effects) for each in sample):
            # If any result overlaps or follows a sampled update, then so does one of the last results on its key.
            extended = _completed_at(history, np.array(sorted({*rows.tolist(), *_last_on_keys(history, rows)})))
            result = _count_by_time(extended, effects, only={each.invocation for each in sample}).result()
            if result.seen >= SAMPLE_SEEN_MIN:
                return result._replace(is_sample=True)
    completed = _completed(history.operations, history)
    count, has_transactions = EvidenceCount(), "txn" in history.columns.actions
    interval = max(STOP_CHECKS, len(completed) // STOP_CHECKS)
    for number, operation in enumerate(completed):
        if number % interval == 0 and not has_transactions:  # any other operation has at most one update
            result = count.result()
            if result.seen >= FEW_SEEN_SHARE * (result.updates + len(completed) - number):
                return result._replace(is_sample=True)
        assert operation.ended is not None
        count.add(effects.of(operation), operation.began, operation.ended, number)
    if count.result().has_few_seen:
        _credit_earlier_results(count, completed, effects, has_real_time=history.header.has_real_time)
    return count.result()


def _stays_on_key(operation: Operation, effects: Effects) -> bool:
    effect = effects.of(operation)
    return {*effect.updated, *effect.observed} <= {identity(operation.key)}


def _completed_at(history: History, rows: Rows) -> list[Operation]:
    return _completed(operations(history.columns, history.pairing.take(rows)), history)


def _completed(candidates: Iterable[Operation], history: History) -> list[Operation]:
    """Return the ok operations in completion order, without reads whose result is unknown."""
    unknown = READS if history.header.nil_read == "unknown" else ()
    ok = (each for each in candidates if each.outcome is Kind.OK)
    return sorted(
        (each for each in ok if each.result is not None or each.action not in unknown), key=attrgetter("ended")
    )


def _count_by_time(
    completed: Sequence[Operation], effects: Effects, only: Collection[int] | None = None
) -> EvidenceCount:
    """Count the updates of all operations, or `only` of those with these invocation indices."""
    count = EvidenceCount()
    for number, operation in enumerate(completed):
        assert operation.ended is not None
        effect = effects.of(operation)
        if only is not None and operation.invocation not in only:
            effect = effect._replace(updated=())
        count.add(effect, operation.began, operation.ended, number)
    return count


def _credit_earlier_results(
    count: EvidenceCount, completed: Sequence[Operation], effects: Effects, *, has_real_time: bool
) -> None:
    """Count the updates whose value an earlier result returned, or whose order with such a result is unknown."""
    returned: set[Hashable] = set()
    readers: defaultdict[Hashable, set[Process]] = defaultdict(set)
    for operation in completed:
        if observed := effects.of(operation).observed:
            returned.update((key, identity(value)) for key, value in effects.returned(operation) if value is not None)
        for key in () if has_real_time else observed:
            readers[key].add(operation.session)
    for key, numbers in count.unseen.items():
        for number in [*numbers]:
            update = completed[number]
            is_returned = any(at == key and (at, identity(value)) in returned for at, value in effects.written(update))
            if is_returned or any(each != update.session for at in (key, None) for each in readers.get(at, ())):
                del numbers[number]


def _samples(total: int) -> Iterator[Rows]:
    """Yield growing selections of operations, as long as they are much smaller than the history."""
    block = SAMPLE_SEEN_MIN
    while 8 * SAMPLE_BLOCKS * block <= total:
        starts = np.arange(SAMPLE_BLOCKS) * (total - block) // (SAMPLE_BLOCKS - 1)
        yield (starts[:, None] + np.arange(block)).ravel()
        block *= 4


def _last_on_keys(history: History, rows: Rows) -> list[int]:
    """Return the last ok operation of each action on each key that the operations in `rows` have."""
    columns, pairing = history.columns, history.pairing
    keys = columns.key[pairing.invocation]
    related = np.flatnonzero(np.isin(keys, keys[rows], kind="table"))[::-1]
    ends = pairing.completion[related]
    related = related[(ends != ABSENT) & (columns.kind[ends] == CODES[Kind.OK])]
    groups = keys[related].astype(np.int64) * len(columns.actions) + columns.action[pairing.invocation[related]]
    last: list[int] = related[np.unique(groups, return_index=True)[1]].tolist()
    return last


def vacuity_reason(operations: Sequence[Operation]) -> str:
    """Return the reason why a check of these operations is vacuous."""
    outcome_counts = Counter(operation.outcome for operation in operations)
    subject = "the only operation" if len(operations) == 1 else f"none of the {len(operations)} operations"
    if outcome_counts[Kind.OK]:
        missing = "no operation read a value, so no result could have been wrong"
    elif not operations:
        missing = "there is no operation"
    elif outcome_counts[Kind.FAIL]:
        missing = f"{subject} {'failed' if len(operations) == 1 else 'succeeded'}"
    else:
        missing = f"{subject} got {'no' if len(operations) == 1 else 'a'} response"
    return f"nothing was proven: {missing}"


def vacuous(upheld: Upheld, reason: str) -> Undecided:
    """Convert an upheld verdict that could not have failed into a vacuous Undecided."""
    return Undecided(reason, is_vacuous=True, **finding_fields(upheld))
