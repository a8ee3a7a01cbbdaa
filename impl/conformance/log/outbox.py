"""The effects of a core."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import msgspec
from msgspec import UNSET, UnsetType

from ...node import Key, Message, NodeId, Outbox, Value
from .replica import Replica
from .reports import InvalidEffectError, Natural, Report

__all__ = ["LogOutbox"]


class LogOutbox:
    """The outbox of a `LogCore`. It has the methods of an `Outbox`, and those for the log. Any handler may call any."""

    def __init__(self, replica: Replica, out: Outbox) -> None:
        self._replica, self._out = replica, out

    def report(self, /, **fields: Any) -> None:
        """Report the state, after its sync and before the messages that reveal it. An omitted field is unchanged.

        Args:
            **fields: Any of `term`, `vote`, `leader`, `snapshot`, `entries`, `first_index`, `commit`, `match`, `members`
                and `members_index`, as docs/suites/raft-log.md describes them.
        """
        report: Report = _checked(fields, Report, "the report")
        _check_addresses(report.vote, report.leader, *(report.match or ()), *(report.members or ()))
        duties = self._replica.duties
        if report.snapshot is not UNSET and report.snapshot.data is None and not (duties.applies and duties.persists):
            raise InvalidEffectError("`snapshot` lacks its data; give the index, the term and the data")
        self._replica.unreported.difference_update(fields)
        self._replica.update(report, self._out)

    def refuse(self, request: str, leader: NodeId | None = None) -> None:
        """Redirect the client of a command or of a read's context. This is safe even if the command is committed later."""
        _checked((request, leader), tuple[str, str | None], "refuse(request, leader)")
        _check_addresses(leader)
        leader = leader or self._replica.observer.leader or None
        self._use_store(self._replica.service.refuse, request, leader, self._out)

    def readable(self, context: str, index: int) -> None:
        """Have a read answered as soon as the entry at `index` is applied."""
        _checked((context, index), tuple[str, Natural], "readable(context, index)")
        self._use_store(self._replica.service.confirm_read, context, index, self._out)

    def apply(self, index: int, command: str | None) -> None:
        """Deliver a committed entry to the store. Entries without a command may be left out."""
        self._require("applies", "apply")
        _checked((index, command), tuple[int, str | None], "apply(index, command)")
        self._use_store(self._replica.apply, index, command or None, self._out)

    def load(self, data: str) -> None:
        """Replace the store with a snapshot, which may be the node's own at a start. Delivery resumes after it."""
        self._require("applies", "load")
        self._use_store(self._replica.load, _checked(data, str, "load(data)"), self._out)

    def capture(self) -> None:
        """Have `on_snapshot` called after this handler, with the store as it is now."""
        self._use_store(self._replica.capture)

    def send(self, to: NodeId, message: Message, /) -> None:
        """Send a message to another core."""
        self._replica.send(to, message, self._out)

    def set_timer(self, name: str, delay_ns: int, /) -> None:
        """Schedule `on_timer(name)`, replacing any timer of that name."""
        self._out.set_timer(name, delay_ns)

    def cancel_timer(self, name: str, /) -> None:
        """Cancel the named timer, if it is set."""
        self._out.cancel_timer(name)

    def store(self, key: Key, value: Value | Message, /) -> None:
        """Write a value to the disk."""
        self._require("persists", "store")
        self._out.store(key, value)

    def erase(self, key: Key, /) -> None:
        """Remove a key from the disk."""
        self._require("persists", "erase")
        self._out.erase(key)

    def sync(self) -> None:
        """Make all earlier writes durable. Later effects wait for it."""
        self._require("persists", "sync")
        self._out.sync()

    def note(self, kind: str, /, *facts: Value, **fields: Value) -> None:
        """Record a note. `voted` and `leads` can take the place of the fields `vote` and `leader`, and may repeat."""
        match kind, facts:
            case "voted", (int(term), str(candidate)):
                self._replica.observer.observe_vote(term, candidate, self._out)
            case "leads", (int(term),):
                self._replica.observer.observe_victory(term, self._out)
            case _:
                self._out.note(kind, *facts, **fields)

    def _use_store(self, effect: Callable[..., None], *arguments: object) -> None:
        """Perform an effect on the store or its clients. If `apply` must wait, all of them do, to keep their order."""
        if self._replica.duties.applies:
            self._replica.after_reports(partial(effect, *arguments))
        else:
            effect(*arguments)

    def _require(self, duty: str, effect: str) -> None:
        if not getattr(self._replica.duties, duty):
            raise InvalidEffectError(
                f"the effect `{effect}` needs `{duty}`; set it to true, or leave this job to upheld"
            )


def _check_addresses(*nodes: NodeId | UnsetType | None) -> None:
    for node in nodes:
        if node and not (node[0] == "n" and node[1:].isdigit()):
            raise InvalidEffectError(f"{node!r} is not the address of a node; use those of `peers`, such as 'n1'")


def _checked(value: object, kind: Any, name: str) -> Any:
    try:
        return msgspec.convert(value, kind)
    except msgspec.ValidationError as error:
        raise InvalidEffectError(f"{name} is invalid: {error}; see docs/suites/raft-log.md") from None
