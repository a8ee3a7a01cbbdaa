"""A store on the first node that uses every event, effect and reply. The argument `unsynced` or `panics` adds a bug."""

import sys

from wire import serve

DESCRIPTION = {
    "settings": {"forward_ns": 100_000_000, "forwards": True},
    "ranges": {"forwards": [True, False]},
    "features": ["cas", "delete"],
    "sizes": [3],
    "ordered_links": True,
    "budget": {"faults": ["crash", "delay"], "crashed_max": "all", "torn": False, "permanent_crashes": False},
}


class Node:
    def __init__(self, start):
        self.primary, self.settings, self.rows = start["peers"][0], start["settings"], start["stored"]

    def on_start(self, event):
        return [["note", "booted", event["seed"], event["monotonic_ns"], event["wall_ns"], len(event["damaged"])]]

    def on_message(self, event):
        sender, message = event["from"], event["message"]
        if message["type"] == "fetch":
            return [["send", sender, message | {"type": "fetched", "value": self.rows.get(message["key"])}]]
        if message["type"] == "fetched":
            return [
                ["cancel_timer", f"{message['client']} {message['msg_id']}"],
                reply(message["client"], message["msg_id"], "result", value=message["value"]),
            ]
        if event["id"] == self.primary:
            effects, value = self.execute(message)
            return [*effects, reply(sender, message["msg_id"], "result", value=value)]
        if message["type"] == "get" and self.settings["forwards"]:
            return [
                ["send", self.primary, message | {"type": "fetch", "client": sender}],
                ["set_timer", f"{sender} {message['msg_id']}", self.settings["forward_ns"]],
            ]
        return [reply(sender, message["msg_id"], "redirect", node=self.primary)]

    def on_timer(self, event):
        client, msg_id = event["name"].split()
        return [reply(client, int(msg_id), "error", code=11, text="the primary does not answer")]

    def on_state(self, _event):
        return {"rows": self.rows}

    def execute(self, request):
        kind, key = request["type"], request["key"]
        if kind == "get":
            return [], self.rows.get(key)
        if kind == "cas" and self.rows.get(key) != request["expected"]:
            return [], False
        if kind == "delete":
            if "panics" in sys.argv:
                raise RuntimeError("cannot delete")
            self.rows.pop(key, None)
            write = ["erase", key]
        else:
            self.rows[key] = request["value"]
            write = ["store", key, request["value"]]
        version = self.rows["#version"] = self.rows.get("#version", 0) + 1
        sync = [] if "unsynced" in sys.argv else [["sync"]]
        note = ["note", "versioned", key, version, self.rows.get(key)]
        return [["store", "#version", version], write, *sync, note], True


def reply(client, msg_id, kind, **fields):
    return ["send", client, {"type": kind, "in_reply_to": msg_id, **fields}]


def handle_event(event, nodes):
    if event["event"] == "start":
        nodes[event["handle"]] = Node(event)
    return getattr(nodes[event["handle"]], f"on_{event['event']}")(event)


serve(DESCRIPTION, handle_event)
