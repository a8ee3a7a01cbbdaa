"""Runs one plan on servers that are already started, and checks the history."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

import msgspec

from ...checkers.assess import assess
from ...checkers.assessment import Question
from ...checkers.coverage import FINAL_READS
from ...checkers.verdict import Refuted, Upheld, Verdict
from ...histories.coverage import Coverage, CoverageEntry
from ...histories.errors import UsageError
from ...histories.event import MISSING, Missing
from ...histories.files import read_history
from ...histories.header import OPTIONAL_RESULTS, REQUIRED_CONSISTENCY
from ...histories.history import Header
from ...histories.values import Map, Value, freeze
from ...impl.node import SECOND
from ...specs.model import Call, Model, model_name
from ...specs.objects import MODELS
from ...specs.workloads import Workload, workload_for
from ...specs.workloads.locks import set_long_holds
from ...usercode.stopping import RunControl
from ..campaigns.store import write_plan_file, write_verdicts
from ..clients.client import first_read_entry, read_initial, with_initial_value
from ..commands.server import Answer, takes_server
from ..consent import record_as_own
from ..modules import resolve_model
from ..plan import Plan, write_plan
from ..stopped_runs import UNFINISHED, check_after_stop, stopped_verdict
from ..world import PlanRunner
from .faults import ACTIONS, FaultTargets, requested_name
from .plans import check_live_plan, settings_of
from .run import LiveRun
from .verdicts import check_run


@dataclass(frozen=True)
class ServerPlan:
    """A plan, with the arguments of `ServerCluster.replay` that cannot be stored in a file."""

    plan: Plan
    ask: Callable[..., Any]
    model: Model[Any] | None
    definite: tuple[type[BaseException], ...]


@dataclass
class ServerRunner(PlanRunner[ServerPlan, Verdict]):
    """Runs a plan on started servers, and writes the plan, history and verdict to `folder`.

    Attributes:
        has_finding: Whether a run was started and did not end upheld.
        show_progress: Called with a description of how far the run is.
        unchecked: The entries for what the user requires, but no run checks.
    """

    name = "servers"
    faults = frozenset(ACTIONS)

    targets: FaultTargets
    folder: Path
    has_finding: bool = False
    show_progress: Callable[[str], None] = lambda _: None
    unchecked: Sequence[CoverageEntry] = ()
    _check_so_far: Callable[[RunControl], Verdict | None] = lambda _: None

    def why_unsupported(self, fault: str, /) -> str:
        return self.targets.why_unsupported(self.targets.lookup(fault))

    def run(self, request: ServerPlan, /) -> Verdict:
        """Run the plan, skipping unsupported faults. The verdict lists them."""
        plan = request.plan
        settings, path = settings_of(plan), self.folder / "history.jsonl"
        if path.exists():
            raise UsageError("these servers hold data from an earlier run; start a new cluster for each run")
        if request.model is None and not settings.model:
            raise UsageError("the plan does not name its model; pass it as `model`")
        given = resolve_model(settings.model) if request.model is None else request.model
        takes_server(request.ask)
        check_live_plan(plan, self.targets)
        initial: Value | Missing = MISSING if settings.initial is msgspec.UNSET else freeze(settings.initial)
        model, workload, entries = with_initial_value(given, initial), None, list[CoverageEntry]()
        if settings.actions:
            workload = workload_for(model, settings.actions)
            if workload.initial_read is not None:
                initial = self._read_initial(request, workload, workload.initial_read)
                model, entries = with_initial_value(given, initial), [first_read_entry(initial)]
                workload = workload_for(model, settings.actions)
            set_long_holds(workload, settings.hold_locks_ns / SECOND)
        entries += self.unchecked
        question = Question(model=model, consistency=settings.consistency, accept=settings.accept)
        reasons = {requested_name(fault): self.targets.why_unsupported(fault) for fault in plan.faults}
        left_out = settings.left_out | {name: reason for name, reason in reasons.items() if reason}
        write_plan_file(self.folder / "plan.json", write_plan(plan))
        record_as_own(self.folder / "plan.json")  # now, because the run may be killed
        self.has_finding = True
        required = Map({REQUIRED_CONSISTENCY: settings.consistency, "causal_revision": 1})
        header = Header(
            model=settings.model if settings.model in MODELS else None,
            seed=plan.seed,
            initial=initial,
            extra=Map({OPTIONAL_RESULTS: True, **(required if settings.consistency else {})}),
        )
        run = LiveRun(
            self.targets,
            plan,
            path,
            ask=request.ask,
            model=model,
            workload=workload,
            header=header,
            definite=request.definite,
            show_progress=self.show_progress,
        )
        self._check_so_far = partial(_check_stopped, run, question, model, left_out, entries)
        run.perform(left_out, partial(self._require_empty_start, path, model))
        verdict = check_run(run, question, model, left_out, entries)
        self.has_finding = not isinstance(verdict, Upheld)
        return verdict

    def check_stopped_run(self, control: RunControl) -> Verdict | None:
        """Return the verdict on what `run` recorded before `control` stopped it, or None if there is none."""
        return check_after_stop(partial(self._check_so_far, control), control)

    def _read_initial(self, request: ServerPlan, workload: Workload, read: Call) -> Value:
        """Return the initial value from the first server that tells it, or raise `UsageError`."""
        timeout_s, servers = request.plan.client_timeout_ns / SECOND, self.targets.servers

        def ask_each(call: Call) -> Any:
            for server in servers:
                arguments = (call, server) if takes_server(request.ask) else (call,)
                try:
                    answer = self.targets.calls.call_within(request.ask, *arguments, timeout_s=timeout_s)
                except Exception:  # a follower may refuse
                    if server == servers[-1]:
                        raise
                else:
                    break
            return answer.result if isinstance(answer, Answer) else answer

        return read_initial(ask_each, workload, read, timeout_s * (len(servers) + 1))

    def _require_empty_start(self, path: Path, model: Model[Any]) -> None:
        """Raise `UsageError` if the operations so far show that attached servers already held data."""
        if self.targets.is_attached:
            history, question = read_history(path), Question(model=model)
            verdict = assess(history, question).verdict
            if isinstance(verdict, Refuted) and not isinstance(
                assess(history, replace(question, outside="start")).verdict, Refuted
            ):
                raise UsageError(
                    f"the attached servers already hold data: {verdict.anomaly.explanation[0].rstrip('.:')}. "
                    "Delete the data of earlier runs in `setup`, or give the client's keys a new prefix"
                )


def _check_stopped(
    run: LiveRun,
    question: Question,
    model: Model[Any],
    left_out: Mapping[str, str],
    entries: Sequence[CoverageEntry],
    control: RunControl,
) -> Verdict | None:
    """Check an unfinished run. The faults and final reads that it did not reach are covered by `UNFINISHED`."""
    if not run.successes or (run.targets.is_attached and not run.is_past_opening):  # it may have read old data
        return None
    run.uncovered = run.successes  # so that no write counts as lost for lack of a final read
    verdict = check_run(run, replace(question, accept=()), model, left_out, [*entries, UNFINISHED])
    kept = tuple(each for each in verdict.coverage if each.kind != "fault" and each.name != FINAL_READS)
    verdict = stopped_verdict(replace(verdict, coverage=Coverage(kept, verdict.coverage.operations)), control)
    write_verdicts(run.path.parent, {question.consistency or model_name(model): verdict})
    return verdict
