"""A leaderless, linearizable key-value store on three nodes, with optional planted bugs.

Each key is a multi-writer ABD register (after Attiya, Bar-Noy and Dolev). The node that receives a request
coordinates it, and forms a majority with whichever peer answers first.

A put learns the newest version from a majority, and stores its value on a majority under a higher version. A get
learns the newest version in the same way, and ensures that a majority holds it before returning its value.

A version is a counter and the index of the coordinator. The coordinator makes a new version durable before it sends
it, so it never uses one version for two values, even after a crash. Safety does not depend on clocks.
"""

import asyncio
from pathlib import Path

from server_support import Journal, Message, Peer, broadcast, canonicalize, first_reply, listen, parse_options

BUGS = {
    "background-read-repair": (
        "A get returns without waiting for its read repair, so a later get can return an older value "
        "(https://issues.apache.org/jira/browse/CASSANDRA-2494)."
    ),
    "sloppy-quorum": (
        "A coordinator counts itself as a fallback for unreachable replicas, so two quorums need not overlap "
        "(https://github.com/basho/riak_kv/pull/485, https://aphyr.com/posts/285-call-me-maybe-riak)."
    ),
    "refusal-after-write": (
        "A put that loses its quorum between its two phases is refused although a replica has stored it "
        "(https://github.com/scylladb/scylladb/issues/7258)."
    ),
    "periodic-sync": (
        "Replicas acknowledge at once but sync on a timer, so a power loss undoes acknowledged writes "
        "(https://github.com/scylladb/scylladb/issues/16872, https://github.com/nats-io/nats-server/issues/7564)."
    ),
    "append-after-torn-tail": (
        "Recovery leaves a torn record in the journal, so the next recovery misses everything written after it "
        "(https://github.com/pmcfadin/cqlite/issues/1390)."
    ),
}

SYNC_INTERVAL = 10.0


class Node:
    """A replica of all keys, and the coordinator of its own clients' requests."""

    def __init__(self, address: str, addresses: list[str], data: Path, bug: str | None) -> None:
        """Recover the replica from the directory `data`."""
        self.address = address
        self.index = addresses.index(address)
        self.peers = [Peer(other) for other in addresses if other != address]
        self.bug = bug
        self.journal = Journal(data)
        records = self.journal.recover(truncate=bug != "append-after-torn-tail")
        self.records = {record["key"]: record for record in records}

    async def run(self) -> None:
        """Serve clients and peers until the process ends."""
        server = await listen(self.address, ("get", "put"), self.on_client, self.on_peer)
        while self.bug == "periodic-sync":
            await asyncio.sleep(SYNC_INTERVAL)
            self.journal.sync()
        await server.serve_forever()

    def load(self, key: str) -> Message:
        """Return this replica's record of `key`."""
        return self.records.get(key, {"key": key, "version": [0, 0], "value": None})

    def store(self, record: Message) -> None:
        """Store `record` durably, unless this replica has the same version or a newer one."""
        if record["version"] > self.load(record["key"])["version"]:
            self.journal.append(record, sync=self.bug != "periodic-sync")
            self.records[record["key"]] = record

    async def on_peer(self, message: Message) -> Message:
        """Return this replica's reply to a coordinator."""
        match message:
            case {"kind": "load", "key": key}:
                return self.load(key)
            case {"kind": "store", "record": record}:
                self.store(record)
                return {"stored": True}
        return {"refused": "unknown kind of message"}

    async def ask_peers(self, message: Message) -> Message | None:
        """Return the reply that completes a majority with this node, or None if no peer answers."""
        reply = await first_reply(broadcast(self.peers, message))
        if reply is None and self.bug == "sloppy-quorum":
            return await self.on_peer(message)
        return reply

    async def on_client(self, request: Message) -> Message:
        """Coordinate a get or a put, and return the answer for the client."""
        remote = await self.ask_peers({"kind": "load", "key": canonicalize(request["key"])})
        if remote is None:
            return {"refused": "not enough replicas are available"}
        if request["action"] == "get":
            return await self.finish_get(remote)
        return await self.finish_put(remote, request.get("argument"))

    async def finish_get(self, remote: Message) -> Message:
        """Answer with the newer of the local record and `remote`, once a majority holds it."""
        self.store(remote)
        newest = self.load(remote["key"])
        if newest["version"] != remote["version"]:
            repair = {"kind": "store", "record": newest}
            if self.bug == "background-read-repair":
                broadcast(self.peers, repair)
            elif await self.ask_peers(repair) is None:
                return {"refused": "not enough replicas are available"}
        return {"result": newest["value"]}

    async def finish_put(self, remote: Message, value: object) -> Message:
        """Store `value` on a majority, under a version above those of the local record and `remote`."""
        key = remote["key"]
        # Nothing is awaited between choosing and storing the version, so concurrent puts get different ones.
        counter, _ = max(remote["version"], self.load(key)["version"])
        record = {"key": key, "version": [counter + 1, self.index], "value": value}
        self.store(record)
        if await self.ask_peers({"kind": "store", "record": record}) is not None:
            return {"result": None}
        if self.bug == "refusal-after-write":
            return {"refused": "not enough replicas are available"}
        return {"unknown": "no peer acknowledged the write"}


def main() -> None:
    """Run the node that the command line describes."""
    options = parse_options("Run one node of a leaderless quorum store.", BUGS)
    asyncio.run(Node(options.address, options.peers, options.data, options.bug).run())


if __name__ == "__main__":
    main()
