"""Calls with two keys must both return. A hang is detected by timeouts, which are lowered from 5 s."""

from functools import partial
from typing import Any

from async_lru import alru_cache


async def double(number: int) -> int:
    return 2 * number


async def call(number: int, cached: Any) -> None:
    assert await cached(number) == 2 * number


CASE = {
    "setup": lambda: alru_cache(maxsize=1, ttl=60)(double),
    "workers": [partial(call, 1), partial(call, 2)],
    "invariant": lambda _: True,
    "timeout_per_run": 0.5,
    "deadlock_timeout": 0.2,
}
