from cachetools import TTLCache


def filled_cache():
    cache = TTLCache(maxsize=2, ttl=60)
    cache["a"] = 1
    return cache


def test_expiry(stress):
    stress(filled_cache, methods=["expire"])
