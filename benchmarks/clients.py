"""How often the defaults of `exercise` find a race in a client, and whether they uphold the fixed client.

    python benchmarks/clients.py [--runs 20] [--fixed 5] [--seed 0] [--hold-locks SECONDS] [NAME ...]

It starts its own Redis and PostgreSQL, and needs redis-py and psycopg. To measure another release, run it with that
release's Python. Times are wall times. The exit status is 1 if a fixed client is not upheld.
"""

from __future__ import annotations

import argparse
import os
import sys
import threading
import time
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import psycopg
from lib.racy_clients import CASES, Session

import upheld

CLIENTS = 4
BIN = max((f"{folder}/" for folder in Path("/usr/lib/postgresql").glob("*/bin")), default="")
REDIS = ["redis-server", "--bind", "{host}", "--port", "{port}", "--save", ""]
INIT = f"{BIN}initdb -D data -U postgres --auth trust --no-sync"
POSTGRES = ["sh", "-c", f"{INIT} && exec {BIN}postgres -F -D data -h {{host}} -p {{port}} -k ''"]


def is_ready(server: Any) -> bool:
    with psycopg.connect(host=server.host, port=server.port, user="postgres"):
        return True


def measure(sessions: list[Session], name: str, seeds: range, *, is_fixed: bool, **options: Any) -> Counter[str]:
    """Print and return the number of runs with each verdict."""
    clients, verdicts, start = [getattr(session, name) for session in sessions], Counter[str](), time.monotonic()
    for seed in seeds:
        for session in sessions:
            session.reset(is_fixed=is_fixed)
        verdict = upheld.exercise(lambda call: clients[call.process](call), seed=seed, **CASES[name], **options)
        verdicts[type(verdict).__name__.lower()] += 1
    if seeds:
        counts = ", ".join(f"{count} {verdict}" for verdict, count in sorted(verdicts.items()))
        each_s = (time.monotonic() - start) / len(seeds)
        print(f"{name:20}{'fixed' if is_fixed else 'racy':7}{each_s:.2f} s per run  {counts}", flush=True)
    return verdicts


def main() -> int:
    """Run each client with and without its race."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", default=list(CASES))
    parser.add_argument("--runs", type=int, default=20)
    parser.add_argument("--fixed", type=int, default=5)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--hold-locks", type=float)
    options = parser.parse_args()
    extra = {"hold_locks": options.hold_locks} if options.hold_locks else {}
    with (
        upheld.cluster(REDIS, nodes=1, startup=300) as redis,
        upheld.cluster(
            POSTGRES, nodes=1, startup=300, ready=is_ready, user=None if os.getuid() else "postgres"
        ) as postgres,
        TemporaryDirectory() as folder,
    ):
        shared = redis[0].port, postgres[0].port, Path(folder, "kv.db"), {}, threading.Lock()
        sessions, fixed, first = [Session(*shared) for _ in range(CLIENTS)], Counter[str](), options.seed
        for name in options.names:
            measure(sessions, name, range(first, first + options.runs), is_fixed=False, **extra)
            fixed += measure(sessions, name, range(first, first + options.fixed), is_fixed=True, **extra)
    return int(fixed["upheld"] < fixed.total())


if __name__ == "__main__":
    sys.exit(main())
