"""Runs one plan on servers that are already started, and checks the history."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ...checkers.assessment import Question
from ...checkers.verdict import Upheld, Verdict
from ...histories.errors import UsageError
from ...histories.history import Header
from ...specs.model import Model
from ...specs.objects import MODELS
from ..modules import resolve_model
from ..plan import Plan, write_plan
from ..world import PlanRunner
from .clients import takes_server
from .faults import ACTIONS, FaultTargets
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
    """

    name = "servers"
    faults = frozenset(ACTIONS)

    targets: FaultTargets
    folder: Path
    has_finding: bool = False

    def why_unsupported(self, fault: str, /) -> str:
        if fault not in self.faults:
            return "only the simulator supports it"
        _, why_unavailable = ACTIONS[fault]
        return why_unavailable(self.targets)

    def run(self, request: ServerPlan, /) -> Verdict:
        """Run the plan, skipping unsupported faults. The verdict lists them."""
        plan = request.plan
        settings, path = settings_of(plan), self.folder / "history.jsonl"
        if path.exists():
            raise UsageError("these servers hold data from an earlier run; start a new cluster for each run")
        if request.model is None and not settings.model:
            raise UsageError("the plan does not name its model; pass it as `model`")
        model = resolve_model(settings.model) if request.model is None else request.model
        question = Question(model=model, consistency=settings.consistency, accept=settings.accept)
        takes_server(request.ask)
        check_live_plan(plan, self.targets)
        kinds = dict.fromkeys(fault.fault for fault in plan.faults)
        left_out = settings.left_out | {kind: reason for kind in kinds if (reason := self.why_unsupported(kind))}
        (self.folder / "plan.json").write_bytes(write_plan(plan))
        self.has_finding = True
        header = Header(model=settings.model if settings.model in MODELS else None, seed=plan.seed)
        run = LiveRun(self.targets, plan, path, header, request.definite)
        run.perform(request.ask, model, left_out)
        verdict = check_run(run, question, model, left_out)
        self.has_finding = not isinstance(verdict, Upheld)
        return verdict
