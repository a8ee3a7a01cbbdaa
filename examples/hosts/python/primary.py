"""A store in which the first node holds all data: `upheld conform linearizable-store --bin 'python primary.py'`.

It is linearizable, but not available while that node is down.
"""

from host import serve


class Store:
    """The first node executes the requests, and the others redirect them."""

    def __init__(self, start):
        self.id, self.primary, self.values = start["id"], start["peers"][0], start["stored"]

    def on_start(self, out):
        """Do nothing, because the constructor has read the disk."""

    def on_message(self, sender, message, out):
        """Answer a request."""
        reply = {"type": "result", "in_reply_to": message["msg_id"]}
        if self.id != self.primary:
            reply |= {"type": "redirect", "node": self.primary}
        elif message["type"] == "put":
            self.values[message["key"]] = message["value"]
            out += [["store", message["key"], message["value"]], ["sync"]]
        else:
            reply["value"] = self.values.get(message["key"])
        out.append(["send", sender, reply])

    def on_timer(self, name, out):
        """Do nothing, because the node sets no timer."""

    def state(self):
        """Return what the debugger shows."""
        return {"values": self.values}


if __name__ == "__main__":
    serve(Store)
