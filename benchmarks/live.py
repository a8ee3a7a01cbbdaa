"""How many bugs of a small Raft `upheld live` finds with its defaults, and whether it upholds correct servers.

    python benchmarks/live.py [known | further | correct | NAME ...] [--seeds 3] [--jobs 4] [--faults full]

`lib/raft_server.py` lists the bugs. The correct systems are `raft`, `etcd` and one `redis` that syncs every write; the last
two must be installed. upheld is not told which node leads. A run takes over a minute, most of it waiting.
"""

from __future__ import annotations

import argparse
import json
import os
import socket
import sys
import time
from base64 import b64decode, b64encode
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from contextlib import closing
from functools import cache, partial
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import upheld
from upheld import Call, Server

sys.path.append(str(Path(__file__).resolve().parent / "lib"))

import raft_server

GROUPS = {"known": raft_server.KNOWN_BUGS, "further": raft_server.FURTHER_BUGS, "correct": ("raft", "etcd", "redis")}
RAFT = [sys.executable, "-S", raft_server.__file__, "{number}", "{port}", "{peers}"]
REDIS = "redis-server --bind {host} --port {port} --save '' --appendonly yes --appendfsync always"
ETCD = """etcd --name {node} --data-dir data
    --listen-client-urls http://{host}:{port} --advertise-client-urls http://{host}:{port}
    --listen-peer-urls http://{host}:{port:peer} --initial-advertise-peer-urls http://{address:peer}
    --initial-cluster n1=http://{n1.address:peer},n2=http://{n2.address:peer},n3=http://{n3.address:peer}"""
TIMEOUT_S = 2


@cache
def connect(_process: object, server: Server) -> Any:
    """Return the connection of a process. After an error on it, upheld replaces the process."""
    return socket.create_connection((server.host, server.port), TIMEOUT_S).makefile("rwb")


def exchange(call: Call, server: Server, request: bytes) -> bytes:
    """Send a request, and return the first line of the reply."""
    connection = connect(call.process, server)
    connection.write(request)
    connection.flush()
    return connection.readline()


def ask_raft(call: Call, server: Server) -> Any:
    """Perform any action of `kv`."""
    status, result = json.loads(exchange(call, server, raft_server.encode([call.action, call.key, call.argument])))
    if status == "refused":
        raise ConnectionRefusedError("no leader")
    return result


def ask_redis(call: Call, server: Server) -> int | None:
    """Put or get."""
    command = f"SET {call.key} {call.argument}" if call.action == "put" else f"GET {call.key}"
    reply = exchange(call, server, f"{command}\r\n".encode())
    if reply in {b"+OK\r\n", b"$-1\r\n"}:
        return None
    if not reply.startswith(b"$"):
        raise ConnectionError(reply)
    return int(connect(call.process, server).readline())


def ask_etcd(call: Call, server: Server) -> int | None:
    """Put or get, through the JSON gateway."""
    fields = {"key": call.key, "value": call.argument} if call.action == "put" else {"key": call.key}
    body = {name: b64encode(str(value).encode()).decode() for name, value in fields.items()}
    with closing(HTTPConnection(server.host, server.port, timeout=TIMEOUT_S)) as connection:
        connection.request("POST", "/v3/kv/put" if call.action == "put" else "/v3/kv/range", json.dumps(body))
        response = connection.getresponse()
        if response.status != 200:
            raise ConnectionError(response.read().decode())
        found = json.load(response).get("kvs")
    return int(b64decode(found[0]["value"])) if found else None


def run(options: argparse.Namespace, case: tuple[str, int]) -> tuple[str, float]:
    """Make and print one run, and return its verdict and its duration."""
    name, seed = case
    others = {"etcd": (ETCD, 3, ask_etcd, ["get", "put"]), "redis": (REDIS, 1, ask_redis, ["get", "put"])}
    command, nodes, ask, actions = others.get(name, ([*RAFT, name], 3, ask_raft, None))
    began, folder = time.monotonic(), options.keep and options.keep / f"{name}-{seed}"

    def is_ready(server: Server) -> bool:
        return ask(Call("get", "unused", None, time.monotonic_ns()), server) is None

    with upheld.cluster(command, nodes=nodes, ready=is_ready, disks=True, memory="500M", folder=folder) as servers:
        verdict = servers.exercise(ask, "kv", actions=actions, faults=options.faults, seed=seed)
        servers.has_finding = False  # so that a temporary folder is removed
    outcome, seconds = type(verdict).__name__.lower(), time.monotonic() - began
    costs = f"{verdict.operations:>6,} operations {seconds:>4.0f} s {sum(os.times()[:4]):>5.1f} CPU s"
    print(f"{name:<16}seed {seed:<4}{outcome:<10}{costs}  {getattr(verdict, 'reason', '')}", flush=True)
    return outcome, seconds


def main() -> None:
    """Print each run, and then the totals."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", default=["known"])
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--first-seed", type=int, default=1)
    parser.add_argument("--jobs", type=int, default=4)
    parser.add_argument("--faults", default="full")
    parser.add_argument("--keep", type=Path, help="a folder for the histories and logs")
    options = parser.parse_args()
    names = [name for word in options.names for name in GROUPS.get(word, [word])]
    if unknown := set(names).difference(*GROUPS.values()):
        parser.error(f"no such bug or system: {', '.join(sorted(unknown))}")
    cases = [(name, options.first_seed + offset) for offset in range(options.seeds) for name in names]
    with ProcessPoolExecutor(options.jobs, max_tasks_per_child=1) as pool:
        outcomes, durations = zip(*pool.map(partial(run, options), cases), strict=True)
    refuted = {name for (name, _), outcome in zip(cases, outcomes, strict=True) if outcome == "refuted"}
    totals = ", ".join(f"{count} {outcome}" for outcome, count in Counter(outcomes).items())
    print(
        f"{len(cases)} runs: {totals}; {len(refuted)} of {len(names)} systems refuted; longest {max(durations):.0f} s"
    )


if __name__ == "__main__":
    main()
