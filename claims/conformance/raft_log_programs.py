"""The log interface behind `--bin`: each handler of a core is an event, and each method of its outbox an effect."""

from __future__ import annotations

from typing import Any, Final

from msgspec.structs import asdict, replace

from ...harness.simulator.program_nodes import EFFECTS, ProgramNodes
from ...impl.conformance.log.core import LogCore
from ...impl.conformance.log.outbox import LogOutbox
from ...impl.conformance.log.reports import Duties, SavedLog
from ...impl.node import Context, Message, NodeId

LOG_EFFECTS: Final = (
    'a log also has ["report", {FIELD: VALUE, ...}], ["refuse", REQUEST, LEADER], ["readable", CONTEXT, INDEX], '
    '["apply", INDEX, COMMAND], ["load", DATA] and ["capture"]'
)


class ProgramCore(LogCore):
    """One incarnation of a core in the program `nodes`."""

    nodes: ProgramNodes

    def __init__(self, context: Context) -> None:
        self._node = self.nodes(context if self.persists else replace(context, stored={}))
        self._start_fields: dict[str, Any] = {}

    def follow_state(self) -> object:
        return self._node.follow_state()

    def on_restore(self, saved: SavedLog, /) -> None:
        self._start_fields = {"saved": saved}

    def on_start(self, out: LogOutbox, /) -> None:
        self._node.on_start(out, **self._start_fields)

    def on_message(self, sender: NodeId, message: Message, out: LogOutbox, /) -> None:
        self._node.on_message(sender, message, out)

    def on_timer(self, name: str, out: LogOutbox, /) -> None:
        self._node.on_timer(name, out)

    def on_tick(self, out: LogOutbox, /) -> None:
        self._node.on_event({"event": "tick"}, out)

    def on_propose(self, command: str, out: LogOutbox, /) -> None:
        self._node.on_event({"event": "propose", "command": command}, out)

    def on_read(self, context: str, out: LogOutbox, /) -> None:
        self._node.on_event({"event": "read", "context": context}, out)

    def on_change(self, node: NodeId, joins: bool, out: LogOutbox, /) -> None:  # noqa: FBT001  # part of the interface
        self._node.on_event({"event": "change", "node": node, "joins": joins}, out)

    def on_transfer(self, node: NodeId, out: LogOutbox, /) -> None:
        self._node.on_event({"event": "transfer", "node": node}, out)

    def on_snapshot(self, index: int, data: str, out: LogOutbox, /) -> None:
        self._node.on_event({"event": "snapshot", "index": index, "data": data}, out)


def core_class(nodes: ProgramNodes, duties: Duties) -> type[LogCore]:
    """Return the class of a program's cores, and let `nodes` accept their effects."""
    nodes.apply_other = _apply_log_effect
    return type(nodes.program_name, (ProgramCore,), {"nodes": nodes, **asdict(duties)})


def _apply_log_effect(effect: Any, out: LogOutbox) -> None:
    match effect:
        case ["report", dict(fields)]:
            out.report(**fields)
        case ["apply" | "readable" | "refuse", _, _] | ["load" | "refuse", _] | ["capture"]:
            getattr(out, effect[0])(*effect[1:])
        case _:
            raise ValueError(f"{EFFECTS}; {LOG_EFFECTS}")
