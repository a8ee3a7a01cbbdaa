"""The reference bank: a state machine replicated with Raft, so all replicas apply transfers in the same order."""

from __future__ import annotations

from typing import Any, ClassVar

from ...consensus.client import StoreClient
from ...consensus.machine import StateMachine
from ...consensus.messages import Command, StoreImage
from ...consensus.raft.messages import Entry, Snapshot
from ...consensus.raft.reference import Raft
from ...node import Context, Outbox, Value
from .notes import note_balances


class Ledger(StateMachine):
    """Balances by account. A transfer returns whether funds were sufficient. A self-transfer changes nothing."""

    def is_valid(self, action: str, argument: Value) -> bool:
        """Accept only transfers of a positive integer amount between existing accounts."""
        match argument:
            case {"from": source, "to": target, "amount": amount}:
                has_accounts = action == "transfer" and source in self.data and target in self.data
                return has_accounts and type(amount) is int and amount > 0
        return False

    def get(self, key: Value) -> Value:  # noqa: ARG002  # a read covers all accounts
        """Return all balances."""
        return {str(account): balance for account, balance in self.data.items()}

    def execute(self, command: Command) -> bool:
        argument: Any = command.argument
        return self.transfer(argument["from"], argument["to"], argument["amount"])

    def transfer(self, source: str, target: str, amount: int) -> bool:
        """Transfer the amount if the source has sufficient funds, and return whether it did."""
        if not self.has_funds(source, amount):
            return False
        self.move(source, target, amount)
        return True

    def has_funds(self, account: str, amount: int) -> bool:
        return bool(self.data[account] >= amount)

    def move(self, source: str, target: str, amount: int) -> None:
        self.add(source, -amount)
        self.add(target, amount)

    def add(self, account: str, amount: int) -> None:
        self.data[account] += amount


class ReplicatedBank(Raft):
    """A bank node. Only the leader serves clients, and it replies once a majority has persisted the transfer.

    Settings: `accounts` (the opening balances by account), and those of Raft.
    """

    machine: ClassVar[type[StateMachine]] = Ledger

    def __init__(self, context: Context) -> None:
        self.initial_image = StoreImage(tuple(sorted(context.settings["accounts"].items())))
        super().__init__(context)

    def load(self, image: StoreImage) -> None:
        """Load a snapshot, or the opening balances if the snapshot has no accounts."""
        super().load(image if image.data else self.initial_image)

    # --- overrides that record the balances in the trace

    def on_start(self, out: Outbox) -> None:
        super().on_start(out)
        note_balances(self.store.data, out)

    def apply(self, index: int, entry: Entry, out: Outbox) -> None:
        super().apply(index, entry, out)
        if entry.command is not None:
            note_balances(self.store.data, out)

    def install(self, snapshot: Snapshot, out: Outbox) -> None:
        super().install(snapshot, out)
        note_balances(self.store.data, out)


class BankClient(StoreClient):
    """A `StoreClient` with the actions transfer (argument: from, to, amount) and read (returns all balances)."""

    read: ClassVar[str] = "read"
