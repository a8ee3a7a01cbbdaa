"""Eventual visibility of lists and text.

`list_bounds.py` bounds what the deletes removed. Where an element belongs is not checked.

See docs/reference/check-consistency.md.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Sequence
from itertools import product
from typing import Final

from msgspec.structs import replace

from ...histories.event import Kind, Missing, Operation
from ...histories.history import History
from ...histories.values import Value, identity, to_json
from ..grouping import by_key
from ..verdict import Anomaly, CheckResult
from .anomalies import build_anomaly, format_place, format_share
from .collection import format_count, format_elements
from .edits import ELEMENTS, TEXT_UNITS, Edits, Unit, elements_in
from .list_bounds import ListBounds, Surplus
from .quiescence import Quiescence
from .replicas import FinalResults, why_unconfirmed, with_counterexample

__all__ = ["ListRecord"]

LISTED_MAX: Final = 8
"""The number of edits that an explanation lists."""


def _content(read: Operation) -> Hashable:
    return tuple(elements_in(read.result))


def _reads_of(history: History) -> Sequence[Operation]:
    return [each for each in history.operations if each.action == "read"]


class ListRecord:
    """The check of one history of lists, given at least one reading of its edits. All insert the same elements.

    Attributes:
        reads: The reads, whatever their outcome.
        updates: The edits that did not fail, each with the key of its list.
        finals: The successful, informative final reads of each list.
    """

    def __init__(self, history: History, readings: Sequence[Edits], *, is_initial_known: bool) -> None:
        self._history, self._readings, self._edits = history, readings, readings[0]
        self._is_initial_known, self.quiescence = is_initial_known, Quiescence(history)
        self._initial = None if isinstance(history.header.initial, Missing) else history.header.initial
        self.reads = _reads_of(history)
        self.updates = [
            replace(each, key=self._edits[each.invocation].key)
            for each in history.operations
            if each.action != "read" and each.outcome is not Kind.FAIL
        ]
        self._reads, self._updates = (
            by_key(each for each in self.reads if each.outcome is Kind.OK),
            by_key(self.updates),
        )
        self._late = self.quiescence.late_updates(self.reads, self.updates)
        unsettled = {identity(each.key) for each in self._late}
        finals = self.quiescence.successful_finals(self.reads)
        self.finals = {key: reads for key, reads in finals.items() if key not in unsettled}

    @property
    def witness(self) -> FinalResults:
        """The final content of each list."""
        return FinalResults({key: _content(reads[0]) for key, reads in self.finals.items()}, _reads_of, _content)

    @property
    def has_effective_update(self) -> bool:
        """Whether an edit of a list with final reads was acknowledged or observed."""
        return any(
            any(each.outcome is Kind.OK for each in self._updates[key]) or any(each.result for each in self._reads[key])
            for key in self.finals
            if key in self._updates
        )

    def find(self) -> CheckResult:
        """Return an anomaly, the reason why the verdict is undecided, or None."""
        reason = self.quiescence.why_not_quiescent(self.updates)
        anomaly = None if reason else self._find_divergence()
        anomaly = anomaly or (self._find_phantom() if self._is_initial_known else None)
        if anomaly or reason:
            return anomaly or reason
        results = [self._check_content(key, reads[0]) for key, reads in self.finals.items()]
        if anomaly := next((each for each in results if isinstance(each, Anomaly)), None):
            return anomaly
        if self._late:
            return f"{self._late[0]} had not completed when the first final read began; make the final reads last"
        unconfirmed = why_unconfirmed(self.quiescence, self.reads, self.updates, _content)
        return next(filter(None, results), unconfirmed) or None

    def _find_divergence(self) -> Anomaly | None:
        pairs = []
        for first, *others in self.finals.values():
            content = _content(first)
            pairs += [
                (first, each) for each in others if each.result is not first.result and _content(each) != content
            ][:1]
        if not pairs:
            return None
        one, other = pairs[0]
        left, right = elements_in(one.result), elements_in(other.result)
        at = next((at for at, pair in enumerate(zip(left, right, strict=False)) if pair[0] != pair[1]), None)
        at = min(len(left), len(right)) if at is None else at
        how = "have the same elements in different orders" if Counter(left) == Counter(right) else "differ"
        remarks = {
            read.invocation: f"has {to_json(read.result[at])} there"
            if isinstance(read.result, tuple | str) and at < len(read.result)
            else "ends there"
            for read in (one, other)
        }
        anomaly = build_anomaly(
            "divergent-finals",
            f"The final reads{format_place(one)} and{format_place(other)} {how}, from position {at:,} on:",
            (one, other),
            self._history,
            closing=[f"{format_share(len(pairs), len(self.finals), 'list', 'has', 'have')} final reads that disagree."],
            remarks=remarks,
        )
        return with_counterexample(anomaly, self._history)

    def _find_phantom(self) -> Anomaly | None:
        """Return the anomaly of the first read that has an element more often than it had been inserted."""
        wrong = []
        for key, reads in self._reads.items():
            inserted, pending = Counter(elements_in(self._initial)), self._updates.get(key, [])[::-1]
            for read in sorted(reads, key=lambda each: each.ended or 0):
                while pending and not read.precedes(pending[-1]):
                    inserted.update(elements_in(self._edits[pending.pop().invocation].inserted))
                counts = Counter(elements_in(read.result))
                wrong += [
                    (read, each, count, inserted[each]) for each, count in counts.items() if count > inserted[each]
                ][:1]
        if not wrong:
            return None
        read, element, count, allowed = wrong[0]
        value = _value_of(element, read.result)
        earlier = [each for each in self._updates.get(identity(read.key), ()) if not read.precedes(each)]
        how = (
            f" {format_count(count)}, but it was inserted {format_count(allowed)} by then"
            if allowed
            else ", which had not been inserted by then"
        )
        share = format_share(len(wrong), sum(map(len, self._reads.values())), "read", "has", "have")
        return self._explain(
            "duplicate" if allowed else "phantom",
            f"A read{format_place(read)} returned {to_json(value)}{how}:",
            read,
            [each for each in earlier if element in elements_in(self._edits[each.invocation].inserted)],
            f"{share} elements that no insert accounts for.",
            others=earlier,
        )

    def _check_content(self, key: Hashable, final: Operation) -> CheckResult:
        """Check the final content of one list in each reading, until one allows it."""
        updates = self._updates.get(key, [])
        texts = (self._initial, *(self._edits[each.invocation].inserted for each in updates))
        units = (ELEMENTS,) if all(each.isascii() for each in texts if isinstance(each, str)) else TEXT_UNITS
        failures: list[tuple[Unit, list[tuple[Hashable, Operation]] | Surplus]] = []
        for edits, unit in product(self._readings, units):
            bounds = ListBounds(updates, self._reads[key], edits, unit, self._initial)
            if self._is_initial_known and updates:
                bounds.replay()
            failure = bounds.find_missing(final) or (bounds.find_surplus(final) if self._is_initial_known else None)
            if not failure:
                return None
            failures.append((unit, failure))
        if any(isinstance(each, Surplus) and not each.is_certain for _, each in failures):
            return (
                f"the final read{format_place(final)} is longer than the deletes allow, unless some reached past the "
                "end of the list; record what each delete removed as its result"
            )
        _, failure = failures[0]
        if isinstance(failure, Surplus):
            return self._explain_surplus(final, failure, updates)
        return self._explain_missing(final, failure, updates)

    def _explain_missing(
        self, final: Operation, lost: Sequence[tuple[Hashable, Operation]], updates: Sequence[Operation]
    ) -> Anomaly:
        element, insert = lost[0]
        value = _value_of(element, self._initial if insert is final else self._edits[insert.invocation].inserted)
        deletes = [
            each
            for each in updates
            if (edit := self._edits[each.invocation]).count or element in elements_in(edit.removed)
            if insert is final or not each.precedes(insert)
        ]
        how = (
            f"more elements than the deletes can have removed, among them {to_json(value)}"
            if deletes
            else f"{to_json(value)}, which nothing deleted"
        )
        return self._explain(
            "missing-update",
            f"The final read{format_place(final)} lacks {how}:",
            final,
            [*deletes, insert],
            f"At least {len(lost):,} inserted element{' is' if len(lost) == 1 else 's are'} lost.",
            others=updates,
        )

    def _explain_surplus(self, final: Operation, surplus: Surplus, updates: Sequence[Operation]) -> Anomaly:
        if surplus.elements:
            element = surplus.elements[0]
            inserts = [each for each in updates if element in elements_in(self._edits[each.invocation].inserted)]
            how = f"has {format_elements([_value_of(element, final.result)])}"
            how += " more often than its inserts and deletes allow" if len(inserts) > 1 else ", which was deleted"
        else:
            inserts, how = [], "is too long: it lacks less than the deletes of one replica removed"
        return self._explain(
            "missing-update",
            f"The final read{format_place(final)} {how}:",
            final,
            [*inserts, *surplus.proof],
            f"At least {surplus.units:,} deleted element{' is' if surplus.units == 1 else 's are'} present.",
            others=updates,
        )

    def _explain(
        self,
        kind: str,
        headline: str,
        read: Operation,
        proof: Sequence[Operation],
        extent: str,
        *,
        others: Sequence[Operation],
    ) -> Anomaly:
        """Return an anomaly that lists `read` and the end of `proof`. Its history also has `others`."""
        recorded = {each.invocation: each for each in self._history.operations}
        listed = {each.invocation: recorded[each.invocation] for each in (read, *proof[-LISTED_MAX:])}
        rest = [
            recorded[name]
            for name in dict.fromkeys(each.invocation for each in (*proof, *others))
            if name not in listed
        ]
        closing = [f"  and {len(rest):,} other operation{'s' * (len(rest) > 1)} on the list"] * bool(rest) + [extent]
        anomaly = build_anomaly(kind, headline, [*listed.values()], self._history, closing=closing)
        return with_counterexample(anomaly, self._history, rest)


def _value_of(element: Hashable, content: Value | Missing) -> Value:
    """Return the value in a list or text whose identity is `element`."""
    values = content if isinstance(content, tuple) else ()
    return next((each for each in values if identity(each) == element), str(element))
