"""The run checkers for a CRDT library. Each is refuted, upheld or vacuous, and takes no search."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, ClassVar, Final, NamedTuple

from ....histories.errors import UsageError
from ....histories.evidence import Evidence
from ....histories.trace import Trace
from ....histories.values import Value
from ...runs.notes import malformed_note
from ...verdict import Anomaly, Verdict, conclude
from .counters import Counter
from .explain import explain, show
from .interleaving import Runs
from .kind import Kind
from .lists import List, Text
from .registers import MultiValueMap, MultiValueRegister, Register, RegisterMap
from .run import Edit, Read, Run, read_run
from .sets import Set

_KINDS: Final[Mapping[str, type[Kind]]] = {
    "counter": Counter,
    "set": Set,
    "register": Register,
    "mv-register": MultiValueRegister,
    "map": RegisterMap,
    "mv-map": MultiValueMap,
    "list": List,
    "text": Text,
}

KINDS: Final = tuple(_KINDS)
"""The names of the kinds of CRDT."""

POLICIES: Final[Mapping[str, tuple[str, ...]]] = {name: kind.policies for name, kind in _KINDS.items()}
"""The policies that each kind accepts, besides the default."""


REPEATS: Final = "equal values were written, so a value does not identify its edit"


def value_after(kind: str, value: Value, action: str, key: Value, argument: Value) -> Value:
    """Return the value of a kind's sequential type after an edit."""
    edit = Edit(0, 0, None, action, key, argument, Read(0, 0, "", value, 0, 0, 0))
    return _KINDS[kind](Run(Trace(()), (), (), ())).apply(value, edit)


class _Result(NamedTuple):
    """The result of checking a run.

    Attributes:
        anomaly: The violation, or None.
        checks: The number of checks that could have failed.
        vacuous: Why there were none, if the checker's usual reason does not apply.
        policies: The policies that explain the run, if the kind has several.
        undecided_reason: Why the check was not exact, or "".
    """

    anomaly: Anomaly | None
    checks: int
    vacuous: str = ""
    policies: tuple[str, ...] = ()
    undecided_reason: str = ""


@dataclass(frozen=True)
class _KindChecker:
    """The base class of the checkers that apply to any kind.

    Attributes:
        kind: One of `KINDS`.
        policy: One of `POLICIES[kind]`, or "" for the default.

    Raises:
        UsageError: If the kind or the policy is unknown.
    """

    kind: str
    policy: str = ""
    name: ClassVar[str]
    method: ClassVar[str]
    vacuous: ClassVar[str] = "no replica showed a value after an edit"

    def __post_init__(self) -> None:
        if self.kind not in KINDS:
            raise UsageError(f"unknown kind of CRDT {self.kind!r}; use one of {', '.join(KINDS)}")
        if self.policy and self.policy not in POLICIES[self.kind]:
            choices = f"use one of {', '.join(POLICIES[self.kind])}, or omit it" if POLICIES[self.kind] else "omit it"
            raise UsageError(f"a {self.kind} has no policy {self.policy!r}; {choices}")

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Check the run.

        Raises:
            MalformedHistory: If the notes do not describe edits of this kind.
        """
        run = read_run(evidence.trace)
        if anomaly := _check_types(run, _KINDS[self.kind]):
            result = _Result(anomaly, 1)
        else:
            kind = _KINDS[self.kind](run, self.policy)
            result = self._check(kind)._replace(undecided_reason=kind.undecided_reason)
        return _verdict(run, result, checker=self.name, model=self.kind, method=self.method, vacuous=self.vacuous)

    def _check(self, kind: Kind) -> _Result:
        raise NotImplementedError


class Converges(_KindChecker):
    """Checks that replicas that have received the same updates show the same value.

    Values are compared if no update can be held back, and at the end if all replicas have received the same updates.
    """

    name = "crdt-converges"
    method = "values compared for each causally closed set of updates, and at the end"
    vacuous = "no two values were shown after the same updates"

    def _check(self, kind: Kind) -> _Result:
        checks = 0
        for one, other in _comparable(kind.run):
            checks += bool(one.received)
            if kind.canonical(one.value) != kind.canonical(other.value):
                return _Result(_diverged(kind.run, one, other), checks)
        return _Result(None, checks)


class ExactlyOnce(_KindChecker):
    """Checks that each update that must be visible took effect exactly once, and that nothing else is shown."""

    name = "crdt-exactly-once"
    method = "each value checked against bounds on its visible updates"

    def _check(self, kind: Kind) -> _Result:
        return _Result(kind.check_exactly_once(), _count_reads(kind.run))


class LocalEffect(_KindChecker):
    """Checks that an edit changes the value at its replica as the sequential type would."""

    name = "crdt-local-effect"
    method = "the values before and after each edit compared"

    def _check(self, kind: Kind) -> _Result:
        return _Result(kind.check_local_effects(), len(kind.observed_edits()))


class MatchesKind(_KindChecker):
    """Checks each value against the specification of the kind, including how it resolves conflicts."""

    name = "crdt-matches-kind"
    method = "each value checked against bounds on its visible updates, with one resolution of conflicts"

    def _check(self, kind: Kind) -> _Result:
        if kind.has_repeats:
            return _Result(kind.check_exactly_once(), 0, REPEATS)
        anomaly = kind.check_exactly_once() or kind.check_conflicts()
        return _Result(anomaly, _count_reads(kind.run), policies=tuple(kind.fitting_policies))


@dataclass(frozen=True, kw_only=True)
class NoInterleaving:
    """Checks that nothing is inserted concurrently into a run that was typed forward in a list or a text.

    Attributes:
        backward: Whether to also check runs in which each insertion goes before the previous one.
    """

    backward: bool = False

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Check the run. It is vacuous unless a value shows a run next to a concurrent insertion."""
        run = read_run(evidence.trace)
        kind = Text if any(isinstance(edit.argument, str) for edit in run.edits) else List
        result = _Result(None, 0)
        if run.with_action("insert"):
            if anomaly := _check_types(run, kind):
                result = _Result(anomaly, 1)
            elif (sequence := kind(run)).has_repeats:
                result = _Result(None, 0, REPEATS)
            else:
                runs = Runs(sequence, backward=self.backward)
                result = _Result(runs.check(), runs.count_meetings())
        method = "the elements between those of each run checked in each value"
        vacuous = "no run was typed at the same place as a concurrent insertion"
        return _verdict(run, result, checker="crdt-no-interleaving", method=method, vacuous=vacuous)


