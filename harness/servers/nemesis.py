"""Begins and ends the faults of a plan in real time, and records them in the history."""

from __future__ import annotations

import sched
from bisect import bisect_left
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Final

from ...histories.event import NOTHING, Kind
from ...histories.values import Map
from ...impl.node import MS
from ..plan import Fault
from ..simulator.nemesis import fault_targets
from .clients import ClientContext
from .faults import STOPPING, reported_name
from .network import Effect, EndFault
from .probes import Probes, ReadBack

POLL_INTERVAL_NS: Final = 50 * MS
NOT_ENDED: Final = Effect(fired=False)


@dataclass
class InjectedFault:
    """A fault as it was injected, with its resolved targets.

    Attributes:
        begin_ns, end_ns: The times at which upheld began to inject it, and had ended it.
        effect: What it did, once it has ended.
        in_force_ns: The times between which it was fully in force.
        name: Its name in verdicts.
        log_sizes: The size of each node's log at `begin_ns`.
        follows_write: Whether an acknowledged write triggered it.
    """

    fault: Fault
    begin_ns: int
    end_ns: int = 0
    effect: Effect = NOT_ENDED
    in_force_ns: tuple[int, int] = (0, 0)
    name: str = ""
    follows_write: bool = False
    log_sizes: dict[str, int] = field(default_factory=dict)


class Nemesis:
    """Injects faults from the calling thread, so each waits until an earlier one has begun or ended.

    With `probes`, writes are held back from each restart until the latest ones have been read back.

    Attributes:
        faults: The injected faults, in order of their start.
        is_timed_active: Whether a timed fault is being injected or is in force.
    """

    def __init__(
        self,
        context: ClientContext,
        probes: Probes | None,
        sleep: Callable[[float], None],
        on_begin: Callable[[], None],
    ) -> None:
        self.faults: list[InjectedFault] = []
        self.is_timed_active = False
        self._targets, self._recorder, self._now_ns = context.targets, context.recorder, context.now_ns
        self._probes, self._recovery_ns, self._on_begin = probes, context.recovery_ns, on_begin
        self._scheduler = sched.scheduler(context.now_ns, sleep)
        self._active: dict[int, EndFault] = {}

    @property
    def is_active(self) -> bool:
        """Whether a fault is in force."""
        return bool(self._active)

    def inject(self, faults: Sequence[Fault], start_ns: int, heal_ns: int) -> None:
        """Inject the faults at their times after `start_ns`, and return when all have ended, by `heal_ns`.

        With probes, the time that it takes to inject a fault does not shorten it. It still ends before the next one is due,
        unless they were planned to overlap.
        """
        starts_ns = sorted(start_ns + (each.at_ns or 0) for each in faults) if self._probes else []
        for fault in faults:
            at_ns = start_ns + (fault.at_ns or 0)
            following = bisect_left(starts_ns, at_ns + (fault.undo_after_ns or heal_ns))
            is_followed = following < len(starts_ns) and fault.fault != "clock-step"
            end_by_ns = starts_ns[following] if is_followed else heal_ns
            self._scheduler.enterabs(at_ns, 1, self._begin_timed, (fault, heal_ns, end_by_ns))
        self._scheduler.run()

    def abandon(self) -> None:
        """End the faults of a run that ended early. Errors are dropped, since the run's own is the one to report."""
        for number in list(self._active):
            with suppress(Exception):
                self.end(number)

    def _begin_timed(self, planned: Fault, heal_ns: int, end_by_ns: int) -> None:
        fault = self._targets.resolve_targets(planned)
        if self._now_ns() > heal_ns:
            detail = "it came too late, because an earlier fault or the search for the leader took too long"
            self._add(planned, fault).effect = Effect(fired=False, detail=detail)
            return
        self.is_timed_active = True
        number = self.begin(planned, fault)
        lasts_ns = heal_ns if fault.undo_after_ns is None or fault.fault == "clock-step" else fault.undo_after_ns
        since_ns = self._now_ns() if self._probes else self.faults[number].begin_ns
        self._scheduler.enterabs(min(end_by_ns, since_ns + lasts_ns), 0, self._end_timed, (number,))

    def _end_timed(self, number: int) -> None:
        fault = self.faults[number].fault
        if self._probes and fault.fault in STOPPING - {"pause"}:
            self._probes.hold_writes()
            reads, deadline_ns = self._probes.read_back(self._targets.nodes), self._now_ns() + self._recovery_ns
            self._scheduler.enter(0, 2, self._release_once_read, (self._probes, reads, fault, deadline_ns))
        self.end(number)
        self.is_timed_active = self.is_active

    def _release_once_read(self, probes: Probes, reads: ReadBack, fault: Fault, deadline_ns: int) -> None:
        """During another fault, any node's answer is enough, because that fault needs writes and may silence a node."""
        if reads.is_closed:  # a later restart has taken over
            return
        if reads.is_complete(() if self._active else fault.nodes) or self._now_ns() > deadline_ns:
            probes.release()
        else:
            self._scheduler.enter(POLL_INTERVAL_NS, 2, self._release_once_read, (probes, reads, fault, deadline_ns))

    def _add(self, planned: Fault, fault: Fault) -> InjectedFault:
        sizes = {server.name: server.log.stat().st_size for server in self._targets.servers}
        injected = InjectedFault(fault, self._now_ns(), self._now_ns(), name=reported_name(planned), log_sizes=sizes)
        self.faults.append(injected)
        return injected

    def begin(self, planned: Fault, fault: Fault, *, follows_write: bool = False) -> int:
        """Inject `fault`, which is `planned` with its targets resolved, and return its index in `faults`."""
        number, injected = len(self.faults), self._add(planned, fault)
        self._record(fault.fault, fault)
        self._active[number] = self._targets.begin(fault)
        injected.in_force_ns, injected.follows_write = (self._now_ns(), 0), follows_write
        self._on_begin()
        return number

    def end(self, number: int) -> None:
        """End the fault with this index."""
        injected = self.faults[number]
        injected.in_force_ns = injected.in_force_ns[0], self._now_ns()
        injected.effect = self._active.pop(number)()
        injected.end_ns, fault = self._now_ns(), injected.fault
        if fault.fault != "clock-step":
            self._record(f"undo-{fault.fault}", fault)

    def _record(self, action: str, fault: Fault) -> None:
        extra = Map({"one_way": True}) if fault.one_way else NOTHING
        self._recorder.event("nemesis", Kind.INFO, action, value=fault_targets(fault), extra=extra)
