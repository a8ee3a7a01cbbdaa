"""Nodes without replication, and clients that remember their node. The setting `bug` breaks a node after a restart."""

import asyncio
import json
import socket
from dataclasses import replace
from pathlib import Path

from upheld.services import Service, ServiceCall

PORT = 7000
ENTRIES = Path("entries")


def start(machine):
    bug = machine.settings.get("bug") if ENTRIES.exists() else None
    entries = json.loads(ENTRIES.read_text()) if ENTRIES.exists() else {}
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind(("", PORT))
    while True:
        data, sender = server.recvfrom(1000)
        action, key, value = json.loads(data)
        reply = {"result": entries.get(key or "") if action in {"get", "read"} else None}
        if bug == "lost stream" or (bug == "read-only" and action == "put"):
            reply = {"error": "stream not found" if bug == "lost stream" else "read-only"}
        elif action == "txn":
            entries |= {key: value for kind, key, value in value if kind == "w"}
            reply = {"result": [[kind, key, entries.get(key)] for kind, key, _ in value]}
        elif action not in {"get", "read"} and machine.settings.get("bug") != "keeps nothing":
            entries[key or ""] = value
            ENTRIES.write_text(json.dumps(entries))
        server.sendto(json.dumps(reply).encode(), sender)


def connect(_):
    return {}


def send(memory, call):
    client = socket.socket(type=socket.SOCK_DGRAM)
    home = memory.setdefault("home", call.node)
    client.sendto(json.dumps([call.action, call.key, call.argument]).encode(), (home, PORT))
    return client


def result_of(data):
    reply = json.loads(data)
    if "error" in reply:
        raise OSError(reply["error"])
    return reply["result"]


def perform(memory, call):
    with send(memory, call) as client:
        return result_of(client.recv(1000))


def perform_with_peer(_, call):
    """Read n1 as well as the given node, and return what either has."""
    first = perform({"home": "n1"}, call) if call.action == "get" else None
    return perform({}, call) or first


def greet_all(machine):
    for node in machine.nodes:
        perform({"home": node}, ServiceCall("get", "greeting", None, node))


def perform_everywhere(_, call):
    """Read only the given node, but write to both, so that they agree."""
    if call.action == "put":
        perform({"home": "n2" if call.node == "n1" else "n1"}, call)
    return perform({}, call)


def perform_through_directory(_, call):
    perform({}, ServiceCall("get", "primary", None, call.node))
    return perform({"home": "n1"}, call)


async def perform_async(memory, call):
    with send(memory, call) as client:
        client.setblocking(False)
        return result_of(await asyncio.get_running_loop().sock_recv(client, 1000))


KILLED = Service(start, perform, connect, nodes=2, consistency="causal", time_scale=0.5, faults="pause")
ALWAYS_N1 = replace(KILLED, connect=lambda _: {"home": "n1"}, consistency="eventual")
MERGES = replace(ALWAYS_N1, perform=perform_with_peer)
GREETS = replace(ALWAYS_N1, connect=greet_all, perform=perform_everywhere)
DIRECTORY = replace(ALWAYS_N1, perform=perform_through_directory, nodes=3, targets="n2,n3")
CANCELLED = replace(KILLED, perform=perform_async)
RECOVERS = Service(start, perform, connect, nodes=1, time_scale=0.5, faults="crash", must_recover=True)
LOST_STREAM = replace(RECOVERS, settings={"bug": "lost stream"})
LOST_EVENTUAL_STREAM = replace(LOST_STREAM, consistency="eventual")
READ_ONLY = replace(RECOVERS, settings={"bug": "read-only"})
MAY_STAY_DOWN = replace(LOST_STREAM, must_recover=False)
REGISTER = replace(RECOVERS, model="register")
CACHE = replace(RECOVERS, model="lossy-map", actions="get,set", must_recover=False)
TRANSACTIONS = replace(CACHE, model="rw-register", actions=(), consistency="read-committed")
EMPTY_CACHE = replace(CACHE, settings={"bug": "keeps nothing"})
