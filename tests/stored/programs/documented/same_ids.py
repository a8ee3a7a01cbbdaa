# ruff: noqa: T201  # its output is its messages
import json
import sys

for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], "id": 1}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
