"""A pytest plugin that puts a lock around `TTLCache`. cachetools leaves locking to its users, so no release does."""

import threading
from functools import wraps

import cachetools


def locked(method):
    @wraps(method)
    def call(self, *arguments, **options):
        with self._lock:
            return method(self, *arguments, **options)

    return call


class LockedCache(cachetools.TTLCache):
    def __init__(self, maxsize, ttl):
        self._lock = threading.RLock()
        super().__init__(maxsize, ttl)


for name in (
    "__getitem__",
    "__setitem__",
    "__delitem__",
    "__contains__",
    "__len__",
    "get",
    "pop",
    "setdefault",
    "clear",
):
    setattr(LockedCache, name, locked(getattr(LockedCache, name)))
cachetools.TTLCache = LockedCache
