"""A subject for each command that runs tests. The variable SUBJECT makes it `correct`, `broken`, `out-of-memory`,
or wrong once because it `catches-an-interrupt` or `catches-the-limit`.

If COMMAND_LOG names the command's standard error, a subject hangs once a failure has been announced there.
As a program, this file is a Maelstrom node.
"""
# ruff: noqa: E402  # the node exits before it would import upheld

import json
import os
import select
import signal
import sys
import threading
from contextlib import suppress
from pathlib import Path


def secret():
    """Return the secret that a broken subject reveals, or None if it is not set."""
    return os.environ.get("MADE_UP_TOKEN")


def is_broken():
    log = os.environ.get("COMMAND_LOG")
    if log and b"was refuted" in Path(log).read_bytes():
        while True:
            select.select([], [], [], 0.01)  # no world replaces or guards this wait
    if os.environ["SUBJECT"] == "out-of-memory":
        raise MemoryError
    if os.environ["SUBJECT"] == "catches-the-limit":
        os.environ["SUBJECT"] = "correct"
        with suppress(BaseException):
            select.select([], [], [], 60)
        return True
    if os.environ["SUBJECT"] == "catches-an-interrupt":
        os.environ["SUBJECT"] = "correct"
        with suppress(KeyboardInterrupt):
            signal.raise_signal(signal.SIGINT)
        return True
    return os.environ["SUBJECT"] == "broken"


if __name__ == "__main__":
    for count, line in enumerate(sys.stdin):
        message = json.loads(line)
        body = {"type": message["body"]["type"] + "_ok", "in_reply_to": message["body"]["msg_id"]}
        if secret():
            print("started with", secret(), file=sys.stderr, flush=True)  # noqa: T201
        body["id"] = (secret() or 0) if count and is_broken() else f"{message['dest']}-{count}"
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)  # noqa: T201
    sys.exit()

from upheld import (
    Budget,
    Claim,
    Consistent,
    GetsAndPuts,
    SequentialClient,
    System,
    Trials,
    Variant,
    on_history,
    refusal,
)
from upheld.conformance import Get, Implementation, Put, Redirect, Result
from upheld.harness.shrinking import shrink
from upheld.specs.protocols import Immutable, Specification, action

if "COMMAND_OF_TEST" in os.environ:  # a command in a process of its own, or its worker
    shrink.DEAD_ENDS_MAX = shrink.REDUCTION_REPLAYS_MAX = 0  # like the fixture `no_detours`


class Node:
    def __init__(self, context):
        self.context, self.rows = context, dict(context.stored)

    def on_start(self, out): ...

    def on_timer(self, name, out): ...

    def on_message(self, sender, message, out):
        if self.context.id != self.context.peers[0]:
            out.send(sender, Redirect(message.msg_id, self.context.peers[0]))
        elif isinstance(message, Get):
            out.send(sender, Result(message.msg_id, (secret() or -1) if is_broken() else self.rows.get(message.key)))
        elif isinstance(message, Put):
            self.rows[message.key] = message.value
            out.store(message.key, message.value)
            out.sync()
            out.send(sender, Result(message.msg_id))


class Client(SequentialClient):
    async def perform(self, call):
        reply = await self.call("n1", Put(0, call.key, call.argument) if call.action == "put" else Get(0, call.key))
        return ("ok", reply.value) if isinstance(reply, Result) else refusal(reply)


IMPLEMENTATION = Implementation(Node)
SYSTEM = System(
    name="subject",
    variants={"reference": Variant(nodes=Node, client=Client, workloads={"usual": GetsAndPuts(keys_max=1)})},
    budget=Budget(faults=frozenset({"crash"}), crashed_max="all"),
    sizes=(1,),
)
CLAIMS = (
    Claim(
        id="subject.linearizable",
        statement="The subject is linearizable.",
        by=Trials(on_history(Consistent("linearizable")), system="subject", workload="usual", faults="crashes"),
    ),
)


class Counter:
    def __init__(self):
        self._count, self._lock, self._is_broken = 0, threading.Lock(), is_broken()

    def increment(self):
        with threading.Lock() if self._is_broken else self._lock:
            self._count = count = self._read() + 1
            assert not secret() or count < 2, secret()
            return count

    def _read(self):
        return self._count


class State(Immutable):
    count: int


class Counting:
    def initial(self):
        return State(0)

    @action()
    def increment(self, state):
        return State((state.count + 1) % 5)


SPEC = Specification(name="counting", protocol=Counting)


class Driver:
    count = 0

    def increment(self):
        self.count = (self.count + 1) % (4 if is_broken() else 5)

    def state(self):
        return {"count": secret() if secret() and self.count == 3 else self.count}


ROWS = {}


def ask(call, server):
    if call.action == "get":
        return (secret() or -1) if is_broken() else ROWS.get((server.folder, call.key))
    ROWS[server.folder, call.key] = call.argument
    return None


def affecting_sqlite(execute):
    """Return a replacement of `SqliteSession.execute` that loses every commit if the subject is broken."""
    return lambda self, text, *rest: execute(self, "ROLLBACK" if text == "COMMIT" and is_broken() else text, *rest)
