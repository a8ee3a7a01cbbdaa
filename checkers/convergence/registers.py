"""Eventual visibility of registers: after quiescence, all replicas return the same written value.

Every final read sees every acknowledged write, so all return the last write in one arbitration order. Any order is
allowed. O(n).
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import pairwise

from ...histories.event import Kind, Missing, Operation
from ...histories.history import History
from ...histories.values import identity, to_json
from ..grouping import by_key, element_of
from ..minimal import minimal_history
from ..reads_from.relation import READS, WRITES
from ..verdict import Anomaly, CheckResult, Refuted, Verdict, conclude
from .quiescence import Quiescence
from .witness import InvalidFinalState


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
                    raise InvalidFinalState(f"{_format_read(read)} returned another value")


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
    def finals(self) -> dict[Hashable, list[Operation]]:
        """The successful, informative final reads of each register."""
        quiescence = Quiescence(self.history)
        successful = (read for read in self.reads if read.outcome is Kind.OK and _is_informative(read, self.history))
        return by_key(filter(quiescence.is_final, successful))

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
        quiescence = Quiescence(self.history)
        reason = quiescence.why_not_quiescent(self.writes)
        if reason:
            return reason
        pairs = [pair for reads in self.finals.values() for pair in pairwise(reads)]
        divergent = next(((one, two) for one, two in pairs if identity(one.result) != identity(two.result)), None)
        if divergent is not None:
            return _explain_divergence(*divergent)
        written = {element_of(write) for write in self.writes}
        acknowledged = {identity(write.key): write for write in reversed(self.writes) if write.outcome is Kind.OK}
        for key, (read, *_) in self.finals.items():
            is_initial = not self.is_initial_known or _is_initial(read, self.history)
            if (key, identity(read.result)) not in written and not (is_initial and key not in acknowledged):
                return _explain_invalid_read(read, acknowledged[key] if is_initial else None)
        unread = next((write for key, write in acknowledged.items() if key not in self.finals), None)
        if unread is not None:
            return f"no final read covers the register of {unread}"
        return quiescence.why_final_state_unknown(self.reads, self.writes) or (
            None if pairs else "no register has two final reads to compare"
        )


def _is_informative(read: Operation, history: History) -> bool:
    """Return whether a read carries information. A null read does not if the header says so."""
    return read.result is not None or history.header.nil_read == "absent"


def _is_initial(read: Operation, history: History) -> bool:
    initial = history.header.initial
    return bool(identity(read.result) == (None if isinstance(initial, Missing) else identity(initial)))


def _explain_divergence(one: Operation, other: Operation) -> Anomaly:
    return Anomaly(
        kind="divergent-finals",
        explanation=(
            "These two final reads differ although the system was quiescent:",
            f"  {_format_read(one)}",
            f"  {_format_read(other)}",
        ),
        operations=(one, other),
    )


def _explain_invalid_read(read: Operation, write: Operation | None) -> Anomaly:
    if write is None:
        return Anomaly(
            kind="phantom",
            explanation=(
                f"{_format_read(read, capitalize=True)} is final",
                f"{to_json(read.result)} was never written, or every write of it failed",
            ),
            operations=(read,),
        )
    return Anomaly(
        kind="missing-update",
        explanation=(
            f"{write} was acknowledged at event {write.completion}",
            f"{_format_read(read, capitalize=True)} is final and returns the initial value",
        ),
        operations=(write, read),
    )


def _format_read(read: Operation, *, capitalize: bool = False) -> str:
    where = f" at {read.node}" if read.node else ""
    text = f"{read}{where} (event {read.invocation})"
    return text[0].upper() + text[1:] if capitalize else text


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
        checked = 0
        for key, reads in registers.finals.items():
            for read in reads:
                returned, last = writes.get((key, identity(read.result))), newest.get(key)
                if returned is None or last is None:
                    continue
                checked += 1
                if returned.precedes(last) and last.precedes(read):
                    lines = (
                        f"{returned} completed at event {returned.completion}",
                        f"{last} was invoked after that and was acknowledged at event {last.completion}",
                        f"{read} is final, and returns the older value {to_json(read.result)}",
                    )
                    anomaly = Anomaly("older-write-wins", lines, operations=(returned, last, read))
                    return Refuted(anomaly, checker="newest-wins", operations=checked)
        vacuous = "" if checked else "no final read returns a write"
        return conclude(vacuous=vacuous, checker="newest-wins", operations=checked)
