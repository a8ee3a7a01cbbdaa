"""A replicated log that n1 always leads. With the argument `own` it sets all four flags of the log interface.

The two modes together use every event, effect and field of a report. The argument `hasty` adds a bug.
"""

import sys

from wire import serve

LEADER = "n1"
TERM = 1
FLAGS = ("persists", "applies", "reads", "compacts")
SETTINGS = {"tick_ns": 100_000_000}


class Log:
    def __init__(self, start, *, has_flags):
        self.id = start["id"]
        self.has_flags = has_flags
        saved = start["stored"] if has_flags else start["saved"]
        self.snapshot = saved.get("snapshot", [0, 0, ""])
        self.entries = list(saved.get("entries", []))
        self.members = saved.get("members", start["peers"])
        self.members_index = saved.get("members_index", 0)
        self.commit = self.snapshot[0]
        self.applied = 0
        self.match = {}

    def on_start(self, _event):
        if self.id == LEADER:
            self.entries.append([TERM, None])
        self.start_index = self.last_index()
        return self.flush()

    def on_tick(self, _event):
        return self.broadcast() if self.id == LEADER else []

    def on_propose(self, event):
        self.entries.append([TERM, event["command"]])
        return self.flush() + self.broadcast()

    def on_read(self, event):
        if self.id != LEADER:
            return [["refuse", event["context"], LEADER]]
        return [["readable", event["context"], max(self.commit, self.start_index)]]

    def on_change(self, event):
        if event["node"] == LEADER or self.members_index > self.commit:
            return []
        self.members = [node for node in self.members if node != event["node"]]
        if event["joins"]:
            self.members.append(event["node"])
        self.members_index = self.last_index() + 1
        return self.on_propose({"command": None})

    def on_snapshot(self, event):
        self.entries = self.entries[event["index"] - self.snapshot[0] :]
        self.snapshot = [event["index"], TERM, event["data"]]
        return self.flush()

    def on_message(self, event):
        value = event["message"]["value"]
        if self.id == LEADER:
            self.match[event["from"]] = max(value, self.match.get(event["from"], 0))
            return self.flush()
        state, commit = value
        if state["snapshot"][0] > self.last_index():
            self.snapshot = state["snapshot"]
            self.entries = []
        self.entries += state["entries"][self.last_index() - state["snapshot"][0] :]
        if state["members_index"] > self.members_index:
            self.members = state["members"]
            self.members_index = state["members_index"]
        self.commit = max(self.commit, commit)
        held = self.last_index() + ("hasty" in sys.argv)
        return [*self.flush(), ["send", LEADER, {"type": "peer", "value": held}]]

    def on_state(self, _event):
        return {"applied": self.applied}

    def last_index(self):
        return self.snapshot[0] + len(self.entries)

    def durable_state(self):
        return {name: getattr(self, name) for name in ("snapshot", "entries", "members", "members_index")}

    def broadcast(self):
        message = {"type": "peer", "value": [self.durable_state(), self.commit]}
        return [["send", node, message] for node in self.members if node != LEADER]

    def flush(self):
        if self.id == LEADER:
            held = self.match | {LEADER: self.last_index()}
            self.commit = max(self.commit, min(held.get(node, 0) for node in self.members))
        state = self.durable_state()
        report = state | {"term": TERM, "vote": LEADER, "leader": LEADER}
        report |= {"first_index": self.snapshot[0] + 1, "commit": self.commit, "match": self.match}
        if not self.has_flags:
            return [["report", report]]
        writes = [["store", key, value] for key, value in state.items()]
        return [*writes, ["sync"], ["report", report], *self.deliver()]

    def deliver(self):
        if self.applied < self.snapshot[0]:
            self.applied = self.snapshot[0]
            yield ["load", self.snapshot[2]]
        while self.applied < self.commit:
            self.applied += 1
            yield ["apply", self.applied, self.entries[self.applied - self.snapshot[0] - 1][1]]
        if self.applied >= self.snapshot[0] + 3:
            yield ["capture"]


def handle_event(event, logs):
    if event["event"] == "start":
        logs[event["handle"]] = Log(event, has_flags="own" in sys.argv)
    return getattr(logs[event["handle"]], f"on_{event['event']}")(event)


description = {"log": {}, "settings": SETTINGS, "features": ["snapshots"], "sizes": [3], "remarks": ["no elections"]}
if "own" in sys.argv:
    description |= {"log": dict.fromkeys(FLAGS, True), "features": ["snapshots", "membership"]}
serve(description, handle_event)
