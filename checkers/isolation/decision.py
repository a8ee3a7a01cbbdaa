"""Verdicts on isolation levels."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any, Final, Literal

lazy import networkx as nx

from ... import native
from ...histories.coverage import CoverageEntry
from ...histories.errors import UsageError
from ...histories.history import History
from ...specs.consistency.lattice import (
    ATOMIC_VIEW,
    Conclusion,
    Contradiction,
    Word,
    frontier,
    propagate,
    stronger,
    weaker,
)
from ..advice import RAISE_STEPS, Advice
from ..coverage import count_operations
from ..evidence import EvidenceResult
from ..reads_from.relation import NotApplicable, Outside
from ..step_limits import scaled_limit
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, undecided_on
from .commit_order import CommitOrder
from .durability import FINAL_SESSION, find_durability_anomaly, unchecked_commits
from .encoding import Encoding, encode
from .evidence import count_table_evidence
from .levels import CAUSAL, LEVELS, READ_UNCOMMITTED, REPEATABLE_READ, Level
from .repeated_values import Attempt, SourceSearch
from .result import LevelResult
from .solver import default_step_limit
from .table import APPEND, WRITE
from .witness import find_witness_error
lazy from ..causality.decision import decide as decide_causal  # it treats single operations as transactions
lazy from .explain.anomaly import explain, explain_final_read
lazy from .explain.counterexample import Counterexample, shrink
lazy from .graph import build_graph
lazy from .initial_values import may_be_explained_by_start, with_initial_reads
lazy from .reference.reads import ReadAnomaly

CHECKER: Final = "isolation"

SURVEY_DIVISOR: Final = 50
"""The step limit of one requested level, divided by this, is the least that all other levels get together."""

_NEEDS_TRANSACTIONS: Final = (
    'not applicable: isolation levels need transactions, such as [["r","x",null],["append","y",1]]; '
    "for single operations, pass --consistency linearizable, sequential or causal"
)
_NO_REAL_TIME: Final = (
    "the history has no real-time order; it needs invocations, and one clock or --clock-error. "
    "To check without real time, pass --consistency strong-session-serializable"
)
_NOT_REQUESTED: Final = "it was not requested, and a short search did not decide it; add --details to search longer"
_NO_WRITE_CYCLES: Final = (
    "registers do not show write cycles (G0), so only a value that nobody wrote could refute this; use lists"
)
_OTHER_SOURCES: Final = "Some values were written more than once, so this is one of several ways to match the reads with writes. Each of the others also has an anomaly."


def decide(history: History, ids: Sequence[str], **options: Any) -> dict[str, Verdict]:
    """Return the verdict on each level in `ids`, with the options of `IsolationCheck`."""
    check = IsolationCheck(history, **options)
    if count_operations(history).keys() != {"txn"}:
        causal = decide_causal(history, [CAUSAL], outside=check.outside) if CAUSAL in ids else {}
        return {**dict.fromkeys(ids, undecided_on(history, _NEEDS_TRANSACTIONS, checker=CHECKER)), **causal}
    check.run(ids)
    verdicts = check.verdicts(ids)
    words: dict[str, Word] = {
        name: "upheld" if isinstance(each, Upheld) else "refuted"
        for name, each in verdicts.items()
        if not isinstance(each, Undecided)
    }
    because = {name: each.because for name, each in propagate(words).items()}
    return {name: replace(verdicts[because.get(name, name)], consistency=name) for name in ids}


@dataclass
class IsolationCheck:
    """A check of one history of transactions against isolation levels.

    Attributes:
        history: The history. All of its operations must be transactions.
        outside: What may explain values that no recorded transaction wrote.
        engine: The backend, or None for the active one.
        steps_max: The step limit of each level, or None for one that grows with the history.
        explains: Whether to shrink and explain refutations.
    """

    history: History
    outside: Outside = "nothing"
    engine: Literal["native", "pure"] | None = None
    steps_max: int | None = None
    explains: bool = True
    _attempts: dict[Level, Attempt] = field(default_factory=dict, init=False)
    _verdicts: dict[Level, Verdict] = field(default_factory=dict, init=False)
    _inapplicable: Undecided | None = field(default=None, init=False)

    def run(self, ids: Collection[str]) -> None:
        """Decide these levels, and find the weakest refuted levels below those that are not upheld.

        Raises:
            MalformedHistory: A transaction or its result is malformed.
        """
        try:
            lost = self.durability_anomaly
        except NotApplicable as problem:
            self._inapplicable = undecided_on(self.history, f"not applicable: {problem}", checker=CHECKER)
            return
        if lost:  # refuting the weakest level refutes all
            table = self.encoding.table
            core = frozenset(table.owner[[lost.read, *lost.others]].tolist())
            self._attempts[LEVELS[READ_UNCOMMITTED]] = Attempt(table, LevelResult(core=core))
        known = self._conclusions()
        for name, level in self._levels.items():
            may_uphold = any(each not in known for each in ids if each == name or each in weaker(name))
            may_explain = any(
                each not in known or known[each].word == "refuted" for each in ids if each in stronger(name)
            )
            if name not in known and level not in self._attempts and (may_uphold or may_explain):
                self._attempts[level] = self._attempt(level, self._step_limit)
                known = self._conclusions()

    def survey(self) -> None:
        """After `run`, try the remaining levels within a budget that is proportional to the work so far.

        Each level may use half of what is left of the budget, so that a hard one does not starve the others. From
        now on, refutations are not explained.
        """
        if self._inapplicable is not None:
            return
        search, known, self.explains = self._search, self._conclusions(), False
        allowance = default_step_limit(search.likely.table, uses_core=self._uses_core) // SURVEY_DIVISOR
        steps_end = search.steps + search.steps // 2 + allowance
        for name, level in self._levels.items():
            if name in known or level in self._attempts:
                continue
            attempt = Attempt(search.likely.table, LevelResult())
            if (steps := min((steps_end - search.steps) // 2, self._step_limit)) > 0:
                attempt = self._attempt(level, steps)
            if attempt.result.witness is None and not attempt.result.core and not attempt.result.reason:
                attempt = attempt._replace(result=attempt.result._replace(reason=_NOT_REQUESTED))
            self._attempts[level] = attempt
            known = self._conclusions()

    def verdicts(self, ids: Collection[str]) -> dict[str, Verdict]:
        """Return the verdicts on these levels so far, or those that imply them: the weakest refuted and strongest upheld.

        Raises:
            Contradiction: A witness is invalid.
        """
        if self._inapplicable is not None:
            return dict.fromkeys(ids, self._inapplicable)
        known = self._conclusions()
        ends = frontier({name: each for name, each in known.items() if name in LEVELS})
        others = frontier({name: each for name, each in known.items() if name in LEVELS and name != ATOMIC_VIEW})
        refuted = (*others.refuted, *ends.refuted)
        names = [name for name in refuted if name in ids or not stronger(name).isdisjoint(ids)]
        names += [name for name in ends.upheld if name in ids or not weaker(name).isdisjoint(ids)]
        names += [name for name in ids if name not in known and self._levels[name] in self._attempts]
        return {name: replace(self._verdict(self._levels[name]), consistency=name) for name in names}

    @cached_property
    def evidence(self) -> EvidenceResult:
        """The numbers of acknowledged writes, and of those that a read could have seen."""
        return count_table_evidence(self._search.likely.table, has_real_time=self.history.header.has_real_time)

    @cached_property
    def has_lists(self) -> bool:
        """Whether some transaction appends."""
        try:
            return APPEND in self.encoding.table.kind
        except NotApplicable:  # only lists and queries cause that
            return True

    @property
    def has_only_registers(self) -> bool:
        """Whether no transaction appends or queries, as the checkers of other models require."""
        return not self.has_lists and not self.encoding.accesses

    @cached_property
    def encoding(self) -> Encoding:
        return encode(self.history, is_start_unknown=self.outside != "nothing", uses_core=self._uses_core)

    @cached_property
    def durability_anomaly(self) -> ReadAnomaly | None:
        encoding = self.encoding
        return find_durability_anomaly(encoding) if self.outside == "nothing" else None

    def coverage_entries(self) -> Iterator[CoverageEntry]:
        """Yield an entry if the header announces final reads that do not cover the committed writes."""
        if FINAL_SESSION in self.history.header.extra:
            with suppress(NotApplicable):  # the verdict gives the reason
                yield from unchecked_commits(self.encoding, is_complete=self.outside == "nothing")

    @cached_property
    def _levels(self) -> Mapping[str, Level]:
        return {**LEVELS, REPEATABLE_READ: Level("serial", allows_phantoms=bool(self.encoding.phantom_reads))}

    @cached_property
    def _uses_core(self) -> bool:
        if self.engine == "native" and native.core is None:
            raise UsageError("the Rust core is not installed; reinstall with a Rust toolchain, or use engine='pure'")
        return (self.engine or native.ENGINE) == "native"

    @cached_property
    def _search(self) -> SourceSearch:
        return SourceSearch(self.encoding, uses_core=self._uses_core)

    @cached_property
    def _step_limit(self) -> int:
        return scaled_limit(self.steps_max or default_step_limit(self._search.likely.table, uses_core=self._uses_core))

    def graph(self) -> nx.MultiDiGraph[int]:
        """Return the dependency graph, under the version order of a strongest level that is upheld so far.

        Raises:
            UsageError: Isolation levels do not apply to the history.
        """
        if self._inapplicable is not None:
            raise UsageError(f"there is no dependency graph; {self._inapplicable.reason}")
        if not (upheld := frontier(self._conclusions()).upheld):
            return build_graph(self.encoding, self._search.likely.table, None)
        level = self._levels[upheld[-1]]
        attempt, encoding = self._attempts[level], self.encoding.ordered_for(level)
        return build_graph(encoding, encoding.table_with(attempt.chosen), attempt.result.witness)

    def _conclusions(self) -> dict[str, Conclusion]:
        results = {
            name: self._attempts[level].result for name, level in self._levels.items() if level in self._attempts
        }
        known = propagate(
            {name: "refuted" if each.core else "upheld" for name, each in results.items() if each.core or each.witness}
        )
        # The levels above `ATOMIC_VIEW` stay open, so that they get counterexamples of their own.
        return {
            name: each
            for name, each in known.items()
            if each.because != ATOMIC_VIEW or name not in stronger(ATOMIC_VIEW)
        }

    def _attempt(self, level: Level, steps_max: int) -> Attempt:
        table = self._search.likely.table
        if level.has_real_time and not self.history.header.has_real_time:
            return Attempt(table, LevelResult(reason=_NO_REAL_TIME))
        encoding = self.encoding.without_phantoms() if level.allows_phantoms else self.encoding.ordered_for(level)
        search = self._search if encoding is self.encoding else SourceSearch(encoding, uses_core=self._uses_core)
        attempt = search.solve(level, steps_max)
        if attempt.result.core and (reason := self._outside_explanation(attempt, level)):
            return Attempt(table, LevelResult(reason=reason))
        return attempt

    def _outside_explanation(self, attempt: Attempt, level: Level) -> str:
        """Return how something outside the history may explain a refutation, or ""."""
        if self.outside == "nothing":
            return ""
        example = self._counterexample(attempt, level)
        if self.outside == "anything":
            condition = "clients that were not recorded wrote the values read"
        elif attempt.has_alternatives or may_be_explained_by_start(example, level, uses_core=self._uses_core):
            condition = (
                "a key already started with a value that was also written later (--initial-by-key rules that out)"
            )
        else:
            return ""
        return f"this level is violated unless {condition}:\n{explain(example, level)}"

    def _counterexample(self, attempt: Attempt, level: Level) -> Counterexample:
        numbers = shrink(attempt.table, attempt.result.core, level, uses_core=self._uses_core)
        return Counterexample(self.encoding.ordered_for(level), attempt.table, numbers)

    def _verdict(self, level: Level) -> Verdict:
        if level not in self._verdicts:
            self._verdicts[level] = self._conclude(self._attempts[level], level)
        return self._verdicts[level]

    def _conclude(self, attempt: Attempt, level: Level) -> Verdict:
        table, result = attempt.table, attempt.result
        evidence = {"reads": int(table.is_read.sum()), "writes": int(table.is_write.sum()), "steps": result.steps}
        notes, model = self.history.remarks, "list-append" if self.has_lists else "rw-register"
        about: dict[str, Any] = {"checker": CHECKER, "model": model, "operations": len(table), "evidence": evidence}
        if result.witness is not None:
            if error := find_witness_error(result.witness, table, level):
                raise Contradiction(f"the isolation checker found an order in which {error}")
            notes += (_NO_WRITE_CYCLES,) * (
                level.allows_dirty_reads and WRITE in table.kind and not (self.has_lists and self.encoding.accesses)
            )
            order = CommitOrder(result.witness.snapshots, result.witness.commits, level, attempt.chosen, self.outside)
            return Upheld(order, method="a verified order of commits", notes=notes, **about)
        if result.reason and not result.core:
            return Undecided(result.reason, notes=notes, **about)
        if not result.core:
            hint = "" if self._uses_core else ", or install the Rust core, which decides much larger histories"
            advice = Advice(RAISE_STEPS.text + hint, "steps")
            reason = f"the search for a version order stopped after {self._step_limit:,} steps"
            return Undecided(reason, notes=notes, **about).advising(advice)
        if lost := self.durability_anomaly:
            return Refuted(explain_final_read(self.encoding, lost), method="the final reads", notes=notes, **about)
        if not self.explains:
            return Refuted(Anomaly("no-version-order", "No version order satisfies this level."), notes=notes, **about)
        example = self._counterexample(attempt, level)
        anomaly = explain(example, level)
        if self.outside == "start":
            anomaly = with_initial_reads(anomaly, example)
        if attempt.has_alternatives:
            anomaly = replace(anomaly, explanation=(*anomaly.explanation, _OTHER_SOURCES), history=self.history)
        return Refuted(
            anomaly,
            method="a dependency cycle" if anomaly.edges else "matching reads with writes",
            notes=notes,
            **about,
        )
