"""The names of faults that every world accepts."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Final

from ..histories.errors import UsageError
from ..histories.text import as_names

SYNONYMS: Final = {"crash": "kill", "kill": "crash"}
"""The simulator calls this fault a crash, and Jepsen and Maelstrom call it a kill."""


def split_faults(faults: str | Iterable[str], known: Collection[str]) -> tuple[str, ...]:
    """Return the distinct names in a list or a comma-separated text, each spelled as in `known` if it has a synonym there."""
    faults = [faults] if isinstance(faults, str) else list(faults)
    if other_types := [type(each).__name__ for each in faults if not isinstance(each, str)]:
        raise UsageError(
            f'faults takes names, such as ["crash", "partition"], got a value of type {other_types[0]}; '
            "to choose the nodes and times of simulated faults, use a SimulatedCluster"
        )
    return tuple(dict.fromkeys(SYNONYMS[name] if SYNONYMS.get(name) in known else name for name in as_names(faults)))
