"""A cache for the setup of a cluster, which costs more than a short script. Hypothesis repeats it for each example."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from functools import wraps
from typing import Final, ParamSpec, TypeVar

P = ParamSpec("P")
T = TypeVar("T")

CACHED_RESULTS_MAX: Final = 32


def memoize(function: Callable[P, T]) -> Callable[P, T]:
    """Cache the last results of a function. Unlike `lru_cache`, this only compares arguments: a system has no hash."""
    recent: deque[tuple[object, T]] = deque(maxlen=CACHED_RESULTS_MAX)

    @wraps(function)
    def memoized(*arguments: P.args, **keywords: P.kwargs) -> T:
        for known, result in recent:
            if known == (arguments, keywords):
                return result
        result = function(*arguments, **keywords)
        recent.appendleft(((arguments, keywords), result))
        return result

    return memoized
