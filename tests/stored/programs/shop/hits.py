"""Objects that threads share: one that loses what it is told, and one that does not."""

from __future__ import annotations

from threading import Lock


class Hits:
    """Counts, unless two threads do it at a time."""

    def __init__(self) -> None:
        self.value = 0

    def read(self) -> int:
        """How many there were."""
        return self.value

    def add(self, amount: int) -> None:
        """That many more."""
        self.value = self.read() + amount


class GuardedHits(Hits):
    """Counts."""

    def __init__(self) -> None:
        super().__init__()
        self.lock = Lock()

    def more(self, amount: int) -> None:
        """That many more."""
        with self.lock:
            self.value += amount


def ask(hits: GuardedHits, call: object) -> int | None:
    """Perform what a model calls `add` or `read`."""
    if getattr(call, "action", "") == "add":
        return hits.more(getattr(call, "argument", 0))
    return hits.read()
