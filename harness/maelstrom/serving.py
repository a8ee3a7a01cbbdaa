"""Runs a Python node as a process that speaks Maelstrom's protocol, in real or cooperative time."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from pathlib import Path
from queue import Empty, SimpleQueue
from threading import Thread
from typing import Any

import msgspec

from ...histories.errors import UsageError
from ...impl.node import SECOND, Context, NodeId
from ..randomness import SeededRng, stream
from ..system import Variant
from .gateway import Gateway
from .node_file import NodeFile
from .services import Fields


class _Input(msgspec.Struct, frozen=True):
    src: str
    body: dict[str, Any]
    monotonic_ns: int | None = None
    wall_ns: int | None = None


class _Init(msgspec.Struct, frozen=True):
    node_id: str
    node_ids: tuple[str, ...]
    msg_id: Any = None


@dataclass(kw_only=True)
class NodeProcess:
    """Serves one node from `init` to the end of its input, and acts as the node's clock.

    Attributes:
        variant: Creates the node and its clients, and holds the settings.
        seed: The random seed. It must differ between incarnations of a node.
        folder: The folder of the disk file, or None for no persistence.
        timeout_ns: The time limit for a request.
        is_cooperative: Whether to print a `done` line after each input. Maelstrom itself does not accept that line.
        write: Writes to standard output.
    """

    variant: Variant
    seed: int
    folder: Path | None
    timeout_ns: int
    is_cooperative: bool
    write: Callable[[str], None]
    _id: NodeId = ""
    _gateway: Gateway | None = None
    _last: _Input = field(default_factory=lambda: _Input("", {}))
    _output: list[Fields] = field(default_factory=list)

    def monotonic_ns(self) -> int:
        """Return the monotonic time from the last input, or else from the system."""
        return time.monotonic_ns() if self._last.monotonic_ns is None else self._last.monotonic_ns

    def wall_ns(self) -> int:
        """Return the wall time from the last input, or else from the system."""
        return time.time_ns() if self._last.wall_ns is None else self._last.wall_ns

    def serve(self, lines: Iterable[bytes]) -> None:
        """Handle input lines as they arrive, and timers between them.

        Raises:
            UsageError: A line is not a message, or the first message is not `init`.
        """
        nonblank = (line for line in lines if line.strip())
        for line in nonblank:
            wake_ns = self._step(line)
            if self._last.monotonic_ns is None:
                self._serve_in_real_time(nonblank, wake_ns)

    def _serve_in_real_time(self, lines: Iterable[bytes], wake_ns: int | None) -> None:
        inbox: SimpleQueue[bytes | None] = SimpleQueue()

        def listen() -> None:
            try:
                for line in lines:
                    inbox.put(line)
            finally:
                inbox.put(None)

        Thread(target=listen, daemon=True).start()
        while True:
            try:
                line = inbox.get(timeout=None if wake_ns is None else wake_ns / SECOND)
            except Empty:
                line = b""
            if line is None:
                return
            wake_ns = self._step(line)

    def _step(self, line: bytes) -> int | None:
        if line:
            try:
                self._handle_input(msgspec.json.decode(line, type=_Input))
            except msgspec.DecodeError as error:
                expected = "a message" if self._gateway else "the message init"
                raise UsageError(f"standard input: expected {expected} of Maelstrom's protocol: {error}") from error
        assert self._gateway is not None
        wake_ns = self._gateway.work()
        if self.is_cooperative:
            self._output.append({"done": True, "wake_after_ns": wake_ns})
        self.write(msgspec.json.Encoder().encode_lines(self._output).decode())
        self._output.clear()
        return wake_ns

    def _handle_input(self, message: _Input) -> None:
        self._last = message
        if not isinstance(message.body.get("type"), str):
            raise msgspec.ValidationError("its body has no `type`")
        if self._gateway is None:
            init = msgspec.convert(message.body, _Init)
            self._id, rng = init.node_id, SeededRng(stream(self.seed, "dice", init.node_id))
            self._emit(message.src, {"type": "init_ok", "in_reply_to": init.msg_id})
            context = Context(self._id, init.node_ids, self, rng, settings=self.variant.settings)
            disk = NodeFile(self.folder and self.folder / f"{Path(self._id).name}.disk")
            self._gateway = Gateway(self.variant, context, disk, self._emit, self.timeout_ns)
        elif message.src != self._id:
            self._gateway.receive(message.src, message.body)

    def _emit(self, to: NodeId, body: Fields) -> None:
        self._output.append({"src": self._id, "dest": to, "body": body})
