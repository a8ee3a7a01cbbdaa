from async_lru import alru_cache


async def double(number: int):
    return 2 * number


def test_cache(stress):
    stress(lambda: alru_cache(maxsize=1, ttl=60)(double), methods=["__call__"])
