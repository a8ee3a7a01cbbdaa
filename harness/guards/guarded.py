"""The functions that nodes and clients must not call, with their alternatives and their virtual replacements.

All random and secret values in Python come from the global generator of `random` or from the operating system. Virtual
mode replaces these two sources with one stream per node. Functions built on them (`uuid4`, `secrets.choice`) run
unchanged. The algorithms of `random` may differ between Python versions, so virtual runs may differ too.
"""

from __future__ import annotations

import _thread
import multiprocessing.process
import os
import random
import secrets
import socket
import subprocess
import sys
import threading
import time
import uuid
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from random import Random
from typing import Any, Final, TypeAlias

from ...impl.node import SECOND, Clock


@dataclass(frozen=True, slots=True)
class Caller:
    """The simulated clock and RNG of the calling node or client.

    Attributes:
        clock: The caller's clock, including the effects of clock faults.
        rng: The stream that replaces all sources of randomness.
    """

    clock: Clock
    rng: Random


Function: TypeAlias = Callable[..., Any]
Substitute: TypeAlias = Callable[[Caller, Function], Function]
"""Takes the caller and the original function, and returns the function to call instead."""


def _always(*_: Any, **__: Any) -> bool:
    return True


@dataclass(frozen=True, eq=False)
class Guarded:
    """A guarded function or method.

    Attributes:
        module: The module that defines it.
        owner: The class that defines it, or "" for a function.
        attribute: Its name in the module or class.
        display_name: Its name in error messages.
        alternative: The alternative that a node should use.
        substitute: The replacement in virtual mode, or None if it is forbidden in both modes.
        is_nondeterministic: Returns whether a call with the given arguments is nondeterministic.
    """

    module: str
    owner: str
    attribute: str
    display_name: str
    alternative: str
    substitute: Substitute | None = None
    is_nondeterministic: Callable[..., bool] = _always

    def find(self) -> tuple[Any, Function | None]:
        """Return the owner and the function. The function is None if it is unavailable or not imported."""
        owner = sys.modules.get(self.module)
        if owner is not None and self.owner:
            owner = getattr(owner, self.owner, None)
        return owner, getattr(owner, self.attribute, None)


CLOCK: Final = "context.clock"
TIMERS: Final = "timers"
RNG: Final = "context.rng"
SENDING: Final = "out.send"
STEPS: Final = "timers; a handler is one atomic step"


# --- clocks


def _wall_ns(caller: Caller, _: Function) -> Function:
    return lambda: caller.clock.wall_ns()  # noqa: PLW0108  # the call takes no arguments, as the original


def _wall(caller: Caller, _: Function) -> Function:
    return lambda: caller.clock.wall_ns() / SECOND


def _monotonic_ns(caller: Caller, _: Function) -> Function:
    return lambda: caller.clock.monotonic_ns()  # noqa: PLW0108  # as above


def _monotonic(caller: Caller, _: Function) -> Function:
    return lambda: caller.clock.monotonic_ns() / SECOND


def _clock_gettime_ns(caller: Caller, _: Function) -> Function:
    def read(clock: int) -> int:
        is_wall = clock == getattr(time, "CLOCK_REALTIME", None)
        return caller.clock.wall_ns() if is_wall else caller.clock.monotonic_ns()

    return read


def _clock_gettime(caller: Caller, original: Function) -> Function:
    return lambda clock: _clock_gettime_ns(caller, original)(clock) / SECOND


