"""A g-set node that sends its elements to all others on each addition and, given a period in seconds, also regularly."""

import json
import sys
import threading
import time

elements, init, lock = set(), {}, threading.Lock()


def send(to, body):
    sys.stdout.write(json.dumps({"src": init["node_id"], "dest": to, "body": body}) + "\n")
    sys.stdout.flush()


def spread():
    for node in init["node_ids"]:
        if node != init["node_id"]:
            send(node, {"type": "merge", "elements": sorted(elements)})


def repeat():
    while True:
        time.sleep(float(sys.argv[1]))
        with lock:
            spread()


for message in map(json.loads, sys.stdin):
    body = message["body"]
    with lock:
        if body["type"] == "merge":
            elements.update(body["elements"])
            continue
        if body["type"] == "init":
            init = body
            if sys.argv[1:]:
                threading.Thread(target=repeat).start()
        if body["type"] == "add":
            elements.add(body["element"])
            spread()
        result = {"value": sorted(elements)} if body["type"] == "read" else {}
        send(message["src"], {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **result})
