"""The client of the suite for available stores. Its protocol is that of `store`."""

from __future__ import annotations

from ..node import ClientOutbox
from .store import KeyValueClient

__all__ = ["PinnedClient"]


class PinnedClient(KeyValueClient):
    """A client that stays at its node: it sends an unanswered `Get` to the same node again."""

    def on_timer(self, _name: str, out: ClientOutbox, /) -> None:
        """Repeat the request."""
        if self._invocation is not None:
            self._send(self._invocation, out)
