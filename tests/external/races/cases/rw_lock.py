import asyncio

from aiorwlock import RWLock


def test_counter(stress):
    class Counter:
        def __init__(self):
            self.lock, self.value = RWLock(), 0

        async def increment(self):
            async with self.lock.writer:
                self.value = await asyncio.sleep(0, self.value + 1)

    stress(Counter, cancel=False)
