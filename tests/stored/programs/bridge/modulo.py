"""A program for the suite `partitioning` that moves most keys when a node joins."""

from zlib import crc32

from wire import serve


def handle_event(event, _nodes):
    if event["event"] != "message":
        return None
    request = event["message"]
    assert request["type"] == "locate"
    owners = [request["nodes"][crc32(key.encode()) % len(request["nodes"])] for key in request["keys"]]
    return [["send", event["from"], {"type": "result", "in_reply_to": request["msg_id"], "value": owners}]]


serve({}, handle_event)
