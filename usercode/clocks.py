"""The functions with which Python code reads the time, each with a version that reads a virtual clock.

Every world takes its replacements from `clock_functions`, and installs them in its own way. The methods of `datetime`
are replaced in the class itself, so it does not matter how the class was imported, and `isinstance` and pickling work as
before. The machines of a service import this module, so it uses only the standard library.
"""

from __future__ import annotations

import gc
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from datetime import UTC, date, datetime, tzinfo
from functools import partial
from operator import is_
from types import BuiltinMethodType, SimpleNamespace
from typing import Any, Final, NamedTuple, Protocol, TypeAlias

Function: TypeAlias = Callable[..., Any]

ELEMENTS_MAX: Final = 10_000
"""A larger collection is assumed to be a constant table of data, and is not searched."""

_REAL: Final = SimpleNamespace(**vars(time))
_WALL_CLOCKS: Final = frozenset(vars(time).get(name) for name in ("CLOCK_REALTIME", "CLOCK_TAI"))
_MONOTONIC: Final = ("monotonic", "perf_counter", "process_time", "thread_time")
_METHODS: Final = {"now": vars(datetime)["now"], "utcnow": vars(datetime)["utcnow"], "today": vars(date)["today"]}


class TimeSource(Protocol):
    """A virtual clock."""

    def wall_ns(self) -> int: ...

    def monotonic_ns(self) -> int: ...


class ClockFunction(NamedTuple):
    """A function of `time`, or a class method of `datetime` or `date`, whose first argument is then the class.

    Attributes:
        real: The function that reads the real clock.
        virtual: Takes a `TimeSource`, and then the arguments of the real function.
        reads_clock: Returns whether a call with the given arguments reads the clock. `gmtime(0)` does not.
    """

    owner: Any
    name: str
    real: Function
    virtual: Function
    reads_clock: Callable[..., bool] = lambda *_, **__: True


def clock_functions(*, is_utc: bool = False) -> Iterator[ClockFunction]:
    """Yield the clock functions of this platform. With `is_utc`, local time is UTC in any time zone."""

    def wall(source: TimeSource) -> float:
        return source.wall_ns() / 1e9

    def gettime_ns(source: TimeSource, clock: int) -> int:
        return source.wall_ns() if clock in _WALL_CLOCKS else source.monotonic_ns()

    def now(source: TimeSource, kind: type[datetime], tz: tzinfo | None = None) -> datetime:
        return utcnow(source, kind) if is_utc and tz is None else kind.fromtimestamp(wall(source), tz)

    def utcnow(source: TimeSource, kind: type[datetime]) -> datetime:
        return now(source, kind, UTC).replace(tzinfo=None)

    def today(source: TimeSource, kind: type[date]) -> date:
        return now(source, kind) if issubclass(kind, datetime) else kind.fromordinal(now(source, datetime).toordinal())

    readers: dict[str, Function] = {
        "time": wall,
        "time_ns": lambda source: source.wall_ns(),
        **dict.fromkeys(_MONOTONIC, lambda source: source.monotonic_ns() / 1e9),
        **{f"{name}_ns": lambda source: source.monotonic_ns() for name in _MONOTONIC},
        "clock_gettime": lambda source, clock: gettime_ns(source, clock) / 1e9,
        "clock_gettime_ns": gettime_ns,
    }
    for name, read in readers.items():
        if hasattr(time, name):
            yield ClockFunction(time, name, getattr(_REAL, name), read)
    local = _REAL.gmtime if is_utc else _REAL.localtime
    yield _defaulting_to_now("gmtime", _REAL.gmtime)
    yield _defaulting_to_now("localtime", local)
    yield _defaulting_to_now("ctime", lambda seconds: _REAL.asctime(local(seconds)))
    yield _defaulting_to_now("asctime", lambda seconds: _REAL.asctime(local(seconds)))
    yield _defaulting_to_now("strftime", lambda pattern, seconds: _REAL.strftime(pattern, local(seconds)), position=1)
    methods: tuple[Function, ...] = (now, utcnow, today)
    for (name, real), virtual in zip(_METHODS.items(), methods, strict=True):
        yield ClockFunction(real.__objclass__, name, real, virtual)


def _defaulting_to_now(name: str, convert: Function, position: int = 0) -> ClockFunction:
    """Describe a function whose last argument, at `position`, is an optional time. `convert` takes it in seconds."""
    real = getattr(_REAL, name)

    def reads_clock(*arguments: Any) -> bool:
        return arguments[position:] in ((), (None,))

    def virtual(source: TimeSource, *arguments: Any) -> Any:
        if reads_clock(*arguments):
            return convert(*arguments[:position], source.wall_ns() // 10**9)
        return real(*arguments)

    return ClockFunction(time, name, real, virtual, reads_clock)


def rebind(value: Any, substitute: Callable[[Any], Any]) -> Any:
    """Return the replacement of a saved `datetime.now`, or of a tuple, `partial` or `staticmethod`, or else `value`.

    The methods of `datetime` must be patched already. `substitute` returns the replacement of a part.
    """
    kind = type(value)
    if kind is BuiltinMethodType and value.__name__ in _METHODS and isinstance(value.__self__, type):
        return getattr(value.__self__, value.__name__) if issubclass(value.__self__, date) else value
    if (kind is tuple and len(value) <= ELEMENTS_MAX) or (issubclass(kind, tuple) and hasattr(kind, "_fields")):
        parts = tuple(map(substitute, value))
        return value if all(map(is_, parts, value)) else tuple.__new__(kind, parts)
    if kind is partial:
        function, arguments = substitute(value.func), substitute(value.args)
        is_same = function is value.func and arguments is value.args
        return value if is_same else partial(function, *arguments, **value.keywords)
    if kind is staticmethod and (function := substitute(value.__func__)) is not value.__func__:
        return staticmethod(function)
    return value


def patch_methods(replacements: Iterable[tuple[ClockFunction, Function]]) -> Callable[[], None]:
    """Install those of the replacements that are for class methods, and return a function that removes them."""
    methods = [(each.owner, each.name, classmethod(other)) for each, other in replacements if each.owner is not time]
    previous = [(kind, name, vars(kind)[name]) for kind, name, _ in methods]
    _write_attributes(methods)
    return partial(_write_attributes, previous)


def patch_builtin_type(kind: type, /, **replacements: Any) -> None:
    """Replace methods of a class that is written in C. A subclass would break `isinstance` and pickling."""
    _write_attributes((kind, name, value) for name, value in replacements.items())


def _write_attributes(changes: Iterable[tuple[type, str, Any]]) -> None:
    for kind, name, value in changes:
        (attributes,) = gc.get_referents(kind.__dict__)
        attributes[name] = value
    vars(sys).get("_clear_internal_caches", vars(sys).get("_clear_type_cache", int))()
