"""The events of a node that can trigger a fault (`plan.Occurrence`): observing, classifying and counting them."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any, Final, TypeAlias

from .messages import message_kind
from .node_incarnation import NodeIncarnation

INPUTS: Final = {"message": "receive", "timer": "ring"}
"""The inputs, with the methods that handle them."""

EFFECTS: Final = ("send", "set_timer", "cancel_timer", "store", "erase", "sync", "resync", "note")

FILE_CHANGES: Final = {
    "create": "created",
    "write": "wrote to",
    "truncate": "truncated",
    "rename": "renamed",
    "remove": "removed",
}
"""The kinds of `file_change`, with their verbs."""

EARLY: Final = "early_"
"""The prefix that turns an event of `FILE_EVENTS` into that of a node that is not ready yet."""

FILE_EVENTS: Final = ("file_change", *(f"file_change:{kind}" for kind in FILE_CHANGES))
SERVICE_EFFECTS: Final = ("reply_during_sync", "dirty_sync", *FILE_EVENTS, *(EARLY + event for event in FILE_EVENTS))
"""The further effects of a service's nodes."""

NAME_PREFIX: Final = re.compile(r"[A-Za-z]+(?:[_-][A-Za-z]+(?![A-Za-z0-9]))*")

Observer: TypeAlias = Callable[[str, tuple[Any, ...]], None]
"""Called with the kind of an event and the arguments of its method."""


class EventCounter:
    """Counts the occurrences of an event, and runs callbacks at given counts.

    Attributes:
        times_ns: The time of each occurrence so far.
    """

    def __init__(self, event: str, read_now_ns: Callable[[], int]) -> None:
        self.name, _, self._kind = event.partition(":")
        self.times_ns: list[int] = []
        self._read_now_ns = read_now_ns
        self._callbacks: dict[int, list[Callable[[str], None]]] = {}

    def on_count(self, k: int, callback: Callable[[str], None]) -> None:
        """Call `callback` with the node at which the k-th occurrence from now on happens."""
        self._callbacks.setdefault(len(self.times_ns) + k, []).append(callback)

    def record(self, node: str, kind: str, _: tuple[Any, ...]) -> None:
        """Count an occurrence at `node`, unless it is of another kind."""
        if self._kind and kind != self._kind:
            return
        self.times_ns.append(self._read_now_ns())
        for callback in self._callbacks.get(len(self.times_ns), ()):
            callback(node)


def observe(incarnation: NodeIncarnation, name: str, observer: Observer) -> None:
    """Call `observer` on each input or effect with this name in an incarnation.

    An effect is observed after it is carried out, and an input before it is handled. Deferred effects and inputs are
    observed when they run. A triggered fault acts immediately: a crash at a message loses it, a pause at a message
    handles it first on resuming, and a crash at a `store` leaves an unsynced write.
    """
    method = INPUTS.get(name, name)
    original: Callable[..., None] = getattr(incarnation, method)
    kind_of = _track_input(incarnation) if name == "resync" else KINDS[name]

    def observed_before(*arguments: Any) -> None:
        if incarnation.busy:
            incarnation.wait(observed_before, *arguments)
            return
        observer(kind_of(arguments), arguments)
        if incarnation.busy:
            incarnation.wait_first(original, *arguments)
        else:
            original(*arguments)

    def observed_after(*arguments: Any, **fields: Any) -> None:
        is_deferred = incarnation.busy
        original(*arguments, **fields)
        if not is_deferred:
            observer(kind_of(arguments), arguments)

    setattr(incarnation, method, observed_before if name in INPUTS else observed_after)


def _track_input(incarnation: NodeIncarnation) -> Callable[[tuple[Any, ...]], str]:
    """Return a function that gives the kind of the incarnation's latest input, or "start" before the first."""
    latest = "start"

    def remember(kind: str, _: tuple[Any, ...]) -> None:
        nonlocal latest
        latest = kind

    for name in INPUTS:
        observe(incarnation, name, remember)
    return lambda _: latest


def _name_kind(arguments: tuple[Any, ...]) -> str:
    """Return the kind of a key or timer: the table of a row, or the words that its name starts with."""
    name = arguments[0]
    match = NAME_PREFIX.match(str(name[0] if isinstance(name, tuple) and name else name))
    return match[0] if match else ""


KINDS: Final[dict[str, Callable[[tuple[Any, ...]], str]]] = {
    **dict.fromkeys(("message", "send"), lambda arguments: message_kind(arguments[1])),
    **dict.fromkeys(("timer", "set_timer", "cancel_timer", "store", "erase"), _name_kind),
    **dict.fromkeys(("sync", "reply_during_sync", "dirty_sync"), lambda _: ""),
    **dict.fromkeys(("note", "file_change", "early_file_change", "step"), lambda arguments: arguments[0]),
}
"""For each event, the function that finds its kind in the arguments of its method."""
