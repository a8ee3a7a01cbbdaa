"""Clusters of the scripted servers. The argument of an operation is a list of steps."""

import json
import socket

from upheld import Service

GO_COMMAND = "ROLE=role-{node} go run . :{port} {folder} {here}/go.mod go.mod config/node"
PYTHON_COMMAND = "python scripted_server.py {port}"


def ask(call, server):
    with socket.create_connection((server.host, server.port)) as connection, connection.makefile() as replies:
        connection.sendall(json.dumps(call.argument).encode() + b"\n")
        return json.loads(replies.readline())


GO = Service.from_command(GO_COMMAND, ask, port=7000)
PYTHON = Service.from_command(PYTHON_COMMAND, ask, port=7000)
GO_EXECUTABLE = Service.from_command("../prebuilt :{port}", ask, port=7000)
PYTHON_EXECUTABLE = Service.from_command(PYTHON_COMMAND, ask, port=7000, as_executable=True)
MIXED = Service.from_command({"n1": GO_COMMAND, "n2": PYTHON_COMMAND}, ask, port=7000)
WITH_FILES = Service.from_command(GO_COMMAND, ask, port=7000, files={"config/node": "{node} {folder} {here}"})

BUSY_START = {"port": 7000, "files": {"at-start": "initialize"}}
BUSY_GO = Service.from_command(GO_COMMAND, ask, **BUSY_START)
BUSY_PYTHON = Service.from_command(PYTHON_COMMAND, ask, **BUSY_START)
BUSY_GO_EXECUTABLE = Service.from_command("../prebuilt :{port}", ask, **BUSY_START)
