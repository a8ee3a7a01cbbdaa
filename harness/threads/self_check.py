"""The oracle for an object without a model, whose specification is its own sequential behavior."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any, Final

from msgspec.structs import replace

from ...checkers.verdict import Anomaly, Refuted, Undecided
from ...histories.coverage import ACCEPT_ALL
from ...histories.event import Kind
from ...histories.history import History
from .caller import CREATE, Caller, describe_call
from .execution import Runner
from .oracle import refutation, uncontrolled_hang
from .plan import StressPlan, ThreadOperation
from .recording import CallRecord, StressRun, format_error
from .sequential.orders import Mismatch, find_mismatch
from .sequential.runs import Inconclusive, SequentialRuns, nondeterminism

NON_ATOMIC_NOTE: Final = (
    "without a model, this shows non-atomic behavior, which may be intended, as in a cache that computes a value twice; "
    "if so, pass --ignore-result METHOD or --exclude METHOD"
)
TEXT_MAX: Final = 200


class SelfCheck:
    """Implements `Oracle` without a model.

    Args:
        ignore_results: The actions whose return values are not compared, or `all`.
        failures: The exceptions that fail a run even if a sequential run raises them too.
    """

    def __init__(
        self,
        runner: Runner,
        caller: Caller,
        ignore_results: Collection[str],
        failures: tuple[type[BaseException], ...] = (),
    ) -> None:
        self._runner, self._caller, self._failures = runner, caller, failures
        self.sequential_runs = SequentialRuns(
            runner, caller, lambda action: action not in ignore_results and ACCEPT_ALL not in ignore_results
        )

    def is_fatal(self, call: CallRecord) -> bool:
        return isinstance(call.error, self._failures)

    def learn(self, _run: StressRun) -> bool:
        return False

    def history(self, run: StressRun) -> History:
        return History.of_events(run.events(_completion, main="main"))

    def check(self, run: StressRun) -> Refuted | Undecided | None:
        if any(map(self.is_fatal, run.calls)):
            return refutation("assertion", "an assertion fails:", self._list_calls(run), self.history(run))
        if (undecided := uncontrolled_hang(run)) is not None:
            return undecided
        try:
            mismatch = find_mismatch(run, self.sequential_runs)
        except Inconclusive as reason:
            return Undecided(str(reason), checker="stress")
        return None if mismatch is None else self._explain(run, mismatch)

    def why_nondeterministic(self, plan: StressPlan, repetitions: int) -> str:
        """Run the operations in one worker with several seeds for `random`. Explain a difference, or return ""."""
        operations = tuple(replace(each, thread=0, first=True, last=False) for each in plan.operations)
        plan, outcome_of = replace(plan, operations=operations), self.sequential_runs.outcome_of
        first = self._runner.execute(self._caller, plan).calls
        for seed in range(1, repetitions + 1):
            again = self._runner.execute(self._caller, plan, random_seed=seed).calls
            for count, calls in enumerate(zip(first, again, strict=False), 1):
                if outcome_of(calls[0]) != outcome_of(calls[1]):
                    return nondeterminism(
                        self._caller, [each.operation for each in first[:count]], *map(_ending, calls)
                    )
        return ""

    def _explain(self, run: StressRun, mismatch: Mismatch) -> Refuted:
        call, history = mismatch.call, self.history(run)
        name, number = describe_call(self._caller, call.operation), run.calls.index(call) + 1
        order = ", ".join(str(run.calls.index(each) + 1) for each in mismatch.order)
        is_deadlock = call.is_blocked and any(each.is_locked_out for each in run.stuck)
        ending = call.outcome.describe() if call.outcome else "hangs in a deadlock" if is_deadlock else "hangs"
        lines = (
            f"No sequential order of these calls has the same results; {name} {_shorten(ending)}:",
            *(f"  {line}" for line in self._list_calls(run)),
            f"Run alone{f' after {order}' if order else ''}, call {number} {_shorten(mismatch.expected)}.",
            *(each.description for each in run.stuck),
        )
        kind = "hang" if call.is_blocked else "exception" if call.error is not None else "not-linearizable"
        anomaly = Anomaly(kind, lines, operations=tuple(history.operations), history=history)
        return Refuted(anomaly, checker="stress", operations=len(run.calls), notes=(NON_ATOMIC_NOTE,))

    def _list_calls(self, run: StressRun) -> list[str]:
        lines = []
        if run.argument is not None:
            lines.append(f"on {self._caller.describe(ThreadOperation(0, CREATE, None, run.argument, first=True))}")
        for at, call in enumerate(run.calls):
            overlaps = ", ".join(str(n) for n, each in enumerate(run.calls[:at], 1) if each.completed > call.invoked)
            worker = f"main {run.noun}" if call.worker.is_main else call.worker.name(run.noun)
            text = f"{at + 1}. {worker}  {describe_call(self._caller, call.operation)} {_ending(call)}"
            lines.append(text + (f"  (overlaps {overlaps})" if overlaps else ""))
        return lines


def _completion(call: CallRecord) -> dict[str, Any]:
    if call.error is None:
        return {"kind": Kind.OK, "value": call.value}
    return {"kind": Kind.FAIL, "error": format_error(call.error)}


def _ending(call: CallRecord) -> str:
    if call.error is not None:
        return f"raises {_shorten(format_error(call.error))}{call.where}"
    return _shorten(call.outcome.describe()) if call.outcome else "blocks" if call.is_blocked else "is cancelled"


def _shorten(text: str) -> str:
    return text if len(text) <= TEXT_MAX else f"{text[:TEXT_MAX]}..."
