"""A checker that validates the trace of a simulated run against a protocol."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import Any, Final

from ...histories.errors import UsageError, occasion_of, set_occasion
from ...histories.evidence import Evidence
from ...histories.trace import Note, Trace
from ..verdict import AllOf, Refuted, RunChecker, Verdict, with_keyword_advice
from .lines import Event, as_lines, format_event
from .mapping import TraceMapping, get_from_evidence, get_run_of, open_log
from .note_events import HEADER, note_event, note_lines
from .validate import validate
lazy from .runs import Settings, check_logs
lazy from .validator import Validator
lazy from .verdicts import run_verdict, tally_of, with_tally

__all__ = ["Refines"]

HEADER_ADVICE: Final = (
    f"the trace mapping has no step for the first event, whose kind is {HEADER!r}; "
    "in `steps`, yield [] for every event that is not a step of the protocol"
)


@dataclass(frozen=True)
class Refines:
    """A checker that upholds a run if its trace is a behavior of the protocol.

    A run that takes no step of the protocol is vacuous. If no run took some action, a line below the verdict names it: a
    note may be missing or misspelled, or the workload and faults may never lead there. Refinement finds no omitted
    steps, bugs in the state machine or wrong answers to clients; for the answers, add a claim with
    `on_history(Consistent("linearizable"))`. `upheld show` marks the rejected note of a failing run.

    `upheld run --details` reports the states that the runs reached, except with `--results`. They are compared with the
    first 5,000 states of the mapping's `protocol`, which has three nodes in most built-in mappings. States count as
    equal if its method `outline(state)`, or else `canonical(state)`, returns the same value. An outline omits node names
    and counters that only grow. Unlogged steps are placed as late as possible, so a state can be reported as unreached
    only because the trace cannot show it.

    The checker works in `run`, `verify` and `exhaust`, as `spec trace` does for a saved trace. The mapping receives
    each of these events as a dictionary with `time`, `node`, `kind` and `facts`, and must yield `[]` for one that is
    no step:

    - `header` comes first. Its `node` is empty, and `nodes` is the list of node names.
    - `start` and `restart`: a node starts for the first time, or after a crash.
    - `crash`: a node or client crashes. The field `why` has the reason.
    - Your own kinds: a node or client calls `Outbox.note`. The event has the note's fields, by name.

    The time is in nanoseconds, and has no meaning under `exhaust`. The mapping does not receive the simulator's records
    of messages and timers. A step can take effect without its note, for example if a node is paused during a sync and
    then crashes. Yield such steps from the mapping's `unlogged_steps`.

    Attributes:
        mapping: The trace mapping from the nodes' notes to the protocol's steps.
        accept: The names of the unchecked coverage entries that do not make a run undecided, as for `--accept`.
    """

    mapping: TraceMapping
    accept: Collection[str] = ()

    def __post_init__(self) -> None:
        if isinstance(self.mapping, type):
            raise UsageError(
                f"Refines needs an instance of the trace mapping: write Refines({self.mapping.__name__}())"
            )
        object.__setattr__(self, "accept", (self.accept,) if isinstance(self.accept, str) else tuple(self.accept))

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Validate the trace. If the mapping has `run_of`, validate each of its runs separately."""
        with reading():
            from_evidence = get_from_evidence(self.mapping)
            events = as_lines(from_evidence(evidence), "run") if from_evidence else note_lines(evidence.trace)
            if get_run_of(self.mapping) is not None:
                verdict = check_logs(self.mapping, {"trace": events}, Settings(accept=self.accept))
                if isinstance(verdict, Refuted) and not from_evidence:
                    facts = _notes_at_places(verdict, evidence.trace)
                    return replace(verdict, anomaly=replace(verdict.anomaly, facts=facts))
                return _with_accept_advice(verdict)
            validator = validate(*open_log(self.mapping, events))
            require_header_step(validator)
            verdict = with_tally(run_verdict(validator), tally_of(validator), self.accept)
            if not isinstance(verdict, Refuted):
                return _with_accept_advice(verdict)
            return replace(verdict, anomaly=replace(verdict.anomaly, facts=_rejected_notes(validator, evidence.trace)))


def _with_accept_advice(verdict: Verdict) -> Verdict:
    """Suggest the keyword of `Refines`, because the commands that test claims do not pass --accept to it."""
    return with_keyword_advice(verdict, " to Refines")


@contextmanager
def reading(events: Iterable[Event] = ()) -> Iterator[Iterator[Event]]:
    """Provide events to a trace mapping, and record in any exception the event that the mapping is reading."""
    current: Event | None = None

    def tracked() -> Iterator[Event]:
        nonlocal current
        for current in events:  # noqa: UP028  # the assignment is the purpose
            yield current
        current = None

    try:
        yield tracked()
    except BaseException as error:
        if not occasion_of(error):
            set_occasion(error, f"at the event {format_event(current)}" if current else "during trace validation")
        raise


def require_header_step(validator: Validator) -> None:
    """Raise `UsageError` if validation stopped because the mapping ignores the header, which no node can cause."""
    stop = validator.stop_reason
    if stop is None or validator.events or stop.event.get("kind") != HEADER:
        return
    if not any(validator.relation.interpretations(stop.event, state) for state in validator.states):
        raise UsageError(HEADER_ADVICE)


def _rejected_notes(validator: Validator, trace: Trace) -> tuple[Note, ...]:
    """Return the note at which validation stopped, unless the mapping has rewritten it, for timelines to show."""
    event = validator.stop_reason.event if validator.stop_reason else {}
    simultaneous = (note for note in trace if note.time == event.get("time"))
    return next(((note,) for note in simultaneous if note_event(note) == event), ())


def _notes_at_places(verdict: Refuted, trace: Trace) -> tuple[Note, ...]:
    """Return the notes in the lines that a verdict names. The first line of a trace is its header."""
    places: Any = verdict.evidence.get("places", ())
    return tuple(trace[each["line"] - 2] for each in places if each["is_exact"] and each["line"] > 1)


def mappings_of(checker: RunChecker) -> list[TraceMapping]:
    """Return the trace mappings of the `Refines` checkers that `checker` consists of."""
    if isinstance(checker, AllOf):
        return [mapping for each in checker.checkers for mapping in mappings_of(each)]
    return [checker.mapping] if isinstance(checker, Refines) else []
