"""A linearizable primary-backup key-value store on three nodes, with optional planted bugs.

The primary executes each request at once, logs the resulting write, and ships its log to the backups. It withholds
the answer until a backup holds everything that the request saw or wrote, and has acknowledged a message sent after
the request arrived. The first condition makes the answer durable; the second excludes a newer primary. Backups
forward their clients' requests.

Failover follows Raft's rules. A node votes once in an epoch, and only for a log at least as recent as its own. A new
primary logs an empty entry, and older entries count as committed only once a backup has that one. A candidate polls
its peers before it starts an epoch, so that it does not depose a working primary. Safety does not depend on clocks.
"""

import asyncio
import contextlib
import random
import time
from dataclasses import dataclass, field
from pathlib import Path

from server_support import Journal, Message, Peer, broadcast, canonicalize, first_reply, listen, parse_options, spawn

BUGS = {
    "unconfirmed-read": (
        "A primary answers a get without confirming that it is still the primary, so a deposed one returns stale "
        "values (https://github.com/etcd-io/etcd/issues/741)."
    ),
    "stale-promotion": (
        "Failover can promote a node that lacks acknowledged writes, which are then lost "
        "(https://github.com/elastic/elasticsearch/issues/14671)."
    ),
    "unfenced-primary": (
        "A backup accepts replication from the primary of an earlier epoch, so two primaries can commit "
        "(https://github.com/elastic/elasticsearch/pull/17044)."
    ),
    "truncate-to-watermark": (
        "A restarting node cuts its log back to the last commit point it knew, and so drops acknowledged entries "
        "(Kafka KIP-101, KAFKA-1211)."
    ),
    "retry-after-lost-reply": (
        "A backup forwards a request again when it gets no reply, so the request can execute twice "
        "(https://github.com/etcd-io/jetcd/issues/1444, https://github.com/etcd-io/etcd/issues/14890)."
    ),
}

HEARTBEAT_INTERVAL = 0.2
FAILOVER_TIMEOUT_MIN = 0.8
FAILOVER_TIMEOUT_MAX = 1.4
COMMIT_TIMEOUT = 1.0
FORWARD_TIMEOUT = 1.5
BATCH_ENTRIES_MAX = 256


@dataclass
class PrimaryState:
    """The volatile state of a primary during one epoch.

    Attributes:
        values: The contents of the store after the whole log, including uncommitted entries.
        requests: The number of requests executed.
        confirmed: The number of requests after which a backup has acknowledged this epoch.
        changed: The event that the next call of `notify` sets.
    """

    values: dict[str, object]
    requests: int = 0
    confirmed: int = 0
    changed: asyncio.Event = field(default_factory=asyncio.Event)

    def notify(self) -> None:
        """Wake the tasks that wait for a request, an acknowledgement or the end of the epoch."""
        self.changed.set()
        self.changed = asyncio.Event()


