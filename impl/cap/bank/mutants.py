"""Mutants of the replicated bank. Each breaks one rule, which a claim must detect."""

from __future__ import annotations

from typing import ClassVar

from ...consensus.machine import StateMachine
from ...consensus.raft.messages import Entry
from ...consensus.raft.mutants import NeverTimesOut, ReadsLocalState
from ...consensus.raft.stable import Configuration
from ...mutants import mutants_in
from ...node import Context, Outbox
from .reference import Ledger, ReplicatedBank


class CreditFirstLedger(Ledger):
    """Credits the target before checking the source's funds."""

    def transfer(self, source: str, target: str, amount: int) -> bool:
        self.add(target, amount)
        if not self.has_funds(source, amount):
            return False
        self.add(source, -amount)
        return True


class CreditsFirst(ReplicatedBank):
    """Creates money: the recipient of a rejected transfer keeps the credit."""

    machine: ClassVar[type[StateMachine]] = CreditFirstLedger


class UncheckedLedger(Ledger):
    """Never checks funds."""

    def has_funds(self, account: str, amount: int) -> bool:  # noqa: ARG002  # the deliberate bug
        return True


class NoFundsCheck(ReplicatedBank):
    """Allows transfers that overdraw an account."""

    machine: ClassVar[type[StateMachine]] = UncheckedLedger


class DeferredCreditLedger(Ledger):
    """Defers the credit of each transfer until the next transfer."""

    def __init__(self, sessions_max: int) -> None:
        super().__init__(sessions_max)
        self.deferred_credits: list[tuple[str, int]] = []

    def move(self, source: str, target: str, amount: int) -> None:
        while self.deferred_credits:
            self.add(*self.deferred_credits.pop())
        self.add(source, -amount)
        self.deferred_credits.append((target, amount))


class AppliesInTwoSteps(ReplicatedBank):
    """Exposes a debit without its credit until the next transfer."""

    machine: ClassVar[type[StateMachine]] = DeferredCreditLedger


class ForgetsDecision(ReplicatedBank):
    """After a restart, skips the transfers already in its log as if they had been applied."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.assumed_applied = self.log.last_index

    def apply(self, index: int, entry: Entry, out: Outbox) -> None:
        if index > self.assumed_applied:
            super().apply(index, entry, out)


class ReadsAnyReplica(ReadsLocalState, ReplicatedBank):
    """Any node serves reads immediately from its local state."""


class CommitsWithoutQuorum(ReplicatedBank):
    """Treats a single node as a quorum."""

    def use_configuration(self, configuration: Configuration) -> None:
        super().use_configuration(configuration)
        self.majority = 1


class NeverUnlocks(NeverTimesOut, ReplicatedBank):
    """Never replaces a crashed leader, like a lock that is never released."""


MUTANTS = mutants_in(globals(), ReplicatedBank)
