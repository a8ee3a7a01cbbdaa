"""A port of the guide's Go `BankingSystem`, including its bugs.

Each `BankNode` is a node, and `BankingSystem` is the client. Each statement of `TransferMoney` that accesses a node's
accounts is a separate message, so only the locks make a transfer atomic, as in the guide. A memory access cannot fail
in Go, so the client waits forever for a reply.

The guide's `quorum` field is unused and omitted here. The guide cannot read balances; this port reads them from one
node.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from ...node import SECOND, Context, Invocation, Message, NodeId, Outcome, Reply, Request, Value
from ...sequential import SequentialClient, SequentialNode
from .notes import note_balances

FOREVER_NS: Final = 3600 * SECOND


class GetAccounts(Request, frozen=True):
    """Reads `node.accounts`."""


class Accounts(Reply, frozen=True):
    """A copy of `node.accounts` at the time of sending."""

    accounts: Mapping[str, int]


class Add(Request, frozen=True):
    """`node.accounts[account] += amount`."""

    account: str
    amount: int


class Done(Reply, frozen=True):
    """Acknowledges that a statement was executed."""


class BankNode(SequentialNode):
    """`BankNode`: accounts in memory. Nothing is persisted, so a restart restores the opening balances."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.accounts: dict[str, int] = dict(context.settings["accounts"])

    async def start(self) -> None:
        note_balances(self.accounts, self.out)

    async def handle(self, sender: NodeId, message: Message) -> None:
        match message:
            case GetAccounts():
                self.out.send(sender, Accounts(message.msg_id, dict(self.accounts)))
            case Add():
                self.accounts[message.account] = self.accounts.get(message.account, 0) + message.amount
                note_balances(self.accounts, self.out)
                self.out.send(sender, Done(message.msg_id))


class BankingSystem(SequentialClient):
    """`BankingSystem`. Actions: transfer (argument: from, to, amount), read."""

    async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:
        """Run `TransferMoney`, or read the accounts of one node."""
        if invocation.action == "read":
            return "ok", await self.accounts_of(invocation.node or self.context.peers[0])
        argument: Any = invocation.argument
        return await self.transfer_money(argument["from"], argument["to"], argument["amount"])

    async def transfer_money(self, source: str, target: str, amount: int) -> tuple[Outcome, Value]:
        """`TransferMoney`: lock all nodes, compare them and transfer. The locks are released on every path."""
        for node in self.context.peers:
            await self.lock(node)
        result = await self.transfer_locked(source, target, amount)
        for node in self.context.peers:
            self.unlock(node)
        return result

    async def lock(self, node: NodeId) -> None:
        """`locks[i].Lock()`: has no effect, because `range` copied the node together with its mutex."""

    def unlock(self, node: NodeId) -> None:
        """`lock.Unlock()`: unlocks the copy, which has no effect."""

    async def transfer_locked(self, source: str, target: str, amount: int) -> tuple[Outcome, Value]:
        """Run steps 2 and 3. If a node has insufficient funds, the earlier nodes have already made the transfer."""
        if not await self.is_consistent():
            return "fail", "system inconsistent, rejecting transaction"
        for node in self.context.peers:
            if (await self.accounts_of(node)).get(source, 0) < amount:
                return "ok", False
            await self.access(node, Add(0, source, -amount))
            await self.access(node, Add(0, target, amount))
        return "ok", True

    async def is_consistent(self) -> bool:
        """`isConsistent`: compare the accounts of each node in turn with those of the first."""
        first, *others = self.context.peers
        reference = await self.accounts_of(first)
        for node in others:
            if await self.accounts_of(node) != reference:
                return False
        return True

    async def accounts_of(self, node: NodeId) -> Mapping[str, int]:
        """Read `node.accounts`. A copy of the node shares this map with the original."""
        reply = await self.access(node, GetAccounts(0))
        assert isinstance(reply, Accounts)
        return reply.accounts

    async def access(self, node: NodeId, request: Request) -> Reply:
        return await self.call(node, request, timeout_ns=FOREVER_NS)
