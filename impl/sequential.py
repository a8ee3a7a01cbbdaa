"""Nodes and clients in blocking style on the contract of `node.py`: for code that waits in the middle of a function.

A task is a coroutine that handler calls drive by hand; there is no event loop. It runs until it has to wait, and whatever
it waits for (an answer, a timer, a lock) comes back as a handler call, which runs it on to its next wait. So each
resumption is one atomic step, and between two of them anything may happen. A crash forgets all tasks with the node.

    class Greeter(SequentialNode):
        async def handle(self, sender: NodeId, message: Message) -> None:
            if isinstance(message, Greet):
                async with self.mutex:
                    answer = await self.call("n2", Ask(msg_id=0, question="Who is there?"))
                self.out.send(sender, Greeted(in_reply_to=message.msg_id, failed=isinstance(answer, Error)))

An exception that a task does not catch leaves the handler, and the world crashes the node: in Go a panic in any goroutine
ends its process.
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
    """Suspends the task until somebody resumes it under this name; the value that it is resumed with is the result."""

    __slots__ = ("name",)

    def __init__(self, name: str) -> None:
        self.name = name

    def __await__(self) -> Generator[_Wait, Any, Any]:
        return (yield self)


class SequentialNode:
    """A node whose handlers may wait.

    Attributes:
        context: what the node was made from.
        out: the outbox of the current handler call.
        call_timeout_ns: how long a call waits for its answer.
        spawn_delay_ns: a spawned task begins after less than this, drawn from the node's dice.
    """

    call_timeout_ns: int = SECOND
    spawn_delay_ns: int = MS
    out: Outbox

    def __init__(self, context: Context) -> None:
        self.context = context
        self._waiting: dict[str, Task] = {}
        self._spawned: dict[str, Callable[[], Task]] = {}
        self._gathering: dict[str, str] = {}
        # An answer to a call of an earlier life must not find a call of this one: each life counts from elsewhere.
        self._number = context.rng.below(1 << 32) << 20

    # --- what a subclass writes

    async def start(self) -> None:
        """The first task, when the machine has started."""

    async def handle(self, sender: NodeId, message: Message) -> None:
        """A new task for each message that is no answer to a call.

        Raises:
            NotImplementedError: a subclass says what to do with messages.
        """
        raise NotImplementedError(f"{type(self).__name__} does not handle {type(message).__name__} from {sender}")

    # --- what tasks may do

    async def call(self, peer: NodeId, request: Request, *, timeout_ns: int | None = None) -> Reply:
        """The peer's answer to the request, which is sent once, under a fresh `msg_id` in place of the one it has.

        A failure is a value, as in Go: the peer's `Error`, or one with the code TIMEOUT when no answer came in time.
        """
        number = self.fresh()
        name = f"call {number}"
        self.out.send(peer, msgspec.structs.replace(request, msg_id=number))
        self.out.set_timer(name, self.call_timeout_ns if timeout_ns is None else timeout_ns)
        answer: Reply | None = await _Wait(name)
        return answer or Error(in_reply_to=number, code=Error.TIMEOUT, text=f"no answer from {peer}")

    async def insist(self, peer: NodeId, request: Request, *, every_ns: int) -> Reply:
        """The peer's answer to the request, which is sent again after each `every_ns`, under one fresh `msg_id`.

        An error that answers one of several attempts says nothing about the others: it comes back as no answer at all.
        """
        number = self.fresh()
        name = f"call {number}"
        request = msgspec.structs.replace(request, msg_id=number)
        answer: Reply | None = None
        attempts = 0
        while answer is None:
            self.out.send(peer, request)
            self.out.set_timer(name, every_ns)
            attempts += 1
            answer = await _Wait(name)
        if attempts > 1 and isinstance(answer, Error):
            return Error(in_reply_to=number, code=Error.TIMEOUT, text=answer.text)
        return answer

    async def gather(
        self, requests: Mapping[NodeId, Request], *, enough: int | None = None, timeout_ns: int | None = None
    ) -> dict[NodeId, Reply]:
        """Ask several peers at once; the answers by peer, in the order in which they came.

        It waits for all of them, or for `enough` that are no errors, and no longer than a call: who is missing then has not
        answered in time.
        """
        name, asked = f"gather {self.fresh()}", {self.fresh(): peer for peer in requests}
        for number, peer in asked.items():
            self._gathering[f"call {number}"] = name
            self.out.send(peer, msgspec.structs.replace(requests[peer], msg_id=number))
        self.out.set_timer(name, self.call_timeout_ns if timeout_ns is None else timeout_ns)
        answers: dict[NodeId, Reply] = {}
        needed = len(asked) if enough is None else enough
        while len(answers) < len(asked) and sum(not isinstance(each, Error) for each in answers.values()) < needed:
            answer: Reply | None = await _Wait(name)
            if answer is None:
                break
            answers[asked[answer.in_reply_to]] = answer
        else:
            self.out.cancel_timer(name)
        for number in asked:
            self._gathering.pop(f"call {number}", None)
        return answers

    async def majority(self, request: Request, *, timeout_ns: int | None = None) -> dict[NodeId, Reply] | None:
        """Ask all other nodes; the answers of so many that they are more than half of the cluster, with this node if it is one.

        None where too few have answered in time without an error.
        """
        others = [peer for peer in self.context.peers if peer != self.context.id]
        needed = len(self.context.peers) // 2 + 1 - (len(self.context.peers) - len(others))
        answers = await self.gather(dict.fromkeys(others, request), enough=needed, timeout_ns=timeout_ns)
        good = {peer: answer for peer, answer in answers.items() if not isinstance(answer, Error)}
        return good if len(good) >= needed else None

    async def sleep(self, delay_ns: int) -> None:
        """Wait, by the node's monotonic clock."""
        name = f"sleep {self.fresh()}"
        self.out.set_timer(name, delay_ns)
        await _Wait(name)

    def spawn(self, function: Callable[..., Task], *arguments: Any) -> None:
        """Begin another task soon (`go function(arguments)`): nothing orders it against other tasks."""
        name = f"spawn {self.fresh()}"
        self._spawned[name] = lambda: function(*arguments)
        self.out.set_timer(name, self.context.rng.below(self.spawn_delay_ns))

    def fresh(self) -> int:
        """A number that this node uses only once, also across its lives."""
        self._number += 1
        return self._number

    # --- the contract of a node

    def on_start(self, out: Outbox, /) -> None:
        """Run the first task."""
        self.out = out
        self._run(self.start())

    def on_message(self, sender: NodeId, message: Message, out: Outbox, /) -> None:
        """Resume what waits for this answer, if that still does, or begin a task that handles the message."""
        self.out = out
        if not isinstance(message, Reply):
            self._run(self.handle(sender, message))
            return
        name = f"call {message.in_reply_to}"
        if name in self._waiting:
            out.cancel_timer(name)
            self._run(self._waiting.pop(name), message)
        elif self._gathering.get(name) in self._waiting:
            self._run(self._waiting.pop(self._gathering.pop(name)), message)

    def on_timer(self, name: str, out: Outbox, /) -> None:
        """Resume the task that waits for this timer, or begin the one that was spawned with it."""
        self.out = out
        spawned = self._spawned.pop(name, None)
        self._run(spawned() if spawned else self._waiting.pop(name))

    def _run(self, task: Task, value: Any = None) -> None:
        """Run the task on to its next wait, or to its end."""
        try:
            wait = task.send(value)
        except StopIteration:
            return
        self._waiting[wait.name] = task


