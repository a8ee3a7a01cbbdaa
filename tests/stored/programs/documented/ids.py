# ruff: noqa: T201  # its output is its messages
import json
import sys

for count, line in enumerate(sys.stdin):
    message = json.loads(line)
    me, body = message["dest"], message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], "id": f"{me}-{count}"}
    print(json.dumps({"src": me, "dest": message["src"], "body": reply}), flush=True)
