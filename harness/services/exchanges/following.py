"""Decodes a connection while it is in use, to tell when the reply to a step arrives."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator

from .messages import Message, Stream
from .naming import StepName, StepNamer
from .pairing import open_streams


class Follower:
    """Pairs the requests and replies of a connection that a node has opened, as `pairing` does after the run."""

    def __init__(self) -> None:
        self._namer: StepNamer | None = None
        self._requests: Stream
        self._replies: Stream
        self._pipelines: deque[list[Message]] = deque()
        self._answers: list[Message] = []

    def on_written(self, data: bytes) -> None:
        if self._namer is None:
            protocol, self._requests, self._replies = open_streams(data)
            self._namer = StepNamer(protocol)
        if not self._replies.is_lost and (pipeline := self._requests.feed(data)):
            self._pipelines.append(pipeline)

    def on_received(self, data: bytes) -> Iterator[StepName]:
        """Yield the steps whose replies these bytes complete."""
        if self._namer is None or (self._requests.is_lost and not self._pipelines):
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
