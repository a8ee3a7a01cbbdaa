"""Decodes a connection while it is in use, to tell when the reply to a step arrives."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from typing import Final

from . import http, postgres
from .messages import Message
from .naming import StepName, StepNamer
from .pairing import DECODERS

OPENING_BYTES: Final = range(9, 1 << 16)
"""The sizes at which a protocol is recognized. PostgreSQL's request for encryption has 8 bytes, and precedes the login."""


class _Stream:
    """One direction of a connection. It forgets what it has decoded, so that a long connection costs linear time."""

    def __init__(self, read: Callable[[bytes], Iterable[Message]], *, keeps_last: bool) -> None:
        self._read = read
        self._keeps_last = keeps_last
        self._rest = b""
        self._kept = 0

    def feed(self, data: bytes) -> list[Message]:
        """Return the messages that these bytes add."""
        self._rest += data
        messages = list(self._read(self._rest))
        new = messages[self._kept :]
        self._kept = int(self._keeps_last and bool(messages))
        if len(messages) > self._kept:
            self._rest = self._rest[messages[-1 - self._kept].end :]
        return new


class Follower:
    """Pairs the requests and replies of a connection that a node has opened, as `pairing` does after the run."""

    def __init__(self) -> None:
        self._opening = b""
        self._namer: StepNamer | None = None
        self._requests: _Stream
        self._replies: _Stream
        self._pipelines: deque[list[Message]] = deque()
        self._answers: list[Message] = []

    def on_written(self, data: bytes) -> None:
        if self._namer is None:
            data = self._recognize(data)
        if data and (pipeline := self._requests.feed(data)):
            self._pipelines.append(pipeline)

    def on_received(self, data: bytes) -> Iterator[StepName]:
        """Yield the steps whose replies these bytes complete."""
        if self._namer is None:
            return
        for reply in self._replies.feed(data):
            if reply.is_pushed or not self._pipelines:
                continue
            self._answers.append(reply)
            if len(self._answers) == len(self._pipelines[0]):
                step = self._namer.name(self._pipelines.popleft(), self._answers)
                self._answers = []
                if step:
                    yield step

    def _recognize(self, data: bytes) -> bytes:
        """Return all that was written if it now shows the protocol, and otherwise nothing."""
        if len(self._opening) >= OPENING_BYTES.stop:
            return b""
        self._opening += data
        decoder = next((each for each in DECODERS if each.recognizes(self._opening)), None)
        if decoder is None or len(self._opening) < OPENING_BYTES.start:
            return b""
        read_requests = partial(postgres.read_requests, prepared={}) if decoder is postgres else decoder.read_requests
        keeps_last = decoder is http  # its messages count before their bodies have ended
        self._requests = _Stream(read_requests, keeps_last=keeps_last)
        self._replies = _Stream(decoder.read_replies, keeps_last=keeps_last)
        self._namer = StepNamer(decoder.NAME)
        return self._opening
