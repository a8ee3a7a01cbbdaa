"""A single node with the example's transactional store: `txn.py LEVEL`. Each request has its own thread."""

import json
import runpy
import sys
import threading
from pathlib import Path

example = runpy.run_path(str(Path(__file__).parents[4] / "examples/servers/transactions.py"))
store, printing = example["Store"](sys.argv[1], step_s=0.05), threading.Lock()


def serve(src, dest, body, **_):
    try:
        reply = {"type": "init_ok"} if body["type"] == "init" else {"type": "txn_ok", "txn": store.txn(body["txn"])}
    except example["AbortedError"]:
        reply = {"type": "error", "code": 30}
    with printing:
        sys.stdout.write(
            json.dumps({"src": dest, "dest": src, "body": {**reply, "in_reply_to": body["msg_id"]}}) + "\n"
        )
        sys.stdout.flush()


for message in map(json.loads, sys.stdin):
    threading.Thread(target=serve, kwargs=message).start()
