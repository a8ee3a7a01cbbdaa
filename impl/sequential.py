"""Base classes for writing nodes and clients with async/await, on top of the handler interface in `node.py`.

A task is a coroutine that the handlers drive directly, without an event loop. It runs until it waits for a reply, a
timer or a lock, and a later handler call resumes it. The code between two waits is one atomic step, and anything may
happen between steps. A crash discards all tasks of the node.

    class Greeter(SequentialNode):
        async def handle(self, sender: NodeId, message: Message) -> None:
            if isinstance(message, Greet):
                async with self.mutex:
                    reply = await self.call("n2", Ask(msg_id=0, question="Who is there?"))
                self.out.send(sender, Greeted(in_reply_to=message.msg_id, failed=isinstance(reply, Error)))

An uncaught exception in a task propagates out of the handler and crashes the node, like a panic in a goroutine.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Coroutine, Generator, Mapping
from types import TracebackType
from typing import Any, TypeAlias

import msgspec

from .node import (
    MS,
    SECOND,
    ClientOutbox,
    Context,
    Error,
    Invocation,
    Message,
    NodeId,
    Outbox,
    Outcome,
    Reply,
    Request,
    Value,
)

Task: TypeAlias = Coroutine["_Wait", Any, None]


class _Wait:
    """Suspends a task until it is resumed under `name`, and evaluates to the value that it is resumed with."""

    __slots__ = ("name",)

    def __init__(self, name: str) -> None:
        self.name = name

    def __await__(self) -> Generator[_Wait, Any, Any]:
        return (yield self)


class SequentialNode:
    """A node whose message handlers are coroutines.

    Internal names start with `_upheld_`, so that they do not collide with those of a subclass.

    Attributes:
        context: The context that the node was constructed with.
        out: The outbox of the current handler call.
        call_timeout_ns: The default time that a call waits for its reply.
        spawn_delay_ns: The exclusive upper bound on the random delay before a spawned task starts.
    """

    call_timeout_ns: int = SECOND
    spawn_delay_ns: int = MS
    out: Outbox

    def __init__(self, context: Context) -> None:
        self.context = context
        self._upheld_waiting: dict[str, Task] = {}
        self._upheld_spawned: dict[str, Callable[[], Task]] = {}
        self._upheld_gathering: dict[str, str] = {}
        # Each incarnation starts from a random ID, so that a late reply to an earlier one matches no current call.
        self._upheld_number = context.rng.below(1 << 32) << 20

    # --- methods to override

    async def start(self) -> None:
        """Run as the first task when the node starts or restarts."""

    async def handle(self, sender: NodeId, message: Message) -> None:
        """Handle a message that is not a reply. Each message gets its own task.

        Raises:
            NotImplementedError: The subclass does not override this method.
        """
        raise NotImplementedError(f"{type(self).__name__} does not handle {type(message).__name__} from {sender}")

    # --- methods for tasks

    async def call(self, peer: NodeId, request: Request, *, timeout_ns: int | None = None) -> Reply:
        """Send `request` to `peer` once, with a fresh `msg_id`, and return the reply.

        Failures are returned, not raised: the result is the peer's `Error`, or an `Error` with code TIMEOUT if no reply
        arrives in time.
        """
        number = self._upheld_fresh()
        name = f"call {number}"
        self.out.send(peer, msgspec.structs.replace(request, msg_id=number))
        self.out.set_timer(name, self.call_timeout_ns if timeout_ns is None else timeout_ns)
        reply: Reply | None = await _Wait(name)
        return reply or Error(in_reply_to=number, code=Error.TIMEOUT, text=f"no answer from {peer}")

    async def insist(self, peer: NodeId, request: Request, *, every_ns: int) -> Reply:
        """Send `request` to `peer` every `every_ns`, with one fresh `msg_id`, until a reply arrives. Return the reply.

        After more than one attempt, an error reply is converted to TIMEOUT, because another attempt may have taken
        effect.
        """
        number = self._upheld_fresh()
        name = f"call {number}"
        request = msgspec.structs.replace(request, msg_id=number)
        reply: Reply | None = None
        attempts = 0
        while reply is None:
            self.out.send(peer, request)
            self.out.set_timer(name, every_ns)
            attempts += 1
            reply = await _Wait(name)
        if attempts > 1 and isinstance(reply, Error):
            return Error(in_reply_to=number, code=Error.TIMEOUT, text=reply.text)
        return reply

    async def gather(
        self, requests: Mapping[NodeId, Request], *, enough: int | None = None, timeout_ns: int | None = None
    ) -> dict[NodeId, Reply]:
        """Send requests to several peers concurrently, and return their replies by peer, in order of arrival.

        Waits until all peers have replied, `enough` of them have replied without an error, or the timeout expires.
        Peers that have not replied by then are missing from the result.
        """
        name, peer_by_id = f"gather {self._upheld_fresh()}", {self._upheld_fresh(): peer for peer in requests}
        for number, peer in peer_by_id.items():
            self._upheld_gathering[f"call {number}"] = name
            self.out.send(peer, msgspec.structs.replace(requests[peer], msg_id=number))
        self.out.set_timer(name, self.call_timeout_ns if timeout_ns is None else timeout_ns)
        replies: dict[NodeId, Reply] = {}
        needed = len(peer_by_id) if enough is None else enough
        while len(replies) < len(peer_by_id) and sum(not isinstance(each, Error) for each in replies.values()) < needed:
            reply: Reply | None = await _Wait(name)
            if reply is None:
                break
            replies[peer_by_id[reply.in_reply_to]] = reply
        else:
            self.out.cancel_timer(name)
        for number in peer_by_id:
            self._upheld_gathering.pop(f"call {number}", None)
        return replies

    async def majority(self, request: Request, *, timeout_ns: int | None = None) -> dict[NodeId, Reply] | None:
        """Send `request` to all other nodes, and return the successful replies once they form a majority.

        If the caller is a node, it counts toward the majority. Returns None if too few nodes reply successfully in
        time.
        """
        others = [peer for peer in self.context.peers if peer != self.context.id]
        needed = len(self.context.peers) // 2 + 1 - (len(self.context.peers) - len(others))
        replies = await self.gather(dict.fromkeys(others, request), enough=needed, timeout_ns=timeout_ns)
        successes = {peer: reply for peer, reply in replies.items() if not isinstance(reply, Error)}
        return successes if len(successes) >= needed else None

    async def sleep(self, delay_ns: int) -> None:
        """Wait for `delay_ns` on the node's monotonic clock."""
        name = f"sleep {self._upheld_fresh()}"
        self.out.set_timer(name, delay_ns)
        await _Wait(name)

    def spawn(self, function: Callable[..., Task], *arguments: Any) -> None:
        """Start a concurrent task after a short random delay, like `go function(arguments)` in Go."""
        name = f"spawn {self._upheld_fresh()}"
        self._upheld_spawned[name] = lambda: function(*arguments)
        self.out.set_timer(name, self.context.rng.below(self.spawn_delay_ns))

    def fresh(self) -> int:
        """Return a number that this node has not used before, even in an earlier incarnation."""
        return self._upheld_fresh()

    def _upheld_fresh(self) -> int:
        self._upheld_number += 1
        return self._upheld_number

    # --- the Node interface

    def on_start(self, out: Outbox, /) -> None:
        """Start the task `start()`."""
        self.out = out
        self._upheld_run(self.start())

    def on_message(self, sender: NodeId, message: Message, out: Outbox, /) -> None:
        """Resume the task that waits for a reply, if any, or start a task to handle any other message."""
        self.out = out
        if not isinstance(message, Reply):
            self._upheld_run(self.handle(sender, message))
            return
        name = f"call {message.in_reply_to}"
        if name in self._upheld_waiting:
            out.cancel_timer(name)
            self._upheld_run(self._upheld_waiting.pop(name), message)
        elif self._upheld_gathering.get(name) in self._upheld_waiting:
            self._upheld_run(self._upheld_waiting.pop(self._upheld_gathering.pop(name)), message)

    def on_timer(self, name: str, out: Outbox, /) -> None:
        """Resume the task that waits for this timer, or start the spawned task that it belongs to."""
        self.out = out
        spawned = self._upheld_spawned.pop(name, None)
        self._upheld_run(spawned() if spawned else self._upheld_waiting.pop(name))

    def _upheld_run(self, task: Task, value: Any = None) -> None:
        """Run `task` until it waits or finishes."""
        try:
            wait = task.send(value)
        except StopIteration:
            return
        self._upheld_waiting[wait.name] = task


