"""The probe of a service without clients. Nothing can poll it, so it has started once its nodes stay up."""

from __future__ import annotations

from typing import Self

from msgspec.structs import replace

from ....histories.evidence import Evidence
from ....impl.node import SECOND
from ...plan import Delay, Phases
from ...simulator.node_errors import first_programming_error
from ...simulator.run import Run
from ..diagnostics import UNREADY
from ..processes.start_watch import watching_start
from .polling import run_until
from .probing import ALL_DOWN_WAIT_NS, STARTUP_WAITS_NS, Probe, ServiceTiming
from .start_failures import have_others_tried


class ClientlessProbe(Probe):
    """Runs the nodes without faults for longer and longer, until none is down and the cluster is ready."""

    @watching_start()
    def start(self) -> Self:
        for wait_ns in sorted({*STARTUP_WAITS_NS, self._longest_wait_ns}):
            if wait_ns < ALL_DOWN_WAIT_NS:  # a node may still be about to crash
                continue
            plan = replace(self.plan, phases=Phases(wait_ns, wait_ns, wait_ns, wait_ns))
            self.startup = self.polled = run_until(plan, self.system, self._has_failed)
            evidence = self.startup.evidence
            if _has_programming_error(evidence) or self._works(evidence) or self._stays_down(evidence, wait_ns):
                break
        return self

    def measure_startup(self, *, is_patient: bool) -> ServiceTiming:  # noqa: ARG002  # no call waits for the start
        self._require_working()
        evidence = self.startup.evidence
        readiness = [note for note in evidence.diagnostics if note.kind == UNREADY]
        startup_ns = STARTUP_WAITS_NS[0] + max(note.time for note in [*readiness, *evidence.trace.of_kind("start")])
        return ServiceTiming(startup_ns, Delay().max_ns, self.scale_ns or max(SECOND, startup_ns))

    def nodes_to_restart(self) -> list[str]:
        return []

    def stay_calm(self, timing: ServiceTiming) -> Run:  # noqa: ARG002  # the start is such a run
        return self.startup

    def _has_failed(self, evidence: Evidence) -> bool:
        return have_others_tried(evidence) if _has_programming_error(evidence) else self._is_stuck(evidence)

    def _failing_actions(self, evidence: Evidence) -> list[str]:  # noqa: ARG002
        return []


def _has_programming_error(evidence: Evidence) -> bool:
    return first_programming_error(error for _, error in evidence.raised) is not None
