"""Adapts the plans of a conformance suite to a service. The suite decides their operations and faults."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, override

from msgspec.structs import replace

from ....histories.errors import UsageError
from ....impl.node import SECOND, Rng
from ....specs.model import Model
from ...faults.crash_causes import OPTIONAL_POWER_LOSS
from ...plan import Plan, PlannedOperation
from ...randomness import SeededRng
from ...styles import choose_style
from ...swarm import Cluster, Frame, PlanRequest, add_operations, order_links
from ...system import Stage, Variant
from ..description.definition import Service
from .faults import fault_settings
from .measurement import CheckProbe, ClusterMeasurement
from .planner import Planner
from .probing import ServiceTiming
from .turns import Request

TIME_SCALE: Final = "time_scale_ns"
"""The setting that holds the time scale of the service. A suite treats it as one of the service's timeouts."""

SAMPLE_INTENSITY: Final = 20


class SuitePlanner(Planner):
    """Probes a service with the operations of a suite's first workload.

    Args:
        variant: The variant that the suite has built.
        actions: The actions that the service's client can perform.
    """

    def __init__(
        self,
        service: Service,
        make_tactics: Callable[[Planner], object],
        variant: Variant,
        *,
        name: str,
        reference: str,
        model: Model[Any],
        actions: frozenset[str],
    ) -> None:
        super().__init__(
            service, make_tactics, name=name, reference=reference, model=model, actions=actions, is_strict=True
        )
        self._workloads: Mapping[str, Any] = variant.workloads
        self._sampled = next(iter(variant.workloads.values()))

    @override
    def list_steps(self, cluster: Cluster, request: PlanRequest, check: CheckProbe | None = None) -> None:
        """Return None, because a suite has no trials."""

    @override
    def choose_style(self, request: PlanRequest) -> str:
        return choose_style(request)

    @override
    def finish_styled(self, plan: Plan, timing: ServiceTiming) -> Plan:
        return plan

    @override
    def fill(self, request: PlanRequest, frame: Frame, measured: ClusterMeasurement) -> Plan:
        """Return the plan as the suite's workload adjusts it to the time scale of the service."""
        timing = measured.timing
        plan = order_links(request, add_operations(request, frame))
        plan = replace(plan, settings={**plan.settings, TIME_SCALE: max(timing.scale_ns, timing.startup_ns)})
        plan = self._workloads[request.workload].adjust(plan, frame.kinds)
        added = fault_settings(plan.seed, plan.profile, ",".join(self._service.faults))
        if OPTIONAL_POWER_LOSS in added:  # in every plan, because a suite's claims expect a crash to lose unsynced data
            added["power_loss"] = True
        plan = replace(plan, settings={**plan.settings, **added})
        return self._with_environment(plan, measured.python)

    def _draw_operations(
        self,
        plan: Plan,
        rng: SeededRng,
        *,
        clients: int,
        begin_ns: int = 0,
        moments: Sequence[int] = (),  # noqa: ARG002  # samples have no faults
        requests: Sequence[Request] = (),  # noqa: ARG002
        steps: int = 0,  # noqa: ARG002
        given: Sequence[PlannedOperation] = (),  # noqa: ARG002
    ) -> list[PlannedOperation]:
        stage = Stage(
            nodes=plan.node_ids,
            clients=clients,
            begin_ns=begin_ns,
            heal_ns=3 * SECOND,
            quiet_ns=4 * SECOND,
            final_ns=5 * SECOND,
            settings=plan.settings,
            intensity=SAMPLE_INTENSITY,
        )
        operations = list(self._sampled.operations(stage, rng))
        if missing := {each.action for each in operations} - self._actions:
            raise UsageError(
                f"the suite needs the action {min(missing)}; handle it in `perform`, and list it in the service's `actions`"
            )
        return operations


@dataclass(frozen=True)
class SuiteWorkload:
    """The workload of a suite, for a service. `SuitePlanner` lets the given one adjust each plan."""

    given_workload: Any

    @property
    def minimum(self) -> Mapping[str, int]:
        """The operations that must succeed under faults for a run to count."""
        return dict(self.given_workload.minimum)

    @property
    def actions(self) -> Sequence[str]:
        """The actions that must succeed in some run."""
        return getattr(self.given_workload, "actions", ())

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """Return the operations of the suite."""
        return list(self.given_workload.operations(stage, rng))
