"""Coverage of the runs of an object, which decides between upheld and undecided if no run failed."""

from __future__ import annotations

import sys
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator
from dataclasses import dataclass, field, replace
from itertools import pairwise
from typing import Any, Final

from ...checkers.coverage import with_coverage
from ...checkers.verdict import Refuted, Undecided, Upheld, Verdict
from ...histories.coverage import Coverage as VerdictCoverage
from ...histories.coverage import CoverageEntry, OutcomeCounts, Treatment
from ...histories.event import MISSING
from ...histories.text import counted
from ...specs.objects.lru_cache import LruCache
from .caller import SLEEP, ProgramSource
from .control.long_loops import SAMPLING_NOTE
from .control.points import HAS_GIL
from .executed_code import describe_unexecuted
from .methods.programs import MethodPrograms
from .methods.unused import WRAPPER_ADVICE, UnusedResults
from .modeled.evidence import observed_calls
from .modeled.model_check import ModelCheck
from .modeled.subject import Subject
from .oracle import uncontrolled_hang
from .recording import CallRecord, StressRun
from .testbed import CheckedRun, Testbed

WRITTEN_IN_C: Final = "no thread can be switched inside {}: it is written in C or accesses no shared state. Test your own code that uses it"
UNSIZED_CACHE_NOTE: Final = (
    "the order of eviction was not tested, because the model has no size; pass --model FILE:MODEL, "
    'where MODEL = model_named("lru-cache", initial=SIZE), from upheld.specs.objects'
)


