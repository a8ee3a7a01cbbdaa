"""The two kinds of actor: a node with its disk, and a client with its operations."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from ...histories.errors import UsageError
from ...histories.event import MISSING, Event, Kind
from ...histories.session_names import name_session
from ...histories.values import Value, freeze, identity, to_json
from ...impl.node import Effect, Invocation
from ..plan import Plan
from ..simulator.client_session import resolve
from ..simulator.disk import NodeDisk
from ..system import Variant
from .actor import Actor
from .schedule import ANY_NODE, Move


class NodeActor(Actor):
    """A node. It restarts immediately after a crash, because being down is indistinguishable from taking no steps."""

    def __init__(self, name: str, plan: Plan, variant: Variant) -> None:
        super().__init__(name, plan, variant)
        self._disk = NodeDisk(0)

    def moves(self) -> Iterator[Move]:
        yield from super().moves()
        yield Move("crash", self.address)

    def _start_incarnation(self) -> None:
        self._note("restart" if self._incarnations else "start")
        self._create_code(self._variant.node_factory, stored=self._disk.stored)
        self._handle(None, "on_start")

    def _take(self, move: Move) -> None:
        self._crash(move.do, restarts=True)

    def _apply_own_effect(self, effect: Effect, move: Move | None) -> None:
        match effect.name:
            case "store":
                self._disk.store(*effect.arguments)
            case "erase":
                self._disk.erase(*effect.arguments)
            case "sync":
                self._disk.flush()
                self._reaction.syncs += move is not None

    def _crash(self, reason: str, *, restarts: bool) -> None:
        if self._instance is not None:
            self._note("crash", reason)
        self._disk.crash()
        self._instance, self._timers = None, {}
        if restarts:
            self._start_incarnation()

    def _durable_state(self) -> Any:
        return self._disk.state


class ClientActor(Actor):
    """A client with its operations. After an indeterminate operation it continues with a new process and address."""

    def __init__(self, name: str, plan: Plan, variant: Variant) -> None:
        super().__init__(name, plan, variant)
        self._number = int(name.removeprefix("c"))
        self._remaining = [each for each in plan.operations if each.client == self._number]
        self._pending: Invocation | None = None
        self._observed: dict[Any, Value] = {}

    def moves(self) -> Iterator[Move]:
        """Yield the timers and the next operation. The last operation is never abandoned, as it can stay pending."""
        yield from super().moves()
        if self._remaining and self._pending:
            yield Move("give-up", self.address)
        elif self._remaining:
            planned = self._remaining[0]
            body = ", ".join(to_json(freeze(part)) for part in (planned.key, planned.argument) if part is not None)
            for node in self._plan.node_ids if planned.node == ANY_NODE else (planned.node,):
                yield Move("invoke", self.address, node, planned.action, body)

    def _start_incarnation(self) -> None:
        self.address = f"{self.name}.{self._incarnations + 1}" if self._incarnations else self.name
        self._create_code(self._variant.client)

    def _take(self, move: Move) -> None:
        if move.do == "give-up":
            self._give_up("timeout")
            return
        planned = self._remaining.pop(0)
        key = freeze(planned.key)
        argument = resolve(planned.argument, self._observed.get(identity(key)))
        self._pending = Invocation(planned.action, key, argument, move.peer)
        self._record(Kind.INVOKE, value=MISSING if argument is None else argument, node=move.peer or None)
        self._handle(move, "on_invoke", self._pending)

    def _apply_own_effect(self, effect: Effect, move: Move | None) -> None:
        if effect.name != "complete" or self._pending is None:
            return
        outcome, result = effect.arguments[0], freeze(effect.arguments[1])
        node = move.peer if move and move.do == "deliver" else None
        match outcome:
            case "ok":
                self._record(Kind.OK, value=result, node=node)
                if result is not None and not isinstance(result, bool):
                    self._observed[identity(self._pending.key)] = result
            case "fail":
                self._record(Kind.FAIL, error=result, node=node)
            case "info":
                self._give_up(result)
            case _:
                raise UsageError(f"{self.name} completes an operation with {outcome!r}; use ok, fail or info")
        self._pending = None

    def _crash(self, reason: str, *, restarts: bool) -> None:  # noqa: ARG002  # a client is always replaced
        self._note("crash", reason)
        self._give_up("the client crashed")

    def _give_up(self, reason: Value) -> None:
        self._record(Kind.INFO, error=reason)
        self._pending = None
        self._start_incarnation()

    def _record(self, kind: Kind, **fields: Any) -> None:
        if self._pending is not None:
            clients = max(each.client for each in self._plan.operations) + 1
            session = name_session(self._number, 1 if self._variant.keeps_sessions else self._incarnations)
            fields |= {"action": self._pending.action, "key": self._pending.key, "session": session}
            self._reaction.observations.append(
                Event(process=self._number + (self._incarnations - 1) * clients, kind=kind, **fields)
            )

    def _durable_state(self) -> Any:
        return len(self._remaining), self._pending, self._observed


def actors_of(plan: Plan, variant: Variant) -> list[Actor]:
    """Return all nodes and clients of a plan, not yet started."""
    clients = sorted({each.client for each in plan.operations})
    nodes = [NodeActor(name, plan, variant) for name in plan.node_ids]
    return [*nodes, *(ClientActor(f"c{number}", plan, variant) for number in clients)]
