"""The replicated bank with one rule broken in each: what the claims must find."""

from __future__ import annotations

from typing import ClassVar

from ...consensus.machine import StateMachine
from ...consensus.raft.messages import Entry
from ...consensus.raft.mutants import NeverTimesOut, ReadsLocalState
from ...consensus.raft.stable import MembersFrom
from ...mutants import mutants_in
from ...node import Context, Outbox
from .reference import Ledger, ReplicatedBank


class HastyLedger(Ledger):
    """Credits first, and then looks whether there is anything to credit."""

    def transfer(self, source: str, target: str, amount: int) -> bool:
        """The credit stays, whatever becomes of the debit."""
        self.add(target, amount)
        if not self.has_funds(source, amount):
            return False
        self.add(source, -amount)
        return True


class CreditsFirst(ReplicatedBank):
    """Makes money: who receives a transfer that is refused keeps it."""

    machine: ClassVar[type[StateMachine]] = HastyLedger


class GenerousLedger(Ledger):
    """Pays whatever is asked."""

    def has_funds(self, account: str, amount: int) -> bool:  # noqa: ARG002  # the rule is what is missing
        """Always."""
        return True


class NoFundsCheck(ReplicatedBank):
    """Lets accounts pay what they do not have."""

    machine: ClassVar[type[StateMachine]] = GenerousLedger


class SlowLedger(Ledger):
    """Makes the credit of a transfer together with the next debit."""

    def __init__(self, sessions_max: int) -> None:
        super().__init__(sessions_max)
        self.late: list[tuple[str, int]] = []

    def move(self, source: str, target: str, amount: int) -> None:
        """The credit that is late, and the debit."""
        while self.late:
            self.add(*self.late.pop())
        self.add(source, -amount)
        self.late.append((target, amount))


class AppliesInTwoSteps(ReplicatedBank):
    """Shows a debit without its credit, until the next transfer."""

    machine: ClassVar[type[StateMachine]] = SlowLedger


class ForgetsDecision(ReplicatedBank):
    """A node that starts again takes the transfers in its log for made, and has forgotten them."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.believed = self.log.last_index

    def apply(self, index: int, entry: Entry, out: Outbox) -> None:
        """Only what is new."""
        if index > self.believed:
            super().apply(index, entry, out)


class ReadsAnyReplica(ReadsLocalState, ReplicatedBank):
    """Any node answers reads at once, from the transfers that it has heard of."""


class CommitsWithoutQuorum(ReplicatedBank):
    """Each node takes itself for a quorum."""

    def go_by(self, configuration: MembersFrom) -> None:
        """One is enough."""
        super().go_by(configuration)
        self.majority = 1


class NeverUnlocks(NeverTimesOut, ReplicatedBank):
    """The bank belongs to its leader for ever, as to the holder of a lock: nobody takes the place of one that crashed."""


MUTANTS = mutants_in(globals(), ReplicatedBank)
"""All of them."""
