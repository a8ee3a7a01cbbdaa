"""Builds the record of steps from what a world reports. The simulator and the exhaustive search share it."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Mapping
from contextlib import nullcontext
from functools import partial
from traceback import walk_tb
from typing import Any, Final, NamedTuple

from ...histories.steps import (
    DAMAGED,
    ERASED,
    Change,
    Effect,
    EffectKind,
    Line,
    Raised,
    SentMessage,
    Step,
    StepKind,
    StepRecord,
)
from ...histories.trace import LIFECYCLE, Trace
from ...impl.node import Clock, Context, Invocation, Key, Message
from ...usercode.blame import is_programming_error, message_of
from ..simulator.disk import NodeDisk
from ..simulator.messages import message_kind
from ..simulator.node_errors import ReportedError
from ..simulator.program_nodes import ProgramNode
from ..simulator.stored_values import Freezer
from ..system import Variant
from .go_lines import GoSteps
from .memory import TEXT_WIDTH, describe
from .tracer import Position, Sources, Tracer, TracingSuspended

STEPS_MAX: Final = 50_000
CHANGES_MAX: Final = 500_000
VISITS_MAX: Final = 10_000_000
"""The record ends when it has this many steps or changes, or when its snapshots have visited this many objects."""


class Breakpoint(NamedTuple):
    """A step at which `enter(handler, *arguments)` is called in place of the handler, such as `Pdb().runcall`.

    `incarnation` is a node and the number of its `restart` steps so far. Its constructor is entered in the same way.
    """

    step: int
    enter: Callable[..., object]
    incarnation: tuple[str, int] | None = None

    @classmethod
    def at(cls, record: StepRecord, step: Step, enter: Callable[..., object]) -> Breakpoint:
        """Return the breakpoint for a step. That of a `start` includes the constructor, which runs some steps earlier."""
        incarnation = _incarnation_of(step.node, record.steps[: step.number])
        return cls(step.number, enter, incarnation if step.kind == "start" else None)


def _incarnation_of(node: str, steps: Iterable[Step]) -> tuple[str, int]:
    return node, sum(step.node == node and step.kind == "restart" for step in steps)


class Recorder:
    """The steps of a run in progress.

    Args:
        stop: If given, no lines and no memory are recorded, because the debugger needs the trace function.
        go: For Go nodes with goroutines, what finds their lines. No lines of Python are recorded then.

    Attributes:
        now: Returns the time of a new step.
        stop_run: Ends the run after the current event. It is called when the record is full.
        call: The handler call in progress, or None.
        partly_traced: The numbers of the calls that were not traced to their end.
    """

    def __init__(
        self, variant: Variant, stop: Breakpoint | None = None, *, is_timed: bool = True, go: GoSteps | None = None
    ) -> None:
        self.sources = Sources(variant)
        self.go = go
        self.breakpoint, self._is_timed = stop, is_timed
        self.stop_run: Callable[[], None] = lambda: None
        self.now: Callable[[], int] = lambda: 0
        self.steps: list[Step] = []
        self.messages: list[SentMessage] = []
        self.notes: list[Effect] = []
        self.line_lists: dict[tuple[Position, ...], int] = {}
        self.call: Step | None = None
        self.partly_traced: list[int] = []
        self.changes = self._events = 0
        self._next_events: tuple[int, ...] = ()
        self._synced: dict[str, dict[str, str]] = {}

    @property
    def is_full(self) -> bool:
        is_costly = self.changes >= CHANGES_MAX or self.sources.objects >= VISITS_MAX
        return self.breakpoint is None and (len(self.steps) >= STEPS_MAX or is_costly)

    def add(self, node: str, kind: StepKind, name: str = "", **fields: Any) -> Step:
        """Add a step, and return it."""
        step = Step(len(self.steps) + 1, self.now(), node, kind, printable(name), **fields)
        if kind in {"invoke", "timeout"} or name == "abandoned":
            step.events = self._next_events
        self._next_events = ()
        self.steps.append(step)
        if self.is_full:
            self.stop_run()
        return step

    def add_event(self, step: Step | None, *, is_linked: bool = True) -> None:
        """Link the next history event to a step. With None, it may announce the next step, as an invocation does."""
        if step is None:
            self._next_events = (self._events,) if is_linked else ()
        else:
            step.events += (self._events,)
        self._events += 1

    def read_disk(self, step: Step, disk: NodeDisk) -> None:
        """Record in `step` how the durable contents differ from those recorded, as after a torn write."""
        stored = {key_text(key): describe(value) for key, value in disk.stored.items()}
        stored |= dict.fromkeys(sorted(map(key_text, disk.damaged)), DAMAGED)
        known = self._synced.get(step.node, {})
        step.synced = {key: stored.get(key) for key in {**known, **stored} if stored.get(key) != known.get(key)}
        self._synced[step.node] = stored

    def persist(self, step: Step, writes: Mapping[str, str]) -> None:
        """Record in `step` that these writes have become durable."""
        known = self._synced.setdefault(step.node, {})
        for key, value in writes.items():
            step.synced[key], step.unsynced[key] = None if value == ERASED else value, None
            known[key] = value
            if value == ERASED:
                del known[key]

    def settle(self, index: int, *, dropped: str = "", is_last_copy: bool = True) -> None:
        """Record that a copy of a message was handled in the latest step, or was dropped for this reason."""
        message, number = self.messages[index], len(self.steps)
        if not dropped:
            message.fate, message.reason, message.deliveries = "delivered", "", (*message.deliveries, number)
        elif not message.deliveries and is_last_copy:
            message.fate, message.reason = "dropped", dropped
        if is_last_copy:
            message.gone = number

    def build(self, trace: Trace) -> StepRecord:
        """Return the record, given the trace of the run."""
        notes = (note for note in trace if not note.is_transport)
        indices = (index for index, note in enumerate(notes) if note.is_own or note.kind not in LIFECYCLE)
        for effect, index in zip(self.notes, indices, strict=False):
            effect.note = index
        if self.go:
            self.go.finish_run(self.steps, self.messages)
        return StepRecord(
            is_timed=self._is_timed,
            steps=tuple(self.steps),
            messages=tuple(self.messages),
            functions=tuple(self.go.functions.indices) if self.go else self.sources.functions(),
            line_lists=tuple(tuple(map(Line._make, lines)) for lines in self.line_lists),
        )


class WaitingEffect(NamedTuple):
    """An effect that has not been applied yet, and the call that made it."""

    effect: Effect
    step: Step


class RecordedCode:
    """Wraps one incarnation of a node or client, and records its calls. The world reports all else to it.

    The determinism guards identify the caller of a handler by its `address` and `clock`.

    Attributes:
        on_effect: Called before each effect is passed to the world's outbox.
        receive: Called in the step that handles a message, to return the index of that message.
        waiting: The effects that the world has not applied yet, oldest first.
        timers: The call that set each pending timer.
    """

    def __init__(self, recorder: Recorder, address: str, clock: Clock, *, has_disk: bool) -> None:
        self.address, self.clock, self.has_disk = address, clock, has_disk
        self.on_effect: Callable[[], None] = lambda: None
        self.receive: Callable[[], int] = lambda: 0
        self.waiting: deque[WaitingEffect] = deque()
        self.timers: dict[str, int] = {}
        self._recorder, self._tracer = recorder, Tracer(recorder.sources, is_node=has_disk)
        self._factory: object = None
        self._instance: Any = None
        self._outbox: RecordedOutbox | None = None
        self._unsynced: dict[str, str] = {}
        self._syncing: int | None = None
        self._latest: Step | None = None
        self._crash: Step | None = None

    def create(self, factory: Any, context: Context) -> RecordedCode:
        """Construct the user's object. The lines and changes of the constructor count toward the first call."""
        self._factory, stop = factory, self._recorder.breakpoint
        if stop and stop.incarnation and stop.incarnation == _incarnation_of(self.address, self._recorder.steps):
            factory = partial(stop.enter, factory)
        try:
            with self._tracer if stop is None and not self._recorder.go else nullcontext():
                self._instance = factory(context)
        except BaseException as error:
            self._finish(self._recorder.add(self.address, "start", raised=self._describe(error)))
            raise
        if isinstance(self._instance, ProgramNode) or (self.has_disk and self._recorder.sources.has_layer):
            self._tracer.watch(self._instance.follow_state())
        elif not self._recorder.sources.adapter:  # a host creates its adapter later
            self._tracer.watch(self._instance)
        return self

    # --- handlers

    def on_start(self, out: Any, /) -> None:
        self._call(self._recorder.add(self.address, "start"), "on_start", out)

    def on_invoke(self, invocation: Invocation, out: Any, /) -> None:
        arguments = ", ".join(describe(each) for each in (invocation.key, invocation.argument) if each is not None)
        step = self._recorder.add(self.address, "invoke", invocation.action)
        step.detail = f"{step.name}({arguments})"
        self._call(step, "on_invoke", out, invocation)

    def on_message(self, sender: str, message: Message, out: Any, /) -> None:
        step = self._recorder.add(self.address, "message")
        step.message = self.receive()
        sent = self._recorder.messages[step.message]
        step.name, step.cause = sent.kind, sent.step
        self._call(step, "on_message", out, sender, message)

    def on_timer(self, name: str, out: Any, /) -> None:
        step = self._recorder.add(self.address, "timer", name)
        step.cause, step.timers[step.name] = self.timers.pop(step.name, None), None
        self._call(step, "on_timer", out, name)

    def on_timeout(self, out: Any, /) -> None:
        self._call(self._recorder.add(self.address, "timeout"), "on_timeout", out)

    def _call(self, step: Step, name: str, out: Any, *arguments: Any) -> None:
        if self._outbox is None or self._outbox.out is not out:
            self._outbox = RecordedOutbox(self, out)
        recorder, handler = self._recorder, getattr(self._instance, name)
        recorder.call = self._latest = step
        constructor = self._tracer.handler if self._tracer.tree is None else None
        self._tracer.handler = None
        try:
            if recorder.breakpoint is None:
                with nullcontext() if recorder.go or isinstance(self._instance, ProgramNode) else self._tracer:
                    handler(*arguments, self._outbox)
            elif recorder.breakpoint.step == step.number:
                recorder.breakpoint.enter(handler, *arguments, self._outbox)
            else:
                handler(*arguments, self._outbox)
        except BaseException as error:
            step.raised = self._describe(error)
            raise
        finally:
            recorder.call, self._tracer.handler = None, self._tracer.handler or constructor
            self._finish(step)

    def _finish(self, step: Step) -> None:
        recorder, self._latest = self._recorder, step
        if recorder.breakpoint is not None:
            return
        lines, step.changes, is_complete = self._tracer.finish()
        if not is_complete:
            recorder.partly_traced.append(step.number)
        step.handler = self._tracer.handler
        step.ran = recorder.line_lists.setdefault(lines, len(recorder.line_lists)) if lines else None
        recorder.changes += len(step.changes)
        if recorder.go and self.has_disk:
            recorder.go.finish_call(step)
        if self._crash is not None:  # a fault was triggered during the call
            self._lose_memory(self._crash)

    def _describe(self, error: BaseException) -> Raised:
        line = None
        for frame, number in walk_tb(error.__traceback__):
            if traced := self._recorder.sources.by_id.get(id(frame.f_code)):
                line = Line(traced.function, number)
        if isinstance(error, ReportedError):
            message = printable(f"{error.record.message} ({error.record.location})")
            return Raised(error.record.type, message, line, error.record.is_programming_error)
        is_mistake = is_programming_error(error, self._factory)
        return Raised(type(error).__name__, printable(message_of(error)), line, is_mistake)

    # --- effects

    def emit(self, kind: EffectKind, name: str = "", *, sent: Message | None = None, **fields: Any) -> None:
        """Record a call of the outbox."""
        step = self._recorder.call or self._latest
        assert step is not None, "only a handler has an outbox"
        effect = Effect(kind, printable(name), line=self._tracer.current_line(sent), **fields)
        if self._recorder.go and self.has_disk:
            self._recorder.go.locate(effect, message_kind(sent) if sent else "")
        step.effects += (effect,)
        self.waiting.append(WaitingEffect(effect, step))
        if self._crash is None:
            self.on_effect()
        else:
            self._discard(self._crash)

    def emit_send(self, to: str, message: Message) -> None:
        messages, step = self._recorder.messages, self._recorder.call or self._latest
        assert step is not None, "only a handler has an outbox"
        kind = printable(message_kind(message))
        messages.append(SentMessage(self.address, printable(to), kind, describe(message), step.number))
        self.emit("send", to, sent=message, message=len(messages) - 1)

    def apply_next(self, step: Step, expiry_ns: Callable[[int], int]) -> Effect:
        """Record that the oldest waiting effect takes effect in `step`, and return it."""
        effect, origin = self.waiting.popleft()
        effect.applied = step.number
        if effect.message is not None:
            message = self._recorder.messages[effect.message]
            message.fate, message.left = "in-flight", step.number
        elif effect.delay_ns is not None:
            self.timers[effect.name], step.timers[effect.name] = origin.number, expiry_ns(effect.delay_ns)
        elif effect.kind == "cancel_timer" and effect.name in self.timers:
            del self.timers[effect.name]
            step.timers[effect.name] = None
        elif effect.kind in {"store", "erase"}:
            self._unsynced[effect.name] = step.unsynced[effect.name] = effect.value or ERASED
        elif effect.kind == "sync":
            self._syncing = origin.number
        elif effect.kind == "note":
            self._recorder.notes.append(effect)
        return effect

    def complete_sync(self) -> Step:
        """Add the step in which a sync completes, and return it."""
        step = self._recorder.add(self.address, "synced", cause=self._syncing)
        self._recorder.persist(step, self._unsynced)
        self._unsynced = {}
        return step

    def crash(self, reason: str) -> Step:
        """Add the step in which this incarnation ends, and return it."""
        step = self._crash = self._recorder.add(self.address, "crash", reason)
        step.cause = self._latest.number if self._latest and self._latest.raised else None
        step.timers, step.unsynced = dict.fromkeys(self.timers), dict.fromkeys(self._unsynced)
        self._lose_memory(step)
        self._discard(step)
        return step

    def _lose_memory(self, crash: Step) -> None:
        crash.changes = () if self._tracer.tree is None else (Change((), self._tracer.tree),)

    def _discard(self, crash: Step) -> None:
        while self.waiting:
            effect = self.waiting.popleft().effect
            effect.discarded = crash.number
            if effect.message is not None:
                message = self._recorder.messages[effect.message]
                message.fate, message.reason = "discarded", "its sender crashed before it left"


