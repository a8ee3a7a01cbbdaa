"""What a checker answers: Upheld, Refuted or Undecided, each with what it rests on.

A verdict refuses to be a bool, so that nobody can take 'nobody knows' for a pass:

    match Linearizable(Register()).check(history):
        case Upheld(witness): ...
        case Refuted(anomaly): ...
        case Undecided(reason): ...
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, fields, replace
from typing import TYPE_CHECKING, Any, NoReturn, Protocol, TypeAlias

from ..histories.event import Operation
from ..histories.evidence import Evidence
from ..histories.history import History
from ..histories.trace import Note, Trace
from ..histories.values import Value, thaw, to_json
from .graphs import Edge, anomaly_graph, as_listed

if TYPE_CHECKING:
    import networkx as nx


@dataclass(frozen=True, slots=True, kw_only=True)
class Finding:
    """What all verdicts have in common.

    Attributes:
        checker: its name, in kebab case.
        model: the model that the history was held against, where there is one.
        consistency: the consistency model that was decided, where there is one.
        method: how it was decided.
        operations: how many operations were judged.
        evidence: counts and bounds that the verdict rests on; JSON values only.
        notes: what a reader must know to read the verdict right (assumptions, lines left out).
    """

    checker: str = ""
    model: str = ""
    consistency: str = ""
    method: str = ""
    operations: int = 0
    evidence: Mapping[str, Any] = field(default_factory=dict)
    notes: tuple[str, ...] = ()

    def __bool__(self) -> NoReturn:
        raise TypeError("a verdict is no bool: match it against Upheld, Refuted and Undecided")

    def __str__(self) -> str:
        subject = f"{self.checker} of {self.model}" if self.model else self.checker
        counted = f"{self.operations:,} operation{'' if self.operations == 1 else 's'}" if self.operations else ""
        head = ", ".join(filter(None, (subject, counted)))
        lines = [f"{type(self).__name__}{': ' if head else ''}{head}", *self._because(), *self.notes]
        return "\n    ".join(line for told in lines for line in told.split("\n"))

    def _because(self) -> tuple[str, ...]:
        """What there is to say beyond the word."""
        return ()


@dataclass(frozen=True, slots=True)
class Upheld(Finding):
    """It holds. `witness` is what an independent linear-time function can re-check (an order, a table, counts)."""

    witness: Any = None


@dataclass(frozen=True, slots=True)
class Refuted(Finding):
    """It does not hold, and the anomaly shows why."""

    anomaly: Anomaly

    def _because(self) -> tuple[str, ...]:
        return self.anomaly.story


@dataclass(frozen=True, slots=True)
class Undecided(Finding):
    """Nobody knows; `reason` says what ran out or what does not apply. It is never a pass.

    `is_vacuous`: nothing was proven, since nothing that was observed could have been wrong.
    `until_ns`: where the run was too short to tell: how long it would have to go on; 0 where that would not help.
    """

    reason: str
    is_vacuous: bool = False
    until_ns: int = 0

    def _because(self) -> tuple[str, ...]:
        return (self.reason,)


Verdict: TypeAlias = Upheld | Refuted | Undecided


@dataclass(frozen=True, slots=True, init=False)
class Anomaly:
    """Evidence that a person can check by hand.

    Attributes:
        kind: the kind of anomaly, in kebab case; shrinking keeps it.
        story: sentences, each of which a reader can verify.
        operations: the operations involved, as they stand in the history that was judged.
        history: a 1-minimal sub-history that is refuted by itself, where one can be cut out.
        facts: the notes of the trace involved.
        edges: the dependency cycle with a reason on each edge, where there is one: these alone, or the `graph` that was given.
        beside: those of the operations that explain it, and on which it does not rest.
        order: an order in which operations may have taken effect, up to one that fits nowhere: the last; empty where none is told.
    """

    kind: str
    story: tuple[str, ...]
    operations: tuple[Operation, ...]
    history: History | None
    facts: tuple[Note, ...]
    edges: tuple[Edge, ...] | nx.MultiDiGraph[Any] | None
    beside: tuple[Operation, ...]
    order: tuple[Operation, ...]

    __match_args__ = ("kind", "story", "operations", "history", "facts", "graph")

    def __init__(
        self,
        kind: str,
        story: tuple[str, ...],
        operations: tuple[Operation, ...] = (),
        history: History | None = None,
        facts: tuple[Note, ...] = (),
        graph: nx.MultiDiGraph[Any] | None = None,
        *,
        beside: tuple[Operation, ...] = (),
        order: tuple[Operation, ...] = (),
        edges: tuple[Edge, ...] | None = None,
    ) -> None:
        told = (kind, story, operations, history, facts, edges if graph is None else graph, beside, order)
        for name, value in zip(Anomaly.__slots__, told, strict=True):
            object.__setattr__(self, name, value)

    @property
    def graph(self) -> nx.MultiDiGraph[Any] | None:
        """The edges as a graph of networkx, which takes longer to import than most histories take to judge."""
        return anomaly_graph(self.edges) if isinstance(self.edges, tuple) else self.edges

    def __str__(self) -> str:
        return "\n".join(self.story)


Objection: TypeAlias = Anomaly | str | None
"""What there is to say against something: an anomaly; why nothing can be said; or nothing."""


class Checker(Protocol):
    """Decides one question about a history."""

    def check(self, history: History, /) -> Verdict:
        """The verdict; the same for the same history, everywhere."""
        ...


class TraceChecker(Protocol):
    """Decides one question about a trace."""

    def check(self, trace: Trace, /) -> Verdict:
        """The verdict; the same for the same trace, everywhere."""
        ...


class Judge(Protocol):
    """Decides one question about all the evidence of a run."""

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """The verdict; the same for the same evidence, everywhere."""
        ...


@dataclass(frozen=True, slots=True)
class OnHistory:
    """Asks a checker about what clients saw alone."""

    checker: Checker

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """The checker's verdict."""
        return self.checker.check(evidence.history)