def _gmtime(caller: Caller, _: Function) -> Function:
    """Return the node's date. Simulated nodes use UTC."""
    return lambda *_: time.gmtime(caller.clock.wall_ns() // SECOND)


def _asctime(caller: Caller, _: Function) -> Function:
    return lambda *_: time.asctime(time.gmtime(caller.clock.wall_ns() // SECOND))


def _strftime(caller: Caller, original: Function) -> Function:
    return lambda template: original(template, time.gmtime(caller.clock.wall_ns() // SECOND))


def _has_no_time(*arguments: Any) -> bool:
    """Return whether a date function is called without a time, so that it reads the clock."""
    return not arguments or arguments[0] is None


def _formats_now(*arguments: Any) -> bool:
    return len(arguments) == 1


COUNTING: Final = ("monotonic", "perf_counter", "process_time", "thread_time")

CLOCKS: Final[Mapping[str, tuple[Substitute, Callable[..., bool]]]] = {
    "time": (_wall, _always),
    "time_ns": (_wall_ns, _always),
    **dict.fromkeys(COUNTING, (_monotonic, _always)),
    **{f"{name}_ns": (_monotonic_ns, _always) for name in COUNTING},
    "clock_gettime": (_clock_gettime, _always),
    "clock_gettime_ns": (_clock_gettime_ns, _always),
    **dict.fromkeys(("gmtime", "localtime"), (_gmtime, _has_no_time)),
    **dict.fromkeys(("ctime", "asctime"), (_asctime, _has_no_time)),
    "strftime": (_strftime, _formats_now),
}


def _clocks() -> Iterator[Guarded]:
    for name, (substitute, is_nondeterministic) in CLOCKS.items():
        yield Guarded("time", "", name, f"time.{name}", CLOCK, substitute, is_nondeterministic)


# --- randomness


def _rng(name: str) -> Substitute:
    return lambda caller, _: getattr(caller.rng, name)


def _bytes(caller: Caller, _: Function) -> Function:
    return lambda size, _flags=0: caller.rng.randbytes(size)


def _seed_from_stream(caller: Caller, original: Function) -> Function:
    return lambda generator, *_, **__: original(generator, caller.rng.getrandbits(128))


def _has_no_seed(_: Random, a: Any = None, *__: Any, **___: Any) -> bool:
    return a is None


def _unchanged(_: Caller, original: Function) -> Function:
    """Return the original, whose source of randomness is already guarded."""
    return original


def _random_sources() -> Iterator[Guarded]:
    for name in random.__all__:
        if name[0].islower():
            yield Guarded("random", "", name, f"random.{name}", RNG, _rng(name))
    yield Guarded("random", "Random", "seed", "random.Random without a seed", RNG, _seed_from_stream, _has_no_seed)
    for name in secrets.__all__:
        if name[0].islower() and name != "compare_digest":
            yield Guarded("secrets", "", name, f"secrets.{name}", RNG, _unchanged)
    yield Guarded("uuid", "", "uuid4", "uuid.uuid4", RNG, _unchanged)
    for name in ("uuid1", "uuid6", "uuid7"):  # they keep the last timestamp in module state
        yield Guarded("uuid", "", name, f"uuid.{name}", RNG)
    yield Guarded("random", "", "_urandom", "random.SystemRandom", RNG, _bytes)
    for name in ("urandom", "getrandom"):
        yield Guarded("os", "", name, f"os.{name}", RNG, _bytes)


# --- threads, processes and sockets

FORBIDDEN: Final[tuple[tuple[str, str, str, str, str], ...]] = (
    ("time", "", "sleep", "time.sleep", TIMERS),
    ("threading", "Thread", "start", "threading.Thread.start", STEPS),
    ("_thread", "", "start_new_thread", "_thread.start_new_thread", STEPS),
    ("multiprocessing.process", "BaseProcess", "start", "multiprocessing.Process.start", STEPS),
    ("subprocess", "Popen", "__init__", "subprocess.Popen", STEPS),
    ("asyncio.events", "", "new_event_loop", "asyncio.new_event_loop", STEPS),
    *(("os", "", name, f"os.{name}", STEPS) for name in ("fork", "forkpty", "posix_spawn", "posix_spawnp", "system")),
    ("socket", "socket", "__init__", "socket.socket", SENDING),
    *(("socket", "", name, f"socket.{name}", SENDING) for name in ("getaddrinfo", "gethostbyname", "gethostname")),
)
"""Calls forbidden in both modes: module, class, attribute, display name and alternative."""

GUARDED: Final[tuple[Guarded, ...]] = (*_clocks(), *_random_sources(), *(Guarded(*fields) for fields in FORBIDDEN))

IMPORTED: Final = (_thread, multiprocessing.process, os, random, secrets, socket, subprocess, threading, time, uuid)
"""Modules imported here so that they are guarded from the start. asyncio is guarded only if already loaded."""
