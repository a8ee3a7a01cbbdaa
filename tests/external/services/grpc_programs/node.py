# ruff: noqa: N802  # the methods are named in store.proto
"""`node.py PORT PEERS [--bug NAME]`: a replica of a key-value store with majority quorums (multi-writer ABD)."""

import argparse
import json
import os
import queue
import secrets
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc
import store_pb2_grpc
from store_pb2 import Entry

BUGS = ("local-read", "error-is-ack", "unsaved-update", "blind-update")
DATA = Path("entries.json")
OPTIONS = [("grpc.initial_reconnect_backoff_ms", 100), ("grpc.max_reconnect_backoff_ms", 300)]


def version(entry):
    return entry.counter, entry.writer


class Store(store_pb2_grpc.StoreServicer):
    def __init__(self, peers, bug):
        self.peers = [store_pb2_grpc.StoreStub(grpc.insecure_channel(peer, OPTIONS)) for peer in peers]
        self.bug = bug
        self.lock = threading.Lock()
        self.entries = json.loads(DATA.read_bytes()) if DATA.exists() else {}
        self.save()  # the previous process may have died before its last sync

    def save(self):
        draft = DATA.with_suffix(".new")
        with draft.open("w", encoding="utf-8") as file:
            json.dump(self.entries, file)
            file.flush()
            os.fsync(file.fileno())
        draft.replace(DATA)
        folder = os.open(".", os.O_RDONLY)
        os.fsync(folder)
        os.close(folder)

    def lookup(self, key):
        return Entry(key=key, **self.entries.get(key, {}))

    def ask_majority(self, method, request, context):
        """Return the replies of this replica and enough others, or abort the client's call."""
        replies = [getattr(self, method)(request, context)]
        finished = queue.Queue()
        for peer in self.peers:
            getattr(peer, method).future(request, timeout=0.3).add_done_callback(finished.put)
        pending = len(self.peers)
        while 2 * len(replies) <= len(self.peers) + 1:
            if not pending:
                context.abort(grpc.StatusCode.UNAVAILABLE, "no majority")
            future = finished.get()
            pending -= 1
            if future.exception() is None:
                replies.append(future.result())
            elif self.bug == "error-is-ack":
                replies.append(Entry())
        return replies

    def Query(self, request, context):
        with self.lock:
            return self.lookup(request.key)

    def Update(self, request, context):
        with self.lock:
            if version(request) > version(self.lookup(request.key)) or self.bug == "blind-update":
                self.entries[request.key] = {
                    "value": request.value,
                    "counter": request.counter,
                    "writer": request.writer,
                }
                if self.bug != "unsaved-update":
                    self.save()
        return Entry()

    def Get(self, request, context):
        if self.bug == "local-read":
            return self.Query(request, context)
        latest = max(self.ask_majority("Query", request, context), key=version)
        self.ask_majority("Update", latest, context)
        return latest

    def Put(self, request, context):
        latest = max(self.ask_majority("Query", Entry(key=request.key), context), key=version)
        request.counter = latest.counter + 1
        request.writer = secrets.token_hex(8)
        self.ask_majority("Update", request, context)
        return Entry()


def main(arguments=None):
    parser = argparse.ArgumentParser()
    parser.add_argument("port", type=int)
    parser.add_argument("peers", help="the other replicas, as host:port,host:port")
    parser.add_argument("--bug", choices=BUGS)
    parser.add_argument("--host", default="[::]")
    options = parser.parse_args(arguments)
    peers = [peer for peer in options.peers.split(",") if peer]
    server = grpc.server(ThreadPoolExecutor(32))
    store_pb2_grpc.add_StoreServicer_to_server(Store(peers, options.bug), server)
    server.add_insecure_port(f"{options.host}:{options.port}")
    server.start()
    server.wait_for_termination()


if __name__ == "__main__":
    main()
