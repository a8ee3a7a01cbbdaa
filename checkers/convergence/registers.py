"""Eventual visibility of registers: after quiescence, all replicas return the same written value.

Every final read sees every acknowledged write, so all return the last write in one arbitration order. Any order is
allowed. A final read may instead return a write that had not completed when the first final read began. A write
that any read returned has taken effect, like an acknowledged one. Any read must return the initial value, or the value
of a write that was invoked before the read completed. O(n).
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from textwrap import shorten
from typing import Final

from ...histories.event import Kind, Missing, Operation
from ...histories.history import History
from ...histories.values import identity, to_json
from ..grouping import element_of
from ..minimal import minimal_history
from ..reads_from.relation import READS, WRITES
from ..verdict import Anomaly, CheckResult, Refuted, Verdict, conclude
from .anomalies import build_anomaly, extent_of, format_place, format_share
from .quiescence import Quiescence
from .witness import InvalidFinalState

VALUE_WIDTH_MAX: Final = 40
"""Maximum length of a value in a headline. The operations below it show the whole value."""


@dataclass(frozen=True)
class FinalValues:
    """The witness: the value that the final reads of each register return."""

    values: Mapping[Hashable, Hashable]

    def recheck(self, history: History) -> None:
        """Compare every final read with the witness. O(n).

        Raises:
            InvalidFinalState: A final read returned another value.
        """
        for key, reads in RegisterRecord(history).finals.items():
            for read in reads:
                if identity(read.result) != self.values[key]:
                    raise InvalidFinalState(f"the read at event {read.invocation} returned another value")


@dataclass(frozen=True)
class RegisterRecord:
    """The writes and final reads of a register history.

    Attributes:
        history: The whole history.
        is_initial_known: Whether the initial values are known. If not, any unwritten value may be the initial value.
    """

    history: History
    is_initial_known: bool = True

    @cached_property
    def writes(self) -> list[Operation]:
        """The writes that did not fail."""
        return [each for each in self.history.operations if each.action in WRITES and each.outcome is not Kind.FAIL]

    @cached_property
    def reads(self) -> list[Operation]:
        return [each for each in self.history.operations if each.action in READS]

    @cached_property
    def successful_reads(self) -> list[Operation]:
        """The reads that succeeded and carry information."""
        is_null_informative = self.history.header.nil_read == "absent"
        return [
            each for each in self.reads if each.outcome is Kind.OK and (each.result is not None or is_null_informative)
        ]

    @cached_property
    def _first_writes(self) -> dict[tuple[Hashable, Hashable], Operation]:
        return {element_of(write): write for write in reversed(self.writes)}

    def _source(self, read: Operation) -> Operation | None:
        """Return the first write of the value that `read` returned, unless it began after the read."""
        write = self._first_writes.get((identity(read.key), identity(read.result)))
        return None if write is None or read.precedes(write) else write

    @property
    def has_effective_write(self) -> bool:
        """Whether some write was acknowledged, or returned by a read."""
        return any(each.outcome is Kind.OK for each in self.writes) or any(map(self._source, self.successful_reads))

    @cached_property
    def quiescence(self) -> Quiescence:
        return Quiescence(self.history)

    @cached_property
    def finals(self) -> dict[Hashable, list[Operation]]:
        """The successful, informative final reads of each register, except those that returned a late write."""
        late = {element_of(write) for write in self.quiescence.late_updates(self.reads, self.writes)}
        settled = {
            key: [read for read in reads if (key, identity(read.result)) not in late]
            for key, reads in self.quiescence.successful_finals(self.reads).items()
        }
        return {key: reads for key, reads in settled.items() if reads}

    @property
    def final_values(self) -> FinalValues:
        """The result of the first final read of each register."""
        return FinalValues({key: identity(reads[0].result) for key, reads in self.finals.items()})

    def find(self) -> CheckResult:
        """Return an anomaly with a minimal history, the reason why the verdict is undecided, or None."""
        result = self._find_violation()
        if not isinstance(result, Anomaly):
            return result
        involved = {operation.invocation for operation in result.operations}
        excerpt = self.history.without(each for each in self.history.operations if each.invocation not in involved)

        def fails(part: History) -> bool:
            part_result = RegisterRecord(part, self.is_initial_known)._find_violation()  # noqa: SLF001  # same class
            return isinstance(part_result, Anomaly) and part_result.kind == result.kind

        return replace(result, history=minimal_history(excerpt, fails))

    def _find_violation(self) -> CheckResult:
        result = self._check_final_reads()
        if isinstance(result, Anomaly):
            return result
        return (self._find_phantom() if self.is_initial_known else None) or self._find_observed_loss() or result

    def _find_phantom(self) -> Anomaly | None:
        """Return the anomaly of a read whose value is not initial, and had not been written when the read completed."""
        reads = self.successful_reads
        wrong = [each for each in reads if self._source(each) is None and not _is_initial(each, self.history)]
        if not wrong:
            return None
        headline = (
            f"A read{format_place(wrong[0])} returned {to_json(wrong[0].result)}, which had not been written by then:"
        )
        extent = f"{format_share(len(wrong), len(reads), 'read', 'returns', 'return')} such a value."
        return build_anomaly("phantom", headline, wrong[:1], self.history, closing=[extent])

    def _find_observed_loss(self) -> Anomaly | None:
        """Return the anomaly of a final read that returned the initial value, although some read returned a write."""
        if self.quiescence.why_not_quiescent(self.writes):
            return None
        late = {element_of(write) for write in self.quiescence.late_updates(self.reads, self.writes)}
        unwritten = {key: reads[-1] for key, reads in self.finals.items() if self._source(reads[-1]) is None}
        lost: dict[Hashable, tuple[Operation, Operation, Operation]] = {}
        for seen in self.successful_reads:
            final, write = unwritten.get(identity(seen.key)), self._source(seen)
            if final is None or write is None or identity(seen.result) == identity(final.result):
                continue
            if self.quiescence.binds(seen, final) or element_of(write) not in late:
                lost.setdefault(identity(seen.key), (write, final, seen))
        if not lost:
            return None
        _, final, seen = operations = next(iter(lost.values()))
        headline = (
            f"The final read{format_place(final)} returned {to_json(final.result)}, the initial value, "
            f"although another read returned {to_json(seen.result)}:"
        )
        extent = (
            f"{format_share(len(lost), len(self.finals), 'register', 'has', 'have')} lost a write that a read returned."
        )
        return build_anomaly("missing-update", headline, operations, self.history, closing=[extent])

    def _check_final_reads(self) -> CheckResult:
        quiescence = self.quiescence
        reason = quiescence.why_not_quiescent(self.writes)
        if reason:
            return reason
        if (divergence := find_divergence(self.finals, self.writes, self.history)) is not None:
            return divergence
        acknowledged: dict[Hashable, Operation] = {}
        for write in sorted(
            (each for each in self.writes if each.outcome is Kind.OK), key=lambda each: each.ended or 0
        ):
            acknowledged.setdefault(identity(write.key), write)
        if invalid := self._find_invalid_reads(acknowledged):
            return self._explain_invalid_reads(invalid)
        if quiescence.is_marked:
            return None if self.finals else "no final read succeeded and returned a settled value"
        unread = next((write for key, write in acknowledged.items() if key not in self.finals), None)
        if unread is not None:
            return f"no final read covers the register of {unread}"
        is_compared = any(len(reads) > 1 for reads in self.finals.values())
        return quiescence.why_final_state_unknown(self.reads, self.writes) or (
            None if is_compared else "no register has two final reads to compare"
        )

    def _find_invalid_reads(
        self, acknowledged: Mapping[Hashable, Operation]
    ) -> list[tuple[Operation, Operation | None]]:
        """Return a final read of each register that holds no written value, with the write that it lost, if any."""
        written = {element_of(write) for write in self.writes}
        invalid: list[tuple[Operation, Operation | None]] = []
        for key, reads in self.finals.items():
            if (key, identity(reads[0].result)) in written:  # the reads agree
                continue
            if self.is_initial_known and not _is_initial(reads[0], self.history):
                invalid.append((reads[0], None))
            elif (write := acknowledged.get(key)) is not None:
                invalid += [(read, write) for read in reads if write.precedes(read)][:1]
        return invalid

    def _explain_invalid_reads(self, invalid: Sequence[tuple[Operation, Operation | None]]) -> Anomaly:
        read, write = invalid[0]
        opening = f"The final read{format_place(read)} returned {to_json(read.result)}"
        if write is None:
            share = format_share(sum(each is None for _, each in invalid), len(self.finals), "register", "ends", "end")
            headline = f"{opening}, which was never written, or only by writes that failed:"
            return build_anomaly("phantom", headline, (read,), self.history, closing=[f"{share} with such a value."])
        keys = {identity(each.key) for each, lost in invalid if lost is not None}
        acknowledged = [each for each in self.writes if each.outcome is Kind.OK]
        lost = sum(
            identity(each.key) in keys and each.precedes(self.finals[identity(each.key)][-1]) for each in acknowledged
        )
        share = format_share(lost, len(acknowledged), "acknowledged write", "is", "are")
        headline = f"{opening}, the initial value, although a write was acknowledged before it:"
        return build_anomaly("missing-update", headline, (write, read), self.history, closing=[f"{share} lost."])


def find_divergence(
    finals: Mapping[Hashable, Sequence[Operation]], writes: Sequence[Operation], history: History
) -> Anomaly | None:
    """Return the anomaly of two final reads of one key that returned different values, with the writes of those values."""
    others = (
        (reads[0], next((each for each in reads if identity(each.result) != identity(reads[0].result)), None))
        for reads in finals.values()
    )
    pairs = [(one, other) for one, other in others if other is not None]
    if not pairs:
        return None
    one, other = pairs[0]
    by_value = {element_of(write): write for write in writes}
    sources = (by_value.get((identity(read.key), identity(read.result))) for read in (one, other))
    values = " and ".join(shorten(to_json(read.result), VALUE_WIDTH_MAX, placeholder="...") for read in (one, other))
    return build_anomaly(
        "divergent-finals",
        f"The final reads{format_place(one)} and{format_place(other)} returned different values, {values}:",
        (one, other),
        history,
        closing=[f"{format_share(len(pairs), len(finals), 'key', 'has', 'have')} final reads that disagree."],
        beside=[write for write in sources if write is not None],
    )


def _is_initial(read: Operation, history: History) -> bool:
    initial = history.header.initial
    return bool(identity(read.result) == (None if isinstance(initial, Missing) else identity(initial)))


class NewestWins:
    """Checks that no final read returns a write that completed before another acknowledged write was invoked. O(n).

    Values should be unique per register. A value that was written twice is attributed to its last write.
    """

    def check(self, history: History, /) -> Verdict:
        """Return the verdict. Reads that match no write are left to other checkers."""
        registers = RegisterRecord(history)
        writes = {element_of(write): write for write in registers.writes}
        newest: dict[Hashable, Operation] = {}
        for write in registers.writes:
            previous = newest.get(identity(write.key))
            if write.outcome is Kind.OK and (previous is None or write.began > previous.began):
                newest[identity(write.key)] = write
        checked, older = 0, []
        for key, reads in registers.finals.items():
            for read in reads:
                returned, last = writes.get((key, identity(read.result))), newest.get(key)
                if returned is None or last is None:
                    continue
                checked += 1
                if returned.precedes(last) and last.precedes(read):
                    older.append((returned, last, read))
        if not older:
            vacuous = "" if checked else "no final read returns a write"
            return conclude(vacuous=vacuous, checker="newest-wins", operations=checked)
        _, last, read = older[0]
        anomaly = build_anomaly(
            "older-write-wins",
            f"The final read{format_place(read)} returns the older value {to_json(read.result)}, although "
            f"{to_json(last.argument)} was written after it:",
            older[0],
            history,
            closing=[f"{format_share(len(older), checked, 'final read', 'returns', 'return')} an overwritten value."],
        )
        return Refuted(
            anomaly,
            checker="newest-wins",
            operations=checked,
            evidence={"overwritten": len(older), **extent_of(anomaly)},
        )
