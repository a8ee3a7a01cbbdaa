"""The client of `node.py`, and a service for the correct store and for each planted bug."""

import json
from types import SimpleNamespace

import grpc
import node
from store_pb2 import Entry
from store_pb2_grpc import StoreStub

from upheld.services import Service

PORT = 50051


def ask(call, server):
    with grpc.insecure_channel(f"{server.host}:{server.port}") as channel:
        stub = StoreStub(channel)
        if call.action == "put":
            stub.Put(Entry(key=str(call.key), value=json.dumps(call.argument)), timeout=1)
            return None
        return json.loads(stub.Get(Entry(key=str(call.key)), timeout=1).value or "null")


def describe(*options):
    def start(machine):
        peers = ",".join(f"{name}:{PORT}" for name in machine.nodes if name != machine.name)
        node.main([str(PORT), peers, *options])

    return Service(start, lambda _, call: ask(call, SimpleNamespace(host=call.node, port=PORT)), time_scale=1)


SERVICE = describe()
LOCAL_READ = describe("--bug", "local-read")
ERROR_IS_ACK = describe("--bug", "error-is-ack")
UNSAVED_UPDATE = describe("--bug", "unsaved-update")
BLIND_UPDATE = describe("--bug", "blind-update")
