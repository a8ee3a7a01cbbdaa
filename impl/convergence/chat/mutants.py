"""Mutants of the reference chat. Each breaks one rule, which a claim must detect."""

from __future__ import annotations

from ...node import Outbox
from .messages import ChatMessage
from .reference import ChatNode


class NoMerge(ChatNode):
    """Delivers messages without merging their vector clocks, so its clock counts only local posts."""

    def merge(self, message: ChatMessage) -> None:
        if message.sender == self.id:
            super().merge(message)


class ShowsOnArrival(ChatNode):
    """Delivers a message on arrival, without waiting for its causal dependencies."""

    def is_ready(self, message: ChatMessage) -> bool:  # noqa: ARG002  # the deliberate bug
        return True


class NoRetry(ChatNode):
    """Sends each message to each node once, without anti-entropy."""

    def run_anti_entropy(self, out: Outbox) -> None:
        """Do nothing."""


class NoDeduplication(ChatNode):
    """Delivers every duplicate of a message."""

    def is_duplicate(self, message: ChatMessage) -> bool:  # noqa: ARG002  # the deliberate bug
        return False


MUTANTS = (NoMerge, ShowsOnArrival, NoRetry, NoDeduplication)
