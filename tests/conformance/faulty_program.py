"""The example store as a program, which makes the mistake that its argument names when it gets a put."""

import os
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent))

from host import serve
from primary import Store

MISTAKE = sys.argv[1]

IDLE_NS = 2 * 10**9
"""Only the workload `lasting-fault` waits this long before its first request."""

EFFECTS = {
    "unknown-effect": ["flush"],
    "untyped-message": ["send", "n2", {"term": 1}],
    "fractional-delay": ["set_timer", "tick", 0.5],
    "unknown-reply": ["send", "c0", {"type": "put_ok", "in_reply_to": 1}],
    "incomplete-reply": ["send", "c0", {"type": "result"}],
    "mistyped-note": ["note", "versioned", 7, 1, 1],
    "unknown-address": ["send", "n99", {"type": "ping"}],
    "unused-id": ["send", "c0", {"type": "result", "in_reply_to": 99}],
}


class Faulty(Store):
    puts = 0

    def on_start(self, out):
        self.started_ns, self.has_served = self.monotonic_ns, False

    def on_message(self, sender, message, out):
        super().on_message(sender, message, out)
        was_idle, self.has_served = not self.has_served and self.monotonic_ns - self.started_ns > IDLE_NS, True
        if was_idle and self.id == "n3" and MISTAKE == "panic-after-idling":
            raise RuntimeError("the session has expired")
        if message["type"] != "put" or self.id != self.primary:
            return
        Faulty.puts += 1
        os.write(2, b"handling a put\n")
        match MISTAKE:
            case "no-sync":
                out.remove(["sync"])
            case "panic":
                raise RuntimeError("index out of range")
            case "exit":
                os._exit(3)
            case "hang":
                time.sleep(600)
            case "stray-output":
                os.write(1, b"debug: put\n")
            case "second-answer":
                os.write(1, b'{"seq":0,"ok":[]}\n')
            case "random":
                out.insert(0, ["set_timer", "election", int.from_bytes(os.urandom(3))])
            case "global-state":
                out.insert(0, ["set_timer", "election", Faulty.puts])
            case "late-failure" if Faulty.puts > 300:
                raise RuntimeError("too many puts")
            case name if name in EFFECTS:
                out.append(EFFECTS[name])


serve(Faulty, timeout_s=1 if MISTAKE == "hang" else 60, sizes=[3])