@dataclass(frozen=True, slots=True)
class OnTrace:
    """Asks a checker about what happened inside alone."""

    checker: TraceChecker

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """The checker's verdict."""
        return self.checker.check(evidence.trace)


def on_history(checker: Checker) -> Judge:
    """The checker, asked about all the evidence of a run."""
    return OnHistory(checker)


def on_trace(checker: TraceChecker) -> Judge:
    """The checker, asked about all the evidence of a run."""
    return OnTrace(checker)


@dataclass(frozen=True, slots=True)
class AllOf:
    """The conjunction of several checkers: the first refutation refutes, then the first doubt leaves it open.

    A checker for which nothing happened that could have refuted is no doubt, and is named, as long as another one had
    something to decide.
    """

    judges: tuple[Judge, ...]

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Refuted or Undecided as one of them says; Upheld where all of them do that had something to decide."""
        doubt: Undecided | None = None
        upheld: list[Upheld] = []
        vacuous: list[Undecided] = []
        for judge in self.judges:
            match judge(evidence):
                case Refuted() as refuted:
                    return refuted
                case Undecided(is_vacuous=True) as undecided:
                    vacuous.append(undecided)
                case Undecided() as undecided:
                    doubt = undecided if doubt is None else doubt
                case verdict:
                    upheld.append(verdict)
        if doubt is None and not upheld:
            doubt = next(iter(vacuous), None)
        if doubt is not None:
            return replace(doubt, reason=f"{doubt.checker}: {doubt.reason}")
        told = {verdict.checker: dict(verdict.evidence) for verdict in upheld}
        operations = max((verdict.operations for verdict in upheld), default=0)
        notes = tuple(f"{verdict.checker}: {verdict.reason}" for verdict in vacuous)
        method = "one checker after the other"
        return Upheld(checker="all-of", method=method, operations=operations, evidence=told, notes=notes)


def all_of(*judges: Judge) -> Judge:
    """All of them as one: a claim that says several things holds when all of them do."""
    return AllOf(judges)


WORDS: Mapping[type[Finding], str] = {Upheld: "upheld", Refuted: "refuted", Undecided: "undecided"}


def word(verdict: Verdict) -> str:
    """`upheld`, `refuted` or `undecided`."""
    return WORDS[type(verdict)]


def is_vacuous(verdict: Verdict) -> bool:
    """Whether nothing was proven, since nothing that was observed could have been wrong."""
    return isinstance(verdict, Undecided) and verdict.is_vacuous


def conclude(anomaly: Anomaly | None = None, *, doubt: str = "", vacuous: str = "", **about: Any) -> Verdict:
    """The verdict that follows from what was found: an anomaly refutes, and where there is no reason for less, it is upheld.

    Args:
        anomaly: what is wrong.
        doubt: why nobody can tell.
        vacuous: why nothing that was observed could have been wrong.
        about: what all verdicts have in common.
    """
    if anomaly is not None:
        return Refuted(anomaly, **about)
    return Undecided(doubt or vacuous, is_vacuous=not doubt, **about) if doubt or vacuous else Upheld(**about)


def finding_of(verdict: Verdict, **changes: Any) -> dict[str, Any]:
    """What a verdict has in common with all others, to make one of another kind with."""
    return {each.name: getattr(verdict, each.name) for each in fields(Finding)} | changes


def undecided_on(history: History, reason: str, **about: Any) -> Undecided:
    """Nobody knows whether a history is right; it says how many operations that has, and what a reader must know of it."""
    return Undecided(reason, operations=len(history.pairing), notes=history.remarks, **about)


def gravest(verdicts: Iterable[Verdict], upheld: Upheld) -> Verdict:
    """The first that refutes, or else the first that leaves it open; where all of them uphold, this one."""
    grave = [verdict for verdict in verdicts if not isinstance(verdict, Upheld)]
    return next((verdict for verdict in grave if isinstance(verdict, Refuted)), grave[0] if grave else upheld)


def worst(words: Iterable[str]) -> str:
    """The verdict of many: one refuted refutes, then one undecided leaves it open. Of none: undecided."""
    found = set(words)
    for candidate in ("refuted", "undecided", "upheld"):
        if candidate in found:
            return candidate
    return "undecided"


def describe(verdict: Verdict) -> dict[str, Value]:
    """The verdict as the JSON object that `--json` prints and the store keeps."""
    told: dict[str, Any] = {"verdict": word(verdict), "checker": verdict.checker}
    if verdict.model:
        told["model"] = verdict.model
    if verdict.consistency:
        told["consistency"] = verdict.consistency
    told["method"] = verdict.method
    told["operations"] = verdict.operations
    told["reason"] = verdict.reason if isinstance(verdict, Undecided) else ""
    told["is_vacuous"] = is_vacuous(verdict)
    told["anomaly"] = _describe_anomaly(verdict.anomaly) if isinstance(verdict, Refuted) else None
    told["evidence"] = thaw(verdict.evidence)
    told["notes"] = list(verdict.notes)
    return told


def _describe_anomaly(anomaly: Anomaly) -> dict[str, Any]:
    return {
        "kind": anomaly.kind,
        "operations": [operation.invocation for operation in anomaly.operations],
        "story": list(anomaly.story),
        "facts": [[note.time, note.node, note.kind, thaw(note.facts)] for note in anomaly.facts],
        "graph": _describe_graph(anomaly),
        "order": [operation.invocation for operation in anomaly.order],
    }


def _describe_graph(anomaly: Anomaly) -> list[list[Value]]:
    """The edges: from where, to where, and why; an operation is the index of its invocation, anything else a text."""
    if anomaly.edges is None:
        return []
    known = {operation.invocation for operation in anomaly.operations}

    def told(vertex: Any) -> Value:
        return vertex if vertex in known or isinstance(vertex, str) else to_json(vertex)

    if isinstance(anomaly.edges, tuple):
        return [[told(edge.before), told(edge.after), edge.reason] for edge in as_listed(anomaly.edges)]
    edges = anomaly.edges.edges(data="reason", default="")
    return [[told(before), told(after), reason] for before, after, reason in edges]
