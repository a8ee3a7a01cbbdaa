"""How a verdict depends on the initial state, which most files do not record.

If only the assumed initial state causes a violation, the verdict says so and names the option that changes it. If
another violation remains for every initial state, that one is reported instead.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from typing import Any, Final, Protocol

from msgspec import structs

from ..histories.columnar.columns import ABSENT, distinct_codes
from ..histories.coverage import CoverageEntry
from ..histories.errors import UpheldError, UsageError
from ..histories.event import MISSING, Missing
from ..histories.header import key_name
from ..histories.history import History
from ..histories.queries import single_key_steps
from ..histories.values import Map, Value, identity, to_json
from ..platforms import shell
from ..specs.model import Model
from .advice import Advice
from .assumptions import EXPLAINED_BY_INITIAL_STATE, possible_initial_values, with_initial_value
from .inference import InferenceResult
from .reads_from.relation import READS, Outside
from .verdict import Refuted, Undecided, Upheld, Verdict, is_vacuous, verdict_name

INITIAL_VALUES_MAX: Final = 3
"""Maximum number of alternative initial values to try for a refuted history."""

_UNWRITTEN: Final = frozenset({"thin-air-read", "G1a"})
_BY_KEY: Final = shell.quote('{"KEY": VALUE}')
_OPTIONS: Final = f"pass --initial VALUE, --initial-by-key {_BY_KEY} or --initial unknown"
_ASSUMES_EMPTY: Final = f"this violation assumes that each object starts absent or empty; if not, {_OPTIONS}"
_WHOLE_OBJECT: Final = "every key starts with the whole object that was given as the initial value"
_BY_KEY_REMEDY: Final = "if its fields are the values of the keys, pass it to --initial-by-key instead"


class Recheck(Protocol):
    """Checks a history for the same property again, with a small step limit."""

    def __call__(self, history: History, outside: Outside, *, explains: bool = False) -> Verdict: ...


def is_start_assumed(history: History, outside: Outside) -> bool:
    """Return whether the initial state is a default. It is known if upheld itself ran the system."""
    header = history.header
    is_given = not isinstance(header.initial, Missing) or bool(header.initial_by_key)
    return outside == "nothing" and not is_given and header.system is None and header.seed is None


def describe_start(history: History, outside: Outside) -> CoverageEntry:
    """Return the coverage entry for the initial state."""
    header = history.header
    if outside != "nothing":
        reason = "each object starts with one unknown value"
    elif isinstance(header.initial, Missing):
        reason = "each object starts absent or empty"
    else:
        reason = f"each object starts with {to_json(header.initial)}"
    reason += f", except for {len(header.initial_by_key):,} given by key" if header.initial_by_key else ""
    remedy = f"to change this, {_OPTIONS}" if is_start_assumed(history, outside) else ""
    return CoverageEntry(kind="initial", name="state", treatment="interpreted", reason=reason, remedy=remedy)


def validate_initial_by_key(inferred: InferenceResult, ids: Collection[str]) -> None:
    """Raise `UsageError` if the history has initial values by key that the requested check would not use."""
    history = inferred.history
    given = history.header.initial_by_key
    if not given or inferred.problem:
        return
    if not _takes_initial_by_key(inferred, ids):
        raise UsageError(
            f"initial values by key do not apply to this check{inferred.name and f' of a {inferred.name}'}; they need a plain model such as --model kv or --model queue"
        )
    names = _key_names(history)
    if given.keys().isdisjoint(names) and "txn" not in history.columns.actions:
        example = f"the keys look like {names[0]!r}" if names else "the operations have no keys, so pass --initial"
        raise UsageError(f"no operation has one of the keys of --initial-by-key; {example}")


def _takes_initial_by_key(inferred: InferenceResult, ids: Collection[str]) -> bool:
    has_model = inferred.model is not None or (inferred.is_transactional and inferred.checker is None)
    return has_model and not any(name.startswith("eventual.") for name in ids)


def _key_names(history: History) -> list[str]:
    keys = history.columns.key
    return [key_name(history.columns.values[code]) for code in distinct_codes(keys[keys != ABSENT])]


def spread_initial_object(inferred: InferenceResult, ids: Collection[str]) -> History | None:
    """Return the history with the fields of its initial value as values by key, or None if no field names a key."""
    history, header = inferred.history, inferred.history.header
    if not isinstance(header.initial, Map) or header.initial_by_key or header.system is not None:
        return None
    names = _key_names(history)
    for each in history.operations if inferred.is_transactional else ():
        names += [key_name(key) for _, key, _ in single_key_steps(each.argument)]
    if header.initial.keys().isdisjoint(names) or not _takes_initial_by_key(inferred, ids):
        return None
    return history.replace(header=structs.replace(header, initial=MISSING, initial_by_key=header.initial))


def doubt_initial_object(spread: History, rechecks: Collection[Recheck]) -> Iterator[CoverageEntry]:
    """Yield an entry that makes a refutation undecided, unless there are rechecks and each refutes `spread`."""
    if not rechecks or not all(isinstance(_without_errors(each)(spread, "nothing"), Refuted) for each in rechecks):
        yield CoverageEntry(
            kind="initial",
            name="state",
            treatment="unchecked",
            reason=_WHOLE_OBJECT,
            remedy=_BY_KEY_REMEDY,
            ambiguous_events=spread.columns.index.tolist(),
        )


def note_initial_object(verdict: Refuted) -> Refuted:
    """Return the refutation with a note on how an initial object whose fields name keys was read."""
    return _with_advice(verdict, f"{_WHOLE_OBJECT}; {_BY_KEY_REMEDY}")


def account_for_start(verdict: Refuted, history: History, model: Model[Any] | None, recheck: Recheck) -> Refuted:
    """Return the refutation to report for a history whose initial state is assumed."""
    attempt = _without_errors(recheck)
    if not _depends_on_start(verdict, attempt):
        return verdict
    if model is None:  # a workload checker can only say that another start may explain the anomaly
        return _with_advice(verdict, _ASSUMES_EMPTY)
    for value in possible_initial_values(verdict, model, history)[:INITIAL_VALUES_MAX]:
        parts = _counterexample_first(verdict, history)
        if all(
            _allows(attempt(with_initial_value(part, value), "nothing"), is_whole=part is history) for part in parts
        ):
            return _with_advice(verdict, _reversal(f"with --initial {_shell_word(value)}", "upheld"))
    match attempt(history, "start", explains=True):
        case Refuted() as other if _takes_for_initial(other, verdict):
            note = "the history is refuted for every initial value, including the value read"
            return replace(verdict, notes=(note, *verdict.notes))
        case Refuted() as other:
            first = verdict.anomaly.explanation[0].rstrip(".:")
            note = f"this violation holds for every initial value. Another depends on it, and --initial may explain it: {first}"
            other = replace(other, notes=verdict.notes, advice=verdict.advice, coverage=verdict.coverage)
            return other if _last_event(other) == _last_event(verdict) else _with_advice(other, note)
        case Upheld():
            return _with_advice(
                verdict, f"{_reversal('with --initial unknown', 'upheld')}; to give the values, pass --initial-by-key"
            )
    return _with_advice(verdict, _ASSUMES_EMPTY)


def find_zero_start(history: History, rechecks: Iterable[Recheck]) -> Iterator[CoverageEntry]:
    """Yield an entry that makes a refutation undecided, if every recheck upholds the history with the initial value 0.

    With any initial value, a deleted key may count as present. A history with deletes therefore needs a read of 0.
    """
    if "delete" in history.columns.actions and not any(
        each.action in READS and each.result == 0 for each in history.operations
    ):
        return
    from_zero = with_initial_value(history, 0)
    if all(isinstance(_without_errors(each)(from_zero, "nothing"), Upheld) for each in rechecks):
        yield CoverageEntry(
            kind="initial",
            name="state",
            treatment="unchecked",
            reason="it is not recorded, and the history is upheld if registers start with 0",
            remedy="if they do, pass --initial 0",
            ambiguous_events=history.columns.index.tolist(),
        )


def doubt_zero_start(refutations: Iterable[Refuted]) -> Iterator[CoverageEntry]:
    """Yield an entry that makes refutations undecided if they cite the value 0, when `find_zero_start` could not run."""
    cited = (operation for each in refutations for operation in each.anomaly.operations)
    if events := [each.invocation for each in cited if _has_zero((each.argument, each.result))]:
        yield CoverageEntry(
            kind="initial",
            name="state",
            treatment="unchecked",
            reason="it is not recorded, and the check was stopped before it tried registers that start with 0",
            remedy="pass --initial, or raise --timeout",
            ambiguous_events=events,
        )


def _has_zero(value: object) -> bool:
    return any(map(_has_zero, value)) if isinstance(value, tuple) else value == 0


def note_given_start(verdict: Verdict, history: History, recheck: Recheck, *, tries_zero: bool) -> Verdict:
    """Return the verdict, with a note if it would be reversed without the user's `--initial`.

    With `tries_zero`, a refutation without that option would be subject to `find_zero_start`.
    """
    if isinstance(verdict, Undecided):
        return verdict
    without = with_initial_value(history, MISSING)
    other = _without_errors(recheck)(without, "nothing")
    if isinstance(other, Undecided | type(verdict)):
        return verdict
    outcome = verdict_name(other)
    may_start_at_zero = tries_zero and is_start_assumed(without, "nothing")
    if isinstance(other, Refuted) and may_start_at_zero and any(find_zero_start(without, [recheck])):
        outcome = "undecided"
    note = _reversal("without --initial", outcome)
    return replace(verdict, notes=(*verdict.notes, note), advice=(*verdict.advice, Advice(note, "initial")))


def _depends_on_start(verdict: Refuted, recheck: Recheck) -> bool:
    """Return whether another initial state may explain the counterexample."""
    anomaly = verdict.anomaly
    if anomaly.history is None:
        return anomaly.kind in EXPLAINED_BY_INITIAL_STATE
    other = recheck(anomaly.history, "start")
    return _allows(other, is_whole=False) or (
        isinstance(other, Undecided) and anomaly.kind in EXPLAINED_BY_INITIAL_STATE
    )


def _takes_for_initial(other: Refuted, verdict: Refuted) -> bool:
    """Return whether `other` would present the unwritten value that `verdict` reports as the initial value."""
    if verdict.anomaly.kind not in _UNWRITTEN or other.anomaly.kind in _UNWRITTEN:
        return False
    unwritten, listed = (
        {(identity(each.key), identity(each.result)) for each in refuted.anomaly.operations if each.action in READS}
        for refuted in (verdict, other)
    )
    return not unwritten.isdisjoint(listed)


def _last_event(verdict: Refuted) -> int:
    return max((each.invocation for each in verdict.anomaly.operations), default=-1)


def _counterexample_first(verdict: Refuted, history: History) -> Iterator[History]:
    """Yield the counterexample, which is quick to check, if it has all operations that affect it; then the history."""
    if verdict.anomaly.history is not None and verdict.checker == "linearizability":
        yield verdict.anomaly.history
    yield history


def _allows(verdict: Verdict, *, is_whole: bool) -> bool:
    return isinstance(verdict, Upheld) or (not is_whole and is_vacuous(verdict))


def _without_errors(recheck: Recheck) -> Recheck:
    def attempt(history: History, outside: Outside, *, explains: bool = False) -> Verdict:
        try:
            return recheck(history, outside, explains=explains)
        except UpheldError as error:  # an invalid initial value for this model: a queue holds [7], not 7
            return Undecided(str(error))

    return attempt


def _reversal(option: str, verdict: str) -> str:
    return f"this depends on the initial value: {option} the verdict would be {verdict}"


def _shell_word(value: Value) -> str:
    return shell.quote(to_json(value))


def _with_advice(verdict: Refuted, note: str) -> Refuted:
    return replace(verdict, notes=(note, *verdict.notes), advice=(*verdict.advice, Advice(note, "initial")))
