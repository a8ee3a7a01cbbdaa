"""The bank invariant: transfers between accounts conserve the total."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import ClassVar, Final

from ...histories.coverage import CoverageEntry
from ...histories.event import Kind, Operation
from ...histories.header import key_name_among
from ...histories.history import History
from ...histories.values import Map, to_json
from ..advice import Advice
from ..effects import ActionEffects, Effects
from ..verdict import Anomaly
from .invariant import (
    Invariant,
    RelatedOperations,
    ScanResult,
    completed,
    format_share,
    malformed,
    require_integer,
    result_of,
)

TRANSFERS_MAX: Final = 6
"""The maximum number of transfers listed in an explanation. The latest ones are shown."""


@dataclass(frozen=True, kw_only=True)
class Bank(Invariant):
    """Checks that every read of all accounts has the same total, and that no balance is negative. O(n) in balances read.

    A read returns an object of balances by account. The default total comes from the header's initial state, or else
    from the first read. The default accounts are those of the initial state, or else all that appear in reads and
    transfers.

    Attributes:
        total: The expected sum of all balances.
        accounts: The names of all accounts.
        may_be_negative: Whether balances may be negative.
        may_vary: Whether the total may change.
        may_grow: Whether accounts not in `accounts` may appear. Their balances count toward the total.
        read: The action that returns the balances.
        transfer: The action whose argument names accounts in `from` and `to`.
    """

    total: int | None = None
    accounts: Sequence[str] | None = None
    may_be_negative: bool = False
    may_vary: bool = False
    may_grow: bool = False
    read: str = "read"
    transfer: str = "transfer"

    name: ClassVar[str] = "bank"
    rule: ClassVar[str] = "Transfers move money between accounts: the total is constant, and no account is overdrawn."
    requires: ClassVar[str] = "completed read of balances"
    needs_real_time = False
    """The rules depend only on the values read, not on their order."""

    def _effects(self) -> Effects:
        return ActionEffects((self.transfer,), (self.read,), is_keyed=False, stores_values=False)

    def scan(self, history: History) -> ScanResult:
        if (anomaly := self._find_null_balance(history)) is not None:
            return ScanResult(anomaly=anomaly)
        reads = [(each, _balances(each, history)) for each in completed(history, self.read)]
        declared = self._declared_accounts(history)
        accounts = set(declared) if declared is not None else self._observed_accounts(history, reads)
        first: Operation | None = None
        last_correct: Operation | None = None
        expected = self._expected_total(history)
        full_reads = 0
        for operation, balances in reads:
            unknown = next((account for account in balances if account not in accounts), None)
            if unknown is not None and not self.may_grow:
                headline = f"This read returned an unknown account {to_json(unknown)}:"
                return ScanResult(anomaly=self.violation("unexpected-account", headline, operation), checked=full_reads)
            negative = next((account for account, balance in balances.items() if balance < 0), None)
            if negative is not None and not self.may_be_negative:
                headline = (
                    f"This read returned the negative balance {balances[negative]} for account {to_json(negative)}:"
                )
                transfers = self._recent_transfers(history, last_correct, operation)
                anomaly = self.violation("negative-balance", headline, operation, beside=transfers)
                return ScanResult(anomaly=anomaly, checked=full_reads)
            if not accounts <= balances.keys():
                continue
            full_reads += 1
            total = sum(balances.values())
            if expected is None:
                expected, first = total, operation
            elif total != expected and not self.may_vary:
                transfers = self._recent_transfers(history, last_correct, operation)
                return ScanResult(
                    anomaly=self._explain_wrong_total(operation, total, expected, first, transfers), checked=full_reads
                )
            last_correct = operation
        evidence = {"reads": len(reads), "reads_of_all": full_reads, "total": expected}
        notes = ("the expected total is taken from the first read",) if first is not None else ()
        totals = ((each, sum(balances.values())) for each, balances in reads if not accounts <= balances.keys())
        partial = [each for each, total in totals if total != expected and not self.may_vary]
        checked = full_reads - (first is not None)
        reason = ""
        advice = None
        if not checked and (partial or first is not None):
            reason = "fewer than two reads return all accounts, so no totals can be compared"
            if first is not None:
                advice = Advice("pass the initial balances with --initial", "initial")
        coverage = [_partial_reads(partial, history, has_accounts=declared is not None)] if partial else []
        return ScanResult(
            checked=checked, undecided_reason=reason, evidence=evidence, notes=notes, coverage=coverage, advice=advice
        )

    def _find_null_balance(self, history: History) -> Anomaly | None:
        for read in completed(history, self.read):
            balances = read.result if isinstance(read.result, Map) else Map()
            if (account := next((name for name, each in balances.items() if each is None), None)) is not None:
                headline = f"This read returned null as the balance of account {to_json(account)}:"
                return self.violation("null-balance", headline, read)
        return None

    def extent(self, history: History, anomaly: Anomaly) -> str:
        """Count the reads with a wrong total, or those with a negative balance."""
        if anomaly.kind == "null-balance":
            return ""
        reads = [(each, _balances(each, history)) for each in completed(history, self.read)]
        if anomaly.kind == "negative-balance":
            count = sum(min(balances.values(), default=0) < 0 for _, balances in reads)
            return format_share(count, len(reads), "read", "has a negative balance", "have a negative balance")
        if anomaly.kind != "wrong-total":
            return ""
        declared, expected = self._declared_accounts(history), self._expected_total(history)
        accounts = set(declared) if declared is not None else self._observed_accounts(history, reads)
        totals = [sum(balances.values()) for _, balances in reads if accounts <= balances.keys()]
        expected = totals[0] if expected is None else expected
        rest = f"a total other than {expected}"
        return format_share(
            len(totals) - totals.count(expected), len(totals), "full read", f"has {rest}", f"have {rest}"
        )

    def _explain_wrong_total(
        self,
        operation: Operation,
        total: int,
        expected: int,
        first: Operation | None,
        transfers: RelatedOperations | None,
    ) -> Anomaly:
        if first is None:
            headline = f"This read adds up to {total}, but the total must be {expected}:"
            return self.violation("wrong-total", headline, operation, beside=transfers)
        headline = f"The first of these reads adds up to {expected}, but the second to {total}:"
        return self.violation("wrong-total", headline, first, operation, beside=transfers)

    def _recent_transfers(
        self, history: History, last_correct: Operation | None, read: Operation
    ) -> RelatedOperations | None:
        """Return the transfers since the last correct read, or None if there are none or real-time order is unknown."""
        if not history.header.has_real_time:
            return None
        transfers = [
            each
            for each in history.operations
            if each.action == self.transfer
            and each.outcome is not Kind.FAIL
            and not read.precedes(each)
            and (last_correct is None or not each.precedes(last_correct))
        ]
        if not transfers:
            return None
        headline = "Transfers since the last correct total:" if last_correct else "Earlier transfers:"
        more = f"and {len(transfers) - TRANSFERS_MAX} more" if len(transfers) > TRANSFERS_MAX else ""
        return RelatedOperations(headline, transfers[-TRANSFERS_MAX:], more)

    def _declared_accounts(self, history: History) -> Sequence[str] | None:
        initial = history.header.initial
        return tuple(initial) if self.accounts is None and isinstance(initial, Map) else self.accounts

    def _observed_accounts(self, history: History, reads: Sequence[tuple[Operation, dict[str, int]]]) -> set[str]:
        accounts = {account for _, balances in reads for account in balances}
        for operation in history.operations:
            if operation.action == self.transfer and isinstance(operation.argument, Map):
                accounts |= {
                    key_name_among(operation.argument[end], accounts)
                    for end in ("from", "to")
                    if end in operation.argument
                }
        return accounts

    def _expected_total(self, history: History) -> int | None:
        initial = history.header.initial
        if self.total is None and isinstance(initial, Map):
            return sum(balance for balance in initial.values() if type(balance) is int)
        return self.total


def _partial_reads(reads: Sequence[Operation], history: History, *, has_accounts: bool) -> CoverageEntry:
    """Return the entry for the reads that lack accounts and have another total. They may be partial, or show a loss."""
    remedy = "record every account in each read" if has_accounts else "pass the initial balances with --initial"
    return CoverageEntry(
        kind="operation",
        name="partial-reads",
        treatment="unchecked",
        reason="these reads lack some accounts, and their total differs from that of the others",
        count=len(reads),
        line=history.lines[reads[0].invocation] if history.lines else None,
        remedy=f"to check them, {remedy}",
    )


def _balances(operation: Operation, history: History) -> dict[str, int]:
    result = result_of(operation, history, "balances")
    if not isinstance(result, Map):
        hint = 'A bank read returns balances by account, such as {"0":10,"1":5}'
        raise malformed(operation, history, "did not return balances", hint=hint)
    return {
        account: require_integer(balance, operation, history, "each balance") for account, balance in result.items()
    }
