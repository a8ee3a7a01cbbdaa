"""A service that prints its secrets, sends one to its client, and returns it in place of what was written."""

import os
import socket
import sys
from pathlib import Path

if __name__ == "__main__":
    os.environ["LOADED_TOKEN"] = f"made-here-{7730 + 1}"
    os.environ["SHORT_TOKEN"] = "hunter2"[::-1]
    print("SHORT_TOKEN=" + os.environ["SHORT_TOKEN"])  # noqa: T201
    Path(".env").write_text(f"# settings\nexport READ_TOKEN='made-there-{7730 + 1}' # a comment\n")
    print(Path(".env").read_text())  # noqa: T201
    print("starting", sys.argv, os.environ["API_KEY"], os.environ["LOADED_TOKEN"], flush=True)  # noqa: T201
    with socket.create_server(("", int(sys.argv[1]))) as listener:
        while True:
            with listener.accept()[0] as connection:
                connection.sendall(f"{os.environ['LOADED_TOKEN']} {os.environ['API_KEY']}".encode())

from upheld import Service


def ask(call, server):
    with socket.create_connection((server.host, server.port)) as connection:
        reply = connection.makefile().read()
    return reply if call.action == "get" else None


WORDS = [f"API_KEY={os.environ['MADE_UP_TOKEN']}", "python", "leaking_service.py", "{port}", "--password", "hunter2"]
SERVICE = Service.from_command(WORDS, ask, model="kv", actions=["get", "put"], nodes=1, time_scale=1)
