"""The order of eviction in the LRU cache, which takes more keys and operations than the small histories have."""

import json
from collections import OrderedDict
from itertools import product

import pytest

from upheld import Header, Refuted, Upheld, check_linearizability, parse

CAPACITY = 2


def run(calls):
    """Return the events of sequential calls on a correct cache, and what it holds afterward."""
    cache, lines = OrderedDict(), []
    for action, key, value in calls:
        if action == "put":
            cache[key] = value
            lines += [f"0 invoke put {key}: {json.dumps(value)}", f"0 ok put {key}:"]
        else:
            lines += [f"0 invoke get {key}:", f"0 ok get {key}: {json.dumps(cache.get(key))}"]
        if key in cache:
            cache.move_to_end(key)
        if len(cache) > CAPACITY:
            cache.popitem(last=False)
    return lines, cache


@pytest.mark.parametrize("value", [1, None])
def test_the_least_recently_used_key_is_evicted_whatever_it_holds(value):
    for action, key in product(("get", "put"), "xyz"):
        lines, cache = run([("put", "x", value), ("put", "y", 2), (action, key, value), ("put", "w", 3)])
        lines += ["0 invoke get w:", "0 ok get w: 3"]  # a history of misses alone would prove nothing
        for result in (2, None):
            text = "\n".join([*lines, "0 invoke get y:", f"0 ok get y: {json.dumps(result)}"])
            verdict = check_linearizability(parse(text, header=Header(initial=CAPACITY)), "lru-cache")
            assert isinstance(verdict, Upheld if result == cache.get("y") else Refuted), text
