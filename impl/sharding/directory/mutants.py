"""The reference with one rule broken in each: what the claims must find."""

from __future__ import annotations

from ...node import Context, NodeId, Outbox
from ..messages import Ask, Span
from .reference import DirectoryNode, ValueShard


class SingleCopy(DirectoryNode):
    """Leaves the directory to one node."""

    def keepers(self, context: Context) -> tuple[NodeId, ...]:
        """The first one."""
        return context.peers[:1]


class Fenceless(ValueShard):
    """A shard that goes on serving keys that are leaving."""

    def may_answer(self, request: Ask, span: Span) -> bool:
        """As long as they have not left, they are here."""
        return span in self.leaving.values() or super().may_answer(request, span)


class MovesWithoutFence(DirectoryNode):
    """Lets a key be written where it is, while its value is on the way."""

    keys = Fenceless


class Hasty(ValueShard):
    """A shard that forgets a key as soon as it has offered it once."""

    def hand_over(self, out: Outbox) -> None:
        """Whatever was lost on the way is lost."""
        super().hand_over(out)
        for span in self.leaving.values():
            self.held.pop(span.first, None)


class ForgetsTooEarly(DirectoryNode):
    """Does not wait until the new owner has the value."""

    keys = Hasty


MUTANTS = (SingleCopy, MovesWithoutFence, ForgetsTooEarly)
