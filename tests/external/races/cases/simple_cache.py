from cachelib import SimpleCache


def test_cache(stress):
    stress(SimpleCache, exclude=["get_many", "get_dict", "set_many", "delete_many"])  # batches are not atomic
