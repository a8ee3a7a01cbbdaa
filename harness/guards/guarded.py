"""The functions that nodes and clients must not call, with their alternatives and their virtual replacements.

All random and secret values in Python come from the global generator of `random` or from the operating system. Virtual
mode replaces these two sources with one stream per node. Functions built on them (`uuid4`, `secrets.choice`) run
unchanged.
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
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from random import Random
from typing import Any, Final, TypeAlias

from ...impl.node import Clock
from ...usercode.clocks import ClockFunction, clock_functions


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


CLOCKS: Final = tuple(clock_functions(is_utc=True))


def guarded_clock(clock: ClockFunction) -> Guarded:
    """Describe the guard of a clock function."""

    def substitute(caller: Caller, _: Function) -> Function:
        return partial(clock.virtual, caller.clock)

    owner = clock.owner.__name__
    module, kind = ("time", "") if clock.owner is time else ("datetime", owner)
    return Guarded(module, kind, clock.name, f"{owner}.{clock.name}", CLOCK, substitute, clock.reads_clock)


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

PROCESS_STARTERS: Final = ("fork", "forkpty", "posix_spawn", "posix_spawnp", "spawnv", "spawnve", "startfile", "system")
"""The functions of `os` that start a process on any platform."""

FORBIDDEN: Final[tuple[tuple[str, str, str, str, str], ...]] = (
    ("time", "", "sleep", "time.sleep", TIMERS),
    ("os", "", "timerfd_create", "os.timerfd_create", TIMERS),
    ("threading", "Thread", "start", "threading.Thread.start", STEPS),
    ("_thread", "", "start_new_thread", "_thread.start_new_thread", STEPS),
    ("_thread", "", "start_joinable_thread", "_thread.start_joinable_thread", STEPS),
    ("_interpreters", "", "create", "concurrent.interpreters.create", STEPS),
    ("multiprocessing.process", "BaseProcess", "start", "multiprocessing.Process.start", STEPS),
    ("subprocess", "Popen", "__init__", "subprocess.Popen", STEPS),
    ("asyncio.events", "", "new_event_loop", "asyncio.new_event_loop", STEPS),
    *(("os", "", name, f"os.{name}", STEPS) for name in PROCESS_STARTERS),
    ("socket", "socket", "__init__", "socket.socket", SENDING),
    *(("socket", "", name, f"socket.{name}", SENDING) for name in ("getaddrinfo", "gethostbyname", "gethostname")),
)
"""Calls forbidden in both modes: module, class, attribute, display name and alternative."""

GUARDED: Final[tuple[Guarded, ...]] = (
    *(guarded_clock(each) for each in CLOCKS if each.owner is time),
    *_random_sources(),
    *(Guarded(*fields) for fields in FORBIDDEN),
)

IMPORTED: Final = (_thread, multiprocessing.process, os, random, secrets, socket, subprocess, threading, time, uuid)
"""Modules imported here so that they are guarded from the start. asyncio is guarded only if already loaded."""
