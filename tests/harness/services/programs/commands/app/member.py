"""A server that reports how it was started, and ends in the way that a request names."""

import atexit
import json
import os
import socket
import sys
import threading
import time
from pathlib import Path


def serve(listener):
    while True:
        with listener.accept()[0] as connection, connection.makefile() as lines:
            request = lines.readline().strip()
            if not request:  # `live` checks that the port is open
                continue
            if request == "join":
                Path("config").write_text("joined")
            facts = {
                "argv": sys.argv[2:],
                "role": os.getenv("ROLE"),
                "started": started,
                "main": is_main,
            }
            files = {name: Path(name).read_text() for name in ("config", "log") if Path(name).exists()}
            connection.sendall(json.dumps(facts | files).encode())
            if request == "quit":
                return


if __name__ == "__main__":
    if __package__:
        from .member_delay import DELAY_S
    else:
        from member_delay import DELAY_S

    is_main = sys.argv[0] == __file__
    started = time.time()
    time.sleep(DELAY_S)
    log = Path("log").open("a")  # noqa: SIM115  # only the interpreter's exit flushes it
    atexit.register(log.write, "bye")
    threading.Thread(target=serve, args=[socket.create_server(("localhost", int(sys.argv[1])))]).start()
