"""The base class of nodes and clients in the exhaustive search, which has no global clock and takes one step at a time."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Hashable, Iterator
from dataclasses import dataclass, field
from typing import Any, Final, TypeAlias

from msgspec.structs import replace

from ...histories.errors import UpheldError, UsageError, set_occasion
from ...histories.event import Event
from ...histories.node_error import NodeError
from ...histories.trace import SIMULATOR_KINDS, Note
from ...impl.node import SECOND, Context, Effect, Message, RecordingOutbox
from ...usercode.blame import add_context, is_stop
from ..plan import Plan
from ..randomness import SeededRng, stream
from ..simulator.kernel import locate_error
from ..simulator.messages import require_immutable
from ..simulator.node_errors import describe_error, describe_input
from ..simulator.notes import freeze_note
from ..system import Variant
from .schedule import Envelope, Move
from .snapshot import snapshot

Observation: TypeAlias = Note | Event
"""What checkers observe: a trace note or a history event."""

INCARNATION_OFFSET_NS: Final = 86_400 * SECOND
"""The offset between the clocks of successive incarnations."""


@dataclass
class Reaction:
    """The externally visible effects of one step.

    Attributes:
        sent: The messages sent.
        observations: The notes and events, in order.
        syncs: The number of disk syncs in the handler.
        findings: The exceptions raised by the node or client under test.
        errors: The same exceptions as records.
    """

    sent: list[Envelope] = field(default_factory=list)
    observations: list[Observation] = field(default_factory=list)
    syncs: int = 0
    findings: list[str] = field(default_factory=list)
    errors: list[NodeError] = field(default_factory=list)


class _Outbox(RecordingOutbox):
    """An outbox that checks and freezes a note at once, so that a mistake is located at the user's line."""

    def note(self, kind: str, /, *facts: Any, **fields: Any) -> None:
        self.effects.append(Effect("note", (kind, *freeze_note(kind, facts, fields))))


@dataclass
class TimerClock:
    """A clock that advances only when one of its owner's timers fires, by that timer's delay."""

    now_ns: int = 0

    def wall_ns(self) -> int:
        return self.now_ns

    def monotonic_ns(self) -> int:
        return self.now_ns


