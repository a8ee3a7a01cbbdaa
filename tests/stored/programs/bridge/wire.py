"""Protocol 1 of `conform --bin`. The programs in this folder stand for users' programs, so do not update them."""

import json
import os
import sys
from pathlib import Path


def serve(description, handle_event):
    """Answer all events, and append them to the file `$EVENT_LOG`. `handle_event` also gets the objects by handle."""
    objects = {}
    with Path(os.getenv("EVENT_LOG", os.devnull)).open("ab", buffering=0) as log:
        for line in sys.stdin.buffer:
            log.write(line)
            event = json.loads(line)
            for handle in event.get("free", ()):
                objects.pop(handle, None)
            if event["event"] == "hello":
                assert event["protocol"] == 1
                answer = {"ok": {"protocol": 1, "timeout_s": 60, **description}}
            else:
                try:
                    answer = {"ok": handle_event(event, objects)}
                except RuntimeError as error:
                    answer = {"error": str(error), "where": "node.go:17"}
            sys.stdout.write(json.dumps({"seq": event["seq"], **answer}) + "\n")
            sys.stdout.flush()
