"""Two tasks increment a counter twice each under the write lock. The timeouts are lowered from 5 s."""

import asyncio
from types import SimpleNamespace

from aiorwlock import RWLock


async def increment_twice(counter: SimpleNamespace) -> None:
    for _ in range(2):
        async with counter.lock.writer:
            value = counter.value
            await asyncio.sleep(0)
            counter.value = value + 1


CASE = {
    "setup": lambda: SimpleNamespace(lock=RWLock(), value=0),
    "workers": increment_twice,
    "count": 2,
    "invariant": lambda counter: counter.value == 4,
    "timeout_per_run": 0.5,
    "deadlock_timeout": 0.2,
}