class Node:
    """A primary or a backup. Its epoch, vote, log and watermark (the committed length of the log) are journaled."""

    def __init__(self, address: str, addresses: list[str], data: Path, bug: str | None) -> None:
        """Recover from the directory `data`, and start as a backup."""
        self.address = address
        self.index = addresses.index(address)
        self.peers = {index: Peer(other) for index, other in enumerate(addresses) if other != address}
        self.bug = bug
        self.epoch = 0
        self.vote: int | None = None
        self.log: list[Message] = []
        self.watermark = 0
        self.primary: Peer | None = None
        self.leading: PrimaryState | None = None
        self.last_contact = time.monotonic()
        self.journal = Journal(data)
        for record in self.journal.recover():
            self.epoch = record["epoch"]
            self.vote = record["vote"]
            self.watermark = record["watermark"]
            self.log[record["start"] :] = record["entries"]
        self.saved_watermark = self.watermark
        if bug == "truncate-to-watermark":
            self.write_log(self.watermark, [])

    def write_log(self, start: int, entries: list[Message]) -> None:
        """Replace the log from `start` on with `entries`, and make all state durable in one record."""
        self.log[start:] = entries
        self.watermark = min(self.watermark, start)
        self.journal.append(
            {"epoch": self.epoch, "vote": self.vote, "watermark": self.watermark, "start": start, "entries": entries}
        )
        self.saved_watermark = self.watermark

    def save(self) -> None:
        """Make the epoch, vote and watermark durable."""
        self.write_log(len(self.log), [])

    def identify_prefix(self, length: int) -> list[int]:
        """Return the last epoch and the length of a prefix of the log, which together determine its contents."""
        return [self.log[length - 1]["epoch"] if length else 0, length]

    def enter_epoch(self, epoch: int, vote: int | None = None) -> None:
        """Become a backup in `epoch` if it is newer than the current one."""
        if epoch <= self.epoch:
            return
        self.epoch = epoch
        self.vote = vote
        self.primary = None
        if self.leading:
            self.leading.notify()
            self.leading = None
        self.save()

    async def run(self) -> None:
        """Serve clients and peers, checkpoint the watermark, and start a failover when the primary is silent."""
        async with await listen(self.address, ("get", "put", "cas"), self.on_client, self.on_peer):
            while True:
                timeout = random.uniform(FAILOVER_TIMEOUT_MIN, FAILOVER_TIMEOUT_MAX)
                started = time.monotonic()
                while (remaining := max(started, self.last_contact) + timeout - time.monotonic()) > 0:
                    await asyncio.sleep(min(remaining + 0.001, HEARTBEAT_INTERVAL))
                    if self.watermark != self.saved_watermark:
                        self.save()
                if not self.leading:
                    await self.seek_promotion()

    async def seek_promotion(self) -> None:
        """Try to become the primary of the next epoch."""
        self.primary = None
        if not await self.gather_support("poll") or self.primary:
            return
        self.enter_epoch(self.epoch + 1, vote=self.index)
        if not await self.gather_support("vote"):
            return
        self.write_log(len(self.log), [{"epoch": self.epoch}])
        self.leading = PrimaryState({entry["key"]: entry["value"] for entry in self.log if "key" in entry})
        for peer in self.peers.values():
            spawn(self.replicate(peer, self.leading))

    async def gather_support(self, kind: str) -> bool:
        """Return whether a peer grants a poll or a vote before the epoch changes."""

        def is_granted(reply: Message) -> bool:
            self.enter_epoch(reply["epoch"])
            return bool(reply["granted"])

        message = {"kind": kind, "epoch": self.epoch, "sender": self.index, "log": self.identify_prefix(len(self.log))}
        reply = await first_reply(broadcast(self.peers.values(), message), is_granted)
        return reply is not None and self.epoch == message["epoch"]

    async def replicate(self, peer: Peer, state: PrimaryState) -> None:
        """Send entries and heartbeats to one backup until the epoch ends."""
        start = len(self.log) - 1
        while self.leading is state:
            requests = state.requests
            message = {
                "kind": "append",
                "epoch": self.epoch,
                "sender": self.index,
                "prefix": self.identify_prefix(start),
                "entries": self.log[start : start + BATCH_ENTRIES_MAX],
                "watermark": self.watermark,
            }
            reply = await peer.call(message)
            if reply is None:
                await asyncio.sleep(HEARTBEAT_INTERVAL)
                continue
            if "newer_epoch" in reply:
                self.enter_epoch(reply["newer_epoch"])
            if self.leading is not state:
                return
            start = reply["next"]
            if reply["accepted"] and self.log[start - 1]["epoch"] == self.epoch:
                self.watermark = max(self.watermark, start)
                state.confirmed = max(state.confirmed, requests)
                state.notify()
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(HEARTBEAT_INTERVAL):
                    while start == len(self.log) and requests == state.requests:
                        await state.changed.wait()

    async def on_peer(self, message: Message) -> Message:
        """Return the reply to another node's message."""
        match message["kind"]:
            case "poll" | "vote":
                granted = self.on_candidate(message)
                return {"epoch": self.epoch, "granted": granted}
            case "append":
                return self.on_append(message)
            case "forward":
                return await self.execute(message["request"])
        return {"refused": "unknown kind of message"}

    def on_candidate(self, message: Message) -> bool:
        """Return whether this node supports a candidate. A vote is binding, and a poll is not."""
        is_recent = message["log"] >= self.identify_prefix(len(self.log)) or self.bug == "stale-promotion"
        if message["kind"] == "poll":
            return is_recent and not self.leading and time.monotonic() - self.last_contact >= FAILOVER_TIMEOUT_MIN
        self.enter_epoch(message["epoch"])
        if not is_recent or message["epoch"] < self.epoch or self.vote is not None:
            return False
        self.vote = message["sender"]
        self.save()
        self.last_contact = time.monotonic()
        return True

    def on_append(self, message: Message) -> Message:
        """Store a primary's entries if they continue the log, and reply with the position to send next."""
        self.enter_epoch(message["epoch"])
        if message["epoch"] == self.epoch:
            self.primary = self.peers[message["sender"]]
            self.last_contact = time.monotonic()
        elif self.leading or self.bug != "unfenced-primary":
            return {"newer_epoch": self.epoch}
        _, start = message["prefix"]
        if start > len(self.log) or self.identify_prefix(start) != message["prefix"]:
            return {"accepted": False, "next": self.watermark if self.watermark < start else 0}
        entries = message["entries"]
        # Only a conflict may shorten the log, because a delayed message can arrive after its successors.
        for position, entry in enumerate(entries, start):
            if position == len(self.log) or self.log[position]["epoch"] != entry["epoch"]:
                self.write_log(position, entries[position - start :])
                break
        end = start + len(entries)
        self.watermark = max(self.watermark, min(message["watermark"], end))
        return {"accepted": True, "next": end}

    async def on_client(self, request: Message) -> Message:
        """Execute or forward a request, and return the answer for the client."""
        reply = await self.route(request)
        if reply is None and self.bug == "retry-after-lost-reply":
            retried = await self.route(request)
            if retried is not None and "result" in retried:
                return retried
        return reply or {"unknown": "the primary did not answer"}

    async def route(self, request: Message) -> Message | None:
        """Return the primary's answer to `request`, a refusal if no primary is known, or None if it is silent."""
        if self.primary is None:
            return await self.execute(request)
        return await self.primary.call({"kind": "forward", "request": request}, FORWARD_TIMEOUT)

    async def execute(self, request: Message) -> Message:
        """Execute a request as the primary, and return the answer once a backup has confirmed it."""
        state = self.leading
        if state is None:
            return {"refused": "no primary is available"}
        result = self.apply(request, state)
        length = len(self.log)
        if request["action"] == "get" and self.bug == "unconfirmed-read":
            number = 0
        else:
            state.requests += 1
            number = state.requests
            state.notify()
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(COMMIT_TIMEOUT):
                while self.leading is state:
                    if self.watermark >= length and state.confirmed >= number:
                        return {"result": result}
                    await state.changed.wait()
        return {"unknown": "no backup confirmed the request"}

    def apply(self, request: Message, state: PrimaryState) -> object:
        """Apply a request to the primary's values, log any write, and return the tentative result."""
        key = canonicalize(request["key"])
        if request["action"] == "get":
            return state.values.get(key)
        value = request.get("argument")
        if request["action"] == "cas":
            expected, value = request["argument"]
            if canonicalize(state.values.get(key)) != canonicalize(expected):
                return False
        self.write_log(len(self.log), [{"epoch": self.epoch, "key": key, "value": value}])
        state.values[key] = value
        return True if request["action"] == "cas" else None


def main() -> None:
    """Run the node that the command line describes."""
    options = parse_options("Run one node of a primary-backup store.", BUGS)
    asyncio.run(Node(options.address, options.peers, options.data, options.bug).run())


if __name__ == "__main__":
    main()
