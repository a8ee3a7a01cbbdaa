"""Calls to the checker and the antecedent of a claim. Both may be the user's code, and both read the user's notes."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from numbers import Integral
from traceback import walk_tb
from typing import Final

import numpy as np

from ...checkers.runs.notes import milliseconds
from ...checkers.step_limits import check_with_recheck
from ...checkers.verdict import Anomaly, Refuted, RunChecker, Undecided, Verdict
from ...histories.errors import NondeterministicRun, UpheldError, UsageError, occasion_of
from ...histories.evidence import Evidence
from ...histories.trace import FACTS, LIFECYCLE, SIMULATOR_KINDS, Note
from ...histories.values import to_json
from ..guards.user_code import add_context, as_usage_error, find_user_line, format_exception, is_stop, user_location

CHECKER_ADVICE: Final = (
    "it is called with the evidence of a run, so wrap a checker of histories in on_history(...) and one of traces in "
    "on_trace(...); also check that the results and notes have the form that it expects"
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
    with _reading(evidence, subject, CHECKER_ADVICE):
        return check_with_recheck(lambda: require_verdict(checker(evidence)))


def count_at_risk(claim: str, antecedent: Callable[[Evidence], int] | None, evidence: Evidence) -> int:
    """Return how often a claim was at risk in a run.

    Raises:
        UpheldError: The antecedent raised an exception or returned no count.
    """
    if antecedent is None:
        return 1
    with _reading(evidence, f"the antecedent of {claim} (seed {evidence.history.header.seed})", ANTECEDENT_ADVICE):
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
    except (TypeError, NotImplementedError):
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
def _reading(evidence: Evidence, subject: str, advice: str) -> Iterator[None]:
    """Report an exception in the block as caused by a malformed note, if there is one, or else by `subject`."""
    try:
        yield
    except BaseException as error:
        if is_stop(error):
            raise
        if occasion_of(error):  # it was raised for a trace mapping, which may read any note
            raise blame_mapping(error, subject) from error
        if note := _find_malformed_note(error, evidence):
            raise UsageError(f"{subject} cannot read a note: {_describe_note(note, error)}") from error
        if not isinstance(error, UpheldError):
            raise as_usage_error(error, subject, advice) from error
        add_context(error, subject)
        raise


def blame_mapping(error: BaseException, subject: str) -> UpheldError:
    """Return the error to report because `error` was raised while `subject` applied a trace mapping."""
    if isinstance(error, NondeterministicRun):
        return error
    if not isinstance(error, UpheldError):
        return as_usage_error(error, subject, MAPPING_ADVICE)
    location = "" if vars(error).get("is_located") else user_location(error)
    return UsageError(": ".join(filter(None, (location, subject, str(error)))))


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
    if not suspects and (isinstance(error, UpheldError) or find_user_line(error) or not readers):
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
    problem = getattr(error, "problem", "").rpartition("' ")[2] or format_exception(error)
    return f"{opening}; {expected}, but {problem}"
