"""The calls of a service: those of its own workload, of its model, or of its list of actions."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ....specs.model import Model
from ....specs.workloads.planning import PlannedOpening
from ...plan import PlannedOperation
from ...system import Stage
from ..description.definition import Service
from ..description.properties import numbers_calls
from .operations import draw_calls, draw_operations
from .turns import Request


class ServiceWorkload:
    """Draws the calls for a stage. The planner chooses the stage, because their times depend on the faults.

    Attributes:
        given_workload: The service's own workload, or None.
        has_few_final_calls: Whether the final calls end at the first success.
    """

    def __init__(
        self,
        service: Service,
        model: Model[Any] | None,
        actions: frozenset[str],
        *,
        has_final_writes: bool,
        compares_nodes: bool,
    ) -> None:
        self._model = model
        self._actions = actions
        self._has_final_writes = has_final_writes
        self._compares_nodes = compares_nodes
        self.given_workload = service.workload
        self.minimum: Mapping[str, int] = getattr(service.workload, "minimum", {})
        self.has_few_final_calls = numbers_calls(service) and not service.must_recover

    def operations(
        self,
        stage: Stage,
        rng: Any,
        *,
        moments: Sequence[int] = (),
        opening: PlannedOpening | None = None,
        requests: Sequence[Request] = (),
        given: Sequence[PlannedOperation] = (),
    ) -> list[PlannedOperation]:
        """Return all calls of a run. The keywords are those of `draw_operations`."""
        if self.given_workload is not None:
            return list(self.given_workload.operations(stage, rng))
        if self._model is None:
            return draw_calls(self._actions, stage, rng, moments, ends_at_success=self.has_few_final_calls)
        return draw_operations(
            self._model,
            self._actions,
            stage,
            rng,
            moments,
            has_final_writes=self._has_final_writes,
            compares_nodes=self._compares_nodes,
            opening=opening,
            requests=requests,
            given=given,
        )
