"""Chooses the operations of a service's probe runs, makes these runs once per command, and keeps their results."""

from __future__ import annotations

import dataclasses
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from msgspec.structs import replace

from ....histories.errors import UsageError
from ....histories.event import Kind
from ....histories.trace import Note
from ....impl.node import SECOND
from ....specs.model import acknowledgements
from ...commands.addresses import parse_addresses
from ...plan import Interpreter, Phases, Plan, PlannedOperation, write_plan
from ...randomness import SeededRng, stream
from ...simulator.run import Run, run_plan
from ...styles.calibration import known_calibrations, measure_once
from ...system import System
from ..definition import Service, cluster_of, targets_among
from ..host import ServiceHost
from .probing import COMMAND_ADVICE, USUAL_ADVICE, Probe, ServiceTiming

SAMPLE_SEEDS: Final = 8
SAMPLES_PER_ACTION: Final = 2


class _Measurement(NamedTuple):
    """All that a planner learns from the probe runs, so that one in another process need not repeat them."""

    timing: ServiceTiming
    packages: frozenset[str]
    failing_probes: tuple[Plan, ...]
    ports: Sequence[Note]


class Measurer:
    """Measures a service for its planner.

    Args:
        draw_operations: Returns the operations of one client for a plan without faults.
        with_environment: Returns a plan with the interpreter, the disks and the network of the service's machines.

    Attributes:
        tested_system: The system with whose calibrations the measurements are kept.
        failing_probes: The plans that measured the timing, and showed a mistake in the service.
    """

    def __init__(
        self,
        service: Service,
        system: System,
        host: ServiceHost,
        *,
        draw_operations: Callable[[Plan, SeededRng], Sequence[PlannedOperation]],
        with_environment: Callable[[Plan, Interpreter], Plan],
    ) -> None:
        self._service = service
        self._system = system
        self._host = host
        self._draw_operations = draw_operations
        self._with_environment = with_environment
        self.tested_system = system
        self.failing_probes: list[Plan] = []

    def timing(self, plan: Plan) -> ServiceTiming:
        """Return the timing of the service with the size and the settings of this plan."""
        empty = self._empty_plan(plan.nodes, plan.settings, Interpreter(self._service.hash_seed, extended_sharing=True))

        def measure() -> _Measurement:
            parse_addresses(self._service.addresses, plan.node_ids)  # the run may have fewer nodes than the service
            crashable = [node for node in plan.node_ids if node not in self._service.never_crash]
            probe = self._probe(empty)
            timing = probe.measure(crashable)
            if self._host.is_strict:
                _require_suite_client(probe, timing)
            ports = probe.observe_ports(timing)
            return _Measurement(timing, frozenset(self._host.packages), tuple(self.failing_probes), ports)

        measured = measure_once(known_calibrations(self.tested_system), write_plan(empty).decode(), measure)
        self._host.packages.update(measured.packages)
        self.failing_probes += [each for each in measured.failing_probes if each not in self.failing_probes]
        self._host.calm_ports[plan.nodes] = measured.ports
        return measured.timing

    def warm_up(self, python: Interpreter) -> None:
        self._probe(self._empty_plan(self._service.nodes, self._service.settings, python)).start_up()

    def _empty_plan(self, nodes: int, settings: Mapping[str, Any], python: Interpreter) -> Plan:
        phases = Phases(3 * SECOND, 5 * SECOND, 6 * SECOND)
        plan = Plan(system=self._system.name, nodes=nodes, settings=dict(settings), phases=phases)
        return self._with_environment(plan, python)

    def _run_probe(self, plan: Plan, **options: Any) -> Run:
        run = run_plan(plan, self._system, **options)
        if any(error.is_failure for error in run.errors):
            self.failing_probes.append(plan)
        return run

    def _probe(self, plan: Plan) -> Probe:
        """Return a probe whose samples have writes before reads, because a read may fail or block without data."""
        counts, updates = Counter[str](), {} if self._host.model is None else acknowledgements(self._host.model)
        samples: dict[tuple[int, bool, str], PlannedOperation] = {}
        for seed in range(SAMPLE_SEEDS):
            for each in self._draw_operations(plan, SeededRng(stream(seed, "samples"))):
                counts[each.action] += 1
                if counts[each.action] <= SAMPLES_PER_ACTION:
                    samples[counts[each.action], each.action not in updates, each.action] = each
        ordered = [samples[key] for key in sorted(samples)]
        if self._service.workload is None:
            ordered = [replace(each, key=ordered[0].key) if each.key and ordered[0].key else each for each in ordered]
        return Probe(
            run=self._run_probe,
            plan=plan,
            samples=ordered,
            targets=targets_among(self._service, plan.node_ids),
            scale_ns=round((self._service.time_scale or 0) * SECOND),
            advice=COMMAND_ADVICE if cluster_of(self._service) else USUAL_ADVICE,
        )


def _require_suite_client(probe: Probe, timing: ServiceTiming) -> None:
    """Raise `UsageError` unless `perform` does what a conformance suite needs."""
    if ignored := probe.uncontacted_nodes(timing):
        raise UsageError(
            f"`perform` sent nothing to {ignored[0]} for a call that named it; the suite chooses the node of each "
            "operation, so contact `call.node` first"
        )
    if probe.samples[0].action == "txn" and not _can_append(probe):
        raise UsageError(
            'the suite needs the step ["append", key, element]; make `perform` add the element to the key\'s list, '
            "and return the whole list for a read"
        )


def _can_append(probe: Probe) -> bool:
    """Return whether a transaction with an append succeeds, and does not treat it as a write."""
    sample = replace(probe.samples[0], argument=(("append", 0, 1), ("r", 0, None)))
    operations = dataclasses.replace(probe, samples=[sample]).start_up().evidence.history.operations
    return any(each.outcome is Kind.OK and each.result != (("append", 0, 1), ("r", 0, 1)) for each in operations)
