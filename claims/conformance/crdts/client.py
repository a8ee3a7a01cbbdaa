"""The client of the CRDT suites."""

from __future__ import annotations

from typing import Any, Final

from ....impl.node import MS, SECOND, Invocation, Outcome, Value
from ....impl.sequential import SequentialClient, refusal
from .library import LibraryError
from .messages import Change, Done, Pull, Read, Shown, Snapshot
from .probe import Probe

SYNC_ROUNDS_MAX: Final = 6
SYNC_TIMEOUT_NS: Final = 3 * SECOND
"""The time limit of one pull in a sync, which is enough for four messages with the maximum delay."""


class Driver(SequentialClient):
    """Performs edits, and these actions.

    - `pull`: the argument has the fields of `messages.Pull`.
    - `probe`: tests the laws on copies of the replicas. The result is that of `Probe.run`.
    - `sync`: gives all updates to all replicas. The result has their values, and the updates that they have.
    """

    call_timeout_ns = 200 * MS

    async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:
        """Perform an operation. A request is sent only once."""
        action, argument = invocation.action, invocation.argument
        fields: Any = argument
        if action == "sync":
            return await self._sync(*fields)
        if action == "probe":
            return await self._probe(merges=bool(argument))
        request = Pull(0, *fields) if action == "pull" else Change(0, action, invocation.key, argument)
        reply = await self.call(invocation.node or self.context.peers[0], request)
        return ("ok", reply.value) if isinstance(reply, Done) else refusal(reply)

    async def _read_all(self, timeout_ns: int) -> list[Snapshot]:
        peers = self.context.peers
        replies = await self.gather(dict.fromkeys(peers, Read(0)), timeout_ns=timeout_ns)
        return [reply.snapshot.open() for peer in peers if isinstance(reply := replies.get(peer), Shown)]

    async def _sync(self, what: str, choice: int) -> tuple[Outcome, Value]:
        peers = self.context.peers
        for _ in range(SYNC_ROUNDS_MAX):
            snapshots = await self._read_all(SYNC_TIMEOUT_NS)
            if len(snapshots) < len(peers):
                return "info", "a replica does not respond"
            updates = snapshots[0].ledger.applied
            if all(each.ledger.is_settled and each.ledger.applied == updates for each in snapshots):
                return "ok", {
                    "values": {each.node: each.value for each in snapshots},
                    "updates": tuple(sorted(updates)),
                }
            for distance in range(1, len(peers)):
                pull = Pull(0, what, distance, choice, waits=True)
                await self.gather(dict.fromkeys(peers, pull), timeout_ns=SYNC_TIMEOUT_NS)
        return "info", "the replicas did not get all updates"

    async def _probe(self, *, merges: bool) -> tuple[Outcome, Value]:
        probe = Probe(await self._read_all(self.call_timeout_ns))
        try:
            return "ok", probe.run(merges=merges)
        except LibraryError as error:
            self.out.note("raised", probe.expression, error.method, error.kind, str(error))
            return "fail", "the library raised an exception"
