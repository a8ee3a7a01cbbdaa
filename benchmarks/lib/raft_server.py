"""A key-value server on Raft (Ongaro and Ousterhout, 2014), in which one bug can be switched on.

    python raft_server.py NUMBER PORT PEERS [BUG]

Messages are lines of JSON over TCP. Followers forward requests to the leader, and reads go through the log. Each turn
of the event loop handles all input, then syncs the journal, and only then sends its output.
"""

from __future__ import annotations

import json
import os
import random
import select
import socket
import sys
from time import monotonic

KNOWN_BUGS = {
    "amnesia": "Nothing survives a restart.",
    "late-flush": "The journal is written at the next tick, after the acknowledgement.",
    "no-fsync": "The journal is never synced.",
    "early-ack": "A leader with a lease acknowledges a put before it is replicated.",
    "follower-read": "Every node reads its own state.",
    "leader-read": "The leader reads its own state without confirming that it still leads.",
    "tick-lease": "Reads rely on a lease that is counted in ticks, which stop during a pause.",
    "startup-read": "For 20 ms after a restart, a node reads its state although the log is not yet applied.",
    "cas-race": "A cas is compared when it is proposed, and not when it is applied.",
    "retry-twice": "Pending requests are sent to a new leader again, without deduplication.",
    "any-vote": "A candidate with an outdated log gets votes.",
}
"""The bugs that were known when the fault schedule was designed."""

FURTHER_BUGS = {
    "forgotten-vote": "A node forgets its vote in a restart.",
    "lone-commit": "A leader that hears from no follower commits alone.",
    "no-term-check": "A follower appends entries without comparing the term of the previous one.",
    "lost-delete": "Recovery skips the deletes in the journal.",
    "false-refusal": "Pending requests are refused when the leader changes, although they may still commit.",
}
"""The bugs that were chosen before the first run, and for which nothing was tuned."""

TICK_S = 0.15
ELECTION_TIMEOUT_S = (0.8, 1.3)
LEASE_TICKS = 4
STARTUP_S = 0.02


