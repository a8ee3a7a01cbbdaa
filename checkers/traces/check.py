"""Trace validation of log files."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from ...histories.errors import UsageError
from ...histories.io.limits import DEFAULT_LIMITS, Limits
from ..verdict import Upheld, Verdict
from .interleaving import find_interleaving
from .logs import events_in
from .mapping import Event, TraceMapping, get_run_of, open_log, open_logs
from .mutations import run_mutations
from .runs import check_each_run
from .validate import validate
from .verdicts import interleaving_verdict, trace_verdict


def check(
    mapping: TraceMapping,
    paths: Sequence[str],
    *,
    window_s: float | None = None,
    mutations: int = 0,
    seed: int = 0,
    limits: Limits = DEFAULT_LIMITS,
) -> Verdict:
    """Check that the logs together are a behavior of the protocol.

    Args:
        mapping: The trace mapping.
        paths: The log files.
        window_s: The maximum clock skew between logs, or None if it is unknown.
        mutations: The number of mutations to apply to a valid log, to measure how many would be detected.
        seed: The random seed for the mutations.
        limits: Size limits for the logs.

    Raises:
        UsageError: A log is unreadable, the mapping lacks `time` for a window, or mutations are requested for several
            runs.
        MalformedHistory: A line is not a JSON object.
    """
    if get_run_of(mapping) is not None:
        if mutations:
            raise UsageError("--mutations needs logs of a single run, but this mapping splits them with run_of")
        return check_each_run(mapping, {path: events_in(path, limits) for path in paths}, window_s)
    if len(paths) == 1:
        return _check_single_log(mapping, events_in(paths[0], limits), mutations, seed)
    mapping, parsed = open_logs(mapping, (events_in(path, limits) for path in paths))
    logs = dict(zip(paths, map(list, parsed), strict=True))
    interleaving = find_interleaving(mapping, list(logs.values()), window_s)
    verdict = interleaving_verdict(interleaving, logs)
    if mutations and isinstance(verdict, Upheld):
        return trace_verdict(
            interleaving.validator, run_mutations(mapping, interleaving.events, count=mutations, seed=seed)
        )
    return verdict


def _check_single_log(mapping: TraceMapping, log: Iterable[Event], mutations: int, seed: int) -> Verdict:
    """Check a single log, which is streamed unless it is to be mutated."""
    mapping, parsed = open_log(mapping, log)
    events = list(parsed) if mutations else parsed
    validator = validate(mapping, events)
    verdict = trace_verdict(validator)
    if isinstance(events, list) and isinstance(verdict, Upheld):
        return trace_verdict(validator, run_mutations(mapping, events, count=mutations, seed=seed))
    return verdict
