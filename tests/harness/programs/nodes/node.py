"""A node for every workload, with a thread for each request; all state is one value in a service.

`node.py WORKLOAD [SERVICE]` is right with lin-kv. With a further argument it writes where it should compare and set.
"""

import json
import sys
import threading
from itertools import count
from queue import SimpleQueue

WORKLOAD = sys.argv[1]
SERVICE = [*sys.argv, "lin-kv"][2]
IS_CARELESS = len(sys.argv) > 3
numbers, waiting, printing = count(1), {}, threading.Lock()


def send(me, to, body):
    with printing:
        sys.stdout.write(json.dumps({"src": me, "dest": to, "body": body}) + "\n")
        sys.stdout.flush()


def ask(me, to, /, **body):
    number = next(numbers)
    reply = waiting[number] = SimpleQueue()
    send(me, to, {**body, "msg_id": number})
    return reply.get(timeout=1)


def perform(state, body):
    key = str(body.get("key"))
    match WORKLOAD, body["type"]:
        case "lin-kv", "read" | "cas" if key not in state:
            return {"type": "error", "code": 20}
        case "lin-kv", "read":
            return {"value": state[key]}
        case "lin-kv", "cas" if state[key] != body["from"]:
            return {"type": "error", "code": 22}
        case "lin-kv", _:
            state[key] = body.get("value", body.get("to"))
        case _, "add" | "broadcast":
            state.setdefault(key, []).extend(body[name] for name in ("delta", "element", "message") if name in body)
        case "g-counter" | "pn-counter", "read":
            return {"value": sum(state.get(key, []))}
        case _, "read":
            return {"value" if WORKLOAD == "g-set" else "messages": state.get(key, [])}
        case _, "txn":
            return {"txn": [[do, at, step(state, do, str(at), value)] for do, at, value in body["txn"]]}
        case _, "send":
            step(state, "append", key, body["msg"])
            return {"offset": len(state[key]) - 1}
        case _, "poll":
            return {"msgs": {log: [*enumerate(state.get(log, []))][at : at + 2] for log, at in body["offsets"].items()}}
        case _, "commit_offsets":
            state.setdefault("committed", {}).update(body["offsets"])
        case _, "list_committed_offsets":
            return {"offsets": state.get("committed", {})}
    return {}


def step(state, do, key, value):
    if do == "r":
        return state.get(key)
    state[key] = value if do == "w" else [*state.get(key, []), value]
    return value


def answer(me, body):
    match body["type"]:
        case "init" | "topology":
            return {}
        case "echo":
            return {"echo": body["echo"]}
        case "generate":
            return {"id": ask(me, "lin-tso", type="ts")["ts"]}
    while True:
        old = ask(me, SERVICE, type="read", key="state").get("value", "{}")
        reply = perform(state := json.loads(old), body)
        new = json.dumps(state)
        change = {"type": "write", "value": new} if IS_CARELESS else {"type": "cas", "from": old, "to": new}
        if new == old or ask(me, SERVICE, key="state", create_if_not_exists=True, **change)["type"] != "error":
            return reply


def serve(src, dest, body, **_):
    send(dest, src, {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **answer(dest, body)})


for message in map(json.loads, sys.stdin):
    if "in_reply_to" in message["body"]:
        waiting.pop(message["body"]["in_reply_to"]).put(message["body"])
    else:
        threading.Thread(target=serve, kwargs=message).start()
