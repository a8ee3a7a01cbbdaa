"""Runs of a chapter's workload on a user's time scale, with a final phase that begins after the recovery."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from msgspec.structs import replace

from ...checkers.runs.progress import Progress, every_operation
from ...harness.plan import Plan, PlannedOperation
from ...harness.system import Stage, Workload, has_independent_requests
from ...harness.timing import PlanningWorkload
from ...histories.event import Operation
from ...histories.evidence import Evidence
from ...impl.node import Rng
from ..claim import Trials
from .stores.common import BOUND
from .stores.timing import fit_to_timeouts, recovery_ns, settings_of
from .suite import SuiteClaim
lazy from ...harness.plan_edits import extend_until
lazy from .stores.workloads import with_jitter


def recovery_bound_ns(evidence: Evidence) -> int:
    """Return the time that the nodes of a run get to recover."""
    return recovery_ns(settings_of(evidence))


def recovers_claim(
    prefix: str, trials: Callable[..., Trials], counts: Callable[[Operation, Evidence], bool] = every_operation
) -> SuiteClaim:
    """Return the claim that the operations that `counts` selects succeed after the heal."""
    return SuiteClaim(
        id=f"{prefix}.recovers",
        kind="eventually",
        statement="After the faults heal, requests succeed again.",
        by=trials(Progress(bound=recovery_bound_ns, counts=counts)),
        bound=BOUND,
    )


@dataclass(frozen=True)
class WithRecovery:
    """A workload that is fitted to the nodes' timeouts. Its final phase begins `recovery_ns` after its other operations."""

    workload: Workload

    @property
    def minimum(self) -> Mapping[str, int]:
        """The operations that must succeed under faults for a run to count."""
        return self.workload.minimum

    @property
    def has_independent_requests(self) -> bool:
        """Whether a plan may rearrange the requests of the workload."""
        return has_independent_requests(self.workload)

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """Return the operations of the workload."""
        quiet_ns = min(stage.quiet_ns, stage.heal_ns + stage.heal_ns // 4)
        return self.workload.operations(replace(stage, quiet_ns=quiet_ns), rng)

    def adjust(self, plan: Plan, kinds: Sequence[str], /) -> Plan:
        """Fit the plan to the timeouts, and let the workload adjust the result."""
        plan = fit_to_timeouts(with_jitter(plan, kinds))
        phases, timeout_ns = plan.phases, plan.client_timeout_ns
        final = [each for each in plan.operations if each.at_ns >= phases.final_ns]
        last_ns = max([phases.heal_ns, *(each.at_ns for each in plan.operations if each.at_ns < phases.final_ns)])
        quiet_ns = min(last_ns + timeout_ns, phases.quiet_ns)
        end_ns = phases.final_ns + (1 + len(final)) * timeout_ns
        plan = replace(plan, phases=replace(phases, quiet_ns=quiet_ns, end_ns=end_ns))
        plan = extend_until(plan, quiet_ns + timeout_ns + recovery_ns(plan.settings) + 1)
        return self.workload.adjust(plan, kinds) if isinstance(self.workload, PlanningWorkload) else plan
