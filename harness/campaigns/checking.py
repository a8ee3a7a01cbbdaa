"""Calls to the checker and the antecedent of a claim. Both may be the user's code, and both read the user's notes."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from numbers import Integral
from traceback import walk_tb
from typing import Final, NoReturn, TypeAlias

import numpy as np
from msgspec.structs import replace

from ...checkers.step_limits import check_with_recheck
from ...checkers.verdict import Anomaly, Refuted, RunChecker, Undecided, Verdict
from ...histories.errors import UpheldError, UsageError, occasion_of
from ...histories.evidence import Evidence
from ...histories.history import History
from ...histories.trace import FACTS, LIFECYCLE, SIMULATOR_KINDS, Note, Trace
from ...histories.values import to_json
from ...usercode.blame import add_context, as_usage_error, format_exception, is_stop, locate
from .properties import Property
lazy from ...checkers.runs.notes import milliseconds

Reader: TypeAlias = Callable[[Evidence], object]

CALLING_MODULES: Final = (".campaigns.checking", ".checkers.verdict")
"""The modules that call a claim's checker. An exception raised there means that it is the wrong kind of object."""

CHECKER_ADVICE: Final = (
    "it is called with the evidence of a run, so wrap a checker of histories in on_history(...), one of traces in "
    "on_trace(...) and a trace mapping in Refines(...)"
)
BUILT_IN_ADVICE: Final = (
    "That is a bug in upheld, unless it was given the wrong input: a trace in place of a history or the reverse, or "
    "results or notes of another form than it expects"
)
MAPPING_ADVICE: Final = (
    "a trace mapping is an object with `protocol`, `steps(event, state)`, which yields step(ACTION, ...) or [], and "
    "`expected_fields(event, state)`, which returns a dictionary"
)
ANTECEDENT_ADVICE: Final = "it is called with the evidence of a run; check that the notes have the form that it expects"


def apply_checker(claim: str, checker: RunChecker, evidence: Evidence) -> Verdict:
    """Return the verdict of a claim's checker on one run, with larger step limits if it needs them.

    Raises:
        UpheldError: The checker raised an exception or returned no verdict, or a note that it reads is malformed.
    """
    subject = f"the checker of {claim} (seed {evidence.history.header.seed})"
    with _reading(evidence, checker, subject, CHECKER_ADVICE):
        return check_with_recheck(lambda: require_verdict(checker(evidence)))


def depends_on_heal(prop: Property, evidence: Evidence) -> bool:
    """Return whether the refutation of a run is about the time after the heal.

    It is if the checker no longer refutes the run once the events that mark the phases are removed.
    """
    history = evidence.history
    without_phases = History.of_events((event for event in history if event.process != "phases"), header=history.header)
    try:
        verdict = apply_checker(prop.claim, prop.checker, replace(evidence, history=without_phases))
    except UpheldError:  # a checker may assume that phase events exist
        return True
    return not isinstance(verdict, Refuted)


def count_at_risk(claim: str, antecedent: Callable[[Evidence], int] | None, evidence: Evidence) -> int:
    """Return how often a claim was at risk in a run.

    Raises:
        UpheldError: The antecedent raised an exception or returned no count.
    """
    if antecedent is None:
        return 1
    with _reading(
        evidence, antecedent, f"the antecedent of {claim} (seed {evidence.history.header.seed})", ANTECEDENT_ADVICE
    ):
        count: object = antecedent(evidence)
        if not isinstance(count, Integral | np.bool_) or int(count) < 0:
            raise UsageError(f"it returned {count!r:.60}; return how often the claim was at risk, as an int from 0")
    return int(count)


def require_verdict(verdict: object, subject: str = "it") -> Verdict:
    """Return the result of a checker if it is a well-formed verdict.

    Raises:
        UsageError: It is not.
    """
    if not isinstance(verdict, Verdict):
        raise UsageError(
            f"{subject} returned {verdict!r:.60}; return Upheld(), Refuted(Anomaly(...)) or Undecided(reason)"
        )
    if isinstance(verdict, Undecided) and not isinstance(verdict.reason, str):
        raise UsageError(f"{subject} returned Undecided({verdict.reason!r:.60}); the reason must be a string")
    if isinstance(verdict, Refuted) and not _is_well_formed(verdict.anomaly):
        raise UsageError(
            f'{subject} returned a malformed refutation; write Refuted(Anomaly("kind", ("a line of text",)))'
        )
    if not isinstance(verdict.evidence, Mapping) or (isinstance(verdict, Refuted) and not _is_json(verdict.evidence)):
        raise UsageError(f"{subject} returned evidence={verdict.evidence!r:.60}; use a dictionary of JSON values")
    return verdict


