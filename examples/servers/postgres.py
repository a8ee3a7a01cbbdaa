"""Find stale reads on a PostgreSQL standby."""

from pathlib import Path

import psycopg

from upheld import Call, Fault, Server, cluster

BIN = max(Path("/usr/lib/postgresql").glob("*/bin"), default="/usr/bin")
PRIMARY = f"{BIN}/initdb -D data -U postgres --auth trust --no-sync"
STANDBY = f"until {BIN}/pg_basebackup -D data -U postgres -h {{host}} -p {{n1.proxy}} -R -N -c fast; do sleep 0.5; done"
SERVE = f"exec {BIN}/postgres -D data -h {{host}} -p {{port}} -k ''"
PUT = "INSERT INTO kv VALUES (%s, %s) ON CONFLICT (key) DO UPDATE SET value = excluded.value"


def command(server: Server) -> list[str]:
    """Return the start command. n1 is the primary and n2 is a streaming standby."""
    return ["sh", "-c", f"test -d data || {PRIMARY if server.name == 'n1' else STANDBY}; {SERVE}"]


def connect(server: Server) -> psycopg.Connection:
    """Connect in autocommit mode, so that each statement is a transaction."""
    return psycopg.connect(host=server.host, port=server.port, user="postgres", autocommit=True, connect_timeout=2)


def ready(server: Server) -> bool:
    """Return whether the table exists on this server."""
    with connect(server) as connection:
        if server.name == "n1":
            connection.execute("CREATE TABLE IF NOT EXISTS kv (key text PRIMARY KEY, value int)")
        return connection.execute("SELECT * FROM kv").rowcount == 0


def ask(call: Call, server: Server) -> int | None:
    """Put or get. The standby rejects puts."""
    with connect(server) as connection:
        if call.action == "put":
            connection.execute(PUT, (call.key, call.argument))
            return None
        row = connection.execute("SELECT value FROM kv WHERE key = %s", (call.key,)).fetchone()
        return row[0] if row else None


lag = Fault(fault="hold", sides=(("n2",),), at_ns=500_000_000, undo_after_ns=3_000_000_000)
with cluster(command, nodes=2, ready=ready, user="postgres", startup=60) as servers:
    refused = (psycopg.errors.ReadOnlySqlTransaction,)
    print(servers.exercise(ask, "kv", actions=["get", "put"], seconds=4, rate=40, faults=[lag], definite=refused))