@dataclass
class Coverage:
    """Statistics over the runs of one object.

    Attributes:
        programs: The source of the programs, or None in a replay.
        accept: The unchecked entries that the user accepts.
        finished: The number of runs in which every call ended.
        strategies: The number of runs by scheduling strategy.
        explored: The number of programs by the number of preemptions up to which all their schedules were run.
        outcomes: For each action, the number of calls that returned (`ok`), raised (`fail`), or did neither (`info`).
        switches: The number of thread switches inside the object.
        overlaps: The number of calls that began while the previous one was in progress.
        blocked, computing: The number of calls that were still blocked, or perhaps computing, at the end of their run.
        timed_out: The number of runs in which a stall may have caused a timeout.
        threads: The most threads in one run.
        entered: The actions that reached a switch point.
        by_identity: The actions that returned objects without `__eq__`.
        with_unchecked_result: The actions that returned a value although the model only acknowledges them.
        has_result: Whether some operation returned a value that could have been wrong.
        errors: The first exception of each action.
        external_block: Where a thread blocked outside the scheduler's control.
        is_sampled: Whether a run had switch points in only some iterations of a long loop.
        failed: The number of refuted runs.
        undecided, undecided_reason: The number of undecided runs, and the reason for the first.
        unresolved: The first undecided run that hung in real time, or whose failure was not confirmed.
        worker_failure: The explanation of the first failure in a worker process, which this process repeats.
        trusts_workers: Whether this process has repeated the runs of a worker with the same statistics.
        comparison_failure: The explanation of a failure during that repetition.
        sequence_entries: The coverage of the long sequences, and of the runs on a full object.
    """

    testbed: Testbed
    programs: ProgramSource | None = None
    accept: Collection[str] = ()
    runs: int = 0
    finished: int = 0
    strategies: Counter[str] = field(default_factory=Counter)
    explored: Counter[int] = field(default_factory=Counter)
    outcomes: defaultdict[str, Counter[str]] = field(default_factory=lambda: defaultdict(Counter))
    switches: int = 0
    overlaps: int = 0
    cancellations: int = 0
    timed_out: int = 0
    blocked: int = 0
    computing: int = 0
    threads: int = 0
    entered: set[str] = field(default_factory=set)
    by_identity: set[str] = field(default_factory=set)
    with_unchecked_result: set[str] = field(default_factory=set)
    has_result: bool = False
    uses_clock: bool = False
    calls_clock: bool = False
    is_sampled: bool = False
    errors: dict[str, str] = field(default_factory=dict)
    external_block: str = ""
    failed: int = 0
    undecided: int = 0
    undecided_reason: str = ""
    unresolved: CheckedRun | None = None
    worker_failure: str = ""
    trusts_workers: bool = False
    comparison_failure: str = ""
    sequence_entries: list[CoverageEntry] = field(default_factory=list)

    def __post_init__(self) -> None:
        self._methods = self.programs if isinstance(self.programs, MethodPrograms) else None
        self.unused = UnusedResults(self._methods) if self._methods else None

    @property
    def is_hopeless(self) -> bool:
        """Whether no action of a model works, so that more runs are useless."""
        return bool(self.runs and self._subject and not self._subject.working)

    @property
    def _subject(self) -> Subject | None:
        return self.testbed.caller if isinstance(self.testbed.caller, Subject) else None

    @property
    def _succeeded(self) -> set[str]:
        return {action for action, counts in self.outcomes.items() if counts["ok"]}

    def add(self, checked: CheckedRun, strategy: str = "replay") -> None:
        run = checked.run
        self.runs += 1
        self.finished += not run.stuck
        self.timed_out += run.may_have_timed_out
        self.strategies[strategy] += 1
        self.switches += sum(choice.place is not None for choice in run.log.choices)
        self.overlaps += sum(later.invoked < earlier.completed for earlier, later in pairwise(run.calls))
        self.threads = max(self.threads, len({call.operation.thread for call in run.calls}))
        self.uses_clock |= run.uses_clock
        self.calls_clock |= run.calls_clock
        self.is_sampled |= run.log.is_sampled
        self.external_block = self.external_block or run.log.external_block
        for call in run.calls:
            if call.operation.action != SLEEP:
                self._add_call(call)
        unfinished = sum(call.is_blocked for call in run.calls)
        if run.is_computing:
            self.computing += unfinished
        else:
            self.blocked += unfinished
        self.note_errors(run)
        if self.unused:
            self.unused.add(run)
        if self._subject and checked.verdict is None and not run.may_have_timed_out:
            self.testbed.evidence.add_run(observed_calls(run), self.testbed.evidence_rules)
        self.add_verdict(checked)

    def add_verdict(self, checked: CheckedRun) -> None:
        verdict = checked.verdict
        self.failed += isinstance(verdict, Refuted)
        if isinstance(verdict, Undecided):
            self.undecided += 1
            self.undecided_reason = self.undecided_reason or verdict.reason
            # An assertion of a state machine is undecided if the test itself has a race.
            find = self.testbed.find_violation if checked.run.is_computing else self.testbed.find_problem
            is_unconfirmed = not self.testbed.is_state_machine and find(checked.run) is not None
            if self.unresolved is None and (is_unconfirmed or uncontrolled_hang(checked.run) is not None):
                self.unresolved = checked

    def note_errors(self, run: StressRun) -> None:
        for call in run.calls:
            if call.error is not None and call.operation.action not in self.errors:
                self.errors[call.operation.action] = run.describe_error(call)

    def _add_call(self, call: CallRecord) -> None:
        action, subject = call.operation.action, self._subject
        self.outcomes[action]["ok" if call.has_returned else "fail" if call.outcome else "info"] += 1
        self.cancellations += call.is_cancelled
        if call.is_entered:
            self.entered.add(action)
        if call.outcome is not None and call.outcome.objects:
            self.by_identity.add(action)
        if call.has_returned:
            value = subject.to_value(action, call.value) if subject else call.value
            self.has_result |= value is not None and value is not MISSING
            if subject and value is MISSING and call.result is not None:
                self.with_unchecked_result.add(action)

    def attach(self, verdict: Verdict) -> Verdict:
        """Return a verdict that ended the test early, with the number of runs and the calls that were left out."""
        coverage = verdict.coverage.with_entries(self.programs.entries if self.programs else ())
        return replace(
            verdict, coverage=coverage.accepting(self.accept), evidence={**verdict.evidence, "runs": self.runs}
        )

    def verdict(self, *, more: str = "Make more runs: --runs 1000") -> Verdict:
        """Return upheld if the runs could have failed. The verdict counts the schedules tried; it is not a proof.

        Args:
            more: The advice if no thread was switched inside the object, or "" if the runs count even then.
        """
        fields: dict[str, Any] = {
            "checker": "stress",
            "model": self.testbed.model,
            "consistency": self.testbed.template.consistency or "",
            "method": self.testbed.method,
            "operations": sum(counts.total() for counts in self.outcomes.values()),
            "evidence": {
                "runs": self.runs,
                "switches": self.switches,
                "cancellations": self.cancellations,
                "strategies": dict(sorted(self.strategies.items())),
                "exhaustive": [{"preemptions": bound, "programs": count} for bound, count in self._explored()],
            },
        }
        verdict: Verdict = Upheld(notes=tuple(self._notes()), **fields)
        if self.undecided:  # they may be exactly the runs that fail
            notes = (f"{self.undecided} of {self.runs} runs could not be checked",)
            verdict = Undecided(self.undecided_reason, notes=notes, **fields)
        elif reason := self._why_vacuous(more):
            verdict = Undecided(f"nothing was proven: {reason}", is_vacuous=True, **fields)
        operations = {action: OutcomeCounts(**counts) for action, counts in sorted(self.outcomes.items())}
        entries = (*self._run_entries(), *self._result_entries(), *self._evidence_entries(), *self._action_entries())
        return with_coverage(verdict, VerdictCoverage((), operations).with_entries(entries), accept=self.accept)

    def _explored(self) -> list[tuple[int, int]]:
        return sorted((+self.explored).items(), reverse=True)

    def _run_entries(self) -> Iterator[CoverageEntry]:
        text = counted(self.runs, "schedule") + (
            f" with {counted(self.cancellations, 'cancellation')}" * bool(self.cancellations)
        )
        bounds = [
            (f"up to {counted(bound, 'preemption')}" if bound else "without preemptions")
            + f" for {counted(count, 'program')}"
            for bound, count in self._explored()
        ]
        yield _entry("run", "schedules", "checked", text + (f"; exhaustive {', '.join(bounds)}" if bounds else ""))
        if self.testbed.template.invariant:
            text = f"the invariant held to the end of {counted(self.finished, 'run')}"
            text += " (it is not checked while a call is blocked)" * (self.finished < self.runs)
            text += ", but -O removes its assert statements" * bool(sys.flags.optimize)
            yield _entry(
                "run", "invariant", "checked" if self.finished and not sys.flags.optimize else "unchecked", text
            )
        if self.timed_out:
            results = "the results of the affected calls" if self._subject else "their return values"
            runs = f"{self.timed_out:,} of {counted(self.runs, 'run')}"
            text = f"a stall may have caused a timeout in {runs}, so {results} were not compared"
            yield _entry("run", "timeouts", "interpreted", text)
        yield from self.sequence_entries
        if (failure := self.comparison_failure or self.worker_failure) and not (self.failed or self.undecided):
            if self.trusts_workers or self.comparison_failure:
                text = f"a run failed, but not when it was repeated (for patched code, pass --jobs 1): {failure}"
                yield _entry("run", "worker-failure", "unchecked", text)
            else:
                yield _entry("run", "worker-failure", "ignored", f"a worker that may run other code failed: {failure}")
        if required := self.testbed.template.must_finish:
            yield _entry("run", "must-finish", "checked", f"calls that must finish: {', '.join(required)}")
        totals = sum(self.outcomes.values(), Counter[str]())
        endings = {
            "raised an exception (fail)": totals["fail"],
            "ended by cancellation (info)": totals["info"] - self.blocked - self.computing,
            "stayed blocked (info)": self.blocked,
            "had not ended at the step limit (info)": self.computing,
        }
        if text := ", ".join(f"{counted(count, 'call')} {ending}" for ending, count in endings.items() if count):
            yield _entry("run", "outcomes", "checked", text)
        for method in self._methods.methods.values() if self._methods else ():
            self.testbed.excused.add_probes(method, self.testbed.runner.points)
        yield from self.testbed.excused.entries()
        if self.programs and not self.testbed.is_state_machine:
            yield from describe_unexecuted(self.testbed)
        yield _entry(
            "run", "uncontrolled", "interpreted", "each call into C or the standard library counts as one step"
        )
        if not HAS_GIL and not self.testbed.caller.is_async:
            yield _entry(
                "run", "parallel", "interpreted", "races inside C code, which no GIL prevents here, are not explored"
            )
        if atomic := sorted(
            self._succeeded.difference(self.entered, self._methods.attributes if self._methods else ())
        ):
            yield _entry("run", "atomic", "interpreted", f"no switch point was reached in {', '.join(atomic)}")
        if self.testbed.template.results.get("release") == "unbounded":
            yield _entry("run", "unbounded", "interpreted", "a release without an acquire counts as adding a permit")
        if self.external_block:
            yield _entry("run", "blocked", "interpreted", f"real time decided the schedule {self.external_block}")

    def _result_entries(self) -> Iterator[CoverageEntry]:
        unused, oracle = self.unused.found if self.unused else {}, self.testbed.oracle
        for action in sorted(self.by_identity):
            result = unused.get(action, "objects without __eq__")
            reason = f"returns {result}{', and' if action in unused else ','} whose contents are not compared"
            yield _entry("value", action, "interpreted", reason, WRAPPER_ADVICE * (action in unused))
        for action in sorted(self.with_unchecked_result):
            remedy = "omit --model to compare it with sequential runs"
            reason = "read as an acknowledgement; the model does not check it"
            yield _entry("value", f"{action}.result", "interpreted", reason, remedy)
        for name, compared in sorted(self.testbed.runner.classes.fallbacks.items()):
            reason = f"cannot be copied and compared with ==, so only its {compared} is compared"
            yield _entry("value", name, "interpreted", reason, "stress a small class that returns plain data instead")
        for action in self.testbed.template.ignore_results:
            yield _entry("value", action, "accepted", "return values are not compared")
        for name, why in sorted(oracle.unverified_errors.items()) if isinstance(oracle, ModelCheck) else ():
            reason = (
                f"was allowed although no sequential order was found that raises it ({why.splitlines()[0].rstrip(':')})"
            )
            yield _entry(
                "outcome", name, "unchecked", reason, "if any call may fail so, name its class with --definite"
            )

    def _evidence_entries(self) -> list[CoverageEntry]:
        """Return the gaps in the evidence. `_action_entries` rewords those of actions in terms of methods."""
        if self.programs is None:  # a replay has only the few calls of a shrunk failure
            return []
        return self.testbed.evidence.entries(self.testbed.evidence_rules)

    def _action_entries(self) -> Iterator[CoverageEntry]:
        yield from self.programs.entries if self.programs else ()
        succeeded = self._succeeded | self.testbed.evidence.succeeded
        for action in self.programs.calls if self.programs else ():
            if action not in self.outcomes and action not in succeeded:
                yield _entry("action", action, "unchecked", "was never called", "make more runs")
            elif action not in succeeded:
                reason, counts = "never ended" if self.computing else "always blocked", self.outcomes[action]
                if counts["fail"]:
                    reason = f"always raised{' or blocked' * bool(counts['info'])} ({self.errors[action]})"
                yield _entry("action", action, "unchecked", reason, self._remedy_for(action))

    def _remedy_for(self, action: str) -> str:
        if self._methods and action in self._methods.methods:
            return self._methods.methods[action].remedy
        return "see --call and --invoke" if self._subject else f"pass --exclude {action}"

    def _why_vacuous(self, more: str) -> str:
        """Return the reason why these runs prove nothing, with advice, or ""."""
        name, subject = self.testbed.name, self._subject
        error = f"; the first error: {next(iter(self.errors.values()))}" if self.errors else ""
        takes_values = self._methods is not None and any(each.signature for each in self._methods.methods.values())
        other = ", or adapt it with --invoke" if subject else ", or other values with --argument" * takes_values
        advice = f"{error}. Pass a factory for a working object{other}"
        if not self.runs:
            return "no run was made. Set the number of runs: --runs 1000"
        if not self._succeeded:
            return f"no operation of {name} succeeded{advice}"
        if subject and (reason := self.testbed.evidence.why_vacuous(self.testbed.evidence_rules)):
            return f"{reason}{error}. To call {name} differently, see --call and --invoke"
        if self.unused and self.unused.is_vacuous:
            results = "; ".join(f"{action} returns {text}" for action, text in sorted(self.unused.found.items()))
            return f"{results}. To test {name}, {WRAPPER_ADVICE}"
        if not more:
            return ""
        if self.threads == 1:
            return "only one thread used the object. Use more threads: --threads 3"
        if self.testbed.caller.is_async:
            return ""
        if not self.entered:
            return WRITTEN_IN_C.format(name)
        return "" if self.switches else f"no thread was switched inside {name}. {more}"

    def _notes(self) -> Iterator[str]:
        name, subject = self.testbed.name, self._subject
        if self.testbed.caller.is_async:
            if not self.overlaps:
                yield "no call was ever suspended, so the tasks ran one call at a time"
        elif subject and (in_c := sorted((self._succeeded & subject.in_c) - self.entered)):
            yield f"no thread can be switched inside {' and '.join(in_c)}: that part of {name} is written in C"
        if not (self.has_result or self.testbed.template.invariant):
            yield f"no call of {name} returned a value, so only exceptions and hangs were checked"
        if self.programs and self.calls_clock and not self.testbed.has_stalls:
            advice = "; to test that, pass --max-stall 1h" if self.testbed.can_stall else ""
            yield f"{name} reads a clock, but time passed during a call only for sleeps and timeouts{advice}"
        if self.programs and subject and isinstance(subject.model, LruCache) and not subject.model.cells_room:
            yield UNSIZED_CACHE_NOTE
        if self.is_sampled:
            yield SAMPLING_NOTE
        if sys.flags.optimize:
            yield "assert statements were not checked, because Python runs with -O or PYTHONOPTIMIZE"
        if self.external_block:
            yield f"not all runs were controlled: a thread blocked outside the scheduler's control, {self.external_block}"


def _entry(kind: str, name: str, treatment: Treatment, reason: str, remedy: str = "") -> CoverageEntry:
    return CoverageEntry(kind=kind, name=name, treatment=treatment, reason=reason, remedy=remedy)
