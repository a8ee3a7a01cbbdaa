"""The clocks of `time` and `datetime`, which read the machine's virtual time."""

from __future__ import annotations

import datetime as dt
import time
from collections.abc import Callable
from typing import Any, Final

from .link import LINK
from .patching import patch, patch_builtin_type
from .scheduler import step, wait

UPTIME_NS: Final = 1_000 * 10**9
"""The monotonic time at the start of a run. Programs often use 0 to mean "long ago"."""

WALL_CLOCKS: Final = frozenset({time.CLOCK_REALTIME, getattr(time, "CLOCK_TAI", None)})


def _monotonic_ns() -> int:
    return step() + UPTIME_NS


def _monotonic() -> float:
    return (step() + UPTIME_NS) / 1e9


def _wall_ns() -> int:
    return step() + LINK.wall_offset_ns


def _wall() -> float:
    return _wall_ns() / 1e9


def _clock_ns(clock: int) -> int:
    return _wall_ns() if clock in WALL_CLOCKS else _monotonic_ns()


def _sleep(seconds: float) -> None:
    if not seconds >= 0:
        raise ValueError("sleep length must be non-negative")
    wait(bool, seconds)


def _defaulting(convert: Callable[[Any], Any], now: Callable[[], Any]) -> Callable[..., Any]:
    return lambda moment=None: convert(now() if moment is None else moment)


def install() -> None:
    for name in ("monotonic", "perf_counter", "process_time", "thread_time"):
        patch(time, **{name: _monotonic, f"{name}_ns": _monotonic_ns})
    patch(time, time=_wall, time_ns=_wall_ns, sleep=_sleep)
    patch(time, clock_gettime=lambda clock: _clock_ns(clock) / 1e9, clock_gettime_ns=_clock_ns)
    patch(time, **{name: _defaulting(getattr(time, name), _wall) for name in ("gmtime", "localtime", "ctime")})
    strftime = time.strftime
    patch(
        time,
        asctime=_defaulting(time.asctime, time.localtime),
        strftime=lambda pattern, moment=None: strftime(pattern, time.localtime() if moment is None else moment),
    )

    def now(kind: Any, tz: dt.tzinfo | None = None) -> Any:
        return kind.fromtimestamp(_wall(), tz)

    def utcnow(kind: Any) -> Any:
        return now(kind, dt.UTC).replace(tzinfo=None)

    def today(kind: Any) -> Any:
        return kind.fromtimestamp(_wall())

    patch_builtin_type(dt.datetime, now=classmethod(now), utcnow=classmethod(utcnow))
    patch_builtin_type(dt.date, today=classmethod(today))
