"""Mutants of the quorum store."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ...mutants import mutants_in
from ...node import Error, NodeId, Request
from .reference import Copy, QuorumNode, Update


class SmallWriteQuorum(QuorumNode):
    """A write is acknowledged after one replica fewer than W has it."""

    async def write(self, copy: Copy) -> bool:
        return len(await self.ask(Update(0, copy), self.w - 1)) >= self.w - 1


class WaitsForAll(QuorumNode):
    """The coordinator needs a reply from every replica."""

    async def ask(self, request: Request, enough: int) -> Sequence[Copy]:  # noqa: ARG002  # the deliberate bug
        copies = await super().ask(request, len(self.context.peers))
        return copies if len(copies) == len(self.context.peers) else ()


class NoWriteBack(QuorumNode):
    """A read returns a value that only a minority may have, so a later read can return an older one."""

    async def write_back(self, copy: Copy) -> bool:  # noqa: ARG002  # the deliberate bug
        return True


class NoTieBreaker(QuorumNode):
    """Concurrent writes get the same version."""

    def next_version(self, newest: Copy) -> tuple[int, NodeId, int]:
        return newest.version[0] + 1, "", 0


class PartialWriteFails(QuorumNode):
    """A write that reached fewer than W replicas is reported as having no effect."""

    def no_write_quorum(self, request: Request) -> Error:
        return Error(request.msg_id, Error.TEMPORARILY_UNAVAILABLE, "no write quorum")


class LastArrivalWins(QuorumNode):
    """A delayed copy overwrites a newer one."""

    def is_newer(self, copy: Copy) -> bool:
        return copy.version != self.copy_of(copy.key).version


class NeverSyncs(QuorumNode):
    """A replica acknowledges copies that are not durable."""

    def persist(self, copy: Copy) -> None:
        self.out.store(copy.key, copy)


MUTANTS: Final = mutants_in(globals(), QuorumNode)
