"""Logs in files, held against a protocol."""

from __future__ import annotations

from collections.abc import Sequence

from ...histories.errors import UsageError
from ..verdict import Upheld, Verdict
from .judge import judged, judged_together
from .logs import events_in
from .mapping import LogMap, opened, opened_together
from .mutations import power
from .runs import judged_apart
from .together import follow_together
from .validate import validate


def check(
    mapping: LogMap, paths: Sequence[str], *, window_s: float | None = None, changes: int = 0, seed: int = 0
) -> Verdict:
    """Whether the logs are together one behaviour of the protocol.

    Args:
        mapping: what a line of a log stands for.
        paths: of the logs.
        window_s: how far the clocks of two logs may be apart; None: nothing is known of clocks.
        changes: in how many places a run is changed, to see whether that would be noticed.
        seed: which places these are.

    Raises:
        UsageError: a log cannot be read, there is a window and the map says nothing of time, or several runs are to be changed.
        MalformedHistory: a line is no JSON object.
    """
    if hasattr(mapping, "run_of"):
        if changes:
            raise UsageError("--changes is for logs of one run, and this map tells several apart")
        return judged_apart(mapping, {path: events_in(path) for path in paths}, window_s)
    if len(paths) == 1:
        return _one(mapping, paths[0], changes, seed)
    mapping, read = opened_together(mapping, map(events_in, paths))
    logs = dict(zip(paths, map(list, read), strict=True))
    found = follow_together(mapping, list(logs.values()), window_s)
    verdict = judged_together(found, logs)
    if changes and isinstance(verdict, Upheld):
        return judged(found.validator, power(mapping, found.events, count=changes, seed=seed))
    return verdict


def _one(mapping: LogMap, path: str, changes: int, seed: int) -> Verdict:
    """The same for one log, which need not fit into memory unless it is to be changed."""
    mapping, read = opened(mapping, events_in(path))
    events = list(read) if changes else read
    followed = validate(mapping, events)
    verdict = judged(followed)
    if isinstance(events, list) and isinstance(verdict, Upheld):
        return judged(followed, power(mapping, events, count=changes, seed=seed))
    return verdict