class Raft:
    """One node. A log entry is (term, request ID, call), and a request ID is (node, random number)."""

    def __init__(self, number: int, peers: list[int], bug: str) -> None:
        self.number, self.peers, self.bug = number, peers, bug
        self.quorum = (len(peers) + 1) // 2 + 1
        self.term, self.voted_for, self.log = 0, None, [(0, None, None)]
        self.leader, self.votes, self.applied, self.data = None, set(), 0, {}
        self.next_index, self.match_index, self.term_start = {}, {}, 0
        self.ticks, self.heard_at_tick = 0, {}
        self.pending, self.outbox, self.unsaved = {}, [], []
        self.journal = open("journal", "w+b" if bug == "amnesia" else "a+b")  # noqa: PTH123, SIM115
        self._recover()
        self._reset_election_timer()
        self.started_at = self.tick_at = monotonic()

    # --- storage

    def _recover(self) -> None:
        self.journal.seek(0)
        records = [line for line in self.journal if line.endswith(b"\n")]
        self.journal.truncate(sum(map(len, records)))
        if self.bug != "no-fsync":
            os.fdatasync(self.journal)  # the previous process may have died between a write and its sync
        for term, voted_for, index, entries in json.loads(b"[" + b",".join(records) + b"]"):
            self.term, self.voted_for, self.log[index:] = term, voted_for, entries
        if self.bug == "forgotten-vote":
            self.voted_for = None
        if self.bug == "lost-delete":
            self.log = [(term, None, None if call and call[0] == "delete" else call) for term, _, call in self.log]

    def _save(self, index: int | None = None) -> None:
        """Add the term, the vote and the entries from `index` on to the journal."""
        index = index or len(self.log)
        self.unsaved.append(encode([self.term, self.voted_for, index, self.log[index:]]))

    def _sync(self) -> None:
        self.journal.writelines(self.unsaved)
        self.journal.flush()
        self.unsaved.clear()
        if self.bug != "no-fsync":
            os.fdatasync(self.journal)

    # --- requests

    def handle_request(self, connection: socket.socket, call: list) -> None:
        """Accept a client's call, which is [action, key, argument]."""
        request = (self.number, random.getrandbits(52))
        self.pending[request] = connection, call
        is_starting = len(self.log) > 1 and not self.applied and monotonic() < self.started_at + STARTUP_S
        if call[0] == "get" and (self.bug == "follower-read" or (self.bug == "startup-read" and is_starting)):
            self._reply(request, "ok", self.data.get(call[1]))
        else:
            self._forward(request, call)

    def _forward(self, request: tuple, call: list) -> None:
        if self.leader in self.peers:
            self._send(self.leader, "propose", request, call)
        else:
            self._propose(request, call)

    def _propose(self, request: tuple, call: list) -> None:
        if self.leader != self.number:
            self._reply(request, "refused", None)
            return
        action, key, argument = call
        is_current = self.applied >= self.term_start
        reads_locally = self.bug == "leader-read" or (self.bug == "tick-lease" and self._has_lease())
        if action == "get" and is_current and reads_locally:
            self._reply(request, "ok", self.data.get(key))
            return
        if self.bug == "cas-race" and action == "cas" and is_current and self.data.get(key) == argument[0]:
            call = ["matched-cas", key, argument]
        self.log.append((self.term, request, call))
        self._save(len(self.log) - 1)
        if self.bug == "early-ack" and action == "put" and self._has_lease():
            self._reply(request, "ok", None)

    def _has_lease(self) -> bool:
        return 1 + sum(self.ticks - tick < LEASE_TICKS for tick in self.heard_at_tick.values()) >= self.quorum

    def _reply(self, request: tuple, status: str, result: object) -> None:
        if request[0] != self.number:
            self._send(request[0], "reply", request, status, result)
        elif waiting := self.pending.pop(tuple(request), None):
            self.outbox.append((waiting[0], [status, result]))

    def _commit(self, index: int) -> None:
        for _, request, call in self.log[self.applied + 1 : index + 1]:
            self.applied += 1
            result = self._apply(*call) if call else None
            if request and self.leader == self.number:
                self._reply(request, "ok", result)

    def _apply(self, action: str, key: str, argument: object) -> object:
        match action:
            case "get":
                return self.data.get(key)
            case "put":
                self.data[key] = argument
            case "append":
                self.data[key] = self.data.get(key, "") + argument
            case "delete":
                self.data.pop(key, None)
            case "cas" if self.data.get(key) != argument[0]:
                return False
            case "cas" | "matched-cas":
                self.data[key] = argument[1]
                return True
        return None

    # --- elections and replication

    def _send(self, peer: int, kind: str, *fields: object) -> None:
        self.outbox.append((peer, [self.number, self.term, kind, *fields]))

    def handle_message(self, peer: int, term: int, kind: str, *fields: object) -> None:
        """Handle a message from another node."""
        if term > self.term:
            self.term, self.voted_for, self.leader, self.votes = term, None, None, set()
            self._save()
        match kind:
            case "propose":
                self._propose(*fields)
            case "reply":
                self._reply(*fields)
            case _ if term < self.term:
                self._send(peer, "newer-term")
            case "request-vote":
                self._consider_vote(peer, fields)
            case "vote" if self.votes and self.leader is None:
                self._count_vote(peer)
            case "append":
                self._append(peer, *fields)
            case "rejected" if self.leader == self.number:
                self.next_index[peer] = min(fields[0], len(self.log))
            case "appended" if self.leader == self.number:
                self._count_replica(peer, *fields)

    def _reset_election_timer(self) -> None:
        self.election_at = monotonic() + random.uniform(*ELECTION_TIMEOUT_S)

    def _start_election(self) -> None:
        self.term, self.voted_for, self.leader, self.votes = self.term + 1, self.number, None, {self.number}
        self._save()
        self._reset_election_timer()
        for peer in self.peers:
            self._send(peer, "request-vote", self.log[-1][0], len(self.log))

    def _consider_vote(self, candidate: int, log_end: tuple) -> None:
        is_up_to_date = log_end >= (self.log[-1][0], len(self.log))
        if self.voted_for in {None, candidate} and (is_up_to_date or self.bug == "any-vote"):
            self.voted_for = candidate
            self._save()
            self._reset_election_timer()
            self._send(candidate, "vote")

    def _count_vote(self, voter: int) -> None:
        self.votes.add(voter)
        if len(self.votes) >= self.quorum:
            self.term_start = len(self.log)
            self.next_index = dict.fromkeys(self.peers, self.term_start)
            self.match_index = dict.fromkeys(self.peers, 0)
            self.heard_at_tick = dict.fromkeys(self.peers, self.ticks)
            self.log.append((self.term, None, None))
            self._save(self.term_start)
            self._set_leader(self.number)

    def _set_leader(self, leader: int) -> None:
        if leader != self.leader:
            self.leader = leader
            for request, (_, call) in list(self.pending.items()):
                if self.bug == "retry-twice":
                    self._forward(request, call)
                elif self.bug == "false-refusal":
                    self._reply(request, "refused", None)

    def _append(self, leader: int, start: int, previous_term: int, entries: list, committed: int) -> None:
        self._set_leader(leader)
        self._reset_election_timer()
        if start > len(self.log):
            self._send(leader, "rejected", len(self.log))
            return
        if self.log[start - 1][0] != previous_term and self.bug != "no-term-check":
            self._send(leader, "rejected", min(self.applied + 1, start - 1))
            return
        for index, entry in enumerate(entries, start):
            if index == len(self.log) or self.log[index][0] != entry[0]:
                self.log[index:] = entries[index - start :]
                self._save(index)
                break
        last = start + len(entries) - 1
        self._commit(min(committed, last))
        self._send(leader, "appended", last)

    def _count_replica(self, peer: int, index: int) -> None:
        self.match_index[peer], self.heard_at_tick[peer] = index, self.ticks
        replicated = sorted([len(self.log) - 1, *self.match_index.values()])[-self.quorum]
        if replicated >= self.term_start:
            self._commit(replicated)

    def end_turn(self) -> list[tuple]:
        """Run the timers, sync the journal, and return the (recipient, message) pairs to send."""
        if is_tick := monotonic() >= self.tick_at:
            self.ticks, self.tick_at = self.ticks + 1, monotonic() + TICK_S
        if self.leader == self.number:
            self._reset_election_timer()
            for peer, start in self.next_index.items():
                if is_tick or start < len(self.log):
                    self._send(peer, "append", start, self.log[start - 1][0], self.log[start:], self.applied)
                    self.next_index[peer] = len(self.log)
            if self.bug == "lone-commit" and not self._has_lease():
                self._commit(len(self.log) - 1)
        elif monotonic() >= self.election_at:
            self._start_election()
        if self.unsaved and (is_tick or self.bug != "late-flush"):
            self._sync()
        messages, self.outbox = self.outbox, []
        return messages