class Actor(ABC):
    """A node or client across all its incarnations.

    Attributes:
        name: The name in plans, such as n1 or c0.
        address: The address of the current incarnation.
        clock: The clock of the current incarnation.
    """

    def __init__(self, name: str, plan: Plan, variant: Variant) -> None:
        self.name = self.address = name
        self.clock = TimerClock()
        self._plan, self._variant = plan, variant
        self._instance: Any = None
        self._incarnations = 0
        self._timers: dict[str, int] = {}
        self._out, self._reaction = _Outbox(), Reaction()
        self._factory: Any = None

    def fresh_copy(self) -> Actor:
        """Return a new copy of this actor that has not been started."""
        return type(self)(self.name, self._plan, self._variant)

    def start(self) -> Reaction:
        """Start the first incarnation."""
        self._start_incarnation()
        return self._reaction

    def moves(self) -> Iterator[Move]:
        """Yield the enabled steps other than message deliveries."""
        return (Move("fire", self.address, name=name) for name in sorted(self._timers))

    def is_enabled(self, move: Move) -> bool:
        """Return whether `move` is enabled, ignoring any crash within it."""
        return replace(move, crash_in_sync=0) in self.moves()

    def take(self, move: Move, message: Message | None = None) -> Reaction:
        """Take a local step, or deliver `message`."""
        self._reaction = Reaction()
        if move.do == "fire":
            self.clock.now_ns += self._timers.pop(move.name)
            self._handle(move, "on_timer", move.name)
        elif move.do == "deliver":
            self._handle(move, "on_message", move.peer, message)
        else:
            self._take(move)
        return self._reaction

    def state(self) -> Hashable | None:
        """Return a snapshot of all state that affects future steps. The clock and RNG count if the instance refers to them."""
        fields = (self._instance, self._incarnations, sorted(self._timers.items()), self._durable_state())
        return snapshot(fields, without=(self._out, self._plan.settings))

    def _create_code(self, factory: Any, **context_fields: Any) -> None:
        self._incarnations += 1
        self._instance, self._timers, self._out, self._factory = None, {}, _Outbox(), factory
        self.clock = TimerClock((self._incarnations - 1) * INCARNATION_OFFSET_NS)
        rng = SeededRng(stream(self._plan.seed, "dice", f"{self.name}/{self._incarnations}"))
        context = Context(
            self.address, self._plan.node_ids, self.clock, rng, settings=self._plan.settings, **context_fields
        )
        try:
            self._instance = self._construct(factory, context)
        except BaseException as error:  # noqa: BLE001  # any exception in a factory is a finding
            self._note("crash", self._record_finding(error, "on_start"))

    def _construct(self, factory: Any, context: Context) -> Any:
        return factory(context)

    def _handle(self, move: Move | None, handler: str, *arguments: Any) -> None:
        """Call a handler and apply its effects, up to the crash if there is one."""
        if self._instance is None:
            return
        out, reason, crash_at_sync = self._out, "", move.crash_in_sync if move else 0
        try:
            getattr(self._instance, handler)(*arguments, out)
        except BaseException as error:  # noqa: BLE001  # any exception in a handler is a finding
            reason, crash_at_sync = self._record_finding(error, handler, *arguments), 1
        effects, out.effects = out.effects, []
        syncs = [index for index, effect in enumerate(effects) if effect.name == "sync"]
        for effect in effects[: syncs[crash_at_sync - 1]] if 0 < crash_at_sync <= len(syncs) else effects:
            if out is self._out:  # a crash replaces the outbox
                self._apply_effect(effect, move)
        if crash_at_sync and out is self._out:
            self._crash(reason or "crash", restarts=move is not None)

    def _apply_effect(self, effect: Effect, move: Move | None) -> None:
        match effect.name, effect.arguments:
            case "send", (to, message):
                require_immutable(type(message))
                self._reaction.sent.append(Envelope(self.address, to, message))
            case "set_timer", (name, delay_ns):
                if type(delay_ns) is not int or delay_ns < 0:
                    raise UsageError(
                        f"{self.name} sets timer {name!r} to {delay_ns!r}; use a non-negative int of nanoseconds"
                    )
                self._timers[name] = delay_ns
            case "cancel_timer", (name,):
                self._timers.pop(name, None)
            case "note", (kind, facts, fields):
                self._reaction.observations.append(Note(0, self.address, kind, facts, fields, kind in SIMULATOR_KINDS))
            case _:
                self._apply_own_effect(effect, move)

    def _note(self, kind: str, *facts: str) -> None:
        self._reaction.observations.append(Note(0, self.address, kind, facts))

    def _record_finding(self, error: BaseException, handler: str, *arguments: Any) -> str:
        if isinstance(error, UpheldError):
            add_context(error, self.address)
        if isinstance(error, UpheldError) or is_stop(error):
            raise error
        set_occasion(error, describe_input(handler, *arguments))
        self._reaction.errors.append(describe_error(self.address, error, self._factory))
        self._reaction.findings.append(f"{type(error).__name__}: {error} ({locate_error(error)})")
        return f"{type(error).__name__} at {locate_error(error)}"

    @abstractmethod
    def _start_incarnation(self) -> None:
        """Create a new instance of the code."""

    @abstractmethod
    def _take(self, move: Move) -> None:
        """Take a step that is specific to this kind of actor."""

    @abstractmethod
    def _apply_own_effect(self, effect: Effect, move: Move | None) -> None:
        """Apply an effect that is specific to this kind of actor."""

    @abstractmethod
    def _crash(self, reason: str, *, restarts: bool) -> None:
        """End the current incarnation."""

    @abstractmethod
    def _durable_state(self) -> Any:
        """Return the state that survives a crash."""
