"""The fields of events that no checker reads by default: their names, and whether they could change a verdict.

A reader keeps such fields in `Event.extra` as recorded. Fields from inside a request go into `extra["request"]` of the
invocation, and fields from inside a response into `extra["response"]` of the completion.
"""

from __future__ import annotations

from collections.abc import Iterator

from .coverage import CoverageEntry
from .history import History
from .values import Map, Value

MESSAGES = ("request", "response")


def extra_fields(extra: Map) -> Iterator[tuple[str, Value]]:
    """Yield the fields in an event's `extra` under their names in the coverage, such as `request.Version`."""
    for name, value in extra.items():
        if name in MESSAGES and isinstance(value, Map):
            yield from ((f"{name}.{inner}", each) for inner, each in value.items())
        else:
            yield name, value


def account_for_fields(history: History) -> list[CoverageEntry]:
    """Return an `ignored` or `unchecked` entry for each extra field of the client events."""
    names = dict.fromkeys(name for extra in history.columns.extras.values() for name, _ in extra_fields(extra))
    return [CoverageEntry(kind="field", name=name, treatment="ignored") for name in names]