class SequentialClient(SequentialNode):
    """A client whose operations are coroutines.

    If all clients share one instance (`Variant.front`), several operations can be in progress at once. They share its
    fields, which are not durable. Tasks spawned by an operation keep running after it completes.

        class Greeting(SequentialClient):
            async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:
                reply = await self.call(invocation.node, Ask(msg_id=0))
                return ("ok", reply.text) if isinstance(reply, AskOk) else refusal(reply)
    """

    async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:
        """Perform an operation, and return its outcome and result.

        Raises:
            NotImplementedError: The subclass does not override this method.
        """
        raise NotImplementedError(f"{type(self).__name__} has no operation {invocation.action}")

    def on_invoke(self, invocation: Invocation, out: ClientOutbox, /) -> None:
        """Start a task that performs and completes the operation."""
        self.out = out
        self._upheld_run(self._upheld_complete(invocation, out))

    async def _upheld_complete(self, invocation: Invocation, out: ClientOutbox) -> None:
        outcome, result = await self.perform(invocation)
        out.complete(outcome, result)


def refusal(answer: Reply) -> tuple[Outcome, Value]:
    """Return the outcome and error text of an operation whose only request failed or timed out.

    The outcome is "fail" for a definite error and "info" otherwise.
    """
    is_definite = isinstance(answer, Error) and answer.definite
    return ("fail" if is_definite else "info"), getattr(answer, "text", None)


class Lock:
    """A FIFO mutex for the tasks of one node.

    Like a Go mutex, it has no owner and is not reentrant: a task that acquires it twice deadlocks. A crash resets it.
    """

    def __init__(self, node: SequentialNode) -> None:
        self._node, self._held = node, False
        self._queue: deque[str] = deque()

    async def acquire(self) -> None:
        """Wait until the lock is free, then take it."""
        if not self._held:
            self._held = True
            return
        name = f"lock {self._node._upheld_fresh()}"  # noqa: SLF001  # private to this module
        self._queue.append(name)
        await _Wait(name)

    def release(self) -> None:
        """Pass the lock to the longest-waiting task, which resumes in a separate step.

        Raises:
            RuntimeError: The lock is not held. In Go this is a fatal error.
        """
        if not self._held:
            raise RuntimeError("release of a lock that is not held")
        if self._queue:
            self._node.out.set_timer(self._queue.popleft(), 0)
        else:
            self._held = False

    async def __aenter__(self) -> None:
        await self.acquire()

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.release()
