"""The limits of the specialized searches, which make a verdict undecided and are raised with `--limit NAME=N`.

They are rarely changed and are used deep inside the checkers, so they are settings of the process and not arguments.
The limits that most users need (steps, memory and time) are fields of `assessment.Question`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Final

from ..histories.errors import no_such
from .step_limits import scaled_limit

DEFAULTS: Final[Mapping[str, int]] = {
    "write-pairs": 4_000_000,  # pairs of concurrent writes that the session guarantees examine
    "clock-entries": 2**28,  # entries of all vector clocks of a history (1 GiB)
    "initial-states": 2_000,  # other initial states that must be ruled out before a refutation
    "searched-operations": 20_000,  # operations of a history whose reads-from relation is searched for
    "unlogged-steps": 12,  # consecutive steps of a protocol that a trace may omit
    "unlogged-states": 100_000,  # states that a search for unlogged steps may visit
    "trace-states": 5_000,  # states that a protocol may be in at one point of a trace
    "interleavings": 200_000,  # failed attempts to interleave several logs
}

_current: Final = dict(DEFAULTS)


def search_limit(name: str) -> int:
    """Return the current value of the limit with this name."""
    return _current[name] if name == "clock-entries" else scaled_limit(_current[name])  # that one limits memory


@contextmanager
def search_limits(values: Mapping[str, int]) -> Iterator[None]:
    """Set these limits for the whole process, and restore the previous values on exit.

    Raises:
        UsageError: A name is unknown.
    """
    for name in values:
        if name not in DEFAULTS:
            raise no_such("limit", name, DEFAULTS)
    previous = dict(_current)
    _current.update(values)
    try:
        yield
    finally:
        _current.update(previous)
