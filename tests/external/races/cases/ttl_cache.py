from cachetools import TTLCache


def test_cache(stress):
    stress(lambda: TTLCache(maxsize=2, ttl=60), "lossy-map")