def _is_json(value: object) -> bool:
    try:
        to_json(value)
    except TypeError, NotImplementedError:
        return False
    return True


def _is_well_formed(anomaly: object) -> bool:
    return (
        isinstance(anomaly, Anomaly)
        and isinstance(anomaly.kind, str)
        and all(isinstance(line, str) for line in anomaly.explanation)
        and all(hasattr(each, "invocation") for each in anomaly.operations)
        and all(isinstance(each, Note) for each in anomaly.facts)
    )


@contextmanager
def _reading(evidence: Evidence, reader: Reader, subject: str, advice: str) -> Iterator[None]:
    """Report an exception in the block, which passes `evidence` to `reader`, with its cause."""
    try:
        yield
    except BaseException as error:
        if is_stop(error):
            raise
        is_about_notes = not occasion_of(error)  # a trace mapping may read any note
        if (
            is_about_notes
            and (note := _find_malformed_note(error, evidence))
            and _is_cause(note, error, reader, evidence)
        ):
            raise UsageError(f"{subject} cannot read a note: {_describe_note(note, error)}") from error
        raise_checker_error(error, subject, advice)


def raise_checker_error(error: BaseException, subject: str, advice: str = CHECKER_ADVICE) -> NoReturn:
    """Raise the error to report because `subject`, such as `the checker of a.b`, raised `error`.

    Trace validation converts the mistakes in a mapping to `UpheldError`. Any other exception in it that passed through
    none of the user's code is a bug in upheld, and is raised unchanged.
    """
    if isinstance(error, UpheldError):
        add_context(error, subject)
        raise error
    if locate(error):
        raise as_usage_error(error, subject) from error
    if occasion_of(error):
        error.add_note(f"It was raised in {subject}, {occasion_of(error)}.")
        raise error
    frame, line = list(walk_tb(error.__traceback__))[-1]
    module = str(frame.f_globals.get("__name__"))
    if not module.endswith(CALLING_MODULES):
        advice = f"it was raised inside upheld ({module}, line {line}). {BUILT_IN_ADVICE}"
    raise as_usage_error(error, subject, advice) from error


def _is_cause(note: Note, error: BaseException, reader: Reader, evidence: Evidence) -> bool:
    """Return whether `error` goes away without the notes of this kind and those with the wrong number of facts."""
    others = (each for each in evidence.trace if each.kind != note.kind and not _is_miscounted(each))
    try:
        reader(replace(evidence, trace=Trace(others, nodes=evidence.trace.nodes)))
    except Exception as again:  # noqa: BLE001  # only its recurrence matters
        return format_exception(again) != format_exception(error)
    return True


def _find_malformed_note(error: BaseException, evidence: Evidence) -> Note | None:
    """Return the note that one of upheld's checkers failed on, or None if the error has another cause.

    That is the note in hand when the error was raised, or else the first with the wrong number of facts.
    """
    frames = [frame for frame, _ in walk_tb(error.__traceback__)]
    if not str(frames[-1].f_globals.get("__name__")).startswith(f"{__name__.partition('.')[0]}."):
        return None
    readers = [frame for frame in frames if frame.f_globals is not globals()]
    in_hand = [each for frame in reversed(readers) for each in frame.f_locals.values() if isinstance(each, Note)]
    suspects = [note for note in in_hand if note.kind in FACTS]
    if not suspects and (isinstance(error, UpheldError) or locate(error) or not readers):
        return None
    miscounted = (note for note in (*suspects, *evidence.trace) if _is_miscounted(note))
    return next(miscounted, None) or next((note for note in suspects if note.kind not in LIFECYCLE), None)


def _is_miscounted(note: Note) -> bool:
    return note.kind in FACTS and len(note.facts) != len(FACTS[note.kind])


def _describe_note(note: Note, error: BaseException) -> str:
    names = FACTS[note.kind]
    fields = (f"{name}={to_json(value)}" for name, value in note.fields.items())
    actual = ", ".join((*map(to_json, (note.kind, *note.facts)), *fields))
    opening = f"at {milliseconds(note.time)}, {note.node} called note({actual:.200})"
    if note.kind in SIMULATOR_KINDS:
        return f"{opening}, but the simulator reserves the kind {note.kind!r}; choose another name"
    expected = f"expected note({', '.join((to_json(note.kind), *names))})"
    if _is_miscounted(note):
        return f"{opening}; {expected}, with {len(names)} {'positional ' * bool(note.fields)}fact{'' if len(names) == 1 else 's'}"
    problem = vars(error).get("fact_problem") or getattr(error, "problem", "") or format_exception(error)
    return f"{opening}; {expected}, but {problem}"
