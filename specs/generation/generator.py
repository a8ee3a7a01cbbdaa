"""The lines of a generated history, as they come: any number of operations in little memory."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from hashlib import blake2b
from typing import Any, Final

import msgspec
import numpy as np

from ...histories.event import MISSING, Missing
from ...histories.formats.jsonl import encode_header
from ...histories.history import Header
from ...histories.values import Map, Value, to_json
from ..model import Call
from ..objects.registry import model_named
from .execution import GROWING, Objects
from .order import Order
from .planting import SCENES
from .workloads import WORKLOADS

# --- processes that use the objects of a model at random, at once, and write down what they see

_LATENCY_NS: Final = 1_000_000
"""How long an operation takes on average."""

_LATER: Final = object()
"""The result of a call that takes effect when it ends."""

_ANSWERED, _PENDING, _FAILING = range(3)
_LUCK: Final = 1 << 20
_NOW: Final = 1 << 11
"""The bit of luck with which a call takes effect when it begins."""


class PlayedStage:
    """See `planting.Stage`; between scenes, everybody `play`s at random.

    Attributes:
        begun: how many operations have begun.
    """

    def __init__(self, order: Order, source: np.random.RandomState) -> None:
        self._order, self._random = order, source
        self._workload = WORKLOADS[order.model]
        self._objects = Objects(GROWING.get(order.model) or model_named(order.model, initial=order.initial))
        self._things: list[Value] = list(range(order.things)) if order.things > 1 else [None]
        self._names = list(range(order.processes))
        self._open: list[tuple[Call, Any, int] | None] = [None] * order.processes
        self._lines: list[str] = []
        self._time, self._numbers, self._lost_releases = 0, 0, 0
        self.begun = 0

    def taken(self) -> bytes:
        """The lines that were written since the last time."""
        text = "".join(self._lines)
        self._lines.clear()
        return text.encode()

    def play(self, operations: int) -> None:
        """So many operations begin, each in a process whose last one ends then."""
        slots, gaps, lucks, things, numbers, fates = self._draw(operations)
        opened, ask, held = self._open, self._workload.ask, self._objects.held
        for slot, gap, luck, thing, number, fate in zip(slots, gaps, lucks, things, numbers, fates, strict=True):
            self._time += gap
            if opened[slot] is not None:
                self._end(slot, luck)
            key = self._things[thing]
            self._begin(slot, ask(luck, key, number, held(key)), luck, fate)

    def clear(self) -> None:
        """All operations end."""
        for slot, doing in enumerate(self._open):
            if doing is not None:
                self._time += 1
                self._end(slot, 0)

    # --- what scenes are made of

    def ask(
        self, actor: int, action: str, argument: Value = None, *, told: Value | Missing = MISSING
    ) -> Value | Missing:
        """See `planting.Stage`."""
        return self._act(actor, Call(action, self._things[0], argument), told)

    def change(self, actor: int, thing: int = 0, *, meanwhile: Callable[[], object] | None = None) -> Any:
        """See `planting.Stage`."""
        key = self._things[thing]
        self._act(actor, self._workload.change(0, key, self.number(), self._objects.held(key)), MISSING, meanwhile)
        return self._objects.held(key)

    def read(self, actor: int, thing: int = 0, *, held: Any = MISSING) -> None:
        """See `planting.Stage`."""
        call = Call(self._workload.read, self._things[thing], self._workload.read_argument)
        self._act(actor, call, MISSING if isinstance(held, Missing) else self._after(held, call)[1])

    def imagine(self, held: Any = MISSING) -> Any:
        """See `planting.Stage`."""
        begun = self._objects.held(self._things[0]) if isinstance(held, Missing) else held
        return self._after(begun, self._workload.change(0, self._things[0], self.number(), begun))[0]

    def beginning(self) -> Any:
        """See `planting.Stage`."""
        return self._objects.model.initial()

    def number(self) -> int:
        """See `planting.Stage`; those that are written at random are not negative."""
        self._numbers -= 1
        return self._numbers

    def permits(self) -> int:
        """See `planting.Stage`; a lock that knows its holder is not released by whoever has left."""
        return (self._order.size or 1) + (
            0 if getattr(self._objects.model, "by_process", False) else self._lost_releases
        )

    def _after(self, held: Any, call: Call) -> tuple[Any, Value]:
        """What an object would hold after the call if it `held` that, and the answer."""
        return next(iter(self._objects.model.step(held, call)))

    def _act(
        self, actor: int, call: Call, told: Value | Missing, meanwhile: Callable[[], object] | None = None
    ) -> Value | Missing:
        self._time += _LATENCY_NS
        self._begin(actor, call, _NOW, _ANSWERED)
        if meanwhile is not None:
            meanwhile()
        doing = self._open[actor]
        assert doing is not None, "nobody else ends it"
        result: Value | Missing = doing[1]
        if not isinstance(told, Missing):
            self._open[actor] = (call, told, _ANSWERED)
        self._time += _LATENCY_NS
        self._end(actor, 0)
        return result

    # --- what happens at random

    def _draw(self, count: int) -> list[list[int]]:
        """For each operation its process, the time since the last one, luck, the object, a value and its fate."""
        order, draw = self._order, self._random.random_sample
        scales = (order.processes, 2 * _LATENCY_NS // order.processes, _LUCK, len(self._things), order.values or 1)
        slots, gaps, lucks, things, numbers = ((draw(count) * scale).astype(np.int64) for scale in scales)
        if order.values is None:
            numbers = np.arange(self.begun, self.begun + count)
        shares = draw(count)
        fates = np.where(
            shares < order.pending, _PENDING, np.where(shares < order.pending + order.failing, _FAILING, 0)
        )
        return [each.tolist() for each in (slots, gaps + 1, lucks, things, numbers, fates)]

    def _begin(self, slot: int, call: Call, luck: int, fate: int) -> None:
        """The call takes effect now or when it ends; one that fails never does, and a pending one perhaps."""
        self.begun += 1
        argument = "" if call.argument is None else f'"value":{_told(call.argument)},'
        self._tell(slot, "invoke", call, argument)
        takes_effect = luck & _NOW and fate != _FAILING
        result = self._objects.perform(call, luck >> 12, self._names[slot]) if takes_effect else _LATER
        self._open[slot] = (call, result, fate)

    def _end(self, slot: int, luck: int) -> None:
        doing = self._open[slot]
        assert doing is not None, "only what has begun can end"
        call, result, fate = doing
        self._open[slot] = None
        if fate == _ANSWERED and result is _LATER:
            result = self._objects.perform(call, luck >> 12, self._names[slot])
        if fate == _ANSWERED and result is not MISSING:
            self._tell(slot, "ok", call, f'"value":{_told(result)},')
        elif fate != _PENDING:  # whoever would have to wait gives up
            self._tell(slot, "fail", call, '"error":"refused",')
        else:
            self._tell(slot, "info", call, '"error":"timeout",')
            self._lost_releases += call.action == "release"
            self._names[slot] += len(self._names)

    def _tell(self, slot: int, kind: str, call: Call, more: str) -> None:
        key = "" if call.key is None else f'"key":{call.key},'
        self._lines.append(
            f'{{"process":{self._names[slot]},"type":"{kind}","f":"{call.action}",{key}{more}"time":{self._time}}}\n'
        )


def _told(value: Any) -> Any:
    """A value as JSON, or what prints so; the two most frequent kinds need no encoder."""
    return value if type(value) is int else "null" if value is None else to_json(value)


BATCH: Final = 1 << 13
"""How many operations are made at once."""


def generate(order: Order) -> Iterator[bytes]:
    """The history as JSON Lines, piece by piece. Every process is asked for what the model's workload has; objects answer.

    The header says what was ordered and, as `planted`, which anomaly begins with which event.
    """
    stage = PlayedStage(order, _source(order.seed))
    before = order.operations // 2 if order.anomaly else 0
    yield encode_header(_header(order, 2 * before))  # until then every operation has begun and ended
    yield from _played(stage, before)
    if order.anomaly:
        stage.clear()
        SCENES[order.model][order.anomaly](stage)
    yield from _played(stage, order.operations - stage.begun)
    stage.clear()
    yield stage.taken()


def _played(stage: PlayedStage, operations: int) -> Iterator[bytes]:
    for done in range(0, operations, BATCH):
        stage.play(min(BATCH, operations - done))
        yield stage.taken()


def _header(order: Order, event: int) -> Header:
    named = {"model", "seed", "size", "anomaly"}  # these stand in the header or in `planted`
    about: dict[str, Value] = {
        "generated": Map({name: value for name, value in msgspec.structs.asdict(order).items() if name not in named})
    }
    if order.anomaly:
        about["planted"] = Map({"anomaly": order.anomaly, "event": event})
    return Header(model=order.model, seed=order.seed, initial=order.initial, extra=Map(about))


def _source(seed: int) -> np.random.RandomState:
    """Luck that is the same on every machine and in every version of numpy, as only this old generator's is."""
    return np.random.RandomState(np.frombuffer(blake2b(str(seed).encode()).digest(), dtype="<u4"))