def _verdict(run: Run, result: _Result, *, vacuous: str, **about: str) -> Verdict:
    evidence: dict[str, Any] = {
        "values": len(run.reads),
        "exact_values": sum(read.lower == read.upper for read in run.reads),
        "checks": result.checks,
    }
    if result.policies:
        evidence["fitting_policies"] = result.policies
    return conclude(
        result.anomaly,
        undecided_reason=result.undecided_reason,
        vacuous="" if result.checks else result.vacuous or vacuous,
        operations=len(run.edits),
        evidence=evidence,
        **about,
    )


def _check_types(run: Run, kind: type[Kind]) -> Anomaly | None:
    """Return the anomaly of the first value that has the wrong type for the kind."""
    for edit in run.edits:
        if edit.action not in kind.actions:
            raise malformed_note(run.trace[edit.at], "action", f"is not {' or '.join(kind.actions)}")
    for read in run.reads:
        if not kind.is_value(read.value):
            headline = f"{read.node} must show {kind.type_name}; it shows {show(read.value)}."
            return explain(run, "wrong-type", headline, [read], read.upper, "Check what the adapter's `value` returns.")
    return None


def _count_reads(run: Run) -> int:
    return sum(bool(read.upper) for read in run.reads)


def _comparable(run: Run) -> Iterator[tuple[Read, Read]]:
    """Yield pairs of reads that must have the same value."""
    first: dict[int, Read] = {}
    for read in run.reads:
        if read.lower == read.upper and first.setdefault(read.lower, read) is not read:
            yield first[read.lower], read
    if len({(read.received, read.upper) for read in run.final}) == 1 and _is_complete(run):
        yield from ((run.final[0], read) for read in run.final[1:] if read.uncertain)


def _is_complete(run: Run) -> bool:
    """Return whether every replica is running at the end, so that the updates that none has received are lost."""
    return len(run.final) == len({*run.trace.nodes, *(read.node for read in run.reads)})


def _diverged(run: Run, one: Read, other: Read) -> Anomaly:
    earlier = "it showed" if one.node == other.node else f"{one.node} shows"
    headline = f"{other.node} shows {show(other.value)}, but {earlier} {show(one.value)} after the same updates."
    because = "The value must depend only on which updates were received, not on their order or on repeats."
    return explain(run, "diverged", headline, [one, other], one.received, because)
