"""An object that asyncio tasks share, with a race across an await."""

from __future__ import annotations

import asyncio


class Orders:
    """Gives two overlapping orders the same number."""

    def __init__(self) -> None:
        self._count = 0

    async def place(self, item: bytes) -> tuple[int, bytes]:
        """Return the number of the order and its item."""
        number = self._count + 1
        await asyncio.sleep(1)
        self._count = number
        return number, item
