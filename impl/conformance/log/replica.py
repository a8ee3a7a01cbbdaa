"""Joins the reported state, the disk and the service of one core."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from msgspec import UNSET

from ...node import Context, Message, NodeId, Outbox
from .disk import LogDisk
from .observer import Observer
from .reports import Duties, InvalidEffectError, Report
from .service import Service


class Replica:
    """What upheld keeps for a core from its start to its crash.

    Attributes:
        disk: None if the core uses the disk itself.
        snapshot_index: The index of the store when it was last captured or loaded.
        captured: The index and the data of each snapshot that the core is about to get.
        sends: The number of messages that the core has sent.
        unreported: The fields that upheld needs for its own jobs, and that the core has not reported yet.
    """

    def __init__(self, context: Context, duties: Duties) -> None:
        self.duties = duties
        self._peers = context.peers
        self.observer = Observer(context.id, applies=duties.applies, is_new=not context.stored)
        self.service = Service(context)
        self.disk = None if duties.persists else LogDisk(context.stored)
        self._held: list[Callable[[], None]] = []
        self.captured: list[tuple[int, str]] = []
        self.sends = self.snapshot_index = self._delivered = 0
        self.unreported = set() if duties.persists else {"term", "vote", "entries"}
        if not duties.applies:
            self.unreported |= {"entries", "commit"}

    def update(self, report: Report, out: Outbox, *, is_saved: bool = False) -> None:
        """Save a report if that is upheld's job, record its notes, and apply what it commits."""
        difference = self.observer.log.update(report)
        if self.disk and not is_saved:
            self.disk.save(report, self.observer.log, difference, out)
        self.observer.observe(report, difference, out)
        if not self.duties.applies:
            self._deliver(out)

    def apply(self, index: int, command: str | None, out: Outbox) -> None:
        term = self.observer.entry_terms.get((index, command))
        self.service.apply(index, term, command, out, has_led=term in self.observer.led_terms)

    def load(self, data: str, out: Outbox) -> None:
        self.service.load(data, out)
        self.snapshot_index = self.service.store.index

    def capture(self) -> None:
        self.snapshot_index = self.service.store.index
        self.captured.append((self.snapshot_index, self.service.store.encode()))

    def send(self, to: NodeId, message: Message, out: Outbox) -> None:
        self.sends += 1
        if not self.disk:
            self.observer.observe_send()
        may_have_joined = self.observer.members is not UNSET and isinstance(to, str)
        if isinstance(message, Message) and (to in self._peers or may_have_joined):
            self.after_reports(partial(out.send, to, message))
        else:
            out.send(to, message)  # it raises, while the core's line is still on the stack

    def after_reports(self, effect: Callable[[], None]) -> None:
        """Perform an effect. If upheld saves the state, wait for the step's end, since a later report may need a sync."""
        if self.disk:
            self._held.append(effect)
        else:
            effect()

    def finish_step(self, out: Outbox) -> None:
        if self.unreported and self.sends:
            raise InvalidEffectError(
                f"the core has sent a message, but has not reported {', '.join(sorted(self.unreported))}; report the "
                "whole state at each start, or set `persists` and `applies` and do those jobs yourself"
            )
        for effect in self._held:
            effect()
        self._held.clear()
        self.observer.finish_step(out)

    def describe(self) -> dict[str, object]:
        """Return a copy of the reported state and the store, for the debugger."""
        observer, store = self.observer, self.service.store
        state = {name: getattr(observer, name) for name in ("term", "vote", "leader", "commit", "members")}
        state.update(match=dict(observer.match), snapshot=observer.log.snapshot[:2], log=dict(observer.log.entries))
        state.update(applied=store.index, values=dict(store.values))
        return {name: value for name, value in state.items() if value is not UNSET}

    def _deliver(self, out: Outbox) -> None:
        log = self.observer.log
        if log.snapshot.last_index > self._delivered:
            self.load(log.snapshot.data or "", out)
            self._delivered = log.snapshot.last_index
        while self._delivered < min(self.observer.committed, log.last_index):
            self._delivered += 1
            self.apply(self._delivered, log.entries[self._delivered][1], out)