class Transport:
    """The sockets of a node. A message is dropped if its connection fails."""

    def __init__(self, port: int, addresses: dict[int, str]) -> None:
        self.listener, self.addresses = socket.create_server(("127.0.0.1", port)), addresses
        self.buffers, self.links = {}, {}

    def receive(self, timeout_s: float) -> list[tuple]:
        """Return the (connection, message) pairs that have arrived. Connections are read in random order."""
        ready, messages = select.select([self.listener, *self.buffers], [], [], max(0, timeout_s))[0], []
        random.shuffle(ready)
        for connection in ready:
            if connection is self.listener:
                self.buffers[connection.accept()[0]] = b""
                continue
            try:
                chunk = connection.recv(1 << 16)
            except OSError:
                chunk = b""
            *lines, self.buffers[connection] = (self.buffers[connection] + chunk).split(b"\n")
            messages += [(connection, json.loads(line)) for line in lines]
            if not chunk:
                self._close(connection)
        return messages

    def send(self, recipient: int | socket.socket, message: list) -> None:
        """Send a message to a peer or on a client's connection."""
        try:
            connection = self._link_to(recipient) if isinstance(recipient, int) else recipient
        except OSError:
            return
        try:
            connection.sendall(encode(message))
        except OSError:
            self._close(connection)

    def _link_to(self, peer: int) -> socket.socket:
        if self.links.get(peer) not in self.buffers:
            link = socket.create_connection(self.addresses[peer].split(":"), timeout=0.2)
            link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.links[peer], self.buffers[link] = link, b""
        return self.links[peer]

    def _close(self, connection: socket.socket) -> None:
        self.buffers.pop(connection, None)
        connection.close()


def encode(message: list) -> bytes:
    """Return a message as one line."""
    return json.dumps(message).encode() + b"\n"


def serve(number: int, port: int, addresses: list[str], bug: str = "") -> None:
    """Run a node forever."""
    peers = [each for each in range(1, len(addresses) + 2) if each != number]
    raft = Raft(number, peers, bug)
    transport = Transport(port, dict(zip(peers, addresses, strict=True)))
    while True:
        for connection, message in transport.receive(min(raft.tick_at, raft.election_at) - monotonic()):
            if isinstance(message[0], str):
                raft.handle_request(connection, message)
            else:
                raft.handle_message(*message)
        for recipient, message in raft.end_turn():
            transport.send(recipient, message)


if __name__ == "__main__":
    serve(int(sys.argv[1]), int(sys.argv[2]), sys.argv[3].split(","), *sys.argv[4:])