class SequentialClient(SequentialNode):
    """A client whose operations may wait: the object that stands in front of the machines, on the side of its users.

    Several operations may be under way at once, where all clients share one such object; what they have in common are its
    fields, which die with it. Tasks that an operation has spawned go on when it has ended.

        class Greeting(SequentialClient):
            async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:
                answer = await self.call(invocation.node, Ask(msg_id=0))
                return ("ok", answer.text) if isinstance(answer, Told) else refusal(answer)
    """

    async def perform(self, invocation: Invocation) -> tuple[Outcome, Value]:
        """How the operation ends, and with which result.

        Raises:
            NotImplementedError: a subclass says what its operations do.
        """
        raise NotImplementedError(f"{type(self).__name__} has no operation {invocation.action}")

    def on_invoke(self, invocation: Invocation, out: ClientOutbox, /) -> None:
        """Begin an operation."""
        self.out = out
        self._run(self._complete(invocation, out))

    async def _complete(self, invocation: Invocation, out: ClientOutbox) -> None:
        outcome, result = await self.perform(invocation)
        out.complete(outcome, result)


def refusal(answer: Reply) -> tuple[Outcome, Value]:
    """How an operation ends whose only request was answered with an error, or not at all."""
    is_definite = isinstance(answer, Error) and answer.definite
    return ("fail" if is_definite else "info"), getattr(answer, "text", None)


class Lock:
    """Guards the memory of one node among its tasks, first come, first served.

    Like a Go mutex it belongs to nobody: who locks it twice waits for ever, and a crash forgets it.
    """

    def __init__(self, node: SequentialNode) -> None:
        self._node, self._held = node, False
        self._queue: deque[str] = deque()

    async def acquire(self) -> None:
        """Wait until it is free, and take it."""
        if not self._held:
            self._held = True
            return
        name = f"lock {self._node.fresh()}"
        self._queue.append(name)
        await _Wait(name)

    def release(self) -> None:
        """Hand it to the task that has waited longest, which goes on in a step of its own.

        Raises:
            RuntimeError: it is not held (in Go this ends the process).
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
