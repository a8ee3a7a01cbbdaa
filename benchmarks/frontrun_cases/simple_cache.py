"""Two increments of one key must both count."""

from cachelib import SimpleCache

CASE = {
    "setup": SimpleCache,
    "workers": lambda cache: cache.inc("a"),
    "count": 2,
    "invariant": lambda cache: cache.get("a") == 2,
}
