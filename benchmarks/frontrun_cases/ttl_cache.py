"""Two writes of one key must not raise."""

from cachetools import TTLCache


def setup() -> TTLCache:
    return TTLCache(maxsize=2, ttl=60)


def write(cache: TTLCache) -> None:
    cache["a"] = 1


CASE = {"setup": setup, "workers": write, "count": 2, "invariant": lambda cache: cache["a"] == 1}
