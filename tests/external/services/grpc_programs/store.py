"""The client of `node.py`, and a service for the correct store and for each planted bug."""

import json

import grpc
from store_pb2 import Entry
from store_pb2_grpc import StoreStub

from upheld.services import Service


def ask(call, server):
    with grpc.insecure_channel(f"{server.host}:{server.port}") as channel:
        stub = StoreStub(channel)
        if call.action == "put":
            stub.Put(Entry(key=str(call.key), value=json.dumps(call.argument)), timeout=1)
            return None
        return json.loads(stub.Get(Entry(key=str(call.key)), timeout=1).value or "null")


def describe(*options):
    command = ["python", "node.py", "{port}", "{peers}", "--host", "{host}", *options]
    return Service.from_command(command, ask, actions="get,put", time_scale=1)


SERVICE = describe()
LOCAL_READ = describe("--bug", "local-read")
ERROR_IS_ACK = describe("--bug", "error-is-ack")
UNSAVED_UPDATE = describe("--bug", "unsaved-update")
BLIND_UPDATE = describe("--bug", "blind-update")
