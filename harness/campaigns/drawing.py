"""The plans of a run group, and the digest by which a saved failure recognizes what its seed draws."""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping
from contextlib import AbstractContextManager
from dataclasses import dataclass
from hashlib import blake2b
from typing import Final

from msgspec.structs import replace

from ...usercode.blame import RunKilled, blaming
from ..experiment import EXPERIMENT, experiment_plan
from ..faults import without_passive
from ..old_plans import FORMAT, write_generated_as
from ..plan import CLOCK_SLOWDOWN, PREPARED_FOLDERS, Discovery, Fences, Plan, write_plan
from ..simulator.checks import check_generated
from ..styles import style_of
from ..swarm import PlanRequest, with_other_faults
from .run_ids import RunId
from .tactics import measure_and_draw
from .variation import Variation

PLAN_ADVICE: Final = (
    "a workload needs `minimum` (counts by action) and `operations(stage, rng)`, which returns a list of "
    "PlannedOperation; each value of `ranges` is a function of an RNG; `sizes` is a tuple of ints"
)


@dataclass(frozen=True, kw_only=True)
class PlanSource:
    """Draws the plan of each seed.

    Attributes:
        request: The request of any seed. Its style is None if the plans come in all styles.
        fences, varied, trial_seeds, calibration_loss: As in `RunGroup`.
    """

    request: PlanRequest
    fences: Fences
    varied: Mapping[int, Variation]
    trial_seeds: range
    calibration_loss: str

    def request_for(self, seed: int, *, style: str | None = None, is_calibrated: bool = True) -> PlanRequest:
        """Return the request of a seed. With one of the keywords, which are those of a request, it has no trials."""
        variation = self.varied.get(seed)
        request = dataclasses.replace(self.request, seed=variation.seed if variation else seed)
        if request.style is not None:
            return request
        if style is None and is_calibrated and seed in self.trial_seeds:
            return dataclasses.replace(request, trial_run=self.trial_seeds.index(seed))
        return dataclasses.replace(request, style=style, is_calibrated=is_calibrated)

    def blaming(self, seed: int) -> AbstractContextManager[None]:
        """Return a context that reports an exception in the user's workload as a mistake in it."""
        request = self.request
        doing = f"generating the plan of {request.system.name} (workload {request.workload}, seed {seed})"
        return blaming(doing, PLAN_ADVICE)

    def draw(self, seed: int, *, style: str | None = None, is_calibrated: bool = True) -> Plan:
        """Return the plan for `request_for`.

        Raises:
            RunKilled: The plan needs the calibration, which was killed.
        """
        if self.calibration_loss and style_of(seed):
            raise RunKilled(f"has no plan, because the calibration {self.calibration_loss}")
        request = self.request_for(seed, style=style, is_calibrated=is_calibrated)
        with self.blaming(seed):
            if request.workload == EXPERIMENT:
                plan = experiment_plan(
                    request.system,
                    variant=request.variant,
                    mutants=request.mutants,
                    seed=seed,
                    settings=request.settings,
                    draw=measure_and_draw,
                )
            else:
                plan = measure_and_draw(request)
                if variation := self.varied.get(seed):
                    plan = with_other_faults(
                        plan, request.system, variation.faults, beyond_budget=request.beyond_budget
                    )
        check_generated(plan)
        return replace(plan, fences=self.fences)

    def draw_without_slowdown(self, seed: int, *, style: str | None = None, is_calibrated: bool = True) -> Plan:
        """Return the plan that a seed would have if no clock were slowed."""
        plan = self.draw(seed, style=style, is_calibrated=is_calibrated)
        if CLOCK_SLOWDOWN not in plan.settings or CLOCK_SLOWDOWN in self.request.implementation.settings:
            return plan
        request = dataclasses.replace(self.request, settings={**(self.request.settings or {}), CLOCK_SLOWDOWN: 1})
        plan = dataclasses.replace(self, request=request).draw(seed, style=style, is_calibrated=is_calibrated)
        return replace(plan, settings={name: value for name, value in plan.settings.items() if name != CLOCK_SLOWDOWN})

    def plan_of(self, run: RunId) -> Plan:
        """Return the plan of a run. A plan that was made for another variant or other mutants is adapted to this group."""
        plan = run.plan
        if plan is None:
            return self.draw(run.seed)
        front = self.request.implementation.front
        return replace(
            plan,
            variant=self.request.variant,
            mutants=tuple(self.request.mutants),
            fences=self.fences,
            front=plan.front if front == "both" else front,
        )

    def digest_drawn(self, seed: int, profile: str, nodes: int | None, plan_format: int = FORMAT) -> str:
        """Return a digest of the fault budget and of what a seed generates with these options, without calibration.

        It ignores passive kinds of fault and a slowed clock, so that a saved failure stays valid when its seed gains one.
        """
        request = dataclasses.replace(self.request, profile=profile, nodes=nodes)
        budget = request.system.budget
        kinds = without_passive(request.kinds)
        limits = budget.crashed_max, budget.permanent_crashes, request.beyond_budget, kinds
        has_passive = kinds != request.kinds and request.workload != EXPERIMENT
        if has_passive:
            request = dataclasses.replace(request, profile=",".join(kinds))
        source = dataclasses.replace(self, request=request, fences="strict", calibration_loss="")
        plan = source.draw_without_slowdown(seed, is_calibrated=False)
        if has_passive:
            plan = replace(plan, profile=profile)
        if plan.python:  # a fix of the server or of its `setup` may change the prepared folders
            versions = {name: each for name, each in plan.python.versions.items() if name != PREPARED_FOLDERS}
            plan = replace(plan, python=replace(plan.python, versions=versions))
        text = write_generated_as(plan_format, write_plan(plan))
        return blake2b(text + repr(limits).encode(), digest_size=8).hexdigest()

    def describe_discovery(self, failure_id: str, plan: Plan) -> Discovery:
        """Return the record to save with a distinct failure of this plan, which may be a saved one."""
        nodes = plan.expect.found.nodes if plan.expect.found else self.request.nodes
        return Discovery(failure_id, self.digest_drawn(plan.original_seed, plan.profile, nodes), nodes)
