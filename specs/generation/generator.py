"""A streaming generator of histories, whose memory use does not depend on the number of operations."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from hashlib import blake2b
from typing import Any, Final

import msgspec
import numpy as np

from ...histories.event import MISSING, Missing
from ...histories.formats.json.jsonl import encode_header
from ...histories.history import Header
from ...histories.values import Map, Value, to_json
from ..model import Call, is_by_process
from ..objects.registry import MODELS
from .execution import Objects
from .options import GenerationOptions

_LATENCY_NS: Final = 1_000_000
"""The mean latency of an operation."""

_LATER: Final = object()
"""The placeholder result of a call that takes effect at its completion."""

_OK, _PENDING, _FAILING = range(3)
_BITS_RANGE: Final = 1 << 20
_NOW: Final = 1 << 11
"""The random bit that makes a call take effect at its invocation."""


class Simulation:
    """Simulated clients that make random calls, and run scenes as a `scenes.SceneStage`.

    Attributes:
        begun: The number of operations invoked so far.
    """

    def __init__(self, order: GenerationOptions, source: np.random.RandomState) -> None:
        self._order, self._random = order, source
        self._workload = MODELS[order.model].call_mix
        self._objects = Objects(MODELS[order.model].for_generation(order.initial))
        self._keys: list[Value] = list(range(order.objects)) if order.objects > 1 else [None]
        self._names = list(range(order.processes))
        self._open: list[tuple[Call, Any, int] | None] = [None] * order.processes
        self._lines: list[str] = []
        self._time, self._numbers, self._lost_releases = 0, 0, 0
        self.begun = 0

    def take_lines(self) -> bytes:
        """Return and discard the lines recorded since the last call."""
        text = "".join(self._lines)
        self._lines.clear()
        return text.encode()

    def play(self, operations: int) -> None:
        """Invoke this many random operations. Each completes the previous operation of its process."""
        slots, gaps, random_bits, indices, numbers, outcomes = self._draw(operations)
        opened, ask, held = self._open, self._workload.ask, self._objects.held
        for slot, gap, bits, index, number, outcome in zip(
            slots, gaps, random_bits, indices, numbers, outcomes, strict=True
        ):
            self._time += gap
            if opened[slot] is not None:
                self._end(slot, bits)
            key = self._keys[index]
            self._begin(slot, ask(bits, key, number, held(key)), bits, outcome)

    def clear(self) -> None:
        """Complete all open operations."""
        for slot, operation in enumerate(self._open):
            if operation is not None:
                self._time += 1
                self._end(slot, 0)

    # --- SceneStage

    def call(
        self, actor: int, action: str, argument: Value = None, *, result: Value | Missing = MISSING
    ) -> Value | Missing:
        return self._act(actor, Call(action, self._keys[0], argument), result)

    def change(self, actor: int, index: int = 0, *, meanwhile: Callable[[], object] | None = None) -> Any:
        key = self._keys[index]
        self._act(actor, self._workload.change(0, key, self.number(), self._objects.held(key)), MISSING, meanwhile)
        return self._objects.held(key)

    def read(self, actor: int, index: int = 0, *, held: Any = MISSING) -> None:
        call = Call(self._workload.read, self._keys[index], self._workload.read_argument)
        self._act(actor, call, MISSING if isinstance(held, Missing) else self._after(held, call)[1])

    def imagine(self, held: Any = MISSING) -> Any:
        begun = self._objects.held(self._keys[0]) if isinstance(held, Missing) else held
        return self._after(begun, self._workload.change(0, self._keys[0], self.number(), begun))[0]

    def initial_state(self) -> Any:
        return self._objects.model.initial()

    def number(self) -> int:
        """Return a new negative number. Random calls write only non-negative numbers."""
        self._numbers -= 1
        return self._numbers

    def permits(self) -> int:
        """Return the most possible acquires. Pending releases do not count for a lock that has an owner."""
        return (self._order.size or 1) + (0 if is_by_process(self._objects.model) else self._lost_releases)

    def _after(self, held: Any, call: Call) -> tuple[Any, Value]:
        return next(iter(self._objects.model.step(held, call)))

    def _act(
        self, actor: int, call: Call, recorded: Value | Missing, meanwhile: Callable[[], object] | None = None
    ) -> Value | Missing:
        self._time += _LATENCY_NS
        self._begin(actor, call, _NOW, _OK)
        if meanwhile is not None:
            meanwhile()
        operation = self._open[actor]
        assert operation is not None, "only this method completes the operation"
        result: Value | Missing = operation[1]
        if not isinstance(recorded, Missing):
            self._open[actor] = (call, recorded, _OK)
        self._time += _LATENCY_NS
        self._end(actor, 0)
        return result

    # --- random operations

    def _draw(self, count: int) -> list[list[int]]:
        """Draw each operation's process, delay, random bits, object, value and outcome."""
        order, draw = self._order, self._random.random_sample
        scales = (order.processes, 2 * _LATENCY_NS // order.processes, _BITS_RANGE, len(self._keys), order.values or 1)
        slots, gaps, random_bits, indices, numbers = ((draw(count) * scale).astype(np.int64) for scale in scales)
        if order.values is None:
            numbers = np.arange(self.begun, self.begun + count)
        shares = draw(count)
        outcomes = np.where(
            shares < order.pending, _PENDING, np.where(shares < order.pending + order.failing, _FAILING, 0)
        )
        return [each.tolist() for each in (slots, gaps + 1, random_bits, indices, numbers, outcomes)]

    def _begin(self, slot: int, call: Call, bits: int, outcome: int) -> None:
        """Invoke a call. A failing call never takes effect; a pending one takes effect now or never."""
        self.begun += 1
        argument = "" if call.argument is None else f'"value":{_format(call.argument)},'
        self._record(slot, "invoke", call, argument)
        takes_effect = bits & _NOW and outcome != _FAILING
        result = self._objects.perform(call, bits >> 12, self._names[slot]) if takes_effect else _LATER
        self._open[slot] = (call, result, outcome)

    def _end(self, slot: int, bits: int) -> None:
        operation = self._open[slot]
        assert operation is not None, "only what has begun can end"
        call, result, outcome = operation
        self._open[slot] = None
        if outcome == _OK and result is _LATER:
            result = self._objects.perform(call, bits >> 12, self._names[slot])
        if outcome == _OK and result is not MISSING:
            self._record(slot, "ok", call, f'"value":{_format(result)},')
        elif outcome != _PENDING:  # a call that would block fails
            self._record(slot, "fail", call, '"error":"refused",')
        else:
            self._record(slot, "info", call, '"error":"timeout",')
            self._lost_releases += call.action == "release"
            self._names[slot] += len(self._names)

    def _record(self, slot: int, kind: str, call: Call, more: str) -> None:
        key = "" if call.key is None else f'"key":{call.key},'
        self._lines.append(
            f'{{"process":{self._names[slot]},"type":"{kind}","f":"{call.action}",{key}{more}"time":{self._time}}}\n'
        )


def _format(value: Any) -> Any:
    """Format a value as JSON. Integers and null bypass the encoder for speed."""
    return value if type(value) is int else "null" if value is None else to_json(value)


BATCH_OPERATIONS: Final = 1 << 13
"""The number of operations generated at a time."""


def generate(order: GenerationOptions) -> Iterator[bytes]:
    """Yield a history as chunks of JSON Lines.

    The header records the options and, under `planted`, the anomaly and the index of its first event.
    """
    stage = Simulation(order, _seeded_rng(order.seed))
    before = order.operations // 2 if order.anomaly else 0
    yield encode_header(_header(order, 2 * before))  # each earlier operation has two events
    yield from _play(stage, before)
    if order.anomaly:
        stage.clear()
        MODELS[order.model].scenes[order.anomaly](stage)
    yield from _play(stage, order.operations - stage.begun)
    stage.clear()
    yield stage.take_lines()


def _play(stage: Simulation, operations: int) -> Iterator[bytes]:
    for done in range(0, operations, BATCH_OPERATIONS):
        stage.play(min(BATCH_OPERATIONS, operations - done))
        yield stage.take_lines()


def _header(order: GenerationOptions, event: int) -> Header:
    named = {"model", "seed", "size", "anomaly"}  # recorded elsewhere in the header
    about: dict[str, Value] = {
        "generated": Map({name: value for name, value in msgspec.structs.asdict(order).items() if name not in named})
    }
    if order.anomaly:
        about["planted"] = Map({"anomaly": order.anomaly, "event": event})
    return Header(model=order.model, seed=order.seed, initial=order.initial, extra=Map(about))


def _seeded_rng(seed: int) -> np.random.RandomState:
    """Return a legacy `RandomState`, the only generator whose stream is stable across machines and numpy versions."""
    return np.random.RandomState(np.frombuffer(blake2b(str(seed).encode()).digest(), dtype="<u4"))