class RecordedOutbox:
    """An outbox that records each effect, and passes it on to the world's outbox `out`."""

    def __init__(self, code: RecordedCode, out: Any) -> None:
        self._code, self.out = code, out

    def send(self, to: str, message: Message, /) -> None:
        with TracingSuspended():
            self._code.emit_send(to, message)
            self.out.send(to, message)

    def set_timer(self, name: str, delay_ns: int, /) -> None:
        with TracingSuspended():
            self._code.emit("set_timer", name, delay_ns=delay_ns)
            self.out.set_timer(name, delay_ns)

    def cancel_timer(self, name: str, /) -> None:
        self._code.emit("cancel_timer", name)
        self.out.cancel_timer(name)

    def store(self, key: Key, value: Any, /) -> None:
        if self._code.has_disk:
            self._code.emit("store", key_text(key), value=describe(Freezer().freeze(value)))
        self.out.store(key, value)

    def erase(self, key: Key, /) -> None:
        if self._code.has_disk:
            self._code.emit("erase", key_text(key))
        self.out.erase(key)

    def sync(self) -> None:
        if self._code.has_disk:
            self._code.emit("sync")
        self.out.sync()

    def note(self, kind: str, /, *facts: Any, **fields: Any) -> None:
        values = (*map(describe, facts), *(f"{name}={describe(value)}" for name, value in fields.items()))
        self._code.emit("note", kind, value=printable(", ".join(values)))
        self.out.note(kind, *facts, **fields)

    def complete(self, outcome: Any, result: Any = None, /) -> None:
        self._code.emit("complete", getattr(outcome, "value", outcome), value=describe(result))
        self.out.complete(outcome, result)


def key_text(key: Key) -> str:
    return printable(key) if type(key) is str else describe(key)


def printable(text: object) -> str:
    """Return text of bounded length that JSON can encode."""
    return str(text)[:TEXT_WIDTH].encode(errors="backslashreplace").decode()
